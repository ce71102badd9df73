import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Uuid } from '../base/uuid.ts';
import type { AppendResult } from '../log/append/append-request.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { BatchView } from '../records/batch.ts';
import { type AcknowledgementWaiter, CallbackWaiter, WaiterQueue } from './acknowledgement.ts';
import { type LeaderAppend, READ_ONLY_ERROR, rejectedAppend } from './leader-append.ts';
import { type Assignment, type FollowerFetch, type IsrMember, LeaderState } from './leader-state.ts';
import type { IsrCheck, ReplicaHost } from './replica-host.ts';
import type { LogListener } from '../log/log-core.ts';

/** The state of the partition that the leader role reads. */
export interface PartitionContext {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly localId: number;
  readonly log: PartitionLog | null;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  readonly lastStableOffset: number;
  readonly stopped: boolean;
  readonly mirror: string | null;
  /** Returns `NONE` if this broker is the leader. Pass -1 to skip the leader epoch check. */
  checkLeader(currentLeaderEpoch: number): ErrorCode;
  /** Called when fetches should check the partition again; see `ProgressWatcher`. */
  notifyWatchers(): void;
  /** Called when the controller accepts an ISR proposal. */
  onIsrCommitted(isr: readonly number[], partitionEpoch: number): void;
}

/**
 * The leader role of a partition. Accepts writes, carries out the decisions of `LeaderState` on the high
 * watermark and the ISR, and completes the operations that wait for followers. One instance serves all leader
 * epochs.
 */
export class PartitionLeader implements IsrCheck, LogListener {
  readonly #partition: PartitionContext;
  readonly #host: ReplicaHost;
  #minInsyncReplicas: number;
  #state: LeaderState | null = null;
  #isIsrCheckScheduled = false;
  /** The appends and deletions to retry after a pause. Null unless appends are paused. */
  #pausedWrites: (() => void)[] | null = null;
  /** Operations waiting for the high watermark. All three queues are created lazily. */
  #delayedProduces: WaiterQueue | null = null;
  /** Appends with acks=1 that are waiting for a local flush. */
  #delayedFlushes: WaiterQueue | null = null;
  /** Operations waiting for the low watermark. */
  #delayedDeletions: WaiterQueue | null = null;

  constructor(partition: PartitionContext, host: ReplicaHost, minInsyncReplicas: number) {
    this.#partition = partition;
    this.#host = host;
    this.#minInsyncReplicas = minInsyncReplicas;
  }

  /** The state of the current epoch, or null if this broker is not the leader. */
  get state(): LeaderState | null {
    return this.#state;
  }

  beginEpoch(log: PartitionLog, assignment: Assignment): void {
    log.assignEpoch(assignment.leaderEpoch, log.logEndOffset);
    this.#state = new LeaderState({
      localId: this.#partition.localId,
      assignment,
      rules: this.#host,
      localEndOffset: log.acknowledgedEndOffset,
      epochStartOffset: log.logEndOffset,
      highWatermark: log.highWatermark,
      minInsyncReplicas: this.#minInsyncReplicas,
    });
    this.#scheduleIsrCheck();
    this.#publishHighWatermark();
    // Recovered records may need a flush that nothing else would start, and would block the high watermark.
    // The log retries or reports a failure itself.
    if (log.isFlushDue) log.flush(() => undefined);
  }

  /** Gives up leadership, if held, and fails all delayed operations with `errorCode`. */
  resign(errorCode: ErrorCode): void {
    this.#state = null;
    this.#delayedProduces?.complete(Number.POSITIVE_INFINITY, errorCode);
    this.#delayedFlushes?.complete(Number.POSITIVE_INFINITY, errorCode);
    this.#delayedDeletions?.complete(Number.POSITIVE_INFINITY, errorCode);
    this.#partition.notifyWatchers();
  }

  /** Applies a change of the replicas or the ISR within the current leader epoch. */
  updateAssignment(assignment: Assignment): void {
    const hasAdvanced = this.#state?.updateAssignment(assignment);
    this.#scheduleIsrCheck();
    if (hasAdvanced) this.#publishHighWatermark();
    // A follower that has left the ISR rejoins only if its session reads the partition again.
    else this.#partition.notifyWatchers();
  }

  updateMinInsyncReplicas(minInsyncReplicas: number): void {
    this.#minInsyncReplicas = minInsyncReplicas;
    if (this.#state?.updateMinInsyncReplicas(minInsyncReplicas)) this.#publishHighWatermark();
  }

  /**
   * Returns an error code, without calling `done`, if the partition cannot accept the append. Otherwise calls
   * `done` once with the result, possibly synchronously.
   */
  append(append: LeaderAppend, done: (result: AppendResult) => void): ErrorCode {
    const errorCode = this.#partition.checkLeader(-1);
    if (errorCode !== ErrorCode.NONE) return errorCode;
    const state = this.#state as LeaderState;
    const isMirrored = append.origin === 'mirror';
    if (isMirrored !== (this.#partition.mirror !== null)) return READ_ONLY_ERROR;
    // An append that was paused may have outlived its epoch.
    if (
      isMirrored &&
      new BatchView().moveTo(append.buffer, append.start).partitionLeaderEpoch !== state.leaderEpoch
    )
      return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (append.acks === -1 && !state.hasMinIsr) return ErrorCode.NOT_ENOUGH_REPLICAS;
    if (this.#pausedWrites !== null) {
      this.#pausedWrites.push(this.#retryOf(append, done));
      return ErrorCode.NONE;
    }
    (this.#partition.log as PartitionLog).append(
      {
        buffer: append.buffer,
        start: append.start,
        end: append.end,
        leaderEpoch: state.leaderEpoch,
        origin: append.origin,
        produceVersion: append.produceVersion,
        nowMs: append.nowMs,
        transactionVersion: append.transactionVersion ?? 0,
        guard: append.guard,
      },
      done,
    );
    return ErrorCode.NONE;
  }

  /** A closure inside `append` would make every call allocate a context for its arguments. */
  #retryOf(append: LeaderAppend, done: (result: AppendResult) => void): () => void {
    return () => {
      const errorCode = this.append(append, done);
      if (errorCode !== ErrorCode.NONE) done(rejectedAppend(errorCode));
    };
  }

  get areAppendsPaused(): boolean {
    return this.#pausedWrites !== null;
  }

  /** Queues appends and `deleteRecords` calls until `resumeAppends`. */
  pauseAppends(): void {
    this.#pausedWrites = [];
  }

  /** Ends the pause, calls `beforeRetry`, and then retries the queued calls in order. */
  resumeAppends(beforeRetry: () => void): void {
    const paused = this.#pausedWrites ?? [];
    this.#pausedWrites = null;
    beforeRetry();
    for (const retry of paused) retry();
  }

  /**
   * Waits for the high watermark or, without replication, the acknowledged end of the local log to reach
   * `waiter.endOffset`. `leaderEpoch` is the epoch of the append.
   * @returns the result if it is already known; null if it will be passed to `waiter.onAcknowledged`
   */
  awaitAcknowledgement(waiter: AcknowledgementWaiter, leaderEpoch: number): ErrorCode | null {
    const state = this.#state;
    if (state === null || state.leaderEpoch !== leaderEpoch) {
      const { stopped } = this.#partition;
      return stopped ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.NOT_LEADER_OR_FOLLOWER;
    }
    if (!waiter.needsReplication) {
      if (state.localEndOffset >= waiter.endOffset) return ErrorCode.NONE;
      (this.#delayedFlushes ??= new WaiterQueue()).add(waiter);
      return null;
    }
    if (state.highWatermark >= waiter.endOffset) return acknowledgementCode(state);
    (this.#delayedProduces ??= new WaiterQueue()).add(waiter);
    return null;
  }

  cancelAcknowledgement(waiter: AcknowledgementWaiter): void {
    (waiter.needsReplication ? this.#delayedProduces : this.#delayedFlushes)?.remove(waiter);
  }

  /**
   * Advances the log start offset to `offset` (-1 for the high watermark). Calls `done` once, possibly
   * synchronously: with the low watermark when the change is durable and all live followers have applied it,
   * or with an error and -1.
   */
  deleteRecords(offset: number, done: (errorCode: ErrorCode, lowWatermark: number) => void): void {
    const errorCode = this.#partition.checkLeader(-1);
    if (errorCode !== ErrorCode.NONE) return done(errorCode, -1);
    // A future log is replacing the log, and may already have copied its log start offset.
    if (this.#pausedWrites !== null)
      return void this.#pausedWrites.push(() => this.deleteRecords(offset, done));
    const log = this.#partition.log as PartitionLog;
    const { cleanupPolicy, mirror } = log.config;
    if (mirror !== null) return done(READ_ONLY_ERROR, -1);
    if (cleanupPolicy.includes('compact') && !cleanupPolicy.includes('delete'))
      return done(ErrorCode.POLICY_VIOLATION, -1);
    const { highWatermark, localEndOffset, epochStartOffset } = this.#state as LeaderState;
    // After a crash, acknowledged records may be above the high watermark until the first flush.
    if (localEndOffset < epochStartOffset && (offset === -1 || offset > highWatermark))
      return log.flush((error) =>
        error === null ? this.deleteRecords(offset, done) : done(ErrorCode.KAFKA_STORAGE_ERROR, -1),
      );
    const startOffset = offset === -1 ? highWatermark : offset;
    if (startOffset < 0 || startOffset > highWatermark) return done(ErrorCode.OFFSET_OUT_OF_RANGE, -1);
    log.advanceLogStart(startOffset);
    return log.saveLogStart((error) => {
      const failure = error === null ? this.#partition.checkLeader(-1) : ErrorCode.KAFKA_STORAGE_ERROR;
      if (failure !== ErrorCode.NONE) return done(failure, -1);
      const waiter = new CallbackWaiter(startOffset, (code) =>
        done(code, code === ErrorCode.NONE ? this.#lowWatermark : -1),
      );
      (this.#delayedDeletions ??= new WaiterQueue()).add(waiter);
      return this.#delayedDeletions.complete(this.#lowWatermark, ErrorCode.NONE);
    });
  }

  /** The smallest log start offset of all live replicas. */
  get #lowWatermark(): number {
    return Math.min(this.#partition.log?.logStartOffset ?? -1, this.#state?.lowWatermark ?? -1);
  }

  onAppended(): void {
    this.#onLocalProgress();
  }

  onFlushed(): void {
    this.#onLocalProgress();
  }

  onReadableRangeChanged(): void {
    this.#partition.notifyWatchers();
  }

  #onLocalProgress(): void {
    const { log } = this.#partition;
    if (log === null || this.#state === null) return;
    this.#scheduleIsrCheck();
    if (this.#state.onLocalEndAdvanced(log.acknowledgedEndOffset)) this.#publishHighWatermark();
    // Followers read up to the log end offset, so wake delayed fetches even if the high watermark is
    // unchanged.
    else this.#partition.notifyWatchers();
    this.#delayedFlushes?.complete(log.acknowledgedEndOffset, ErrorCode.NONE);
  }

  /** Records a follower's position, which may advance the watermarks or expand the ISR. */
  onFollowerFetch(follower: FollowerFetch, logEndOffset: number): void {
    const state = this.#state as LeaderState;
    // Another session of this follower considers the partition idle, and must report its position again.
    if (state.isIdle(follower.replicaId)) this.#partition.notifyWatchers();
    this.#scheduleIsrCheck();
    if (state.onFollowerFetch(follower, logEndOffset)) this.#publishHighWatermark();
    if (this.#delayedDeletions?.isEmpty === false)
      this.#delayedDeletions.complete(this.#lowWatermark, ErrorCode.NONE);
    this.#proposeIsr(state.expandedIsr(follower.replicaId));
  }

  /** Call on every event that can leave a follower behind. An idle partition is never checked. */
  #scheduleIsrCheck(): void {
    if (this.#isIsrCheckScheduled || this.#state === null || this.#state.isOnlyReplica) return;
    this.#isIsrCheckScheduled = true;
    this.#host.scheduleIsrCheck(this);
  }

  checkIsr(): boolean {
    // A joining follower's time can run out during the check, after it has held back the high watermark.
    const hadLaggingFollower = this.#state?.hasLaggingFollower === true;
    this.maybeShrinkIsr();
    this.#isIsrCheckScheduled = hadLaggingFollower || this.#state?.hasLaggingFollower === true;
    return this.#isIsrCheckScheduled;
  }

  /**
   * Proposes to remove lagging followers from the ISR, and stops waiting for replicas outside the ISR that
   * are no longer about to join it.
   */
  maybeShrinkIsr(): void {
    const state = this.#state;
    // Followers cannot fetch from an offline log, so they must not be removed for lagging behind it.
    if (state === null || state.isOnlyReplica || this.#partition.log?.offline === true) return;
    // A follower whose broker has become eligible again may now hold back the high watermark.
    if (state.hasLaggingFollower) this.#scheduleIsrCheck();
    this.#proposeIsr(state.shrunkIsr());
    if (state.reevaluate()) this.#publishHighWatermark();
    this.#delayedDeletions?.complete(this.#lowWatermark, ErrorCode.NONE);
  }

  #proposeIsr(isr: readonly IsrMember[] | null): void {
    const state = this.#state;
    if (isr === null || state === null) return;
    const { topicId, partition, leaderEpoch, partitionEpoch } = this.#partition;
    const proposed = state.propose(isr);
    this.#host.proposeIsr({
      topicId,
      partition,
      leaderEpoch,
      partitionEpoch,
      isr,
      onResult: (result) => {
        // Ignore the response if the leader epoch has ended or a metadata update has superseded the proposal.
        if (this.#state !== state || !state.isProposed(proposed)) return;
        if (result.kind === 'changed') this.#partition.onIsrCommitted(result.isr, result.partitionEpoch);
        else if (state.onProposalRejected()) this.#publishHighWatermark();
        // A follower that became idle while the proposal was pending must report its position again.
        else this.#partition.notifyWatchers();
      },
    });
  }

  #publishHighWatermark(): void {
    const state = this.#state as LeaderState;
    (this.#partition.log as PartitionLog).highWatermark = state.highWatermark;
    this.#delayedProduces?.complete(state.highWatermark, acknowledgementCode(state));
    this.#partition.notifyWatchers();
  }

  checkInvariants(): void {
    const state = this.#state;
    const { log } = this.#partition;
    state?.checkInvariants();
    this.#delayedProduces?.checkInvariants(state?.highWatermark ?? null);
    this.#delayedFlushes?.checkInvariants(state?.localEndOffset ?? null);
    if (state === null || log === null) return;
    assert(
      this.#isIsrCheckScheduled ||
        state.isr.every((id) => id === state.localId || state.endOffsetOf(id) >= state.localEndOffset),
      'a partition with a lagging in-sync follower must be scheduled for the ISR check',
    );
    assert(state.highWatermark <= log.logEndOffset, 'the high watermark must not exceed the log end offset');
    assert(
      this.#partition.lastStableOffset <= state.highWatermark,
      'the last stable offset must not exceed the high watermark',
    );
  }
}

/**
 * Returns the result for a replicated acks=all append. The ISR may have shrunk since the append was accepted.
 */
function acknowledgementCode(state: LeaderState): ErrorCode {
  return state.maximalIsr.length >= state.effectiveMinInsyncReplicas
    ? ErrorCode.NONE
    : ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND;
}
