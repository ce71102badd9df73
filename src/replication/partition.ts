import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Uuid } from '../base/uuid.ts';
import type { AppendResult } from '../log/append/append-request.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { LookupCallback } from '../log/read/timestamp-lookup.ts';
import type { AcknowledgementWaiter } from './acknowledgement.ts';
import { FetchReader } from './fetch-reader.ts';
import { Follower } from './follower.ts';
import type { RepairTask } from './follower-repair.ts';
import { LeaderResumption } from './leader-resumption.ts';
import type { Assignment, FollowerFetch, FollowerSessionClock } from './leader-state.ts';
import { PartitionLeader } from './partition-leader.ts';
import {
  failRead,
  type PartitionRead,
  type PartitionReadOptions,
  type ReadIsolation,
} from './partition-read.ts';
import type { LeaderAppend } from './leader-append.ts';
import { type ProgressLink, ProgressList } from './progress-watcher.ts';
import type { RemoteReads, TimestampQuery } from './remote-reads.ts';
import type { ReadReplica } from './replica-selector.ts';
import type { ReplicaHost } from './replica-host.ts';
import { TopicTraffic } from './topic-traffic.ts';

/**
 * The local replica of a partition.
 *
 *     state     log      condition                 appends and consumer reads
 *     idle      none     leader not yet known      NOT_LEADER_OR_FOLLOWER
 *     leader    open     this broker is leader     served
 *     follower  open     another broker is leader  NOT_LEADER_OR_FOLLOWER, except reads with `anyReplica`
 *     stopped   removed  deleted or reassigned     UNKNOWN_TOPIC_OR_PARTITION, also for delayed operations
 *
 * This class owns the log and the role transitions, which follow the metadata image. `PartitionLeader` serves
 * writes and `FetchReader` serves reads.
 */
export class Partition {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly localId: number;
  /** Shared by the topic's replicas on this broker. */
  readonly topicTraffic: TopicTraffic;
  /** Bytes of record batches received from producers and sent to consumers. */
  bytesIn = 0;
  bytesOut = 0;
  #log: PartitionLog | null = null;
  readonly #leader: PartitionLeader;
  /** Created lazily. */
  #reader: FetchReader | null = null;
  /** The most recent follower role. It may have ended but still have an operation in progress. */
  #follower: Follower | null = null;
  /** Non-null while it delays the leader role. */
  #resumption: LeaderResumption | null = null;
  /**
   * The repair to run when another broker is the leader. Null until corruption is found, and ignored once
   * complete.
   */
  #repair: RepairTask | null = null;
  /** While set, the partition is neither leader nor follower and waits for in-flight operations to finish. */
  #isChangingRole = false;
  #assignment: Assignment | null = null;
  readonly #host: ReplicaHost;
  #stopped = false;
  #offline = false;
  /** Created lazily, because most partitions on a large broker have no watchers. */
  #watchers: ProgressList | null = null;

  constructor(init: {
    topic: string;
    partition: number;
    topicId: Uuid;
    localId: number;
    minInsyncReplicas: number;
    host: ReplicaHost;
    topicTraffic?: TopicTraffic;
  }) {
    this.topic = init.topic;
    this.partition = init.partition;
    this.topicId = init.topicId;
    this.localId = init.localId;
    this.topicTraffic = init.topicTraffic ?? new TopicTraffic();
    this.#host = init.host;
    this.#leader = new PartitionLeader(this, init.host, init.minInsyncReplicas);
  }

  #getReader(): FetchReader {
    return (this.#reader ??= new FetchReader(this, this.#leader));
  }

  /** Null before `attach` and after `stop`. */
  get log(): PartitionLog | null {
    return this.#log;
  }

  /** Null unless tiered storage is enabled on this broker. */
  get remoteReads(): RemoteReads | null {
    return this.#host.remoteReads ?? null;
  }

  /** Whether the replica was removed from this broker. If so, callers must look up the partition again. */
  get stopped(): boolean {
    return this.#stopped;
  }

  /** The mirror that alone may write to the partition, if any. */
  get mirror(): string | null {
    return this.#log?.config.mirror ?? null;
  }

  /** Whether this is the leader, and the log of every in-sync replica ends where its own does. */
  get hasConverged(): boolean {
    const { state } = this.#leader;
    const endOffset = this.#log?.logEndOffset;
    if (state === null || !state.hasMinIsr || state.highWatermark !== endOffset) return false;
    return state.maximalIsr.every((id) => id === this.localId || state.endOffsetOf(id) === endOffset);
  }

  /** False unless this broker is the leader. */
  get hasMinIsr(): boolean {
    return this.#leader.state?.hasMinIsr === true;
  }

  get isOffline(): boolean {
    return this.#offline || this.#log?.offline === true;
  }

  /** While true, the replica declines leadership, which would make the others truncate their copies. */
  get hasLostRecords(): boolean {
    return this.#log?.corruption.hasLostRecords === true;
  }

  /** Non-null while the replica waits for tiered storage before it leads. */
  get pendingResumption(): LeaderResumption | null {
    return this.#resumption?.isWaiting === true ? this.#resumption : null;
  }

  /** Lets a replica that lost records lead again. */
  acceptLogEnd(): void {
    if (!this.hasLostRecords) return;
    this.#log?.corruption.acceptLogEnd();
    if (this.leaderId === this.localId) this.retryRoleChange();
  }

  /** Whether `leaderEpoch` is current and all appends and truncations of earlier epochs have finished. */
  hasEnteredEpoch(leaderEpoch: number): boolean {
    return this.leaderEpoch === leaderEpoch && !this.#isChangingRole;
  }

  get isLeader(): boolean {
    return this.#leader.state !== null;
  }

  /** -1 before the first assignment. */
  get leaderEpoch(): number {
    return this.#assignment?.leaderEpoch ?? -1;
  }

  /** -1 if the leader is unknown. */
  get leaderId(): number {
    return this.#assignment?.leaderId ?? -1;
  }

  /** Whether other copies of the log may be deleted once this replica joins the ISR. */
  get mayReplaceReplicas(): boolean {
    return this.#assignment?.isReassigning === true && !this.isInSync(this.localId);
  }

  get replicaCount(): number {
    return this.#assignment?.replicas.length ?? 0;
  }

  /** The committed ISR. Empty before the first assignment. */
  get isr(): readonly number[] {
    return this.#assignment?.isr ?? [];
  }

  /** Whether `brokerId` is in the committed ISR. */
  isInSync(brokerId: number): boolean {
    return this.#assignment?.isr.includes(brokerId) === true;
  }

  /** -1 before the first assignment. */
  get partitionEpoch(): number {
    return this.#assignment?.partitionEpoch ?? -1;
  }

  /** All in-sync replicas have the records below this offset. */
  get highWatermark(): number {
    return this.#leader.state?.highWatermark ?? this.#log?.highWatermark ?? 0;
  }

  /**
   * The upper bound for READ_COMMITTED consumers. Every transaction below it has a replicated marker. Equals
   * the high watermark if there are no unfinished transactions, and never exceeds it.
   */
  get lastStableOffset(): number {
    return this.#log?.lastStableOffset ?? this.highWatermark;
  }

  /**
   * Returns the in-sync followers that can serve a consumer at `fetchOffset`, or none if this broker is not
   * the leader.
   */
  readReplicas(fetchOffset: number): readonly ReadReplica[] {
    return this.#leader.state?.readReplicas(fetchOffset) ?? [];
  }

  /** The log end offset when the current leader epoch began, or -1 if this broker is not the leader. */
  get epochStartOffset(): number {
    return this.#leader.state?.epochStartOffset ?? -1;
  }

  /**
   * False on a follower, and on a new leader whose high watermark may be behind its predecessor's (KIP-207).
   */
  get hasCurrentHighWatermark(): boolean {
    return this.isLeader && this.highWatermark >= this.epochStartOffset;
  }

  /** Attaches the partition's log and subscribes to its appends and flushes. May be called only once. */
  attach(log: PartitionLog): void {
    assert(this.#log === null && !this.#stopped, 'the partition must not be stopped or already have a log');
    this.#log = log;
    this.#offline = false;
    log.setListener(this.#leader);
  }

  /** Called when fetches should check the partition again; see `ProgressWatcher`. */
  notifyWatchers(): void {
    this.#watchers?.notify();
  }

  onRemoteProgress(): void {
    this.notifyWatchers();
  }

  onIsrCommitted(isr: readonly number[], partitionEpoch: number): void {
    this.assign({ ...(this.#assignment as Assignment), isr, partitionEpoch });
  }

  /**
   * Replaces the log with its future log in another directory. Pauses appends, waits for those in flight, and
   * then calls `prepare`, which must call back with the fully caught-up future log, or with null to keep the
   * current log.
   */
  replaceLog(prepare: (done: (futureLog: PartitionLog | null) => void) => void): void {
    assert(!this.#leader.areAppendsPaused, 'only one log replacement may be in progress');
    const previous = this.#log;
    assert(previous !== null, 'the partition must have a log to replace');
    this.#leader.pauseAppends();
    this.#endLogUpdates(() =>
      previous.whenIdle(() =>
        prepare((futureLog) => {
          if (futureLog !== null && this.#log === previous) this.#switchLog(previous, futureLog);
          this.#leader.resumeAppends(() => {
            // The follower was ended above and role changes were suspended, so start the assigned role now.
            if (!this.isLeader && !this.#stopped) this.#changeRole();
          });
        }),
      ),
    );
  }

  #switchLog(previous: PartitionLog, futureLog: PartitionLog): void {
    assert(futureLog.logEndOffset === previous.logEndOffset, 'the future log must be caught up');
    previous.setListener(null);
    futureLog.highWatermark = previous.highWatermark;
    // The config may have changed during the promotion.
    if (futureLog.config !== previous.config) futureLog.updateConfig(previous.config);
    this.#log = futureLog;
    futureLog.setListener(this.#leader);
    // The future log is flushed, which the previous one may have failed to do.
    this.#leader.onFlushed();
    this.#watchers?.notify();
  }

  /**
   * Applies an assignment from the controller: becomes leader or follower, or updates the ISR of the current
   * epoch.
   */
  assign(assignment: Assignment): void {
    assert(!this.#stopped, 'a stopped partition cannot be assigned');
    const previous = this.#assignment;
    // The metadata image can lag behind an AlterPartition response that has already been applied.
    if (previous !== null && assignment.partitionEpoch < previous.partitionEpoch) return;
    this.#assignment = assignment;
    if (previous?.replicas.some((id) => !assignment.replicas.includes(id))) this.#flushRemainingCopy();
    const isSameEpoch = previous?.leaderEpoch === assignment.leaderEpoch;
    if (isSameEpoch && this.isLeader) {
      this.#leader.updateAssignment(assignment);
    } else if (!isSameEpoch || (this.#follower?.ended !== false && !this.#isChangingRole)) {
      // Either the epoch is new, or no role is running or about to start in the current epoch.
      this.#changeRole();
    }
  }

  /** A removed replica may have been the only one with some of the records on disk. */
  #flushRemainingCopy(): void {
    const log = this.#log;
    // A log that is being replaced has a flushed successor.
    if (log === null || log.offline || log.logEndOffset === 0 || this.#leader.areAppendsPaused) return;
    // The log retries or reports a failure itself.
    log.flush(() => undefined);
  }

  /** Switches to the assigned role once the previous role's in-flight appends have completed or failed. */
  #changeRole(): void {
    this.#leader.resign(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const log = this.#log;
    if (log === null) return;
    this.#isChangingRole = true;
    const assignment = this.#assignment;
    const startRole = (): void => {
      // A newer role change or a log replacement has superseded this one.
      if (this.#assignment?.leaderEpoch !== assignment?.leaderEpoch || this.#log !== log) return;
      // A log replacement starts the role when it finishes, or an earlier callback has already started it.
      if (this.#leader.areAppendsPaused || !this.#isChangingRole) return;
      this.#isChangingRole = false;
      if (log.offline) return;
      if (this.hasLostRecords && this.leaderId === this.localId) return;
      const isResumed =
        this.#resumption?.isComplete === true && this.#resumption.leaderEpoch === this.leaderEpoch;
      this.#resumption = null;
      if (this.#assignment?.leaderId === this.localId) this.#becomeLeader(log, this.#assignment, isResumed);
      else this.#becomeFollower(log);
    };
    this.#endLogUpdates(() => log.whenAppendsDrained(startRole));
  }

  #becomeLeader(log: PartitionLog, assignment: Assignment, isResumed: boolean): void {
    if (!isResumed && this.#host.hasRemoteMetadata?.() === true && LeaderResumption.isNeeded(log, assignment))
      this.#resumption = new LeaderResumption(assignment.leaderEpoch, () => this.retryRoleChange());
    else this.#leader.beginEpoch(log, assignment);
  }

  /** Stops replication or a resumption, and calls `done` when it has no operation in progress. */
  #endLogUpdates(done: () => void): void {
    if (this.#resumption !== null) this.#resumption.end(done);
    else if (this.#follower === null) done();
    else this.#follower.end(done);
  }

  #becomeFollower(log: PartitionLog): void {
    const { leaderId, leaderEpoch } = this;
    // There is no other broker to fetch from.
    if (leaderId < 0 || leaderId === this.localId) return;
    const beganInSync = this.isInSync(this.localId);
    this.#follower = new Follower(log, { leaderId, leaderEpoch, beganInSync }, this);
    this.#follower.setRepairTask(this.#repair);
    this.#host.startFetching(this.#follower);
  }

  /**
   * Called if the log is offline or cannot be created. Requests fail with KAFKA_STORAGE_ERROR until a log is
   * attached.
   */
  markOffline(): void {
    this.#offline = true;
    this.#endLogUpdates(() => undefined);
    this.#leader.resign(ErrorCode.KAFKA_STORAGE_ERROR);
  }

  /**
   * Hides the records from `offset` onward, because they include a corrupt batch and leadership is about to
   * move. Null makes them visible again.
   */
  withhold(offset: number | null): void {
    this.#getReader().withhold(offset);
    this.#watchers?.notify();
  }

  /** Repairs the corrupt log from the leader, as soon as another broker is the leader. */
  repair(task: RepairTask): void {
    this.#repair = task;
    this.retryRoleChange();
  }

  /** Retries the role transition after a condition that blocked it has changed. Has no effect on a leader. */
  retryRoleChange(): void {
    if (!this.isLeader && this.#assignment !== null && !this.#leader.areAppendsPaused) this.#changeRole();
  }

  /**
   * Called when a consumer disconnects after receiving the records at `offset`, or refetches them. They may
   * be corrupt.
   */
  onReadAbandoned(offset: number): void {
    this.#getReader().recordAbandonedRead(offset);
  }

  /** Called when records are sent to a follower. Verifies them if the follower keeps refetching them. */
  onSentToFollower(replicaId: number, offset: number, lengthBytes: number): void {
    if (this.#leader.state?.onRecordsSent(replicaId, offset))
      this.#log?.corruption.verifyInBackground(offset, lengthBytes);
  }

  updateMinInsyncReplicas(minInsyncReplicas: number): void {
    this.#leader.updateMinInsyncReplicas(minInsyncReplicas);
  }

  /**
   * Stops the replica because it was deleted or reassigned, and fails all delayed operations. Calls `done`
   * when no follower append is in flight. The caller is responsible for deleting the log.
   */
  stop(done: () => void = () => undefined): void {
    if (this.#stopped) return done();
    this.#stopped = true;
    this.#log?.setListener(null);
    this.#leader.resign(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    this.#log = null;
    return this.#endLogUpdates(done);
  }

  /** Returns `NONE` if this broker is the leader and `currentLeaderEpoch` is current or -1. */
  checkLeader(currentLeaderEpoch: number): ErrorCode {
    return this.#checkRole(currentLeaderEpoch, this.isLeader);
  }

  /** Like `checkLeader`, but with `anyReplica` also accepts a follower that can serve consumers. */
  checkReadable(currentLeaderEpoch: number, anyReplica: boolean): ErrorCode {
    return this.#checkRole(currentLeaderEpoch, this.isLeader || (anyReplica && this.#canServeFollowerReads));
  }

  /** Whether consumers may fetch from this replica while it is a follower. */
  get #canServeFollowerReads(): boolean {
    return this.#assignment !== null && this.#resumption === null && this.#reader?.isWithholding !== true;
  }

  #checkRole(currentLeaderEpoch: number, hasRole: boolean): ErrorCode {
    if (this.#stopped) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (currentLeaderEpoch >= 0 && this.#assignment !== null) {
      if (currentLeaderEpoch < this.#assignment.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
      if (currentLeaderEpoch > this.#assignment.leaderEpoch) return ErrorCode.UNKNOWN_LEADER_EPOCH;
    }
    if (this.#offline) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (!hasRole || this.#log === null) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    return this.#log.offline ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NONE;
  }

  /** Appends as the leader. Calls `done` only if it returns `NONE`; see `PartitionLeader.append`. */
  append(append: LeaderAppend, done: (outcome: AppendResult) => void): ErrorCode {
    return this.#leader.append(append, done);
  }

  /**
   * Waits for the ISR to replicate an append. Returns null if the result is delayed; see
   * `PartitionLeader.awaitAcknowledgement`.
   */
  awaitAcknowledgement(waiter: AcknowledgementWaiter, leaderEpoch: number): ErrorCode | null {
    return this.#leader.awaitAcknowledgement(waiter, leaderEpoch);
  }

  /** Removes the waiter, for a request that no longer needs the acknowledgement. */
  cancelAcknowledgement(waiter: AcknowledgementWaiter): void {
    this.#leader.cancelAcknowledgement(waiter);
  }

  /** Reads for a consumer or follower and fills in `result`. */
  read(fetchOffset: number, options: PartitionReadOptions, result: PartitionRead): void {
    result.range = null;
    result.lengthBytes = 0;
    result.cold = null;
    result.remote = null;
    result.divergingEpoch = null;
    const errorCode = this.checkReadable(options.currentLeaderEpoch, options.anyReplica === true);
    if (errorCode !== ErrorCode.NONE) failRead(result, errorCode);
    else this.#getReader().read(this.#log as PartitionLog, fetchOffset, options, result);
  }

  /** Searches the log, including its remote part. Calls `done` once, possibly synchronously. */
  findTimestamp(query: TimestampQuery, done: LookupCallback): void {
    const { log, remoteReads } = this;
    if (log === null) return done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
    const hasRemoteOffsets = log.logStartOffset < log.localStartOffset;
    if (remoteReads !== null && (hasRemoteOffsets || log.config.tiering !== null))
      return remoteReads.findTimestamp(log, query, done);
    if (hasRemoteOffsets) return done(ErrorCode.OFFSET_NOT_AVAILABLE, null);
    if (query.timestampMs === 'max') return log.offsetForMaxTimestamp(done);
    return log.offsetForTimestamp(query.timestampMs, done);
  }

  /**
   * See `LeaderState.markIdle`. The session must call `markFollowerActive` when it is notified of progress.
   */
  markFollowerIdle(request: FollowerFetch, session: FollowerSessionClock): boolean {
    return this.#leader.state?.markIdle(request, session) === true;
  }

  markFollowerActive(replicaId: number, session: FollowerSessionClock): void {
    this.#leader.state?.markActive(replicaId, session);
  }

  /** Advances the log start offset and waits for the live followers; see `PartitionLeader.deleteRecords`. */
  deleteRecords(offset: number, done: (errorCode: ErrorCode, lowWatermark: number) => void): void {
    this.#leader.deleteRecords(offset, done);
  }

  /** Returns the exclusive upper bound for reads at the given isolation level. */
  upperBound(isolation: ReadIsolation): number {
    if (isolation === 'log-end') return this.#log?.logEndOffset ?? 0;
    return isolation === 'last-stable' ? this.lastStableOffset : this.highWatermark;
  }

  /** Notifies the link's watcher of every change that can affect a read, until the link is unlinked. */
  watch(link: ProgressLink): void {
    this.#watchers ??= new ProgressList();
    this.#watchers.add(link);
  }

  /** See `LeaderState.confirmLeadership`. */
  confirmLeadership(key: number): boolean {
    return this.#leader.state?.confirmLeadership(key) === true;
  }

  /** Checks for lagging followers. Call whenever the set of live brokers changes. */
  checkReplicas(): void {
    this.#leader.maybeShrinkIsr();
  }

  checkInvariants(): void {
    this.#leader.checkInvariants();
  }
}
