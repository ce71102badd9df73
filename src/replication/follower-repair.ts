import { ErrorCode } from '../base/errors.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { UnrecoverableRanges } from '../log/repair/corruption-report.ts';
import type { LogRepair } from '../log/repair/log-repair.ts';
import { EpochHistory } from './epoch-history.ts';
import type { FetchedRecords, FollowerCallback, FollowerPosition } from './fetched-records.ts';

/**
 * After this many corrupt responses for the same batch, it is considered corrupt on the leader too, and is
 * skipped.
 */
const MAX_CORRUPT_RESPONSES = 8;

/** The progress of repairing a corrupt log. It is preserved across leader changes. */
export interface RepairTask {
  /** All batches below this offset are valid, except for those in `unrecoverableRanges`. */
  verifiedOffset: number;
  /** The lowest offset that has been reported as corrupt since the last step. */
  reportedOffset?: number;
  /** Whether the log has no corruption left that a leader could repair. */
  isComplete: boolean;
  /** Whether acknowledged records may be missing from the end of the log. */
  mayLackRecords: boolean;
  replacedBatches: number;
  /** Corrupt ranges that the leader could not supply either. */
  readonly unrecoverableRanges: UnrecoverableRanges;
  /** Called when `isComplete` becomes true. */
  readonly onComplete: () => void;
}

/**
 * Replaces a follower's corrupt batches with the leader's before normal replication resumes. During the
 * repair, the follower fetches at the offset of the corrupt batch, so the leader does not count any later
 * records as replicated.
 */
export class FollowerRepair {
  /** Must reach down to `position` before a fetch. */
  readonly epochHistory: EpochHistory;
  readonly #log: PartitionLog;
  readonly #task: RepairTask;
  readonly #repair: LogRepair;
  /** The fetch offset that `#corruptResponses` applies to. */
  #corruptOffset = -1;
  #corruptResponses = 0;
  #isStopped = false;

  constructor(log: PartitionLog, task: RepairTask, leaderEpoch: number) {
    this.#log = log;
    this.#task = task;
    this.#repair = log.corruption.repairFrom(task.verifiedOffset, task.unrecoverableRanges);
    this.epochHistory = new EpochHistory(leaderEpoch, this.#repair.leaderEpochs);
  }

  /** Whether normal replication can resume. */
  get isDone(): boolean {
    return this.#task.isComplete;
  }

  /** See `LogRepair.divergingOffset`. It must be set before the first fetch. */
  get divergingOffset(): number | null {
    return this.#repair.divergingOffset;
  }

  set divergingOffset(offset: number) {
    this.#repair.divergingOffset = offset;
  }

  /** The position from which to fetch replacement batches, or null if `advance` must be called first. */
  get position(): FollowerPosition | null {
    const { fetchOffset } = this.#repair;
    if (fetchOffset < 0 || this.#truncationOffset !== null) return null;
    const { logStartOffset } = this.#log;
    return {
      fetchOffset,
      // Report the epoch of the last record before the corrupt batch, as if the log ended there.
      lastFetchedEpoch: fetchOffset > logStartOffset ? this.#log.epochOfOffset(fetchOffset - 1) : -1,
      logStartOffset,
    };
  }

  /**
   * The diverging offset, once the repair has reached it. At the log end, only stray bytes are left to drop,
   * and a fetch could admit the replica to the ISR before its tail is checked.
   */
  get #truncationOffset(): number | null {
    const offset = this.divergingOffset ?? Infinity;
    const { localStartOffset, logEndOffset } = this.#log;
    if (Math.min(offset, localStartOffset) >= logEndOffset) return null;
    return offset <= this.#repair.fetchOffset ? offset : null;
  }

  /**
   * Scans the log until it finds a corrupt batch or the repair is complete. First truncates the log if the
   * repair has reached the divergence.
   */
  advance(done: FollowerCallback): void {
    const offset = this.#truncationOffset;
    if (offset !== null) return this.#truncateTo(offset, done);
    return this.#repair.advance((errorCode, message) => this.#completeStep(errorCode, message, done));
  }

  /** Processes the leader's response to a fetch at `position`. The response must not report divergence. */
  processResponse({ records }: Pick<FetchedRecords, 'records'>, done: FollowerCallback): void {
    if (records.length === 0) return done(ErrorCode.NONE, null);
    const onApplied: FollowerCallback = (errorCode, message) => this.#completeStep(errorCode, message, done);
    return this.#repair.applyLeaderBatches(records, onApplied);
  }

  /** Processes a CORRUPT_MESSAGE error in response to a fetch at `position`. */
  processCorruptLeader(done: FollowerCallback): void {
    this.#completeStep(ErrorCode.CORRUPT_MESSAGE, 'the leader cannot read the records either', done);
  }

  /** Truncates the log at the corrupt batch if the leader's log ends at or before it. */
  processLeaderEndOffset(endOffset: number, done: FollowerCallback): void {
    const { fetchOffset } = this.#repair;
    if (fetchOffset < 0 || endOffset > fetchOffset) return done(ErrorCode.NONE, null);
    return this.#truncateTo(fetchOffset, done);
  }

  #truncateTo(offset: number, done: FollowerCallback): void {
    this.#task.mayLackRecords ||= offset < this.#log.logEndOffset;
    this.#repair.truncateTo(offset, (errorCode, message) => this.#completeStep(errorCode, message, done));
  }

  onLogDiscarded(): void {
    this.#task.mayLackRecords = true;
  }

  /** Rescans the log after it was truncated or its start offset advanced. */
  restart(done: FollowerCallback): void {
    this.#repair.discard();
    this.advance(done);
  }

  /** Called when the leader epoch ends. Stops the step in progress as soon as possible. */
  stop(): void {
    this.#isStopped = true;
    this.#repair.stop();
  }

  /** Releases the repair's hold on the log. No step may be in progress. */
  release(): void {
    this.#repair.discard();
  }

  #completeStep(errorCode: ErrorCode, message: string | null, done: FollowerCallback): void {
    const task = this.#task;
    const repair = this.#repair;
    const { reportedOffset = Infinity } = task;
    const mustRewind = reportedOffset < repair.verifiedOffset;
    if (mustRewind) repair.rewind(reportedOffset);
    task.reportedOffset = Infinity;
    task.verifiedOffset = repair.verifiedOffset;
    if (this.#isStopped) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
    if (mustRewind) return this.advance(done);
    if (errorCode === ErrorCode.CORRUPT_MESSAGE && this.#countCorruptResponse() >= MAX_CORRUPT_RESPONSES) {
      this.#corruptResponses = 0;
      return repair.skipCorruptBatch((code, reason) => this.#completeStep(code, reason, done));
    }
    if (errorCode !== ErrorCode.NONE) return done(errorCode, message);
    if (repair.isComplete) {
      task.replacedBatches += repair.replacedBatches;
      repair.discard();
      task.isComplete = true;
      task.onComplete();
    } else if (repair.fetchOffset < 0) {
      // The log was truncated, or its oldest segments were deleted, during the step.
      if (this.#log.offline) return done(ErrorCode.KAFKA_STORAGE_ERROR, 'the log is offline');
      return this.advance(done);
    }
    return done(ErrorCode.NONE, null);
  }

  /** Returns the number of corrupt responses for the current batch, including this one. */
  #countCorruptResponse(): number {
    const { fetchOffset } = this.#repair;
    if (fetchOffset !== this.#corruptOffset) this.#corruptResponses = 0;
    this.#corruptOffset = fetchOffset;
    return ++this.#corruptResponses;
  }
}
