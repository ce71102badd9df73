import { ErrorCode } from '../../base/errors.ts';
import type { BlockBudget } from '../../records/block-budget.ts';
import type { RecordError } from '../../records/record-error.ts';
import type { AppendCallback, AppendResult, AppendRequest } from './append-request.ts';

const NO_RECORD_ERRORS: readonly RecordError[] = [];

/** An append that is passing through the `AppendPipeline`. */
export class PendingAppend {
  readonly request: AppendRequest;
  readonly #done: AppendCallback;
  /** Callbacks of retries of this batch that arrived while it was pending. They share its result. */
  #retryCallbacks: AppendCallback[] | null = null;
  /** Holds the batches in `[start, end)`: either the request's buffer or a rebuilt batch. */
  buffer: Buffer;
  start: number;
  end: number;
  /** Set when the offsets are reserved. */
  baseOffset = -1;
  endOffset = -1;
  /** Whether a replicated batch follows an offset gap. */
  hasGaps = false;
  maxTimestampMs = -1;
  logAppendTimeMs = -1;
  /** Bytes of the memory budget that a rebuilt batch holds until the append completes. */
  heldBytes = 0;
  #budget: BlockBudget | null = null;
  /** Owned by `AppendQueue`. */
  next: PendingAppend | null = null;

  constructor(request: AppendRequest, done: AppendCallback) {
    this.request = request;
    this.#done = done;
    this.buffer = request.buffer;
    this.start = request.start;
    this.end = request.end;
  }

  get sizeBytes(): number {
    return this.end - this.start;
  }

  get bytesToWrite(): Buffer {
    if (this.start === 0 && this.end === this.buffer.length) return this.buffer;
    return this.buffer.subarray(this.start, this.end);
  }

  holdBudget(budget: BlockBudget, bytes: number): void {
    this.#budget = budget;
    this.heldBytes = bytes;
  }

  #releaseBudget(): void {
    const { heldBytes } = this;
    this.heldBytes = 0;
    if (heldBytes > 0) this.#budget?.release(heldBytes);
  }

  addRetryCallback(done: AppendCallback): void {
    this.#retryCallbacks ??= [];
    this.#retryCallbacks.push(done);
  }

  /** Completes this append with the result of `original`, a pending append of the same batch. */
  attachTo(original: PendingAppend): void {
    this.#releaseBudget();
    original.addRetryCallback(this.#done);
  }

  succeed(logStartOffset: number): void {
    this.#releaseBudget();
    const result = {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      recordErrors: NO_RECORD_ERRORS,
      baseOffset: this.baseOffset,
      endOffset: this.endOffset,
      logAppendTimeMs: this.logAppendTimeMs,
      logStartOffset,
      duplicate: false,
    };
    this.#done(result);
    if (this.#retryCallbacks !== null)
      for (const done of this.#retryCallbacks) done({ ...result, duplicate: true });
  }

  /** Completes a retry of a batch that is already in the log, using the offsets of the original. */
  succeedAsDuplicate(
    original: { baseOffset: number; endOffset: number; timestampMs: number },
    logStartOffset: number,
  ): void {
    this.#releaseBudget();
    this.#done({
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      recordErrors: NO_RECORD_ERRORS,
      baseOffset: original.baseOffset,
      endOffset: original.endOffset,
      // The producer may have chosen a timestamp that the response cannot encode.
      logAppendTimeMs: Number.isSafeInteger(original.timestampMs) ? original.timestampMs : -1,
      logStartOffset,
      duplicate: true,
    });
  }

  /** Completes the append, and any retries attached to it, with an error. */
  fail(
    errorCode: ErrorCode,
    errorMessage: string | null,
    logStartOffset: number,
    recordErrors: readonly RecordError[] = NO_RECORD_ERRORS,
  ): void {
    this.#releaseBudget();
    const result: AppendResult = {
      errorCode,
      errorMessage,
      recordErrors,
      baseOffset: -1,
      endOffset: -1,
      logAppendTimeMs: -1,
      logStartOffset,
      duplicate: false,
    };
    this.#done(result);
    if (this.#retryCallbacks !== null) for (const done of this.#retryCallbacks) done(result);
  }
}
