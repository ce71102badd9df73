import { ConcurrencyLimiter } from '../../base/concurrency-limiter.ts';
import { runStep } from '../../base/steps.ts';
import { type CompressionCodec, ComputeError, type ComputeCallback } from '../compute.ts';
import { compressLz4, decompressLz4 } from './codecs/lz4-frame.ts';
import { compressSnappy, decompressRaw, decompressSnappy, isRaw } from './codecs/snappy-xerial.ts';
import {
  asComputeError,
  codecCallback,
  OutputTooLargeError,
  runIncrementally,
  runSync,
  type CodecSteps,
  tooLarge,
} from './codecs/steps.ts';
import { gzipCodec, type ZlibCodec, zstdCodec } from './codecs/zlib-codecs.ts';
import { processMemoryLimits } from './memory-limits.ts';

/** Inputs up to this size are processed inline, which is cheaper than dispatching to a worker thread. */
export const INLINE_INPUT_BYTES = 64 * 1024;
/** Inline decompression is abandoned if the output exceeds this size. */
export const INLINE_OUTPUT_BYTES = 1024 * 1024;
/** Inline decompression is abandoned if the input has more frames than this. */
const INLINE_FRAMES = 4;

/** Outputs above this part of the process's memory are decompressed one at a time, and only if they fit. */
const HUGE_OUTPUT_FRACTION = 1 / 16;
/** The chunks, their concatenation, and either the caller's copy or the garbage of the previous job. */
const COPIES_PER_OUTPUT = 3;
/** What a process needs outside its heap. */
const RUNTIME_BYTES = 96 * 1024 * 1024;
let processBytes: number | null = null;

const SNAPPY = 2;

type Codec =
  | { readonly kind: 'stored' }
  | { readonly kind: 'zlib'; readonly zlib: ZlibCodec }
  | {
      readonly kind: 'steps';
      readonly decompress: (input: Buffer, maxOutputBytes: number) => CodecSteps;
      readonly compress: (input: Buffer, level: number | null) => CodecSteps;
    };

/**
 * Indexed by codec ID. Large gzip and zstd inputs use the thread pool; LZ4 and framed snappy run in steps on
 * the main thread.
 */
const CODECS: readonly Codec[] = [
  { kind: 'stored' },
  { kind: 'zlib', zlib: gzipCodec },
  { kind: 'steps', decompress: decompressSnappy, compress: compressSnappy },
  { kind: 'steps', decompress: decompressLz4, compress: compressLz4 },
  { kind: 'zlib', zlib: zstdCodec },
];

/** Implements `Compute.decompress` for both the addon and the portable ports. */
export function decompress(
  id: CompressionCodec,
  input: Buffer,
  maxOutputBytes: number,
  done: ComputeCallback,
): void {
  const totalBytes = (processBytes ??= processMemoryLimits.processBytes);
  const hugeBytes = Math.floor(totalBytes * HUGE_OUTPUT_FRACTION);
  if (maxOutputBytes <= hugeBytes) return decompressWithin(id, input, maxOutputBytes, done);
  return decompressWithin(id, input, hugeBytes, (failure, result) => {
    if (!(failure instanceof OutputTooLargeError)) return done(failure, result);
    return hugeJobs.run((finish) => {
      const freeBytes = totalBytes - RUNTIME_BYTES - processMemoryLimits.usedHeapBytes();
      const roomBytes = Math.max(hugeBytes, Math.floor(freeBytes / COPIES_PER_OUTPUT));
      decompressWithin(id, input, Math.min(maxOutputBytes, roomBytes), (error, output) => {
        finish();
        const lacksMemory = error instanceof OutputTooLargeError && roomBytes < maxOutputBytes;
        done(lacksMemory ? notEnoughMemory(roomBytes) : error, output);
      });
    });
  });
}

function notEnoughMemory(roomBytes: number): ComputeError {
  return new ComputeError(
    'limit-exceeded',
    `not enough memory for a batch that expands beyond ${roomBytes} bytes; raise the memory limit or ` +
      'produce smaller batches',
  );
}

function decompressWithin(
  id: CompressionCodec,
  input: Buffer,
  maxOutputBytes: number,
  done: ComputeCallback,
): void {
  const codec = CODECS[id];
  // A raw snappy block cannot be split into steps, so a large one goes to the thread pool.
  if (id === SNAPPY && input.length > INLINE_INPUT_BYTES && isRaw(input)) {
    runLargeJob(done, (finish) => decompressRaw(input, maxOutputBytes, finish));
    return;
  }
  if (codec?.kind === 'steps') {
    runCodecSteps(codec.decompress(input, maxOutputBytes), done);
    return;
  }
  if (codec?.kind !== 'zlib')
    return complete(
      catchComputeError(() => decompressSync(id, input, maxOutputBytes)),
      done,
    );
  // Try a small input inline first, and start over on the thread pool if it exceeds the inline limits.
  if (input.length <= INLINE_INPUT_BYTES) {
    const limitBytes = Math.min(maxOutputBytes, INLINE_OUTPUT_BYTES);
    const result = catchComputeError(() => codec.zlib.decompressSync(input, limitBytes, INLINE_FRAMES));
    if (!(result instanceof ComputeError) || result.reason !== 'limit-exceeded')
      return complete(result, done);
  }
  runLargeJob(done, (finish) => codec.zlib.decompress(input, maxOutputBytes, finish));
}

/**
 * Decompresses synchronously, regardless of size.
 * @throws ComputeError
 */
export function decompressSync(id: CompressionCodec, input: Buffer, maxOutputBytes: number): Buffer {
  const codec = codecOf(id);
  if (codec.kind === 'zlib') return codec.zlib.decompressSync(input, maxOutputBytes);
  if (codec.kind === 'steps') return runSync(codec.decompress(input, maxOutputBytes));
  if (input.length > maxOutputBytes) throw tooLarge(maxOutputBytes);
  return input;
}

/** Implements `Compute.compress` for both the addon and the portable ports. */
export function compress(
  id: CompressionCodec,
  input: Buffer,
  level: number | null,
  done: ComputeCallback,
): void {
  const codec = CODECS[id];
  if (codec?.kind === 'steps') runCodecSteps(codec.compress(input, level), done);
  else if (codec?.kind === 'zlib' && input.length > INLINE_INPUT_BYTES)
    runLargeJob(done, (finish) => codec.zlib.compress(input, level, finish));
  else
    complete(
      catchComputeError(() => compressSync(id, input, level)),
      done,
    );
}

/**
 * Compresses synchronously.
 * @throws ComputeError
 */
export function compressSync(id: CompressionCodec, input: Buffer, level: number | null): Buffer {
  const codec = codecOf(id);
  if (codec.kind === 'zlib') return codec.zlib.compressSync(input, level);
  return codec.kind === 'steps' ? runSync(codec.compress(input, level)) : input;
}

/**
 * Maximum concurrent large jobs across all codecs. They either occupy Node's shared thread pool or take event
 * loop time from other requests.
 */
const MAX_LARGE_JOBS = 2;
const largeJobs = new ConcurrencyLimiter(MAX_LARGE_JOBS);
const hugeJobs = new ConcurrencyLimiter(1);

/** Runs the first step immediately. If more steps remain, queues them as a large job. */
function runCodecSteps(steps: CodecSteps, done: ComputeCallback): void {
  if (runStep(steps, codecCallback(done)) !== 'done')
    runLargeJob(done, (finish) => runIncrementally(steps, finish));
}

function runLargeJob(done: ComputeCallback, start: (finish: ComputeCallback) => void): void {
  largeJobs.run((finish) =>
    start((error, output) => {
      // Release the slot first, so that it is not leaked if `done` throws.
      finish();
      done(error, output);
    }),
  );
}

function codecOf(id: CompressionCodec): Codec {
  const codec = CODECS[id];
  if (codec === undefined) throw new ComputeError('unsupported', `unknown compression codec ${id}`);
  return codec;
}

function catchComputeError<T>(work: () => T): T | ComputeError {
  try {
    return work();
  } catch (error) {
    return asComputeError(error);
  }
}

function complete(result: Buffer | ComputeError, done: ComputeCallback): void {
  if (result instanceof ComputeError) done(result, null);
  else done(null, result);
}
