import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Uuid } from '../base/uuid.ts';
import type { AppendOutcome } from '../log/append-request.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { AbandonedReads } from './abandoned-reads.ts';
import { type AcknowledgementWaiter, CallbackWaiter, WaiterQueue } from './acknowledgement.ts';
import { Follower } from './follower.ts';
import type { RepairTask } from './follower-repair.ts';
import { type Assignment, type FollowerFetch, type IsrMember, LeaderState } from './leader-state.ts';
import {
  failRead,
  type PartitionRead,
  type PartitionReadOptions,
  type ReadIsolation,
} from './partition-read.ts';
import { type LeaderAppend, notAppended } from './leader-append.ts';
import { type ProgressLink, ProgressList } from './progress.ts';
import type { ReadReplica } from './read-replica.ts';
import type { ReplicaHost } from './replica-host.ts';

/**
 * One partition that this broker has a replica of.
 *
 *     state     log   role                    appends and consumer reads
 *     idle      none  no leader known yet     NOT_LEADER_OR_FOLLOWER
 *     leader    open  leader of an epoch      served
 *     follower  open  another broker leads    NOT_LEADER_OR_FOLLOWER, but for reads with `anyReplica`
 *     stopped   gone  deleted or moved away   UNKNOWN_TOPIC_OR_PARTITION for those who still wait
 *
 * Assignments come from the metadata image; progress comes from the log. Whoever waits (acks=all, long polls)
 * hangs in lists here and is told of progress and of every change of role.
 */
export class Partition {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly localId: number;
  #log: PartitionLog | null = null;
  #leader: LeaderState | null = null;
  /** The last one: it may have ended, and still have something to finish. */
  #follower: Follower | null = null;
  /** What is to be done to a damaged log once another broker leads; null in general. */
  #repair: RepairTask | null = null;
  /** Nothing from here on is given to readers, because a batch is damaged and another broker is to lead. */
  #withheldFrom = Number.POSITIVE_INFINITY;
  /** Null before the first. */
  #abandonedReads: AbandonedReads | null = null;
  /** Neither leads nor follows until what was begun before is finished. */
  #isChangingRole = false;
  #assignment: Assignment | null = null;
  #minInsyncReplicas: number;
  readonly #host: ReplicaHost;
  #stopped = false;
  #offline = false;
  /** Appends that wait until the log is exchanged; null in general. */
  #heldAppends: { readonly append: LeaderAppend; readonly done: (outcome: AppendOutcome) => void }[] | null =
    null;
  readonly #acknowledgements = new WaiterQueue();
  /** Deletions that followers have yet to carry out. */
  readonly #deletions = new WaiterQueue();
  /** Made for the first watcher: most partitions of a large broker have none. */
  #watchers: ProgressList | null = null;

  constructor(init: {
    topic: string;
    partition: number;
    topicId: Uuid;
    localId: number;
    minInsyncReplicas: number;
    host: ReplicaHost;
  }) {
    this.topic = init.topic;
    this.partition = init.partition;
    this.topicId = init.topicId;
    this.localId = init.localId;
    this.#minInsyncReplicas = init.minInsyncReplicas;
    this.#host = init.host;
  }

  /** The log; null before the first assignment and after `stop`. */
  get log(): PartitionLog | null {
    return this.#log;
  }

  /** True once the replica is gone from this broker; look the partition up anew. */
  get stopped(): boolean {
    return this.#stopped;
  }

  /** True while this broker leads the partition. */
  get isLeader(): boolean {
    return this.#leader !== null;
  }

  /** Leader epoch of the last assignment, -1 before one. */
  get leaderEpoch(): number {
    return this.#assignment?.leaderEpoch ?? -1;
  }

  /** Id of the leader, -1 when none is known. */
  get leaderId(): number {
    return this.#assignment?.leaderId ?? -1;
  }

  /** True if the controller has a replica among those in sync. */
  isInSync(brokerId: number): boolean {
    return this.#assignment?.isr.includes(brokerId) === true;
  }

  /** Partition epoch of the last assignment, -1 before one. */
  get partitionEpoch(): number {
    return this.#assignment?.partitionEpoch ?? -1;
  }

  /** Everything below is on all in-sync replicas. */
  get highWatermark(): number {
    return this.#leader?.highWatermark ?? this.#log?.highWatermark ?? 0;
  }

  /**
   * Where READ_COMMITTED readers stop: below it every transaction is decided on all in-sync replicas. Never
   * above the high watermark, which it is without transactions.
   */
  get lastStableOffset(): number {
    return this.#log?.lastStableOffset ?? this.highWatermark;
  }

  /** See `LeaderState`; none where this broker does not lead. */
  readReplicas(fetchOffset: number): readonly ReadReplica[] {
    return this.#leader?.readReplicas(fetchOffset) ?? [];
  }

  /** Log end when this leader's epoch began; -1 when not the leader. */
  get epochStartOffset(): number {
    return this.#leader?.epochStartOffset ?? -1;
  }

  /** Takes the log over, once; from now on its progress moves the high watermark. */
  attach(log: PartitionLog): void {
    assert(this.#log === null && !this.#stopped, 'a partition has one log');
    this.#log = log;
    this.#offline = false;
    log.onAppended(() => this.#localProgress());
    log.onFlushed(() => this.#localProgress());
  }

  /**
   * Exchanges the log for a copy of it in another directory. Appends wait from now on; once those under way
   * are done `prepare` is called, and is to call back with the copy, equal to the log by then, or null to
   * leave things as they are.
   */
  exchangeLog(prepare: (done: (copy: PartitionLog | null) => void) => void): void {
    assert(this.#heldAppends === null, 'a log is exchanged once at a time');
    const former = this.#log;
    assert(former !== null, 'there is a log to exchange');
    this.#heldAppends = [];
    this.#endFollower(() =>
      former.whenIdle(() =>
        prepare((copy) => {
          if (copy !== null && this.#log === former) this.#takeCopy(former, copy);
          this.#releaseAppends();
        }),
      ),
    );
  }

  #takeCopy(former: PartitionLog, copy: PartitionLog): void {
    assert(copy.logEndOffset === former.logEndOffset, 'the copy has every record');
    former.onAppended(null);
    former.onFlushed(null);
    copy.highWatermark = former.highWatermark;
    this.#log = copy;
    copy.onAppended(() => this.#localProgress());
    copy.onFlushed(() => this.#localProgress());
    this.#watchers?.notify();
  }

  #releaseAppends(): void {
    const held = this.#heldAppends ?? [];
    this.#heldAppends = null;
    if (this.#leader === null && !this.#stopped) this.#changeRole();
    for (const { append, done } of held) {
      const errorCode = this.append(append, done);
      if (errorCode !== ErrorCode.NONE) done(notAppended(errorCode));
    }
  }

  /** Follows what the controller decided: leads, follows or goes on leading with another ISR. */
  assign(assignment: Assignment): void {
    assert(!this.#stopped, 'a stopped partition takes no assignment');
    const former = this.#assignment;
    if (former !== null && assignment.partitionEpoch < former.partitionEpoch) return;
    this.#assignment = assignment;
    const isSameEpoch = former?.leaderEpoch === assignment.leaderEpoch;
    if (isSameEpoch && this.#leader !== null) {
      if (this.#leader.assigned(assignment)) this.#highWatermarkMoved();
    } else if (!isSameEpoch || (this.#follower?.ended !== false && !this.#isChangingRole)) {
      this.#changeRole();
    }
  }

  /**
   * Begins the role that the assignment gives, once what was begun in the last one is in the log or has
   * failed.
   */
  #changeRole(): void {
    this.#leave(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const log = this.#log;
    if (log === null) return;
    this.#isChangingRole = true;
    const assignment = this.#assignment;
    const begin = (): void => {
      // Another change came meanwhile, which waits as well; or the log is being exchanged.
      if (this.#assignment?.leaderEpoch !== assignment?.leaderEpoch || this.#log !== log) return;
      if (this.#heldAppends !== null || !this.#isChangingRole) return;
      this.#isChangingRole = false;
      if (log.offline) return;
      const mustYield = log.damage.lacksRecords && (this.#assignment?.isr.length ?? 0) > 1;
      if (mustYield && this.#assignment?.leaderId === this.localId) return;
      if (this.#assignment?.leaderId === this.localId) this.#lead(log, this.#assignment);
      else this.#follow(log);
    };
    this.#endFollower(() => log.whenAppended(begin));
  }

  /** Nothing is copied from a leader any more; `done` once what was begun is finished. */
  #endFollower(done: () => void): void {
    if (this.#follower === null) done();
    else this.#follower.end(done);
  }

  #lead(log: PartitionLog, assignment: Assignment): void {
    log.assignEpoch(assignment.leaderEpoch, log.logEndOffset);
    this.#leader = new LeaderState({
      localId: this.localId,
      assignment,
      rules: this.#host,
      localEndOffset: log.acknowledgedEndOffset,
      epochStartOffset: log.logEndOffset,
      highWatermark: log.highWatermark,
      minInsyncReplicas: this.#minInsyncReplicas,
    });
    this.#highWatermarkMoved();
    // What recovery found may never have been flushed, and only what is flushed counts: nobody else would see
    // to it. A failure takes the log offline.
    if (log.acknowledgedEndOffset < log.logEndOffset) log.flush(() => undefined);
  }

  #follow(log: PartitionLog): void {
    const { leaderId, leaderEpoch } = this;
    if (leaderId < 0 || leaderId === this.localId) return;
    const beganInSync = this.isInSync(this.localId);
    const onMoved = (): void => this.#watchers?.notify();
    this.#follower = new Follower(log, { leaderId, leaderEpoch, beganInSync }, onMoved);
    this.#follower.repairBy(this.#repair);
    this.#host.follow(this.#follower);
  }

  /**
   * The log is offline or cannot be created: every request fails with KAFKA_STORAGE_ERROR, unless a log is
   * attached later.
   */
  markOffline(): void {
    this.#offline = true;
    this.#endFollower(() => undefined);
    this.#leave(ErrorCode.KAFKA_STORAGE_ERROR);
  }

  /**
   * A damaged batch is known at or behind `offset`, and another replica is to lead: readers get nothing from
   * there on until it does. Null ends that.
   */
  withhold(offset: number | null): void {
    this.#withheldFrom = offset ?? Number.POSITIVE_INFINITY;
    this.#watchers?.notify();
  }

  /** Has the damaged log repaired with what its leader has, now or as soon as there is one. */
  repair(task: RepairTask): void {
    this.#repair = task;
    this.retakeRole();
  }

  /** What kept it from its role is over, or the role is another; one that leads goes on. */
  retakeRole(): void {
    if (this.#leader === null && this.#assignment !== null && this.#heldAppends === null) this.#changeRole();
  }

  /** A consumer left after it was given the records at `offset`, or wants them again: they may be damaged. */
  readerLeft(offset: number): void {
    (this.#abandonedReads ??= new AbandonedReads()).left(offset);
  }

  /** A follower is sent `lengthBytes` of records. They are verified if it keeps fetching them. */
  sentToFollower(replicaId: number, offset: number, lengthBytes: number): void {
    if (this.#leader?.recordsSent(replicaId, offset)) this.#log?.damage.examine(offset, lengthBytes);
  }

  /** The topic's `min.insync.replicas` changed. */
  updateMinInsyncReplicas(minInsyncReplicas: number): void {
    this.#minInsyncReplicas = minInsyncReplicas;
    if (this.#leader?.minInsyncReplicasChanged(minInsyncReplicas)) this.#highWatermarkMoved();
  }

  /**
   * The replica is gone from this broker (topic deleted, moved): everybody who waits is told. The log is the
   * caller's to delete. `done` once nothing that came from a leader is on its way into it.
   */
  stop(done: () => void = () => undefined): void {
    if (this.#stopped) return done();
    this.#stopped = true;
    this.#log?.onAppended(null);
    this.#log?.onFlushed(null);
    this.#leave(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    this.#log = null;
    return this.#endFollower(done);
  }

  /** `NONE` if this broker leads and the epoch a client believes in is the right one (-1: any). */
  checkLeader(currentLeaderEpoch: number): ErrorCode {
    return this.#check(currentLeaderEpoch, this.#leader !== null);
  }

  /** True if consumers may read from it while it follows. */
  get #isServingReaders(): boolean {
    return this.#assignment !== null && this.#withheldFrom === Number.POSITIVE_INFINITY;
  }

  #check(currentLeaderEpoch: number, hasRole: boolean): ErrorCode {
    if (this.#stopped) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (currentLeaderEpoch >= 0 && this.#assignment !== null) {
      if (currentLeaderEpoch < this.#assignment.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
      if (currentLeaderEpoch > this.#assignment.leaderEpoch) return ErrorCode.UNKNOWN_LEADER_EPOCH;
    }
    if (this.#offline) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (!hasRole || this.#log === null) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    return this.#log.offline ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NONE;
  }

  /**
   * Appends a client's batch. Returns an error code without calling `done` when the partition cannot take it
   * at all; else `done` is called once, inline or later, with the log's outcome.
   */
  append(append: LeaderAppend, done: (outcome: AppendOutcome) => void): ErrorCode {
    const errorCode = this.checkLeader(-1);
    if (errorCode !== ErrorCode.NONE) return errorCode;
    const leader = this.#leader as LeaderState;
    if (append.acks === -1 && !leader.enoughInSync) return ErrorCode.NOT_ENOUGH_REPLICAS;
    if (this.#heldAppends !== null) {
      this.#heldAppends.push({ append, done });
      return ErrorCode.NONE;
    }
    (this.#log as PartitionLog).append(
      {
        buffer: append.buffer,
        start: append.start,
        end: append.end,
        leaderEpoch: leader.leaderEpoch,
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

  /**
   * Waits until everything below `waiter.endOffset` is acknowledged by all in-sync replicas. Returns the
   * result when it is known already, null when `waiter.onAcknowledged` will be called with it. @param
   * leaderEpoch the epoch in which the append was made.
   */
  awaitAcknowledgement(waiter: AcknowledgementWaiter, leaderEpoch: number): ErrorCode | null {
    const leader = this.#leader;
    if (leader === null || leader.leaderEpoch !== leaderEpoch) {
      return this.#stopped ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.NOT_LEADER_OR_FOLLOWER;
    }
    if (leader.highWatermark >= waiter.endOffset) return this.#acknowledgedCode(leader);
    this.#acknowledgements.add(waiter);
    return null;
  }

  /** Takes a waiter out whose request gave up. */
  giveUp(waiter: AcknowledgementWaiter): void {
    this.#acknowledgements.remove(waiter);
  }

  /** Reads for a consumer or replica; see `PartitionRead`. */
  read(fetchOffset: number, options: PartitionReadOptions, into: PartitionRead): void {
    into.range = null;
    into.lengthBytes = 0;
    into.cold = null;
    into.divergingEpoch = null;
    const isServed = this.#leader !== null || (options.anyReplica === true && this.#isServingReaders);
    const errorCode = this.#check(options.currentLeaderEpoch, isServed);
    if (errorCode !== ErrorCode.NONE) {
      failRead(into, errorCode);
      return;
    }
    const log = this.#log as PartitionLog;
    // The records may be there and not here: OFFSET_OUT_OF_RANGE would have clients begin elsewhere.
    if (this.#leader === null && fetchOffset > log.logEndOffset)
      return failRead(into, ErrorCode.OFFSET_NOT_AVAILABLE);
    const follower = options.follower ?? null;
    if (follower !== null) {
      const problem = (this.#leader as LeaderState).problemOf(follower, options.currentLeaderEpoch);
      if (problem !== ErrorCode.NONE) return failRead(into, problem);
    }
    if (
      options.lastFetchedEpoch >= 0 &&
      this.#checkDivergence(log, fetchOffset, options.lastFetchedEpoch, into)
    )
      return;
    if (follower !== null && fetchOffset >= log.logStartOffset && fetchOffset <= log.logEndOffset)
      this.#followerFetched(log, follower);
    else if (this.#abandonedReads?.isTakenUp(fetchOffset)) log.damage.examine(fetchOffset, options.maxBytes);
    if (options.maxBytes <= 0 && !options.minOneBatch) {
      if (fetchOffset < log.logStartOffset || fetchOffset > log.logEndOffset) {
        failRead(into, ErrorCode.OFFSET_OUT_OF_RANGE);
      } else {
        this.#fillOffsets(log, into);
      }
      return;
    }
    const read = log.read(fetchOffset, {
      maxBytes: Math.max(1, options.maxBytes),
      upperBoundOffset: Math.min(this.upperBound(options.isolation), this.#withheldFrom),
      minOneBatch: options.minOneBatch,
      skipsEmptyEnd: options.isolation !== 'log-end',
      withoutWaiting: options.withoutWaiting === true,
    });
    if (read.errorCode !== ErrorCode.NONE) {
      failRead(into, read.errorCode);
      return;
    }
    this.#fillOffsets(log, into);
    into.range = read.range;
    into.cold = read.cold;
    into.lengthBytes = read.lengthBytes;
  }

  /**
   * Deletes the records below `offset` (-1: below the high watermark), as far as readers are concerned.
   * `done` is called once, inline or later, with the low watermark of the partition when the deletion will
   * survive a crash and all followers that run have done the same; -1 together with an error.
   */
  deleteRecords(offset: number, done: (errorCode: ErrorCode, lowWatermark: number) => void): void {
    const errorCode = this.checkLeader(-1);
    if (errorCode !== ErrorCode.NONE) return done(errorCode, -1);
    const log = this.#log as PartitionLog;
    const { cleanupPolicy } = log.config;
    if (cleanupPolicy.includes('compact') && !cleanupPolicy.includes('delete'))
      return done(ErrorCode.POLICY_VIOLATION, -1);
    const startOffset = offset === -1 ? this.highWatermark : offset;
    if (startOffset < 0 || startOffset > this.highWatermark) return done(ErrorCode.OFFSET_OUT_OF_RANGE, -1);
    log.advanceLogStart(startOffset);
    // Followers are told with the next answer.
    this.#watchers?.notify();
    return log.saveLogStart(log, (error) => {
      const problem = error === null ? this.checkLeader(-1) : ErrorCode.KAFKA_STORAGE_ERROR;
      if (problem !== ErrorCode.NONE) return done(problem, -1);
      const waiter = new CallbackWaiter(startOffset, (code) =>
        done(code, code === ErrorCode.NONE ? this.#lowWatermark : -1),
      );
      this.#deletions.add(waiter);
      return this.#deletions.complete(this.#lowWatermark, ErrorCode.NONE);
    });
  }

  /** What is below is deleted on all replicas that run. */
  get #lowWatermark(): number {
    return Math.min(this.#log?.logStartOffset ?? -1, this.#leader?.lowWatermark ?? -1);
  }

  /** Offset at which a reader of the given kind stops. */
  upperBound(isolation: ReadIsolation): number {
    if (isolation === 'log-end') return this.#log?.logEndOffset ?? 0;
    return isolation === 'last-stable' ? this.lastStableOffset : this.highWatermark;
  }

  /**
   * Hangs a watcher in: its owner is told of every move of the high watermark and of every change of role,
   * until it is unlinked.
   */
  watch(link: ProgressLink): void {
    this.#watchers ??= new ProgressList();
    this.#watchers.add(link);
  }

  /** Asserts what must hold between two events. */
  checkInvariants(): void {
    this.#leader?.checkInvariants();
    this.#acknowledgements.checkInvariants(this.#leader?.highWatermark ?? null);
    if (this.#leader !== null && this.#log !== null) {
      assert(this.#leader.highWatermark <= this.#log.logEndOffset, 'the high watermark is inside the log');
      assert(this.lastStableOffset <= this.highWatermark, 'what is stable is on all in-sync replicas');
    }
  }

  /**
   * Returns true when the reader's log parts from this one, or its position cannot be told: `into` has the
   * answer then.
   */
  #checkDivergence(
    log: PartitionLog,
    fetchOffset: number,
    lastFetchedEpoch: number,
    into: PartitionRead,
  ): boolean {
    const end = log.endOffsetForEpoch(lastFetchedEpoch);
    if (end === null || fetchOffset < log.logStartOffset) {
      failRead(into, ErrorCode.OFFSET_OUT_OF_RANGE);
      return true;
    }
    if (end.epoch >= lastFetchedEpoch && end.endOffset >= fetchOffset) return false;
    this.#fillOffsets(log, into);
    into.divergingEpoch = end;
    return true;
  }

  #followerFetched(log: PartitionLog, follower: FollowerFetch): void {
    const leader = this.#leader as LeaderState;
    if (leader.followerFetched(follower, log.logEndOffset)) this.#highWatermarkMoved();
    this.#deletions.complete(this.#lowWatermark, ErrorCode.NONE);
    this.#propose(leader.expansion(follower.replicaId));
  }

  /**
   * Looks at what time changes: who has fallen behind leaves the ISR, and is not waited for. To be called now
   * and then, and when brokers come or go.
   */
  checkReplicas(): void {
    const leader = this.#leader;
    // Followers cannot fetch from an offline log: they are not the ones that lag.
    if (leader === null || leader.isAlone || this.#log?.offline === true) return;
    this.#propose(leader.shrinkage());
    if (leader.reconsidered()) this.#highWatermarkMoved();
    this.#deletions.complete(this.#lowWatermark, ErrorCode.NONE);
  }

  #propose(isr: readonly IsrMember[] | null): void {
    const leader = this.#leader;
    if (isr === null || leader === null) return;
    const { topicId, partition, leaderEpoch, partitionEpoch } = this;
    const proposed = leader.proposed(isr);
    this.#host.proposeIsr({
      topicId,
      partition,
      leaderEpoch,
      partitionEpoch,
      isr,
      settle: (answer) => {
        if (this.#leader !== leader || !leader.isProposed(proposed)) return;
        if (answer.kind === 'changed') this.assign({ ...(this.#assignment as Assignment), ...answer });
        else if (leader.proposalRefused()) this.#highWatermarkMoved();
      },
    });
  }

  #fillOffsets(log: PartitionLog, into: PartitionRead): void {
    into.errorCode = ErrorCode.NONE;
    into.highWatermark = this.highWatermark;
    into.lastStableOffset = this.lastStableOffset;
    into.logStartOffset = log.logStartOffset;
  }

  #localProgress(): void {
    const log = this.#log;
    if (log === null || this.#leader === null) return;
    if (this.#leader.localEndAdvanced(log.acknowledgedEndOffset)) this.#highWatermarkMoved();
    else this.#watchers?.notify();
  }

  #highWatermarkMoved(): void {
    const leader = this.#leader as LeaderState;
    const log = this.#log as PartitionLog;
    log.highWatermark = leader.highWatermark;
    this.#acknowledgements.complete(leader.highWatermark, this.#acknowledgedCode(leader));
    this.#watchers?.notify();
  }

  #acknowledgedCode(leader: LeaderState): ErrorCode {
    return leader.maximalIsr.length >= leader.effectiveMinInsyncReplicas
      ? ErrorCode.NONE
      : ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND;
  }

  /** Ends leadership, if there is one: all who wait learn of it. */
  #leave(errorCode: ErrorCode): void {
    this.#leader = null;
    this.#acknowledgements.complete(Number.POSITIVE_INFINITY, errorCode);
    this.#deletions.complete(Number.POSITIVE_INFINITY, errorCode);
    this.#watchers?.notify();
  }
}
