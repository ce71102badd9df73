import type * as zlibModule from 'node:zlib';
import { finishSteps, type Steps } from '../../../base/steps.ts';
import { type ComputeCallback, ComputeError, IncompleteStreamError } from '../../compute.ts';
import { findDeflateData, GZIP_TRAILER_BYTES } from './gzip-members.ts';
import { ChunkedOutput } from './chunked-output.ts';
import { asComputeError, type CodecSteps, runIncrementally, tooLarge } from './steps.ts';
import { zstdFrameBytes } from './zstd-frames.ts';

/**
 * With `info: true`, `node:zlib` also reports how much input it consumed. Its type declarations omit this.
 */
interface Inflated {
  readonly buffer: Buffer;
  readonly engine: { readonly bytesWritten: number };
}
interface InflateOptions {
  readonly maxOutputLength: number;
  readonly info: true;
  readonly finishFlush?: number;
}
type InflateSync = (input: Buffer, options: InflateOptions) => Inflated;
type InflateAsync = (
  input: Buffer,
  options: InflateOptions,
  done: (error: Error | null, result: Inflated) => void,
) => void;

/** `zstd-prefix` is the start of a frame. */
type Format = 'gzip' | 'deflate' | 'zstd' | 'zstd-prefix';

/** Limits and execution mode of one decompression. */
interface Job {
  readonly maxOutputBytes: number;
  readonly maxFrames: number;
  /** Whether to use the thread pool. If false, the steps never yield. */
  readonly isAsync: boolean;
}

/** A codec backed by `node:zlib`. */
export interface ZlibCodec {
  /**
   * Decompresses on the calling thread.
   * @throws ComputeError with reason `limit-exceeded` if either limit is exceeded, or `corrupt`
   */
  decompressSync(input: Buffer, maxOutputBytes: number, maxFrames?: number): Buffer;
  /** Runs on the thread pool. */
  decompress(input: Buffer, maxOutputBytes: number, done: ComputeCallback): void;
  /** A null `level` selects the codec's default. */
  compressSync(input: Buffer, level: number | null): Buffer;
  /** Runs on the thread pool. */
  compress(input: Buffer, level: number | null, done: ComputeCallback): void;
}

/**
 * Limits the frames (or gzip members) in one input. Producers write one per batch, but each costs a zlib
 * call, which is about as expensive as a small request. The limit is therefore a fixed allowance plus one
 * frame per `BYTES_PER_FRAME` input bytes, the size of a small request.
 */
const BASE_MAX_FRAMES = 256;
const BYTES_PER_FRAME = 64;

let loaded: typeof zlibModule | null = null;

/** Loaded lazily to keep startup fast. */
function zlib(): typeof zlibModule {
  return (loaded ??= process.getBuiltinModule('node:zlib'));
}

/** One or more gzip members; trailing garbage is ignored. Levels are -1 (default) and 1..9. */
export const gzipCodec: ZlibCodec = {
  decompressSync: (input, maxOutputBytes, maxFrames = maxFramesFor(input)) =>
    finishSteps(gunzip(input, { maxOutputBytes, maxFrames, isAsync: false })),
  decompress: (input, maxOutputBytes, done) =>
    runIncrementally(gunzip(input, { maxOutputBytes, maxFrames: maxFramesFor(input), isAsync: true }), done),
  compressSync: (input, level) => zlib().gzipSync(input, { level: level ?? -1 }),
  compress: (input, level, done) => zlib().gzip(input, { level: level ?? -1 }, toCallback(done)),
};

/** One or more zstd frames; skippable frames are ignored. Levels are -131072..22, and the default is 3. */
export const zstdCodec: ZlibCodec = {
  decompressSync: (input, maxOutputBytes, maxFrames = maxFramesFor(input)) =>
    finishSteps(unzstd(input, { maxOutputBytes, maxFrames, isAsync: false })),
  decompress: (input, maxOutputBytes, done) =>
    runIncrementally(unzstd(input, { maxOutputBytes, maxFrames: maxFramesFor(input), isAsync: true }), done),
  compressSync: (input, level) => zlib().zstdCompressSync(input, zstdOptions(level)),
  compress: (input, level, done) => zlib().zstdCompress(input, zstdOptions(level), toCallback(done)),
};

/**
 * A single zlib call handles all members but fails on trailing garbage. In that case, retries with only the
 * members.
 */
function* gunzip(input: Buffer, job: Job): CodecSteps {
  try {
    return (yield* inflate('gzip', input, job)).buffer;
  } catch (error) {
    if (!isCorrupt(error)) throw error;
    const endPosition = yield* endOfMembers(input, job);
    if (endPosition === 0 || endPosition >= input.length) throw error;
    const { buffer } = yield* inflate('gzip', input.subarray(0, endPosition), job);
    if (findDeflateData(input.subarray(endPosition)) === null) return buffer;
    throw new IncompleteStreamError('a gzip member is invalid or truncated', buffer);
  }
}

/** Returns the position after the last consecutive, complete gzip member, or 0 if there is none. */
function* endOfMembers(input: Buffer, job: Job): Steps<number> {
  let endPosition = 0;
  for (let count = 0; ; count++) {
    const rest = input.subarray(endPosition);
    const start = findDeflateData(rest);
    if (start === null) return endPosition;
    try {
      const { engine } = yield* inflate('deflate', rest.subarray(start), job);
      const memberBytes = start + engine.bytesWritten + GZIP_TRAILER_BYTES;
      if (memberBytes > rest.length) return endPosition;
      if (count >= job.maxFrames) throw tooManyFrames(job.maxFrames);
      endPosition += memberBytes;
    } catch (error) {
      if (!isCorrupt(error)) throw error;
      return endPosition;
    }
  }
}

/**
 * Decompresses frame by frame. Runtimes differ in whether a zlib call continues after the first frame, and in
 * which incomplete frames it accepts.
 */
function* unzstd(input: Buffer, job: Job): CodecSteps {
  const output = new ChunkedOutput(job.maxOutputBytes);
  let rest = input;
  for (let count = 0; count === 0 || rest.length > 0; count++) {
    if (count >= job.maxFrames) throw tooManyFrames(job.maxFrames);
    const frameBytes = zstdFrameBytes(rest);
    if (frameBytes === null) {
      output.add((yield* inflate('zstd-prefix', rest, job, output.remainingBytes)).buffer);
      throw new IncompleteStreamError('a zstd frame is truncated', output.toBuffer());
    }
    const { buffer } = yield* inflate('zstd', rest.subarray(0, frameBytes), job, output.remainingBytes);
    output.add(buffer);
    rest = rest.subarray(frameBytes);
  }
  return output.toBuffer();
}

/**
 * Makes one `node:zlib` call that may produce at most `remainingBytes`.
 * @throws ComputeError
 */
function* inflate(
  format: Format,
  input: Buffer,
  job: Job,
  remainingBytes = job.maxOutputBytes,
): Steps<Inflated> {
  const options = optionsFor(format, remainingBytes);
  try {
    return job.isAsync ? yield* inflateInPool(format, input, options) : syncInflater(format)(input, options);
  } catch (error) {
    throw zlibError(error, job.maxOutputBytes);
  }
}

function* inflateInPool(format: Format, input: Buffer, options: InflateOptions): Steps<Inflated> {
  let outcome!: Inflated | Error;
  yield (resume) =>
    asyncInflater(format)(input, options, (error, result) => {
      outcome = error ?? result;
      resume();
    });
  if ('engine' in outcome) return outcome;
  throw outcome;
}

function syncInflater(format: Format): InflateSync {
  const { gunzipSync: gzip, inflateRawSync: deflate, zstdDecompressSync: zstd } = zlib();
  // The types of node:zlib omit the result of `info: true`.
  return { gzip, deflate, zstd, 'zstd-prefix': zstd }[format] as unknown as InflateSync;
}

function asyncInflater(format: Format): InflateAsync {
  const { gunzip: gzip, inflateRaw: deflate, zstdDecompress: zstd } = zlib();
  // The types of node:zlib omit the result of `info: true`.
  return { gzip, deflate, zstd, 'zstd-prefix': zstd }[format] as unknown as InflateAsync;
}

function maxFramesFor(input: Buffer): number {
  return BASE_MAX_FRAMES + Math.floor(input.length / BYTES_PER_FRAME);
}

function tooManyFrames(maxFrames: number): ComputeError {
  return new ComputeError('limit-exceeded', `input has more than ${maxFrames} frames`);
}

function isCorrupt(error: unknown): boolean {
  return error instanceof ComputeError && error.reason === 'corrupt';
}

function optionsFor(format: Format, remainingBytes: number): InflateOptions {
  // `node:zlib` rejects a limit of 0.
  const options = { maxOutputLength: Math.max(1, remainingBytes), info: true } as const;
  return format === 'zstd-prefix' ? { ...options, finishFlush: zlib().constants.ZSTD_e_flush } : options;
}

function zstdOptions(level: number | null): zlibModule.ZstdOptions {
  return level === null ? {} : { params: { [zlib().constants.ZSTD_c_compressionLevel]: level } };
}

function zlibError(error: unknown, maxOutputBytes: number): ComputeError {
  const isTooLarge = (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE';
  return isTooLarge ? tooLarge(maxOutputBytes) : asComputeError(error);
}

function toCallback(done: ComputeCallback): (error: Error | null, output: Buffer) => void {
  return (error, output) => (error === null ? done(null, output) : done(asComputeError(error), null));
}
