import { ErrorCode } from '../base/errors.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { GivenUp, LogRepair } from '../log/repair/log-repair.ts';
import type { FetchedRecords, FollowerCallback, FollowerPosition } from './fetched-records.ts';

/**
 * Number of corrupt responses after which a batch is considered corrupt on the leader too, and is skipped.
 */
const MAX_CORRUPT_ANSWERS = 8;
/** Number of empty responses after which the leader's log is assumed to end at the fetch offset. */
const MAX_EMPTY_ANSWERS = 3;

/** The progress of repairing a corrupt log. It is preserved across leader changes. */
export interface RepairTask {
  /** All batches below this offset are valid. */
  soundOffset: number;
  /** Whether the log has no corruption left that a leader could repair. */
  isWhole: boolean;
  /** Whether acknowledged records may be missing from the end of the log. */
  mayLackRecords: boolean;
  replaced: number;
  /** Corrupt ranges that the leader could not supply either. */
  readonly givenUp: GivenUp;
  /** Called when `isComplete` becomes true. */
  readonly onWhole: () => void;
}

/**
 * Replaces a follower's corrupt batches with the leader's before normal replication resumes. During the
 * repair, the follower fetches at the offset of the corrupt batch, so the leader does not count any later
 * records as replicated.
 */
export class FollowerRepair {
  readonly #log: PartitionLog;
  readonly #task: RepairTask;
  readonly #repair: LogRepair;
  #corruptAnswers = 0;
  #emptyAnswers = 0;
  #isEnded = false;

  constructor(log: PartitionLog, task: RepairTask) {
    this.#log = log;
    this.#task = task;
    this.#repair = log.damage.repairFrom(task.soundOffset, task.givenUp);
  }

  /** Whether normal replication can resume. */
  get isDone(): boolean {
    return this.#task.isWhole;
  }

  /** The position from which to fetch replacement batches, or null while the log is being scanned. */
  get position(): FollowerPosition | null {
    const { wantedOffset } = this.#repair;
    if (wantedOffset < 0) return null;
    const { logStartOffset } = this.#log;
    return {
      fetchOffset: wantedOffset,
      lastFetchedEpoch: wantedOffset > logStartOffset ? this.#log.epochOfOffset(wantedOffset - 1) : -1,
      logStartOffset,
    };
  }

  /** Scans the log until it finds a corrupt batch or the repair is complete. */
  advance(done: FollowerCallback): void {
    this.#repair.advance((errorCode, message) => this.#settle(errorCode, message, done));
  }

  /** Processes the leader's response to a fetch at `position`. The response must not report divergence. */
  take({ records, highWatermark }: FetchedRecords, done: FollowerCallback): void {
    const { wantedOffset } = this.#repair;
    const told: FollowerCallback = (errorCode, message) => this.#settle(errorCode, message, done);
    if (records.length > 0) {
      this.#emptyAnswers = 0;
      return this.#repair.take(records, told);
    }
    if (highWatermark > wantedOffset || ++this.#emptyAnswers < MAX_EMPTY_ANSWERS)
      return done(ErrorCode.NONE, null);
    this.#task.mayLackRecords = true;
    return this.#log.truncateTo(wantedOffset, (error) => {
      if (error === null) this.restart(done);
      else done(ErrorCode.KAFKA_STORAGE_ERROR, error.message);
    });
  }

  /** Rescans the log after it was truncated or its start offset advanced. */
  restart(done: FollowerCallback): void {
    this.#repair.discard();
    this.advance(done);
  }

  /** Called when the leader epoch ends. Stops the step in progress as soon as possible. */
  end(): void {
    this.#isEnded = true;
    this.#repair.stop();
  }

  /** Releases the repair's hold on the log. No step may be in progress. */
  release(): void {
    this.#repair.discard();
  }

  #settle(errorCode: ErrorCode, message: string | null, done: FollowerCallback): void {
    const task = this.#task;
    const repair = this.#repair;
    task.soundOffset = Math.max(task.soundOffset, repair.soundOffset);
    if (this.#isEnded) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
    if (errorCode === ErrorCode.CORRUPT_MESSAGE && ++this.#corruptAnswers >= MAX_CORRUPT_ANSWERS) {
      this.#corruptAnswers = 0;
      return repair.giveUp((code, why) => this.#settle(code, why, done));
    }
    if (errorCode !== ErrorCode.NONE) return done(errorCode, message);
    if (repair.isWhole) {
      task.replaced += repair.replaced;
      repair.discard();
      task.isWhole = true;
      task.onWhole();
    } else if (repair.wantedOffset < 0) {
      // The log was truncated, or its oldest segments were deleted, during the step.
      if (this.#log.offline) return done(ErrorCode.KAFKA_STORAGE_ERROR, 'the log is offline');
      return this.advance(done);
    }
    return done(ErrorCode.NONE, null);
  }
}
