import { assert } from '../base/assert.ts';
import { BrokerError } from '../base/broker-error.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Clock } from '../io/clock.ts';
import type { DiskError } from '../io/disk.ts';
import type { AppendResult } from '../log/append/append-request.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { LogSummary, SnapshotInfo } from '../raft/log-state.ts';
import type { FlushCheckpoint } from './flush-checkpoint.ts';

/** Callbacks from `RaftLog`. They are asynchronous, except for an append that completes inline. */
export interface RaftLogListener {
  /** Called after each successful append. */
  onWritten(): void;
  /** Called when the flush identified by `ticket` completes. */
  onFlushed(ticket: number): void;
  /**
   * Called when an append fails, unless a pending truncation would have removed its records anyway. The log
   * now ends at `endOffset`, and all later appends have been discarded.
   */
  onWriteFailed(endOffset: number, reason: string): void;
  /**
   * Called when a flush or truncation fails, or a failed append takes the log offline. The on-disk state is
   * then unknown.
   */
  onFatalError(error: Error): void;
}

/** One or more batches to append. */
export interface RaftAppend {
  readonly buffer: Buffer;
  readonly baseOffset: number;
  /** Exclusive. */
  readonly endOffset: number;
  readonly epoch: number;
  /** `raft` for batches written by this node as leader, `replica` for fetched batches. */
  readonly origin: 'raft' | 'replica';
  /** Wall-clock time. */
  readonly nowMs: number;
}

/** A truncation to `endOffset`, or a reset that empties the log and restarts it at `endOffset`. */
interface Truncation {
  readonly type: 'truncate';
  readonly endOffset: number;
  readonly isReset: boolean;
  isStarted: boolean;
}

/**
 * Applies the Raft machine's appends, flushes and truncations to the metadata log in order. A truncation
 * starts only when the log is idle, which may require a flush to finish, so later appends are queued here to
 * avoid being truncated as well. A flush is deferred until all the records it covers have been written.
 */
export class RaftLog {
  readonly #log: PartitionLog;
  readonly #clock: Clock;
  readonly #listener: RaftLogListener;
  readonly #checkpoint: FlushCheckpoint;
  #writtenEndOffset: number;
  #pendingFlush: { readonly endOffset: number; readonly ticket: number } | null = null;
  #isFlushing = false;
  /** The end of the records that the flush in flight covers and no truncation removes. */
  #flushingEndOffset = 0;
  /** A pending truncation and the operations queued after it. */
  #queue: (Truncation | { readonly type: 'append'; readonly append: RaftAppend })[] = [];
  /** Incremented on each write failure, so that completions of earlier appends are ignored. */
  #generation = 0;
  #closed = false;

  constructor(log: PartitionLog, clock: Clock, listener: RaftLogListener, checkpoint: FlushCheckpoint) {
    this.#checkpoint = checkpoint;
    this.#log = log;
    this.#clock = clock;
    this.#listener = listener;
    this.#writtenEndOffset = log.logEndOffset;
  }

  /**
   * The end offset of the readable records. Excludes records pending truncation, which were never committed,
   * and is 0 while a `restartAt` is pending.
   */
  get writtenEndOffset(): number {
    let endOffset = this.#writtenEndOffset;
    for (const operation of this.#queue) {
      if (operation.type === 'truncate')
        endOffset = Math.min(endOffset, operation.isReset ? 0 : operation.endOffset);
    }
    return endOffset;
  }

  append(append: RaftAppend): void {
    if (this.#queue.length > 0) this.#queue.push({ type: 'append', append });
    else this.#append(append);
  }

  #append(append: RaftAppend): void {
    const { buffer, epoch, origin, nowMs } = append;
    const generation = this.#generation;
    const request = {
      buffer,
      start: 0,
      end: buffer.length,
      leaderEpoch: epoch,
      origin,
      // Unused, because these batches do not come from a Produce request.
      produceVersion: 0,
      nowMs,
      isPrioritized: true,
    };
    this.#log.append(request, (outcome) => {
      if (generation === this.#generation && !this.#closed) this.#onAppendComplete(append, outcome);
    });
  }

  /** Requests a flush of all records below `endOffset`, replacing any flush that has not started yet. */
  flush(endOffset: number, ticket: number): void {
    this.#pendingFlush = { endOffset, ticket };
    this.#clock.defer(() => this.#flushIfDue());
  }

  /** Removes all records at or above `endOffset`. */
  truncate(endOffset: number): void {
    this.#enqueueTruncation(endOffset, false);
  }

  /** Empties the log and restarts it at `offset`, the end offset of a snapshot. */
  restartAt(offset: number): void {
    this.#enqueueTruncation(offset, true);
  }

  #enqueueTruncation(endOffset: number, isReset: boolean): void {
    this.#pendingFlush = null;
    this.#queue.push({ type: 'truncate', endOffset, isReset, isStarted: false });
    if (this.#queue.length === 1) this.#processQueue();
  }

  /** Starts the queued appends up to the next truncation, and then that truncation. */
  #processQueue(): void {
    for (let [next] = this.#queue; next !== undefined; [next] = this.#queue) {
      if (next.type === 'truncate') return this.#startTruncation(next);
      this.#queue.shift();
      this.#append(next.append);
    }
    return this.#flushIfDue();
  }

  #startTruncation(truncation: Truncation): void {
    if (truncation.isStarted) return;
    truncation.isStarted = true;
    const done = (error: DiskError | null): void => this.#onTruncationComplete(error);
    const { isReset, endOffset } = truncation;
    const truncate = (): void =>
      isReset ? this.#log.truncateFullyAndStartAt(endOffset, done) : this.#log.truncateTo(endOffset, done);
    this.#flushingEndOffset = Math.min(this.#flushingEndOffset, endOffset);
    this.#checkpoint.lower(endOffset, truncate);
  }

  /** Stops all further callbacks. */
  close(): void {
    this.#closed = true;
    this.#checkpoint.close();
  }

  #onAppendComplete(append: RaftAppend, outcome: AppendResult): void {
    if (outcome.errorCode !== ErrorCode.NONE) {
      this.#generation++;
      this.#writtenEndOffset = this.#log.logEndOffset;
      const reason = outcome.errorMessage ?? `error ${outcome.errorCode}`;
      if (this.#log.offline) return this.#listener.onFatalError(new Error(reason));
      if (this.#discardOrphanedAppends(this.#writtenEndOffset)) return undefined;
      this.#pendingFlush = null;
      return this.#listener.onWriteFailed(this.#writtenEndOffset, reason);
    }
    assert(
      outcome.baseOffset === append.baseOffset,
      'a metadata batch must be appended at its reserved offset',
    );
    this.#writtenEndOffset = append.endOffset;
    this.#flushIfDue();
    return this.#listener.onWritten();
  }

  /**
   * Discards the queued appends that would leave a gap after a failure left the log at `endOffset`.
   * @returns true if a pending truncation would have removed the failed records anyway
   */
  #discardOrphanedAppends(endOffset: number): boolean {
    const coveringTruncationIndex = this.#queue.findLastIndex(
      (operation) => operation.type === 'truncate' && (operation.isReset || operation.endOffset <= endOffset),
    );
    this.#queue = this.#queue.filter(
      (operation, i) =>
        operation.type === 'truncate' || (coveringTruncationIndex >= 0 && i > coveringTruncationIndex),
    );
    return coveringTruncationIndex >= 0;
  }

  #onTruncationComplete(error: DiskError | null): void {
    if (this.#closed) return undefined;
    this.#queue.shift();
    if (error !== null) return this.#listener.onFatalError(error);
    const { path, segments, logEndOffset } = this.#log;
    if ((segments.at(-1)?.lostOffset ?? null) !== null) {
      const message =
        `${path} is corrupt: records below offset ${logEndOffset} are missing. ` +
        'If another controller has the metadata, move the directory away to fetch it again. Otherwise restore it';
      return this.#listener.onFatalError(new BrokerError('METADATA_CORRUPT', message));
    }
    this.#writtenEndOffset = logEndOffset;
    return this.#processQueue();
  }

  #flushIfDue(): void {
    const flush = this.#pendingFlush;
    if (flush === null || this.#isFlushing || this.#queue.length > 0 || this.#closed) return;
    if (this.#writtenEndOffset < flush.endOffset) return;
    this.#pendingFlush = null;
    this.#isFlushing = true;
    this.#flushingEndOffset = flush.endOffset;
    this.#log.flush((error) => {
      this.#isFlushing = false;
      if (this.#closed) return;
      if (error !== null) return this.#listener.onFatalError(error);
      this.#checkpoint.advance(this.#flushingEndOffset);
      this.#listener.onFlushed(flush.ticket);
      this.#flushIfDue();
    });
  }
}

/** Summarizes a log and its snapshots for the Raft machine. */
export function summarizeLog(log: PartitionLog, snapshots: readonly SnapshotInfo[]): LogSummary {
  const { logStartOffset: startOffset, logEndOffset: endOffset } = log;
  const epochs: { epoch: number; startOffset: number }[] = [];
  let offset = startOffset;
  while (offset < endOffset) {
    const epoch = log.epochOfOffset(offset);
    const end = log.endOffsetForEpoch(epoch)?.endOffset ?? endOffset;
    assert(end > offset, 'every epoch in the log must contain records');
    epochs.push({ epoch, startOffset: offset });
    offset = end;
  }
  return { startOffset, endOffset, epochs, snapshots };
}
