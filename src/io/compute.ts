/**
 * The compute port: CPU-bound operations on bytes that may be implemented natively or run on a worker thread.
 */
import type { CompactionCallback, CompactionJob } from './compaction.ts';

/** Compression codec ID, as stored in bits 0–2 of the record batch attributes. */
export type CompressionCodec = 0 | 1 | 2 | 3 | 4;

/**
 * Compression or decompression failed. The reason `limit-exceeded` refers to a limit on the output size or
 * the number of frames.
 */
export class ComputeError extends Error {
  override readonly name = 'ComputeError';
  readonly reason: 'corrupt' | 'limit-exceeded' | 'unsupported';

  constructor(
    reason: 'corrupt' | 'limit-exceeded' | 'unsupported',
    message: string,
    options?: { cause?: unknown },
  ) {
    super(message, options);
    this.reason = reason;
  }
}

/** A gzip or zstd stream is unreadable after `output`, which may or may not be all of its content. */
export class IncompleteStreamError extends ComputeError {
  readonly output: Buffer;

  constructor(message: string, output: Buffer) {
    super('corrupt', message);
    this.output = output;
  }
}

/** Called exactly once, synchronously or asynchronously. Exactly one argument is null. */
export type ComputeCallback = (error: ComputeError | null, output: Buffer | null) => void;

/**
 * Result of `walkRecords`. The object is reused, so the next call overwrites it. Timestamps are deltas from
 * the batch's base timestamp and are exact up to 2^53; beyond that, `status` is `overflow`.
 */
export interface RecordWalk {
  /** `ok`, or the problem with the first invalid record. */
  status: 'ok' | 'corrupt' | 'overflow';
  /** Number of records visited. */
  count: number;
  /** Largest timestamp delta, and the offset delta of the first record that has it. */
  maxTimestampDelta: number;
  offsetDeltaOfMaxTimestamp: number;
  minTimestampDelta: number;
  /** Whether the offset deltas are consecutive, starting at `firstOffsetDelta`. */
  sequentialOffsets: boolean;
  hasNullKey: boolean;
  /** Index of the first record with a null key, -1 if none. */
  firstNullKeyIndex: number;
}

export function emptyRecordWalk(): RecordWalk {
  return {
    status: 'ok',
    count: 0,
    maxTimestampDelta: 0,
    offsetDeltaOfMaxTimestamp: -1,
    minTimestampDelta: 0,
    sequentialOffsets: true,
    hasNullKey: false,
    firstNullKeyIndex: -1,
  };
}

/**
 * Called exactly once, synchronously or asynchronously. `walk` is valid only until the port is used again.
 */
export type ValidationCallback = (walk: RecordWalk | null) => void;

export interface Compute {
  /**
   * Returns the CRC-32C (Castagnoli) of `[start, end)` as an unsigned 32-bit integer. To continue a checksum,
   * pass the previous result as `seed`.
   */
  crc32c(buffer: Buffer, start: number, end: number, seed?: number): number;
  /**
   * Validates the structure of the uncompressed records (magic 2) in `[start, end)`: lengths are in bounds,
   * varints are well formed, header keys are not null, and exactly `expectedCount` records fill the range.
   * @param firstOffsetDelta expected offset delta of the first record, if the range covers only part of a
   * batch; defaults to 0
   */
  walkRecords(
    buffer: Buffer,
    start: number,
    end: number,
    expectedCount: number,
    firstOffsetDelta?: number,
  ): RecordWalk;
  /**
   * The fast path for a produced batch (magic 2) that is exactly `[start, end)`. Reports the walk of its
   * records if the CRC matches, compressed records expand to at most `maxOutputBytes`, and `walkRecords`
   * would not find them corrupt. Otherwise it reports null, which it may also do for any valid batch, so the
   * caller must then validate the batch itself. The caller must not modify the input until `done` is called.
   * Omitted by implementations that have no fast path.
   */
  validateBatch?(
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ValidationCallback,
  ): void;
  /**
   * Verifies the CRCs of the consecutive batches in `[start, end)` on an I/O thread, if there is one and the
   * range is large. Reports the position up to which they are complete, have magic 2 and match; the caller
   * must check the rest itself. `done` is called once, synchronously or asynchronously, and the caller must
   * not modify the input until then. Omitted by implementations that have no I/O threads.
   */
  verifyChecksums?(buffer: Buffer, start: number, end: number, done: (verifiedEnd: number) => void): void;
  /**
   * Decompresses `[start, end)` to at most `maxOutputBytes`. Small inputs are handled inline. Large inputs
   * run on a worker thread or across several event loop iterations, with limited concurrency. The caller must
   * not modify the input until `done` is called.
   */
  decompress(
    codec: CompressionCodec,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    done: ComputeCallback,
  ): void;
  /**
   * Compresses a buffer using Kafka's framing. Large inputs are scheduled as in `decompress`. A null `level`
   * selects the codec's default; snappy has no levels.
   */
  compress(codec: CompressionCodec, input: Buffer, level: number | null, done: ComputeCallback): void;
  /**
   * Runs the leading batches of a job on a cleaner thread, for a bounded time. Declines every corrupt batch
   * and may decline any other. `done` is called once, synchronously or asynchronously, and the caller must
   * not use the job's buffers or table until then. Omitted by implementations that have no such threads.
   */
  compactBatches?(job: CompactionJob, done: CompactionCallback): void;
  /**
   * Sets the maximum number of I/O threads (`num.io.threads`); initially 0. May be called at any time.
   * Omitted by implementations that have no such pool.
   */
  setThreads?(count: number): void;
}
