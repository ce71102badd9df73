import { ErrorCode } from '../base/errors.ts';
import type { Uuid } from '../base/uuid.ts';
import type { AppendResult } from '../log/append/append-request.ts';
import { confirmedBatches } from '../log/append/confirmed-batches.ts';
import { hasEpochGap } from '../log/append/epoch-gap.ts';
import type { EpochEnd } from '../log/read/read-types.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { UnverifiedGaps } from '../log/recovery/unverified-gaps.ts';
import type { FetchBatches } from '../log/repair/tail-comparison.ts';
import { BATCH_HEADER_BYTES, BatchField, BatchView, CURRENT_MAGIC } from '../records/batch.ts';
import { readInt64 } from '../records/int64.ts';
import { corruptEpochOffset, divergingOffset } from './diverging-offset.ts';
import { EpochHistory } from './epoch-history.ts';
import type {
  FetchedRecords,
  FollowerCallback,
  FollowerPosition,
  LeaderRange,
  Restoration,
} from './fetched-records.ts';
import { FollowerRepair, type RepairTask } from './follower-repair.ts';
import { TailCheck } from './tail-check.ts';

/** A leader verifies the records that it has to send repeatedly. This leaves it time to do so. */
const MAX_GAP_REFETCHES = 8;

type LeaderOffsets = Pick<FetchedRecords, 'highWatermark' | 'logStartOffset'>;

/**
 * The follower role of a partition for one leader epoch. Appends the leader's records and truncates a
 * divergent suffix. Truncation is based on the leader's epochs (KIP-101, KIP-279, KIP-320) or its records
 * (`checkTail`), never on the high watermark.
 *
 * Responses are processed one at a time. When the epoch ends, the current operation completes or is
 * canceled, and no new one starts.
 */
export class Follower {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leaderId: number;
  readonly leaderEpoch: number;
  /** Whether the replica was in the ISR when the epoch began. */
  readonly beganInSync: boolean;
  /** Set by the fetcher. Called when the epoch ends. */
  onEnded: ((follower: Follower) => void) | null = null;
  readonly #log: PartitionLog;
  readonly #replica: { readonly mayReplaceReplicas: boolean; notifyWatchers(): void } | null;
  #ended = false;
  #busy = false;
  #gapRefetches = 0;
  /** Whether the leader has accepted the end of the log in this epoch. */
  #hasMatched = false;
  /**
   * The checkpointed log start offset. Except during a repair, fetches never report a higher one to the
   * leader.
   */
  #durableLogStartOffset: number;
  /** Whether the next fetch must wait for a flush; see `#needsFlush`. */
  #mustFlush: boolean;
  /**
   * The fetch offset after a due flush has failed. It acknowledges nothing new, but still reveals the
   * leader's log start offset, so that DeleteRecords can free space.
   */
  #stalledOffset: number | null = null;
  #idleCallbacks: (() => void)[] | null = null;
  /** Null unless the log needed repair when this epoch began. */
  #repair: FollowerRepair | null = null;
  /** Null unless the log's epochs were rebuilt, or an epoch may start in a gap, which no header shows. */
  #epochHistory: EpochHistory | null = null;
  /** Whether the log's rebuilt epochs have yet to be compared with the leader's in this epoch. */
  #mustRaiseEpochs = false;
  /** An upper bound for the common prefix of both logs, which `processEpochEnd` lowers. */
  #maxCommonOffset = Infinity;
  /**
   * Applied when the repair and the tail check are complete, because a fetch session does not repeat
   * unchanged offsets.
   */
  #deferredOffsets: LeaderOffsets | null = null;
  /** Null if the replica began the epoch in the ISR. */
  readonly #tailCheck: TailCheck | null;

  /** @param replica notified when the range of readable offsets may have changed */
  constructor(
    log: PartitionLog,
    leader: { readonly leaderId: number; readonly leaderEpoch: number; readonly beganInSync: boolean },
    replica: { readonly mayReplaceReplicas: boolean; notifyWatchers(): void } | null = null,
  ) {
    this.#log = log;
    this.#replica = replica;
    this.#mustFlush = this.#needsFlush(log.logEndOffset > 0);
    this.#durableLogStartOffset = log.logStartOffset;
    this.#tailCheck = leader.beganInSync ? null : new TailCheck(log, leader.leaderEpoch);
    this.topic = log.topic;
    this.topicId = log.topicId;
    this.partition = log.partition;
    this.leaderId = leader.leaderId;
    this.leaderEpoch = leader.leaderEpoch;
    this.beganInSync = leader.beganInSync;
    if (log.corruption.hasRebuiltEpochs) this.#distrustEpochs();
  }

  #distrustEpochs(): void {
    this.#mustRaiseEpochs = true;
    this.#epochHistory ??= new EpochHistory(this.leaderEpoch);
    this.#log.corruption.setRebuiltEpochs(true);
  }

  /** Whether a new leader epoch has begun or the replica was removed. */
  get ended(): boolean {
    return this.#ended;
  }

  get log(): PartitionLog {
    return this.#log;
  }

  get isOffline(): boolean {
    return this.#log.offline;
  }

  /** Repairs the log from the leader first if `task` is incomplete. Must be called before fetching starts. */
  setRepairTask(task: RepairTask | null): void {
    if (task !== null && !task.isComplete)
      this.#repair = new FollowerRepair(this.#log, task, this.leaderEpoch);
  }

  get isRepairing(): boolean {
    return this.#repair !== null && !this.#repair.isDone;
  }

  /** Whether the fetch position is known and may be reported. If not, call `prepare` first. */
  get isReady(): boolean {
    return !this.#mustFlush && (!this.isRepairing || this.#repair?.position !== null);
  }

  /** Flushes the log or determines the fetch position; see `isReady`. */
  prepare(done: FollowerCallback): void {
    const finish = this.#beginOperation(done);
    if (this.#mustFlush) this.#flush(finish);
    else if (this.isRepairing) this.#repair?.advance(finish);
    else finish(ErrorCode.NONE, null);
  }

  /**
   * The epoch whose end offset must be passed to `processEpochEnd` before the next fetch, or null. A repair
   * must know where the log diverges, which a fetch below that offset does not reveal, and then where the
   * leader's epochs start. Rebuilt epochs and an append after a gap need the latter too.
   */
  get epochToConfirm(): number | null {
    if (this.#repair === null || this.#repair.isDone) return this.#nextEpochLookup;
    if (this.#repair.divergingOffset === null) return this.#log.epochOfOffset(this.#commonOffset - 1);
    return this.#repair.epochHistory.nextLookup(this.fetchOffset);
  }

  get #nextEpochLookup(): number | null {
    if (this.#epochHistory === null) return null;
    const log = this.#log;
    return this.#epochHistory.nextLookup(this.#mustRaiseEpochs ? log.logStartOffset : log.logEndOffset);
  }

  /** Processes the leader's end offset for `epochToConfirm`. */
  processEpochEnd(end: EpochEnd): void {
    if (this.#ended) return;
    if (this.#repair === null || this.#repair.isDone) {
      this.#epochHistory?.processEpochEnd(end);
      return this.#maybeRaiseEpochs();
    }
    if (this.#repair.divergingOffset !== null) return this.#repair.epochHistory.processEpochEnd(end);
    const offset =
      end.endOffset < 0 ? corruptEpochOffset(this.#log, this.leaderEpoch) : divergingOffset(this.#log, end);
    if (offset !== null && offset < this.#commonOffset) this.#maxCommonOffset = offset;
    else this.#repair.divergingOffset = this.#commonOffset;
  }

  /** Waits for no Fetch response, since a session sends none for an idle partition. */
  #maybeRaiseEpochs(): void {
    if (!this.#mustRaiseEpochs || this.#ended || this.isRepairing || this.#nextEpochLookup !== null) return;
    if (this.#hasUncheckedTail) return;
    const log = this.#log;
    const { copy } = this.#epochHistory as EpochHistory;
    const lastOffset = log.logEndOffset - 1;
    // The same epoch at the same offset implies the same prefix. No lookup returns epoch 0.
    const isPrefix = Math.max(copy.epochOf(lastOffset), 0) === Math.max(log.epochOfOffset(lastOffset), 0);
    if (!isPrefix || log.refetchOffset !== null) return;
    this.#mustRaiseEpochs = false;
    log.corruption.raiseRebuiltEpochs(copy);
  }

  /**
   * Whether `checkTail` must precede the next fetch. A repair fetches only below the divergence, which
   * cannot admit the replica to the ISR unless its log has the leader's epoch.
   */
  get needsTailCheck(): boolean {
    return !this.#hasMatched && !this.isRepairing && this.#tailCheck?.isDue(this.fetchOffset) === true;
  }

  get #hasUncheckedTail(): boolean {
    const endOffset = (this.isRepairing ? this.#repair?.divergingOffset : null) ?? Infinity;
    return !this.#hasMatched && this.#tailCheck?.isDue(Math.min(endOffset, this.#log.logEndOffset)) === true;
  }

  /**
   * Truncates uncommitted records that the leader's epochs accept but its records contradict.
   * @param end the leader's end offset for `position.lastFetchedEpoch`
   */
  checkTail(end: EpochEnd, fetchBatches: FetchBatches, done: FollowerCallback): void {
    if (this.#ended) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
    const offsets = { fetchOffset: this.fetchOffset, divergingOffset: divergingOffset(this.#log, end) };
    // The last batch has a corrupt epoch, but a repair is about to commit the records before it.
    if (end.endOffset < 0) offsets.divergingOffset = this.#repair?.divergingOffset ?? -1;
    return (this.#tailCheck as TailCheck).run(offsets, fetchBatches, (result) => {
      if (this.#ended) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
      const finish = this.#beginOperation(done);
      if (result === null) return finish(ErrorCode.NONE, null);
      if (result === 'inconclusive')
        return finish(
          ErrorCode.REPLICA_NOT_AVAILABLE,
          "corruption, a read error or a throttle prevents comparing the uncommitted records with the leader's",
        );
      return this.#log.truncateTo(result, this.#afterTruncation(finish), () => this.#ended);
    });
  }

  get #commonOffset(): number {
    return Math.min(this.#maxCommonOffset, this.#log.unconfirmedOffset ?? this.#log.logEndOffset);
  }

  /** The position for the next Fetch request. */
  get position(): FollowerPosition {
    const repairPosition = this.isRepairing ? this.#repair?.position : null;
    if (repairPosition) return repairPosition;
    const { logEndOffset, latestEpoch, logStartOffset } = this.#log;
    const refetchOffset = this.#refetchOffset;
    return {
      fetchOffset: refetchOffset ?? logEndOffset,
      lastFetchedEpoch: refetchOffset === null ? latestEpoch : this.#log.epochOfOffset(refetchOffset - 1),
      logStartOffset: Math.min(logStartOffset, this.#durableLogStartOffset),
    };
  }

  /** Equals `position.fetchOffset`. */
  get fetchOffset(): number {
    if (this.#repair !== null) return this.position.fetchOffset;
    return this.#refetchOffset ?? this.#log.logEndOffset;
  }

  get #refetchOffset(): number | null {
    return this.#log.refetchOffset ?? this.#stalledOffset;
  }

  /** Ends the epoch. Calls `done`, possibly synchronously, when no operation is in progress. */
  end(done: () => void): void {
    if (!this.#ended) {
      this.#ended = true;
      this.#repair?.stop();
      this.onEnded?.(this);
    }
    const finish = (): void => {
      this.#repair?.release();
      this.#repair = null;
      done();
    };
    if (this.#busy) (this.#idleCallbacks ??= []).push(finish);
    else finish();
  }

  /**
   * A synchronous alternative to `processResponse` for a response without records or a diverging epoch, which
   * follows nearly every append. Returns false, and does nothing, if more than the high watermark may change.
   */
  tryAdoptHighWatermark(highWatermark: number, logStartOffset: number): boolean {
    const log = this.#log;
    if (this.isRepairing || this.#ended || log.offline || this.#refetchOffset !== null) return false;
    if (logStartOffset > Math.min(this.#durableLogStartOffset, log.logStartOffset)) return false;
    this.#hasMatched = true;
    this.#adoptHighWatermark(highWatermark);
    this.#replica?.notifyWatchers();
    return true;
  }

  /** Processes the leader's response to a fetch at `position`. */
  processResponse(fetched: FetchedRecords, nowMs: number, done: FollowerCallback): void {
    const finish = this.#beginOperation(done);
    // Until a leader responds, this may be the only copy of the batch.
    const { unconfirmedOffset, unverifiedGaps } = this.#log;
    if (unconfirmedOffset !== null)
      return this.#log.truncateTo(unconfirmedOffset, this.#afterTruncation(finish));
    if (fetched.divergingEpoch !== null)
      return this.#log.truncateTo(
        divergingOffset(this.#log, fetched.divergingEpoch),
        this.#afterTruncation(finish),
        // The next leader reports any divergence again.
        () => this.#ended,
      );
    // A repair's fetch may have admitted the replica to the ISR, which rules out a truncation below it.
    if (this.fetchOffset >= fetched.highWatermark && this.fetchOffset > (unverifiedGaps?.offset ?? Infinity))
      unverifiedGaps?.accept();
    if (this.isRepairing) {
      const highWatermark = Math.min(fetched.highWatermark, this.#repair?.divergingOffset ?? 0);
      this.#deferredOffsets = { highWatermark, logStartOffset: fetched.logStartOffset };
      return this.#repairFrom(fetched.records, finish);
    }
    if (unverifiedGaps !== null) return this.#verify(unverifiedGaps, fetched, finish);
    if (this.#stalledOffset !== null) return this.#applyLeaderOffsets(fetched, () => this.#flush(finish));
    if (this.#mayHaveDivergedBelow(fetched.logStartOffset))
      return this.#restartAt(fetched.logStartOffset, this.#afterTruncation(finish));
    this.#hasMatched = true;
    if (fetched.records.length === 0)
      return this.#applyLeaderOffsets(fetched, () => finish(ErrorCode.NONE, null));
    if (this.#startsWithSuspectGap(fetched) && this.#gapRefetches++ < MAX_GAP_REFETCHES)
      return finish(ErrorCode.CORRUPT_MESSAGE, 'the records start after an unexplained offset gap');
    this.#gapRefetches = 0;
    return this.#append(fetched, nowMs, finish);
  }

  #repairFrom(records: Buffer, done: FollowerCallback): void {
    // A copied batch has the leader's epoch and records, even if those before it have diverged.
    if (this.#hasUncheckedTail) this.#distrustEpochs();
    (this.#repair as FollowerRepair).processResponse({ records }, done);
  }

  /**
   * The leader has no epochs below its log start offset, so it cannot detect a divergence there. A
   * transaction that is open only in this log would hang, and the retry of a diverging batch would pass for a
   * duplicate. Dropping a valid transaction makes its producer abort.
   */
  #mayHaveDivergedBelow(leaderStartOffset: number): boolean {
    const log = this.#log;
    if (log.logEndOffset !== leaderStartOffset || log.logStartOffset === leaderStartOffset) return false;
    if (log.epochOfOffset(leaderStartOffset - 1) >= this.leaderEpoch || this.#hasMatched) return false;
    if (!this.beganInSync && log.highWatermark < leaderStartOffset) return true;
    return [...log.producers()].some(({ hasOpenTransaction }) => hasOpenTransaction);
  }

  /** If so, each local record is either deleted on the leader or diverged. */
  #mayDivergeAtStart({ startOffset, startEpoch }: LeaderRange): boolean {
    const log = this.#log;
    if (log.logEndOffset <= startOffset) return this.#mayHaveDivergedBelow(startOffset);
    // Epochs alone prove nothing, since a copy of a compacted log lacks those that have no batch left.
    if ((this.#repair?.divergingOffset ?? log.highWatermark) > startOffset) return false;
    return (
      log.logStartOffset < startOffset && startEpoch >= 0 && log.epochOfOffset(startOffset) !== startEpoch
    );
  }

  #verify(gaps: UnverifiedGaps, fetched: FetchedRecords, done: FollowerCallback): void {
    if (gaps.compare(fetched.records)) this.#applyLeaderOffsets(fetched, () => done(ErrorCode.NONE, null));
    else this.#log.truncateTo(gaps.offset, this.#afterTruncation(done));
  }

  /** Whether the fetch position is that of a repair or a verification, rather than the log end. */
  get isRefetching(): boolean {
    return this.isRepairing || this.#log.unverifiedGaps !== null;
  }

  /** Lets a repair or a verification give up on records that the leader has lost. */
  processCorruptLeader(done: FollowerCallback): void {
    if (this.#ended) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
    if (this.isRepairing) return this.#repair?.processCorruptLeader(this.#beginOperation(done));
    this.#log.unverifiedGaps?.accept();
    return done(ErrorCode.NONE, null);
  }

  /** Lets a repair or a verification give up on a batch that the leader does not have. */
  processLeaderEndOffset(endOffset: number, done: FollowerCallback): void {
    if (this.#ended) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
    const finish = this.#beginOperation(done);
    if (this.isRepairing) return this.#repair?.processLeaderEndOffset(endOffset, finish);
    if (endOffset > this.fetchOffset) return finish(ErrorCode.NONE, null);
    return this.#log.truncateTo(this.fetchOffset, this.#afterTruncation(finish));
  }

  /** Handles a fetch position that is outside the leader's log. */
  handleOffsetOutOfRange(leader: LeaderRange, done: FollowerCallback): void {
    const finish = this.#beginOperation(done);
    const { logEndOffset } = this.#log;
    const onTruncated = this.#afterTruncation(finish);
    const { fetchOffset } = this;
    const isRefetching = this.isRefetching || this.#stalledOffset !== null;
    // Advancing the log start offset would hide a divergence below it, and keep its producer state.
    if (isRefetching && this.#mayDivergeAtStart(leader)) {
      this.#repair?.onLogDiscarded();
      return this.#restartAt(leader.startOffset, onTruncated);
    }
    // A repair may be fetching below the leader's log start offset. Those batches are deleted instead of
    // repaired.
    if (isRefetching) this.#advanceLogStart(Math.min(leader.startOffset, logEndOffset));
    // The follower is ahead of the leader, for example after an unclean election.
    if (leader.endOffset < logEndOffset)
      return this.#log.truncateTo(
        Math.min(leader.endOffset, this.#log.refetchOffset ?? Infinity),
        onTruncated,
        () => this.#ended,
      );
    // The follower is so far behind that the leader has deleted the records it needs next.
    if (leader.startOffset > logEndOffset) return this.#restartAt(leader.startOffset, onTruncated);
    // Restart the repair from the new log start offset.
    if (this.isRepairing || (isRefetching && fetchOffset < leader.startOffset)) return onTruncated(null);
    const corruptOffset = this.#log.unconfirmedOffset ?? corruptEpochOffset(this.#log, this.leaderEpoch);
    if (corruptOffset !== null) return this.#log.truncateTo(corruptOffset, onTruncated);
    // Nothing has changed, so an immediate fetch would fail in the same way.
    return finish(ErrorCode.OFFSET_OUT_OF_RANGE, 'the leader rejected a fetch offset that is within its log');
  }

  /** Applies the result of `RestoreFollower`. */
  restore(restoration: Restoration, done: FollowerCallback): void {
    if (this.#ended) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
    if (restoration === 'corrupt') return this.processCorruptLeader(done);
    const finish = this.#beginOperation(done);
    if (Buffer.isBuffer(restoration)) return this.#repairFrom(restoration, finish);
    const onTruncated = this.#afterTruncation(finish);
    if (restoration === null) return onTruncated(null);
    this.#repair?.onLogDiscarded();
    this.#log.corruption.setRecreated(true);
    return this.#log.restartAfter(restoration, onTruncated);
  }

  #restartAt(offset: number, done: (error: Error | null) => void): void {
    // If it is elected while it is empty, the replica must continue after the remote records.
    if (this.#log.config.tiering !== null) this.#log.corruption.setRecreated(true);
    this.#log.truncateFullyAndStartAt(offset, done);
  }

  /** Returns the callback for a truncation. A repair in progress restarts on the truncated log. */
  #afterTruncation(done: FollowerCallback): (error: Error | null) => void {
    return (error) => {
      this.#mustFlush ||= this.#stalledOffset !== null;
      this.#replica?.notifyWatchers();
      if (error !== null) done(ErrorCode.KAFKA_STORAGE_ERROR, error.message);
      else if (this.isRepairing && !this.#ended) this.#repair?.restart(done);
      else done(ErrorCode.NONE, null);
    };
  }

  #beginOperation(done: FollowerCallback): FollowerCallback {
    this.#busy = true;
    const finish: FollowerCallback = (errorCode, errorMessage) => {
      const offsets = this.#deferredOffsets;
      if (offsets !== null && !this.isRepairing && !this.#hasUncheckedTail) {
        this.#deferredOffsets = null;
        return this.#applyLeaderOffsets(offsets, () => finish(errorCode, errorMessage));
      }
      this.#busy = false;
      this.#maybeRaiseEpochs();
      done(errorCode, errorMessage);
      // `done` may have started another operation.
      if (this.#busy || this.#idleCallbacks === null) return;
      for (const callback of this.#idleCallbacks.splice(0)) callback();
    };
    return finish;
  }

  /**
   * Whether the first batch follows a gap that neither its successor nor compaction explains. The leader
   * sends recent batches without reading their headers, so the base offset may be corrupt.
   */
  #startsWithSuspectGap({ records, highWatermark }: FetchedRecords): boolean {
    if (records.length < BATCH_HEADER_BYTES || firstOffset(records) <= this.#log.logEndOffset) return false;
    const { magic, baseOffset, endOffset, sizeBytes } = new BatchView().moveTo(records, 0);
    if (magic !== CURRENT_MAGIC || sizeBytes < BATCH_HEADER_BYTES) return false;
    if (sizeBytes + BATCH_HEADER_BYTES <= records.length) return readInt64(records, sizeBytes) < endOffset;
    // Only a mirror appends gaps, and its leader has checked this one.
    return this.#log.config.mirror === null && (!this.#log.expectsGaps || baseOffset > highWatermark);
  }

  #append(fetched: FetchedRecords, nowMs: number, done: FollowerCallback): void {
    const log = this.#log;
    const records = confirmedBatches(fetched.records, log.expectsGaps);
    const history =
      log.latestEpoch < this.leaderEpoch && hasEpochGap(records, log)
        ? (this.#epochHistory ??= new EpochHistory(this.leaderEpoch))
        : null;
    // The records are fetched again after the lookups.
    if (history !== null && this.#nextEpochLookup !== null) return done(ErrorCode.NONE, null);
    log.append(
      {
        buffer: records,
        start: 0,
        end: records.length,
        leaderEpoch: this.leaderEpoch,
        sourceEpochs: history?.copy,
        origin: 'replica',
        produceVersion: 0,
        nowMs,
      },
      (result) => {
        // A batch cannot be split, so restart the empty log at the batch's base offset and append again.
        if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && this.#startsInsideFirstBatch(records))
          return log.truncateFullyAndStartAt(firstOffset(records), (error) => {
            if (error === null) this.#append(fetched, nowMs, done);
            else done(ErrorCode.KAFKA_STORAGE_ERROR, error.message);
          });
        return this.#onAppended(fetched, result, done);
      },
    );
  }

  /**
   * Whether this log is empty and starts inside the leader's first batch, which can happen after
   * DeleteRecords.
   */
  #startsInsideFirstBatch(records: Buffer): boolean {
    const { logStartOffset, logEndOffset } = this.#log;
    return !this.#ended && logStartOffset === logEndOffset && firstOffset(records) < logStartOffset;
  }

  #onAppended(fetched: FetchedRecords, result: AppendResult, done: FollowerCallback): void {
    const { errorCode, errorMessage } = result;
    // The disk may be full. Still adopt the leader's log start offset, so that DeleteRecords can free space.
    if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR)
      return this.#applyLeaderOffsets(fetched, () => done(errorCode, errorMessage));
    if (errorCode !== ErrorCode.NONE) return done(errorCode, errorMessage);
    const log = this.#log;
    // A replica that stayed in the ISR while its log restarted gets no metadata change to clear this.
    if (log.isRecreated && log.config.tiering !== null && log.logEndOffset >= fetched.highWatermark)
      log.corruption.setRecreated(false);
    return this.#applyLeaderOffsets(fetched, () => {
      this.#mustFlush = this.#needsFlush(log.logEndOffset >= fetched.highWatermark);
      if (this.#mustFlush) this.#flush(done);
      else done(ErrorCode.NONE, null);
    });
  }

  /**
   * The next fetch acknowledges the log's records, so they are flushed first if that is due, or if the fetch
   * may admit this replica to the ISR in place of one that has them on disk.
   */
  #needsFlush(mayBeCaughtUp: boolean): boolean {
    return this.#log.isFlushDue || (mayBeCaughtUp && this.#replica?.mayReplaceReplicas === true);
  }

  #flush(done: FollowerCallback): void {
    const log = this.#log;
    log.flush((error) => {
      // A repair or a verification chooses its own fetch offset.
      const canStall =
        !this.isRepairing && log.refetchOffset === null && this.#replica?.mayReplaceReplicas !== true;
      this.#mustFlush = error !== null && !canStall;
      this.#stalledOffset = error !== null && canStall ? log.acknowledgedEndOffset : null;
      done(error === null ? ErrorCode.NONE : ErrorCode.KAFKA_STORAGE_ERROR, error?.message ?? null);
    });
  }

  /**
   * Adopts the leader's high watermark, capped at the fetch offset, and its log start offset, capped at the
   * local high watermark.
   */
  #applyLeaderOffsets({ highWatermark, logStartOffset }: LeaderOffsets, done: () => void): void {
    const log = this.#log;
    if (this.#ended || log.offline) return done();
    if (this.#hasUncheckedTail)
      this.#deferredOffsets = { highWatermark: Math.min(highWatermark, this.fetchOffset), logStartOffset };
    // The log start offset is not deferred, so that DeleteRecords can free space for a stalled flush.
    this.#adoptHighWatermark(
      this.#hasUncheckedTail ? Math.min(logStartOffset, highWatermark) : highWatermark,
    );
    this.#advanceLogStart(Math.min(logStartOffset, log.highWatermark));
    this.#replica?.notifyWatchers();
    // Checkpoint a new log start offset before reporting it, so that deleted records do not reappear after a
    // crash.
    const startOffset = log.logStartOffset;
    if (logStartOffset <= this.#durableLogStartOffset) return done();
    return log.saveLogStart((error) => {
      // If the checkpoint fails, the leader still sees the old offset, and DeleteRecords keeps waiting.
      if (error === null) this.#durableLogStartOffset = startOffset;
      done();
    });
  }

  #advanceLogStart(offset: number): void {
    // A truncation may have lowered the log start offset, and its checkpoint with it.
    this.#durableLogStartOffset = Math.min(this.#durableLogStartOffset, this.#log.logStartOffset);
    this.#log.advanceLogStart(offset);
  }

  #adoptHighWatermark(highWatermark: number): void {
    const log = this.#log;
    log.highWatermark = Math.max(log.highWatermark, Math.min(highWatermark, this.fetchOffset));
  }
}

function firstOffset(records: Buffer): number {
  return readInt64(records, BatchField.baseOffset);
}
