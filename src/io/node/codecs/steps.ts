import { finishSteps, runStepsDeferred, type Steps, type StepsCallback } from '../../../base/steps.ts';
import { ComputeError, type ComputeCallback } from '../../compute.ts';

/** A codec running on the main thread yields after about this many uncompressed bytes. */
export const STEP_BYTES = 256 * 1024;

/** A codec operation that runs on the main thread in steps. Returns the output or throws. */
export type CodecSteps = Steps<Buffer>;

/**
 * Runs all steps synchronously.
 * @throws ComputeError
 */
export function runSync(steps: CodecSteps): Buffer {
  try {
    return finishSteps(steps);
  } catch (error) {
    throw asComputeError(error);
  }
}

/** Runs the first step immediately and each later step in a separate event loop iteration. */
export function runIncrementally(steps: CodecSteps, done: ComputeCallback): void {
  runStepsDeferred(setImmediate, steps, codecCallback(done));
}

/** Adapts a `ComputeCallback` to receive the outcome of a codec's steps. */
export function codecCallback(done: ComputeCallback): StepsCallback<Buffer> {
  return (error, output) => (output === undefined ? done(asComputeError(error), null) : done(null, output));
}

/** Converts a codec's exception to a `ComputeError`. Library errors are treated as corrupt input. */
export function asComputeError(error: unknown): ComputeError {
  if (error instanceof ComputeError) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new ComputeError('corrupt', message, { cause: error });
}

export class OutputTooLargeError extends ComputeError {}

export function tooLarge(maxOutputBytes: number): ComputeError {
  return new OutputTooLargeError('limit-exceeded', `output exceeds ${maxOutputBytes} bytes`);
}

/** Concatenates the chunks. A single chunk is not copied. */
export function concatChunks(chunks: readonly Buffer[]): Buffer {
  return chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
}
