import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Clock } from '../io/clock.ts';
import type { DiskError } from '../io/disk.ts';
import type { AppendOutcome } from '../log/append-request.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { LogFacts, SnapshotFact } from '../raft/log-state.ts';

/**
 * What the log tells its driver; never within a call of the driver's, but for an append that is done at once.
 */
export interface RaftLogListener {
  /** More is written. */
  onWritten(): void;
  /** The flush of this ticket is done. */
  onFlushed(ticket: number): void;
  /**
   * An append was not written; the log ends at `endOffset`, and all that was appended after it is gone too.
   */
  onWriteFailed(endOffset: number, why: string): void;
  /** A flush or a cut failed: nobody can know what is on the device. */
  onBroken(error: Error): void;
}

/** A batch, or several, to be appended. */
export interface RaftAppend {
  readonly buffer: Buffer;
  readonly baseOffset: number;
  /** Exclusive. */
  readonly endOffset: number;
  readonly epoch: number;
  /** `raft` for a leader's own batches, `replica` for those of another. */
  readonly origin: 'raft' | 'replica';
  /** Wall clock, ms. */
  readonly nowMs: number;
}

/** A cut at `endOffset`, or a new beginning there. */
interface Cut {
  readonly type: 'cut';
  readonly endOffset: number;
  readonly isRestart: boolean;
  isBegun: boolean;
}

/**
 * The metadata log as the Raft machine's effects use it: appends, flushes and cuts one after the other, as
 * through a queue. A cut begins when the log is idle, which may take a flush: what comes after it waits here,
 * or it would be cut off, too. A flush begins in a later turn, once all it is for is written.
 */
export class RaftLog {
  readonly #log: PartitionLog;
  readonly #clock: Clock;
  readonly #listener: RaftLogListener;
  #writtenEndOffset: number;
  #flush: { readonly endOffset: number; readonly ticket: number } | null = null;
  #isFlushing = false;
  /** A cut that is not done yet, and what comes after it. */
  #steps: (Cut | { readonly type: 'append'; readonly append: RaftAppend })[] = [];
  /** Rises with each failure: what was appended before it is gone. */
  #generation = 0;
  #closed = false;

  constructor(log: PartitionLog, clock: Clock, listener: RaftLogListener) {
    this.#log = log;
    this.#clock = clock;
    this.#listener = listener;
    this.#writtenEndOffset = log.logEndOffset;
  }

  /** End of what can be read. Records that wait to be truncated are left out: they were never committed. */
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

  /** Has all below `endOffset` made durable. It replaces one that waits. */
  flush(endOffset: number, ticket: number): void {
    this.#flush = { endOffset, ticket };
    this.#clock.defer(() => this.#flushIfDue());
  }

  /** Cuts everything at and past `endOffset`. */
  truncate(endOffset: number): void {
    this.#cut(endOffset, false);
  }

  /** Drops all of the log; it goes on at `offset`, where a snapshot ends. */
  restartAt(offset: number): void {
    this.#cut(offset, true);
  }

  #cut(endOffset: number, isRestart: boolean): void {
    this.#flush = null;
    this.#steps.push({ type: 'cut', endOffset, isRestart, isBegun: false });
    if (this.#steps.length === 1) this.#goOn();
  }

  /** Begins the cut that is next, and the appends before it. */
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

  /** Stops; nobody is told anything any more. */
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
      'a batch of the metadata log is where it was meant to be',
    );
    this.#writtenEndOffset = append.endOffset;
    this.#flushIfDue();
    return this.#listener.onWritten();
  }

  /**
   * The log ends at `endOffset` after a failure: leaves out the appends that have nothing to continue.
   * @returns true if a cut that is still to come leaves no more than that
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

/** What the machine is told of a log and its snapshots. */
export function logFacts(log: PartitionLog, snapshots: readonly SnapshotFact[]): LogFacts {
  const { logStartOffset: startOffset, logEndOffset: endOffset } = log;
  const epochs: { epoch: number; startOffset: number }[] = [];
  let offset = startOffset;
  while (offset < endOffset) {
    const epoch = log.epochOfOffset(offset);
    const end = log.endOffsetForEpoch(epoch)?.endOffset ?? endOffset;
    assert(end > offset, 'an epoch in the log has records');
    epochs.push({ epoch, startOffset: offset });
    offset = end;
  }
  return { startOffset, endOffset, epochs, snapshots };
}
