import { assert } from '../base/assert.ts';

/** The offsets of a log that are stored in its directory's checkpoint files. */
export interface CheckpointedOffsets {
  recoveryPoint: number;
  logStartOffset: number;
  highWatermark: number;
  /** The first dirty offset (`cleaner-offset-checkpoint`). */
  cleaned: number;
}

/** A truncation that is in progress. It limits what the checkpoints may hold. */
export interface PendingTruncation {
  /** The highest offset that a checkpoint may hold. */
  readonly offset: number;
  /** Whether all segments are deleted. */
  readonly isFull: boolean;
}

interface InitialOffsets {
  readonly start: number;
  readonly localStart?: number;
  readonly end: number;
  readonly flushedEnd: number;
  readonly highWatermark: number;
  readonly abortedEnd?: number;
}

/** The current offsets of a log, and their checkpointed values. */
export class LogOffsets {
  #onNextChange: ((subject: never) => void) | null = null;
  #subject: unknown = null;
  #start: number;
  #localStart: number;
  #end: number;
  #flushedEnd: number;
  #highWatermark: number;
  #exposedEnd: number;
  #cleaned: number;
  /** Every unflushed marker that aborts a transaction is below this offset. */
  abortedEnd: number;
  #pendingTruncation: PendingTruncation | null = null;
  /**
   * Upper bounds for the values that a restart may find in the checkpoints. A checkpoint that is ahead of the
   * log would make recovery trust unflushed data.
   */
  readonly checkpointed: CheckpointedOffsets;

  constructor(offsets: InitialOffsets, checkpointed: CheckpointedOffsets) {
    this.#start = offsets.start;
    this.#localStart = offsets.localStart ?? offsets.start;
    this.#end = offsets.end;
    this.#flushedEnd = offsets.flushedEnd;
    this.#highWatermark = offsets.highWatermark;
    this.#exposedEnd = offsets.end;
    this.abortedEnd = offsets.abortedEnd ?? 0;
    this.checkpointed = checkpointed;
    // A checkpoint beyond the log end would make the records that are appended next pass for compacted.
    this.#cleaned = checkpointed.cleaned > offsets.end ? 0 : checkpointed.cleaned;
    this.checkInvariants();
  }

  /** The first readable offset. */
  get start(): number {
    return this.#start;
  }

  set start(offset: number) {
    if (offset !== this.#start) this.markChanged();
    this.#start = offset;
  }

  /** The first offset that is read from local segments. The offsets below it are in remote storage. */
  get localStart(): number {
    return this.#localStart;
  }

  set localStart(offset: number) {
    if (offset !== this.#localStart) this.markChanged();
    this.#localStart = offset;
  }

  /** Offset after the last published record. */
  get end(): number {
    return this.#end;
  }

  set end(offset: number) {
    if (offset !== this.#end) this.markChanged();
    this.#end = offset;
  }

  /** Everything below this offset is durable. */
  get flushedEnd(): number {
    return this.#flushedEnd;
  }

  set flushedEnd(offset: number) {
    if (offset !== this.#flushedEnd) this.markChanged();
    this.#flushedEnd = offset;
  }

  get highWatermark(): number {
    return this.#highWatermark;
  }

  set highWatermark(offset: number) {
    if (offset !== this.#highWatermark) this.markChanged();
    this.#highWatermark = offset;
    if (offset > this.#exposedEnd) this.#exposedEnd = offset;
  }

  /**
   * No record at or above this offset has been sent to a consumer. It starts at the log end offset, because
   * the checkpointed high watermark may be stale and a socket's data outlives the process.
   */
  get exposedEnd(): number {
    return this.#exposedEnd;
  }

  /** Everything below this offset has been compacted. */
  get cleaned(): number {
    return this.#cleaned;
  }

  set cleaned(offset: number) {
    if (offset !== this.#cleaned) this.markChanged();
    this.#cleaned = offset;
  }

  /** Where compaction continues. */
  get firstDirty(): number {
    return Math.max(this.cleaned, this.localStart);
  }

  /**
   * Counts as a change even if the value is the same, because a truncation replaces the producer state.
   */
  setPendingTruncation(truncation: PendingTruncation | null): void {
    this.markChanged();
    this.#pendingTruncation = truncation;
  }

  /**
   * Makes checkpoints, retention and the other periodic tasks visit the log again. Changing an offset does so
   * implicitly; any other change that affects those tasks must call this.
   */
  markChanged(): void {
    const listener = this.#onNextChange;
    if (listener === null) return;
    this.#onNextChange = null;
    listener(this.#subject as never);
  }

  /** Calls `listener` once, at the next `markChanged`. Passing `subject` lets all logs share one function. */
  onNextChange<T>(listener: ((subject: T) => void) | null, subject: T): void {
    this.#onNextChange = listener;
    this.#subject = subject;
  }

  /** The offsets that are safe to checkpoint now. */
  get safeToCheckpoint(): Readonly<CheckpointedOffsets> {
    const offset = this.#pendingTruncation?.offset ?? Number.POSITIVE_INFINITY;
    // A crash during a full truncation may leave any prefix of the segments, or none. The log start offset is
    // kept, so that deleted records do not reappear.
    const minEnd = this.#pendingTruncation?.isFull === true ? 0 : offset;
    return {
      recoveryPoint: Math.min(this.flushedEnd, minEnd),
      logStartOffset: Math.min(this.start, offset),
      highWatermark: Math.min(this.highWatermark, minEnd),
      cleaned: Math.min(this.cleaned, minEnd),
    };
  }

  /** Whether no checkpointed offset is ahead of its safe value. */
  get isCheckpointSafe(): boolean {
    const { checkpointed, safeToCheckpoint } = this;
    return (
      checkpointed.recoveryPoint <= safeToCheckpoint.recoveryPoint &&
      checkpointed.logStartOffset <= safeToCheckpoint.logStartOffset &&
      checkpointed.highWatermark <= safeToCheckpoint.highWatermark &&
      checkpointed.cleaned <= safeToCheckpoint.cleaned
    );
  }

  truncateTo(offset: number): void {
    this.end = offset;
    this.start = Math.min(this.start, offset);
    this.localStart = Math.min(this.localStart, offset);
    this.flushedEnd = Math.min(this.flushedEnd, offset);
    this.highWatermark = Math.min(this.highWatermark, offset);
    this.#exposedEnd = Math.min(this.#exposedEnd, offset);
    this.abortedEnd = Math.min(this.abortedEnd, offset);
    this.cleaned = Math.min(this.cleaned, offset);
    this.setPendingTruncation(null);
  }

  /** Resets the offsets for an empty log that starts at `offset`. */
  restartAt(offset: number): void {
    this.truncateTo(offset);
    this.start = offset;
    this.localStart = offset;
    this.end = offset;
    this.flushedEnd = offset;
    this.highWatermark = offset;
  }

  checkInvariants(): void {
    assert(this.start <= this.localStart, 'the log start offset must not exceed the local start offset');
    assert(this.localStart <= this.end, 'the local start offset must not exceed the log end offset');
    assert(this.flushedEnd <= this.end, 'the flushed offset must not exceed the log end offset');
    assert(this.abortedEnd <= this.end, 'abort markers must be below the log end offset');
    assert(this.highWatermark <= this.end, 'the high watermark must not exceed the log end offset');
  }
}
