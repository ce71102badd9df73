import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Uuid } from '../base/uuid.ts';
import type { AppendOutcome } from '../log/append-request.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { AcknowledgementWaiter } from './acknowledgement.ts';
import { FetchReader } from './fetch-reader.ts';
import { Follower } from './follower.ts';
import type { RepairTask } from './follower-repair.ts';
import type { Assignment } from './leader-state.ts';
import { PartitionLeader } from './partition-leader.ts';
import {
  failRead,
  type PartitionRead,
  type PartitionReadOptions,
  type ReadIsolation,
} from './partition-read.ts';
import type { LeaderAppend } from './leader-append.ts';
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
 * This class owns the log and the role transitions, which follow the metadata image. `PartitionLeader` serves
 * writes and `FetchReader` serves reads.
 */
export class Partition {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly localId: number;
  #log: PartitionLog | null = null;
  readonly #leader: PartitionLeader;
  readonly #reader: FetchReader;
  /** The last one: it may have ended, and still have something to finish. */
  #follower: Follower | null = null;
  /** What is to be done to a damaged log once another broker leads; null in general. */
  #repair: RepairTask | null = null;
  /** Neither leads nor follows until what was begun before is finished. */
  #isChangingRole = false;
  #assignment: Assignment | null = null;
  readonly #host: ReplicaHost;
  #stopped = false;
  #offline = false;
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
    this.#host = init.host;
    this.#leader = new PartitionLeader(this, {
      host: init.host,
      minInsyncReplicas: init.minInsyncReplicas,
      onProgress: () => this.#watchers?.notify(),
      onIsrCommitted: (result) => this.assign({ ...(this.#assignment as Assignment), ...result }),
    });
    this.#reader = new FetchReader(this, this.#leader);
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
    return this.#leader.state !== null;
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
    return this.#leader.state?.highWatermark ?? this.#log?.highWatermark ?? 0;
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
    return this.#leader.state?.readReplicas(fetchOffset) ?? [];
  }

  /** Log end when this leader's epoch began; -1 when not the leader. */
  get epochStartOffset(): number {
    return this.#leader.state?.epochStartOffset ?? -1;
  }

  /** Takes the log over, once; from now on its progress moves the high watermark. */
  attach(log: PartitionLog): void {
    assert(this.#log === null && !this.#stopped, 'a partition has one log');
    this.#log = log;
    this.#offline = false;
    this.#listenTo(log);
  }

  #listenTo(log: PartitionLog): void {
    const onProgress = (): void => this.#leader.onLocalProgress();
    log.onAppended(onProgress);
    log.onFlushed(onProgress);
  }

  /**
   * Exchanges the log for a copy of it in another directory. Appends wait from now on; once those under way
   * are done `prepare` is called, and is to call back with the copy, equal to the log by then, or null to
   * leave things as they are.
   */
  exchangeLog(prepare: (done: (copy: PartitionLog | null) => void) => void): void {
    assert(!this.#leader.areAppendsPaused, 'a log is exchanged once at a time');
    const former = this.#log;
    assert(former !== null, 'there is a log to exchange');
    this.#leader.pauseAppends();
    this.#endFollower(() =>
      former.whenIdle(() =>
        prepare((copy) => {
          if (copy !== null && this.#log === former) this.#takeCopy(former, copy);
          this.#leader.resumeAppends(() => {
            if (!this.isLeader && !this.#stopped) this.#changeRole();
          });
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
    this.#listenTo(copy);
    this.#watchers?.notify();
  }

  /** Follows what the controller decided: leads, follows or goes on leading with another ISR. */
  assign(assignment: Assignment): void {
    assert(!this.#stopped, 'a stopped partition takes no assignment');
    const former = this.#assignment;
    if (former !== null && assignment.partitionEpoch < former.partitionEpoch) return;
    this.#assignment = assignment;
    const isSameEpoch = former?.leaderEpoch === assignment.leaderEpoch;
    if (isSameEpoch && this.isLeader) {
      this.#leader.updateAssignment(assignment);
    } else if (!isSameEpoch || (this.#follower?.ended !== false && !this.#isChangingRole)) {
      this.#changeRole();
    }
  }

  /**
   * Begins the role that the assignment gives, once what was begun in the last one is in the log or has
   * failed.
   */
  #changeRole(): void {
    this.#leader.resign(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const log = this.#log;
    if (log === null) return;
    this.#isChangingRole = true;
    const assignment = this.#assignment;
    const begin = (): void => {
      // Another change came meanwhile, which waits as well; or the log is being exchanged.
      if (this.#assignment?.leaderEpoch !== assignment?.leaderEpoch || this.#log !== log) return;
      if (this.#leader.areAppendsPaused || !this.#isChangingRole) return;
      this.#isChangingRole = false;
      if (log.offline) return;
      const mustYield = log.damage.lacksRecords && (this.#assignment?.isr.length ?? 0) > 1;
      if (mustYield && this.#assignment?.leaderId === this.localId) return;
      if (this.#assignment?.leaderId === this.localId) this.#leader.beginEpoch(log, this.#assignment);
      else this.#follow(log);
    };
    this.#endFollower(() => log.whenAppended(begin));
  }

  /** Nothing is copied from a leader any more; `done` once what was begun is finished. */
  #endFollower(done: () => void): void {
    if (this.#follower === null) done();
    else this.#follower.end(done);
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
    this.#leader.resign(ErrorCode.KAFKA_STORAGE_ERROR);
  }

  /**
   * A damaged batch is known at or behind `offset`, and another replica is to lead: readers get nothing from
   * there on until it does. Null ends that.
   */
  withhold(offset: number | null): void {
    this.#reader.withhold(offset);
    this.#watchers?.notify();
  }

  /** Has the damaged log repaired with what its leader has, now or as soon as there is one. */
  repair(task: RepairTask): void {
    this.#repair = task;
    this.retakeRole();
  }

  /** What kept it from its role is over, or the role is another; one that leads goes on. */
  retakeRole(): void {
    if (!this.isLeader && this.#assignment !== null && !this.#leader.areAppendsPaused) this.#changeRole();
  }

  /** A consumer left after it was given the records at `offset`, or wants them again: they may be damaged. */
  readerLeft(offset: number): void {
    this.#reader.recordAbandonedRead(offset);
  }

  /** A follower is sent `lengthBytes` of records. They are verified if it keeps fetching them. */
  sentToFollower(replicaId: number, offset: number, lengthBytes: number): void {
    if (this.#leader.state?.recordsSent(replicaId, offset)) this.#log?.damage.examine(offset, lengthBytes);
  }

  /** The topic's `min.insync.replicas` changed. */
  updateMinInsyncReplicas(minInsyncReplicas: number): void {
    this.#leader.updateMinInsyncReplicas(minInsyncReplicas);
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
    this.#leader.resign(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    this.#log = null;
    return this.#endFollower(done);
  }

  /** `NONE` if this broker leads and the epoch a client believes in is the right one (-1: any). */
  checkLeader(currentLeaderEpoch: number): ErrorCode {
    return this.#check(currentLeaderEpoch, this.isLeader);
  }

  /** True if consumers may read from it while it follows. */
  get #isServingReaders(): boolean {
    return this.#assignment !== null && !this.#reader.isWithholding;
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

  /** See `PartitionLeader.append`. */
  append(append: LeaderAppend, done: (outcome: AppendOutcome) => void): ErrorCode {
    return this.#leader.append(append, done);
  }

  /** See `PartitionLeader.awaitAcknowledgement`. */
  awaitAcknowledgement(waiter: AcknowledgementWaiter, leaderEpoch: number): ErrorCode | null {
    return this.#leader.awaitAcknowledgement(waiter, leaderEpoch);
  }

  /** Takes a waiter out whose request gave up. */
  giveUp(waiter: AcknowledgementWaiter): void {
    this.#leader.cancelAcknowledgement(waiter);
  }

  /** Reads for a consumer or replica; see `PartitionRead`. */
  read(fetchOffset: number, options: PartitionReadOptions, into: PartitionRead): void {
    into.range = null;
    into.lengthBytes = 0;
    into.cold = null;
    into.divergingEpoch = null;
    const isServed = this.isLeader || (options.anyReplica === true && this.#isServingReaders);
    const errorCode = this.#check(options.currentLeaderEpoch, isServed);
    if (errorCode !== ErrorCode.NONE) failRead(into, errorCode);
    else this.#reader.read(this.#log as PartitionLog, fetchOffset, options, into);
  }

  /** See `PartitionLeader.deleteRecords`. */
  deleteRecords(offset: number, done: (errorCode: ErrorCode, lowWatermark: number) => void): void {
    this.#leader.deleteRecords(offset, done);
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

  /** Checks for lagging followers. Call periodically, and whenever the set of live brokers changes. */
  checkReplicas(): void {
    this.#leader.maybeShrinkIsr();
  }

  checkInvariants(): void {
    this.#leader.checkInvariants();
  }
}
