import { ErrorCode } from '../base/errors.ts';
import type { Uuid } from '../base/uuid.ts';
import type { AppendOutcome } from '../log/append-request.ts';
import type { EpochEnd } from '../log/log-read.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { BatchField } from '../records/batch.ts';
import { readInt64 } from '../records/int64.ts';
import type { FetchedRecords, FollowerCallback, FollowerPosition } from './fetched-records.ts';
import { FollowerRepair, type RepairTask } from './follower-repair.ts';

/**
 * The follower's half of a partition, during one leader epoch: its log becomes the leader's. What the leader
 * does not have is cut off, on its word alone: by epochs, never by the high watermark (KIP-101, 279, 320).
 *
 * One answer is taken at a time. What has begun when the epoch ends is finished, and nothing new begins.
 */
export class Follower {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leaderId: number;
  readonly leaderEpoch: number;
  /** True if the replica was in sync when the epoch began. */
  readonly beganInSync: boolean;
  /** Called when the epoch is over; the fetcher's. */
  onEnded: () => void = () => undefined;
  readonly #log: PartitionLog;
  readonly #onMoved: () => void;
  #ended = false;
  #busy = false;
  /** The log start that survives a crash: what the leader is told of. */
  #savedStart: number;
  #whenStill: (() => void)[] = [];
  /** Null for a log without damage. */
  #repair: FollowerRepair | null = null;

  /** @param onMoved called when readers of the log have more to read, or less */
  constructor(
    log: PartitionLog,
    leader: { readonly leaderId: number; readonly leaderEpoch: number; readonly beganInSync: boolean },
    onMoved: () => void = () => undefined,
  ) {
    this.#log = log;
    this.#onMoved = onMoved;
    this.#savedStart = log.logStartOffset;
    this.topic = log.topic;
    this.topicId = log.topicId;
    this.partition = log.partition;
    this.leaderId = leader.leaderId;
    this.leaderEpoch = leader.leaderEpoch;
    this.beganInSync = leader.beganInSync;
  }

  /** True once another epoch has begun, or the replica is gone. */
  get ended(): boolean {
    return this.#ended;
  }

  /** True once its log takes nothing any more. */
  get isOffline(): boolean {
    return this.#log.offline;
  }

  /** The log has damaged batches, which the leader's are to replace; to be called before it is followed. */
  repairBy(task: RepairTask | null): void {
    if (task !== null && !task.isWhole) this.#repair = new FollowerRepair(this.#log, task);
  }

  get #isRepairing(): boolean {
    return this.#repair !== null && !this.#repair.isDone;
  }

  /** False while it is not known from where to fetch: `prepare` comes first. */
  get isReady(): boolean {
    return !this.#isRepairing || this.#repair?.position !== null;
  }

  /** Finds out from where to fetch; see `isReady`. */
  prepare(done: FollowerCallback): void {
    const finish = this.#begin(done);
    if (this.#isRepairing) this.#repair?.advance(finish);
    else finish(ErrorCode.NONE, null);
  }

  /** Where the next fetch begins. */
  get position(): FollowerPosition {
    const wanted = this.#isRepairing ? this.#repair?.position : null;
    if (wanted) return wanted;
    const { logEndOffset, latestEpoch, logStartOffset } = this.#log;
    return {
      fetchOffset: logEndOffset,
      lastFetchedEpoch: latestEpoch,
      logStartOffset: Math.min(logStartOffset, this.#savedStart),
    };
  }

  /** The epoch is over; `done` once what has begun is finished: at once, or later. */
  end(done: () => void): void {
    if (!this.#ended) {
      this.#ended = true;
      this.#repair?.end();
      this.onEnded();
    }
    const finish = (): void => {
      this.#repair?.release();
      this.#repair = null;
      done();
    };
    if (this.#busy) this.#whenStill.push(finish);
    else finish();
  }

  /** Takes what the leader answered to a fetch at `position`. */
  take(fetched: FetchedRecords, nowMs: number, done: FollowerCallback): void {
    const finish = this.#begin(done);
    if (fetched.divergingEpoch !== null)
      return this.#log.truncateTo(this.#commonEnd(fetched.divergingEpoch), this.#cut(finish));
    if (this.#isRepairing) return this.#repair?.take(fetched, finish);
    if (fetched.records.length === 0) return this.#follow(fetched, () => finish(ErrorCode.NONE, null));
    return this.#append(fetched, nowMs, finish);
  }

  /**
   * The leader does not have the position: it begins behind it, or ends before it.
   * @param leader bounds of its log
   */
  restart(
    leader: { readonly startOffset: number; readonly endOffset: number },
    done: FollowerCallback,
  ): void {
    const finish = this.#begin(done);
    const { logEndOffset } = this.#log;
    const told = this.#cut(finish);
    if (this.#isRepairing) this.#log.advanceLogStart(Math.min(leader.startOffset, logEndOffset));
    if (leader.endOffset < logEndOffset) return this.#log.truncateTo(leader.endOffset, told);
    if (leader.startOffset > logEndOffset) return this.#log.truncateFullyAndStartAt(leader.startOffset, told);
    if (this.#isRepairing) return told(null);
    // Nothing has changed, so an immediate fetch would fail in the same way.
    return finish(ErrorCode.OFFSET_OUT_OF_RANGE, 'the leader rejects an offset that is within its log');
  }

  /** Called when the log has been cut, or could not be: a repair begins again with what there is then. */
  #cut(done: FollowerCallback): (error: Error | null) => void {
    return (error) => {
      this.#onMoved();
      if (error !== null) done(ErrorCode.KAFKA_STORAGE_ERROR, error.message);
      else if (this.#isRepairing && !this.#ended) this.#repair?.restart(done);
      else done(ErrorCode.NONE, null);
    };
  }

  #begin(done: FollowerCallback): FollowerCallback {
    this.#busy = true;
    return (errorCode, errorMessage) => {
      this.#busy = false;
      done(errorCode, errorMessage);
      if (!this.#busy) for (const still of this.#whenStill.splice(0)) still();
    };
  }

  /**
   * Up to where both logs are the same at most: the leader's last epoch that is not above the follower's ends
   * there, in one log or the other.
   */
  #commonEnd({ epoch, endOffset }: EpochEnd): number {
    const own = this.#log.endOffsetForEpoch(epoch);
    return Math.min(endOffset, own?.endOffset ?? endOffset, this.#log.logEndOffset);
  }

  #append(fetched: FetchedRecords, nowMs: number, done: FollowerCallback): void {
    const { records } = fetched;
    const log = this.#log;
    log.append(
      {
        buffer: records,
        start: 0,
        end: records.length,
        leaderEpoch: this.leaderEpoch,
        origin: 'replica',
        produceVersion: 0,
        nowMs,
      },
      (outcome) => {
        if (outcome.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && this.#beginsWithin(records))
          return log.truncateFullyAndStartAt(firstOffset(records), (error) => {
            if (error === null) this.#append(fetched, nowMs, done);
            else done(ErrorCode.KAFKA_STORAGE_ERROR, error.message);
          });
        return this.#appended(fetched, outcome, done);
      },
    );
  }

  /**
   * True if an empty log was begun in the middle of the leader's first batch, where records before it were
   * deleted.
   */
  #beginsWithin(records: Buffer): boolean {
    const { logStartOffset, logEndOffset } = this.#log;
    return !this.#ended && logStartOffset === logEndOffset && firstOffset(records) < logStartOffset;
  }

  #appended(fetched: FetchedRecords, outcome: AppendOutcome, done: FollowerCallback): void {
    const { errorCode, errorMessage } = outcome;
    // Following the leader's log start offset is how a full disk gets the space that DeleteRecords frees.
    if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR)
      return this.#follow(fetched, () => done(errorCode, errorMessage));
    if (errorCode !== ErrorCode.NONE) return done(errorCode, errorMessage);
    const log = this.#log;
    return this.#follow(fetched, () => {
      // The next fetch says that all of it is here: on the device, where every record is flushed.
      if (log.acknowledgedEndOffset >= log.logEndOffset) return done(ErrorCode.NONE, null);
      return log.flush((error) =>
        done(error === null ? ErrorCode.NONE : ErrorCode.KAFKA_STORAGE_ERROR, error?.message ?? null),
      );
    });
  }

  /** Takes over the bounds of the leader's log, as far as this one reaches. */
  #follow({ highWatermark, logStartOffset }: FetchedRecords, done: () => void): void {
    const log = this.#log;
    if (this.#ended || log.offline) return done();
    log.highWatermark = Math.max(log.highWatermark, Math.min(highWatermark, log.logEndOffset));
    log.advanceLogStart(Math.min(logStartOffset, log.highWatermark));
    this.#onMoved();
    const startOffset = log.logStartOffset;
    if (logStartOffset <= this.#savedStart) return done();
    return log.saveLogStart(log, (error) => {
      // Without it the leader is told of the former one, and whoever deletes records waits.
      if (error === null) this.#savedStart = startOffset;
      done();
    });
  }
}

function firstOffset(records: Buffer): number {
  return readInt64(records, BatchField.baseOffset);
}
