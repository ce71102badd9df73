import { type Defer, runStepsDeferred, type Steps } from '../base/steps.ts';
import { ErrorCode } from '../base/errors.ts';
import { assert } from '../base/assert.ts';
import type { Compute, ComputeError, CompressionCodec, RecordWalk } from '../io/compute.ts';
import {
  assignMaxTimestamp,
  BATCH_HEADER_BYTES,
  BatchView,
  CURRENT_MAGIC,
  isCrcValid,
  isKnownCodec,
  NONE,
} from './batch.ts';
import type { BlockBudget } from './block-budget.ts';
import { largestRecordBytes, MAX_WALK_BYTES, walkLargeBlock } from './block-walk.ts';
import { replaceBlock } from './builder.ts';
import { checkFraming } from './framing.ts';
import { highHalf, lowHalf } from './int64.ts';
import type { RecordError } from './record-error.ts';
import { inspectRecords, renumberOffsets } from './record-inspection.ts';

/**
 * Validates a produced batch before the leader appends it, and applies in-place edits. A batch that can be
 * appended as it is usually needs only `Compute.validateBatch`. All others take the full path, which decides
 * the error: one pass for the CRC, one for the records, and a third for batches that may be rejected or that
 * have timestamps beyond 2^53.
 */

/** A topic's validation rules for produced batches, built once per config change. */
export interface ProduceRules {
  /** `topic-partition`, for error messages. */
  readonly name: string;
  readonly maxMessageBytes: number;
  /** Limit for each record of a compressed batch, excluding its length prefix. Unlimited if omitted. */
  readonly maxDecompressedRecordBytes?: number;
  /** The batch must fit in a segment. */
  readonly segmentBytes: number;
  /** Whether every record must have a key. */
  readonly compacted: boolean;
  /** Whether the broker assigns the timestamps. */
  readonly logAppendTime: boolean;
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  /** The topic's compression codec, or null to keep the producer's. */
  readonly targetCodec: CompressionCodec | null;
  /** Compression level, or null for the codec's default. */
  readonly targetLevel: number | null;
}

/** One partition's data in a Produce request. */
export interface ProducedBytes {
  /** The batch is in `[start, end)` and is modified in place. */
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
  readonly produceVersion: number;
  readonly nowMs: number;
}

/** A batch that expands to this many times the budget, a quarter of the memory, cannot be compacted. */
const MAX_COMPACTED_BUDGETS = 8;
/** Maximum decompressed size of a produced batch. */
export const MAX_PRODUCED_BLOCK_BYTES = 128 * 1024 * 1024;
/**
 * The initial budget reservation for decompression is the larger of `INITIAL_BLOCK_BYTES` and
 * `EXPECTED_COMPRESSION_RATIO` times the input. The rare batch that exceeds it is decompressed again with the
 * maximum reservation.
 */
const INITIAL_BLOCK_BYTES = 1024 * 1024;
const EXPECTED_COMPRESSION_RATIO = 8;

/** Resources shared by all validators of a broker. */
export interface ValidationResources {
  readonly compute: Compute;
  readonly budget: BlockBudget;
  readonly defer: Defer;
}

const NO_RECORD_ERRORS: readonly RecordError[] = [];

/**
 * Validates one batch at a time and keeps the result in its fields until the next call. The append pipelines
 * reuse instances, so a valid uncompressed batch normally needs no new buffers.
 */
export class ProduceValidator {
  /** `NONE` if the batch is valid, otherwise the reason for rejecting it. */
  errorCode: ErrorCode = ErrorCode.NONE;
  errorMessage: string | null = null;
  recordErrors: readonly RecordError[] = NO_RECORD_ERRORS;
  /**
   * The validated batch is exactly `[start, end)` of this buffer, which is the input or, if the batch was
   * rebuilt, a new buffer.
   */
  buffer: Buffer = EMPTY;
  start = 0;
  end = 0;

  readonly #compute: Compute;
  readonly #budget: BlockBudget;
  readonly #defer: Defer;
  readonly #view = new BatchView();
  /** Bytes currently reserved from the budget. */
  #reservedBytes = 0;
  #rules: ProduceRules | null = null;
  #maxBlockBytes = MAX_PRODUCED_BLOCK_BYTES;
  #nowMs = 0;
  #done: () => void = noop;

  constructor({ compute, budget, defer }: ValidationResources) {
    this.#compute = compute;
    this.#budget = budget;
    this.#defer = defer;
  }

  /**
   * Calls `done` once, synchronously or later, when the result fields are set. Must not be called again
   * before then.
   */
  validate(bytes: ProducedBytes, rules: ProduceRules, done: () => void): void {
    this.errorCode = ErrorCode.NONE;
    this.errorMessage = null;
    this.recordErrors = NO_RECORD_ERRORS;
    this.buffer = bytes.buffer;
    this.start = bytes.start;
    this.end = bytes.end;
    this.#rules = rules;
    this.#maxBlockBytes = rules.compacted ? maxCompactedBytes(this.#budget, rules) : MAX_PRODUCED_BLOCK_BYTES;
    this.#nowMs = bytes.nowMs;
    this.#done = done;
    if (!this.#checkFrame(bytes) || !this.#checkBaseOffsetAndSize(rules)) return done();
    const view = this.#view;
    const keepsCodec = rules.targetCodec === null || rules.targetCodec === view.codec;
    if (this.#compute.validateBatch === undefined || !keepsCodec || checkHeaderFields(view) !== null)
      return this.#validateFully(rules);
    const { buffer, start, end } = this;
    // If all records together are within the limit for one record, they need no individual check.
    const maxOutputBytes = Math.min(this.#maxRecordBytes(rules), this.#maxBlockBytes);
    return this.#compute.validateBatch(buffer, start, end, maxOutputBytes, this.#onBatchWalked);
  }

  #maxRecordBytes({ maxDecompressedRecordBytes = MAX_PRODUCED_BLOCK_BYTES }: ProduceRules): number {
    return this.#view.codec === 0 ? MAX_INT32 : maxDecompressedRecordBytes;
  }

  readonly #onBatchWalked = (walk: RecordWalk | null): void => {
    const rules = this.#rules as ProduceRules;
    if (walk === null || !walk.sequentialOffsets || !this.#passesFastPath(rules, walk))
      return this.#validateFully(rules);
    this.#applyWalk(walk);
    return this.#finish(rules);
  };

  #validateFully(rules: ProduceRules): void {
    return this.#checkHeader(rules) ? this.#checkRecords() : this.#done();
  }

  /**
   * Drops the references to the batch and to the callback, which may hold the entire request.
   * @returns The bytes still reserved for a rebuilt batch. The caller must release them to the budget when it
   * is done with the batch.
   */
  release(): number {
    const reservedBytes = this.#reservedBytes;
    this.#reservedBytes = 0;
    this.buffer = EMPTY;
    this.#block = EMPTY;
    this.#done = noop;
    this.#view.release();
    return reservedBytes;
  }

  /** Shrinks the reservation to at most `bytes`. */
  #shrinkReservation(bytes: number): void {
    const reservedBytes = this.#reservedBytes;
    this.#reservedBytes = Math.min(reservedBytes, bytes);
    if (reservedBytes > bytes) this.#budget.release(reservedBytes - bytes);
  }

  #reserve(bytes: number, onReserved: () => void): void {
    assert(this.#reservedBytes === 0, 'a validator must hold at most one reservation');
    this.#budget.acquire(bytes, () => {
      this.#reservedBytes = bytes;
      onReserved();
    });
  }

  /** Releases all memory and completes the validation after a rejection. */
  #finishRejected(): void {
    this.#block = EMPTY;
    this.#shrinkReservation(0);
    this.#done();
  }

  #reject(code: ErrorCode, message: string): false {
    this.errorCode = code;
    this.errorMessage = message;
    return false;
  }

  /** Checks that the data is one complete batch with a magic and codec that the request version allows. */
  #checkFrame(bytes: ProducedBytes): boolean {
    const problem = checkFraming(bytes.buffer, bytes.start, bytes.end);
    if (problem !== null) return this.#reject(problem.code, problem.message);
    const view = this.#view.moveTo(bytes.buffer, bytes.start);
    if (view.codec === ZSTD && bytes.produceVersion < MIN_ZSTD_PRODUCE_VERSION) {
      return this.#reject(
        ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
        `Produce requests with version ${bytes.produceVersion} are not allowed to use ZStandard compression`,
      );
    }
    // Drop a trailing partial batch.
    this.end = bytes.start + view.sizeBytes;
    return true;
  }

  #checkBaseOffsetAndSize(rules: ProduceRules): boolean {
    const view = this.#view;
    const sizeBytes = view.sizeBytes;
    if (view.baseOffset !== 0) {
      return this.#reject(
        ErrorCode.INVALID_RECORD,
        `The base offset of a produced batch should be 0, but it is ${view.baseOffset}`,
      );
    }
    if (sizeBytes > rules.maxMessageBytes) {
      return this.#reject(
        ErrorCode.MESSAGE_TOO_LARGE,
        `The batch for ${rules.name} is ${sizeBytes} bytes, more than the allowed ${rules.maxMessageBytes}`,
      );
    }
    return true;
  }

  #checkHeader(rules: ProduceRules): boolean {
    const view = this.#view;
    if (!isCrcValid(this.#compute, view.buffer, view.start, view.sizeBytes)) {
      return this.#reject(ErrorCode.CORRUPT_MESSAGE, `The batch for ${rules.name} has an invalid CRC`);
    }
    const problem = checkHeaderFields(view);
    if (problem !== null) return this.#reject(ErrorCode.INVALID_RECORD, `${problem} (${rules.name})`);
    if (!isKnownCodec(view.codec)) {
      return this.#reject(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, `Unknown compression codec ${view.codec}`);
    }
    return true;
  }

  #checkRecords(): void {
    const { buffer, start, end } = this;
    if (this.#view.codec === 0) return this.#validateBlock(buffer, start + BATCH_HEADER_BYTES, end);
    const inputBytes = end - start - BATCH_HEADER_BYTES;
    const initialBytes = Math.max(INITIAL_BLOCK_BYTES, EXPECTED_COMPRESSION_RATIO * inputBytes);
    return this.#decompress(Math.min(initialBytes, this.#maxBlockBytes));
  }

  #maxOutputBytes = 0;

  #decompress(maxOutputBytes: number): void {
    this.#maxOutputBytes = maxOutputBytes;
    this.#reserve(maxOutputBytes, this.#onReserved);
  }

  readonly #onReserved = (): void => {
    const { buffer, start, end } = this;
    this.#compute.decompress(
      this.#view.codec as CompressionCodec,
      buffer,
      start + BATCH_HEADER_BYTES,
      end,
      this.#maxOutputBytes,
      this.#onDecompressed,
    );
  };

  readonly #onDecompressed = (error: ComputeError | null, block: Buffer | null): void => {
    if (block !== null) return this.#validateBlock(block, 0, block.length);
    // The output exceeded the initial reservation. Release that before reserving the maximum, because
    // validators that wait while holding memory could deadlock.
    if (error?.reason === 'limit-exceeded' && this.#maxOutputBytes < this.#maxBlockBytes) {
      this.#shrinkReservation(0);
      return this.#decompress(this.#maxBlockBytes);
    }
    this.#rejectDecompression(error);
    return this.#finishRejected();
  };

  #rejectDecompression(error: ComputeError | null): void {
    if (error?.reason === 'limit-exceeded') {
      const remedy =
        this.#maxBlockBytes < MAX_PRODUCED_BLOCK_BYTES ? '. The broker needs more memory to compact it.' : '';
      this.#reject(
        ErrorCode.MESSAGE_TOO_LARGE,
        `The batch is too large to decompress: ${error.message}${remedy}`,
      );
    } else if (error?.reason === 'unsupported') {
      this.#reject(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, error.message);
    } else {
      this.#reject(
        ErrorCode.CORRUPT_MESSAGE,
        `The records cannot be decompressed: ${error?.message ?? 'no output'}`,
      );
    }
  }

  /** The uncompressed records. */
  #block: Buffer = EMPTY;
  #hasSequentialOffsets = true;
  /** The halves of the largest record timestamp. Together the initial values are -1 (no timestamp). */
  #maxTimestampHigh = NONE;
  #maxTimestampLow = 0xffffffff;

  /**
   * Validates the uncompressed records. A small block that passes the fast path (the common case) or is
   * malformed is handled synchronously. All other blocks are processed in steps.
   */
  #validateBlock(buffer: Buffer, start: number, end: number): void {
    const rules = this.#rules as ProduceRules;
    if (end - start <= Math.min(MAX_WALK_BYTES, this.#maxRecordBytes(rules))) {
      const walk = this.#compute.walkRecords(buffer, start, end, this.#view.recordCount);
      if (this.#passesFastPath(rules, walk)) {
        this.#applyWalk(walk);
        return this.#accept(rules, buffer, start, end);
      }
      if (walk.status === 'corrupt') return this.#rejectMalformed(rules);
    }
    this.#block = start === 0 && end === buffer.length ? buffer : buffer.subarray(start, end);
    return runStepsDeferred(this.#defer, this.#inspect(rules, this.#block), this.#onInspected);
  }

  readonly #onInspected = (error: unknown, isValid: boolean | undefined): void => {
    // There is no result only if a step threw.
    if (isValid === undefined) throw error;
    if (!isValid) return this.#finishRejected();
    const block = this.#block;
    return this.#accept(this.#rules as ProduceRules, block, 0, block.length);
  };

  #rejectMalformed(rules: ProduceRules): void {
    this.#reject(ErrorCode.INVALID_RECORD, `The batch for ${rules.name} contains malformed records`);
    this.#finishRejected();
  }

  #applyWalk(walk: RecordWalk): void {
    const maxTimestamp = Math.max(this.#view.baseTimestamp + walk.maxTimestampDelta, NONE);
    this.#hasSequentialOffsets = walk.sequentialOffsets;
    this.#maxTimestampHigh = highHalf(maxTimestamp);
    this.#maxTimestampLow = lowHalf(maxTimestamp);
  }

  /** Returns false if the batch is rejected. */
  *#inspect(rules: ProduceRules, block: Buffer): Steps<boolean> {
    const view = this.#view;
    const maxRecordBytes = this.#maxRecordBytes(rules);
    if (block.length > Math.min(MAX_WALK_BYTES, maxRecordBytes)) {
      const range = { start: 0, end: block.length };
      const walk = yield* walkLargeBlock(this.#compute, block, range, view.recordCount);
      if (walk.status === 'corrupt')
        return this.#reject(
          ErrorCode.INVALID_RECORD,
          `The batch for ${rules.name} contains malformed records`,
        );
      const recordBytes = block.length > maxRecordBytes ? yield* largestRecordBytes(block) : 0;
      if (recordBytes > maxRecordBytes)
        return this.#reject(
          ErrorCode.INVALID_RECORD,
          `A record for ${rules.name} decompresses to ${recordBytes} bytes, more than the allowed ${maxRecordBytes}`,
        );
      if (this.#passesFastPath(rules, walk)) {
        this.#applyWalk(walk);
        return true;
      }
    }
    const inspection = yield* inspectRecords(view, block, rules, this.#nowMs);
    this.#hasSequentialOffsets = inspection.sequentialOffsets;
    this.#maxTimestampHigh = inspection.maxTimestampHigh;
    this.#maxTimestampLow = inspection.maxTimestampLow;
    if (inspection.recordErrors.length === 0) return true;
    this.recordErrors = inspection.recordErrors;
    return inspection.invalidTimestamp
      ? this.#reject(
          ErrorCode.INVALID_TIMESTAMP,
          'One or more records have been rejected due to invalid timestamp',
        )
      : this.#reject(
          ErrorCode.INVALID_RECORD,
          `One or more records have been rejected: ${inspection.recordErrors[0]?.message}`,
        );
  }

  /** Whether the walk alone proves that all records are valid and yields the exact max timestamp. */
  #passesFastPath(rules: ProduceRules, walk: RecordWalk): boolean {
    const view = this.#view;
    if (walk.status !== 'ok' || (rules.compacted && walk.hasNullKey) || view.isLogAppendTime) return false;
    const base = view.baseTimestamp;
    const max = base + walk.maxTimestampDelta;
    const min = base + walk.minTimestampDelta;
    if (!Number.isSafeInteger(base) || !Number.isSafeInteger(max) || !Number.isSafeInteger(min)) return false;
    // The broker overrides the producer's timestamps, so their range does not matter.
    if (rules.logAppendTime) return true;
    return (
      (min === NONE && max === NONE) ||
      (min >= this.#nowMs - rules.timestampBeforeMaxMs && max <= this.#nowMs + rules.timestampAfterMaxMs)
    );
  }

  /** Accepts a valid batch, rebuilding it if the codec or the offset deltas must change. */
  #accept(rules: ProduceRules, buffer: Buffer, start: number, end: number): void {
    const source = this.#view.codec as CompressionCodec;
    const target = rules.targetCodec ?? source;
    if (target === source && this.#hasSequentialOffsets) {
      this.#block = EMPTY;
      this.#shrinkReservation(0);
      return this.#finish(rules);
    }
    this.#block = buffer.subarray(start, end);
    // A compressed batch still holds the reservation from its decompression.
    if (source !== 0) return this.#rebuildAs(target);
    return this.#reserve(Math.min(end - start, MAX_PRODUCED_BLOCK_BYTES), () => this.#rebuildAs(target));
  }

  #rebuildAs(target: CompressionCodec): void {
    if (this.#hasSequentialOffsets) return this.#recompress(target, this.#block);
    return runStepsDeferred(this.#defer, renumberOffsets(this.#view, this.#block), (error, records) => {
      if (records === undefined) throw error;
      this.#block = records;
      this.#recompress(target, records);
    });
  }

  #recompress(codec: CompressionCodec, block: Buffer): void {
    const rules = this.#rules as ProduceRules;
    if (codec === 0) return this.#rebuild(rules, 0, block);
    return this.#compute.compress(codec, block, rules.targetLevel, (error, output) => {
      if (output !== null) return this.#rebuild(rules, codec, output);
      this.#reject(ErrorCode.UNKNOWN_SERVER_ERROR, `The records cannot be compressed: ${error?.message}`);
      return this.#finishRejected();
    });
  }

  #rebuild(rules: ProduceRules, codec: CompressionCodec, block: Buffer): void {
    const sizeBytes = BATCH_HEADER_BYTES + block.length;
    if (sizeBytes > rules.maxMessageBytes) {
      this.#reject(
        ErrorCode.MESSAGE_TOO_LARGE,
        `The rebuilt batch for ${rules.name} is ${sizeBytes} bytes, more than the allowed ${rules.maxMessageBytes}`,
      );
      return this.#finishRejected();
    }
    const batch = replaceBlock(this.buffer, this.start, block, codec, this.#compute);
    this.#block = EMPTY;
    this.#shrinkReservation(batch.length);
    this.buffer = batch;
    this.start = 0;
    this.end = batch.length;
    this.#view.moveTo(batch, 0);
    return this.#finish(rules);
  }

  #finish(rules: ProduceRules): void {
    const sizeBytes = this.end - this.start;
    if (sizeBytes > rules.segmentBytes) {
      this.#reject(
        ErrorCode.RECORD_LIST_TOO_LARGE,
        `The batch for ${rules.name} is ${sizeBytes} bytes, more than the segment size of ` +
          `${rules.segmentBytes}`,
      );
      return this.#finishRejected();
    }
    const { logAppendTime } = rules;
    const high = logAppendTime ? highHalf(this.#nowMs) : this.#maxTimestampHigh;
    const low = logAppendTime ? lowHalf(this.#nowMs) : this.#maxTimestampLow;
    assignMaxTimestamp(this.#compute, this.#view, { logAppendTime, high, low });
    return this.#done();
  }
}

const EMPTY = Buffer.alloc(0);
const MAX_INT32 = 2 ** 31 - 1;
const ZSTD = 4;
/** The first Produce version that allows zstd (KIP-110). */
const MIN_ZSTD_PRODUCE_VERSION = 7;

function noop(): void {}

/** Records that the topic would accept uncompressed are also accepted compressed. */
function maxCompactedBytes({ maxBytes }: BlockBudget, { maxMessageBytes }: ProduceRules): number {
  return Math.min(Math.max(MAX_COMPACTED_BUDGETS * maxBytes, maxMessageBytes), MAX_PRODUCED_BLOCK_BYTES);
}

/** Returns an error message if the header of a client's batch is invalid, otherwise null. */
function checkHeaderFields(view: BatchView): string | null {
  if (view.magic !== CURRENT_MAGIC) return `magic ${view.magic}`;
  const { recordCount, lastOffsetDelta } = view;
  if (recordCount <= 0) return `Invalid reported count for record batch: ${recordCount}`;
  if (lastOffsetDelta + 1 !== recordCount) {
    return `Inconsistent batch: last offset delta ${lastOffsetDelta} and ${recordCount} records`;
  }
  if (view.isControl) return 'Clients are not allowed to write control records';
  if (!view.hasProducerId) return null;
  if (view.baseSequence < 0)
    return `Invalid sequence number ${view.baseSequence} in a batch with a producer id`;
  // The controller never allocates IDs outside the safe integer range.
  if (!Number.isSafeInteger(view.producerId) || view.producerId < 0) return 'Producer id out of range';
  return view.producerEpoch < 0 ? `Invalid producer epoch ${view.producerEpoch}` : null;
}
