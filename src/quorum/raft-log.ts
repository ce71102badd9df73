import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Clock } from '../io/clock.ts';
import type { DiskError } from '../io/disk.ts';
import type { AppendOutcome } from '../log/append-request.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { LogFacts, SnapshotFact } from '../raft/log-state.ts';

/** Callbacks from `RaftLog`. They are asynchronous, except for an append that completes inline. */
export interface RaftLogListener {
  /** Called when the written end offset advances. */
  onWritten(): void;
  /** Called when the flush identified by `ticket` completes. */
  onFlushed(ticket: number): void;
  /**
   * Called when an append fails. The log now ends at `endOffset`, and all later appends have been discarded.
   */
  onWriteFailed(endOffset: number, why: string): void;
  /** Called when a flush or truncation fails, leaving the on-disk state unknown. */
  onBroken(error: Error): void;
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
interface Cut {
  readonly type: 'cut';
  readonly endOffset: number;
  readonly isRestart: boolean;
  isBegun: boolean;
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
  #writtenEndOffset: number;
  #flush: { readonly endOffset: number; readonly ticket: number } | null = null;
  #isFlushing = false;
  /** A pending truncation and the operations queued after it. */
  #steps: (Cut | { readonly type: 'append'; readonly append: RaftAppend })[] = [];
  /** Incremented on each write failure, so that completions of earlier appends are ignored. */
  #generation = 0;
  #closed = false;

  constructor(log: PartitionLog, clock: Clock, listener: RaftLogListener) {
    this.#log = log;
    this.#clock = clock;
    this.#listener = listener;
    this.#writtenEndOffset = log.logEndOffset;
  }

  /**
   * The end offset of the readable records. Excludes records pending truncation, which were never committed.
   */
  get writtenEndOffset(): number {
    let endOffset = this.#writtenEndOffset;
    for (const step of this.#steps) {
      if (step.type === 'cut') endOffset = Math.min(endOffset, step.isRestart ? 0 : step.endOffset);
    }
    return endOffset;
  }

  append(append: RaftAppend): void {
    if (this.#steps.length > 0) this.#steps.push({ type: 'append', append });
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
      produceVersion: 0,
      nowMs,
    };
    this.#log.append(request, (outcome) => {
      if (generation === this.#generation && !this.#closed) this.#written(append, outcome);
    });
  }

  /** Requests a flush of all records below `endOffset`, replacing any flush that has not started yet. */
  flush(endOffset: number, ticket: number): void {
    this.#flush = { endOffset, ticket };
    this.#clock.defer(() => this.#flushIfDue());
  }

  /** Removes all records at or above `endOffset`. */
  truncate(endOffset: number): void {
    this.#cut(endOffset, false);
  }

  /** Empties the log and restarts it at `offset`, the end offset of a snapshot. */
  restartAt(offset: number): void {
    this.#cut(offset, true);
  }

  #cut(endOffset: number, isRestart: boolean): void {
    this.#flush = null;
    this.#steps.push({ type: 'cut', endOffset, isRestart, isBegun: false });
    if (this.#steps.length === 1) this.#goOn();
  }

  /** Starts the queued appends up to the next truncation, and then that truncation. */
  #goOn(): void {
    for (let [next] = this.#steps; next !== undefined; [next] = this.#steps) {
      if (next.type === 'cut') return this.#beginCut(next);
      this.#steps.shift();
      this.#append(next.append);
    }
    return this.#flushIfDue();
  }

  #beginCut(cut: Cut): void {
    if (cut.isBegun) return;
    cut.isBegun = true;
    const done = (error: DiskError | null): void => this.#wasCut(error);
    if (cut.isRestart) this.#log.truncateFullyAndStartAt(cut.endOffset, done);
    else this.#log.truncateTo(cut.endOffset, done);
  }

  /** Stops all further callbacks. */
  close(): void {
    this.#closed = true;
  }

  #written(append: RaftAppend, outcome: AppendOutcome): void {
    if (outcome.errorCode !== ErrorCode.NONE) {
      this.#generation++;
      this.#writtenEndOffset = this.#log.logEndOffset;
      const why = outcome.errorMessage ?? `error ${outcome.errorCode}`;
      if (this.#log.offline) return this.#listener.onBroken(new Error(why));
      if (this.#isCutAnyway(this.#writtenEndOffset)) return undefined;
      this.#flush = null;
      return this.#listener.onWriteFailed(this.#writtenEndOffset, why);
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
  #isCutAnyway(endOffset: number): boolean {
    const last = this.#steps.findLastIndex(
      (step) => step.type === 'cut' && (step.isRestart || step.endOffset <= endOffset),
    );
    this.#steps = this.#steps.filter((step, i) => step.type === 'cut' || (last >= 0 && i > last));
    return last >= 0;
  }

  #wasCut(error: DiskError | null): void {
    if (this.#closed) return undefined;
    this.#steps.shift();
    if (error !== null) return this.#listener.onBroken(error);
    this.#writtenEndOffset = this.#log.logEndOffset;
    return this.#goOn();
  }

  #flushIfDue(): void {
    const flush = this.#flush;
    if (flush === null || this.#isFlushing || this.#steps.length > 0 || this.#closed) return;
    if (this.#writtenEndOffset < flush.endOffset) return;
    this.#flush = null;
    this.#isFlushing = true;
    this.#log.flush((error) => {
      this.#isFlushing = false;
      if (this.#closed) return;
      if (error !== null) return this.#listener.onBroken(error);
      this.#listener.onFlushed(flush.ticket);
      this.#flushIfDue();
    });
  }
}

/** Summarizes a log and its snapshots for the Raft machine. */
export function logFacts(log: PartitionLog, snapshots: readonly SnapshotFact[]): LogFacts {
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
