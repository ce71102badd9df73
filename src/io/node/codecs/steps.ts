import { finishSteps, runStepsDeferred, type Steps, type StepsCallback } from '../../../base/steps.ts';
import { ComputeError, type ComputeCallback } from '../../compute.ts';

/** Bytes of output after which a codec that works on the JS thread lets others have a turn. */
export const STEP_BYTES = 256 * 1024;

/** A codec on the JS thread; the result is returned, failures are thrown. */
export type CodecSteps = Steps<Buffer>;

/** Runs all steps at once. @throws ComputeError */
export function runNow(steps: CodecSteps): Buffer {
  try {
    return finishSteps(steps);
  } catch (error) {
    throw asComputeError(error);
  }
}

/** Runs the first step now and each further one in its own event loop iteration. */
export function runInTurns(steps: CodecSteps, done: ComputeCallback): void {
  runStepsDeferred(setImmediate, steps, codecCallback(done));
}

/** Adapts a callback of the compute port to the outcome of a codec's steps. */
export function codecCallback(done: ComputeCallback): StepsCallback<Buffer> {
  return (error, output) => (output === undefined ? done(asComputeError(error), null) : done(null, output));
}

/** What a codec threw, as the port has it: a failure of a library is corrupt input. */
export function asComputeError(error: unknown): ComputeError {
  if (error instanceof ComputeError) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new ComputeError('corrupt', message, { cause: error });
}

/** The output would be longer than allowed. */
export function tooLarge(maxOutputBytes: number): ComputeError {
  return new ComputeError('bounded', `the output is longer than ${maxOutputBytes} bytes`);
}

/** The pieces as one buffer; a single one is not copied. */
export function joined(pieces: readonly Buffer[]): Buffer {
  return pieces.length === 1 ? (pieces[0] as Buffer) : Buffer.concat(pieces);
}
