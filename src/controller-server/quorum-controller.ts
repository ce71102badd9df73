import { assert } from '../base/assert.ts';
import { BrokerError } from '../base/broker-error.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { ConfigRules } from '../controller/config-rules.ts';
import { type ControllerApiKey, type ControllerApis } from '../metadata/channel/controller-apis.ts';
import { Controller } from '../controller/controller.ts';
import { DiskError } from '../io/disk.ts';
import type { LogDirectory } from '../log/log-directory.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { openMetadataLog } from '../quorum/open-metadata-log.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { isShortage } from '../log/shortage.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { ControllerAnswer, MetadataSource } from '../metadata/channel/controller-channel.ts';
import { type ControllerCall, RequestChannel } from '../metadata/channel/request-channel.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { CommitLatency } from './commit-latency.ts';
import { ControllerWork } from './controller-work.ts';
import { IdleRecords } from './idle-records.ts';
import { openBootstrap } from './metadata-bootstrap.ts';
import { MetadataCommits } from './metadata-commits.ts';
import { joinQuorum, snapshotContent } from '../quorum/joining.ts';
import { MetadataFeed } from '../quorum/metadata-feed.ts';
import { MetadataFollowing } from '../quorum/metadata-following.ts';
import { joinPublications, replayLog, replaySnapshot } from '../quorum/metadata-replay.ts';
import { MetadataSnapshots, snapshotLimits } from '../quorum/metadata-snapshots.ts';
import { QuorumAccess } from '../quorum/quorum-access.ts';
import type { BatchPosition, RaftClient, RaftClientListener } from '../quorum/raft-client.ts';
import { metadataLogConfig, metadataLogFailure, type QuorumOptions } from '../quorum/raft-start.ts';

/**
 * Lifecycle of a `QuorumController`.
 * - `claiming`: replaying the log, either as the new leader or while waiting for leadership
 * - `leading`: the controller is active and handles requests
 * - `resigned`: leadership was lost
 * - `offline`: the log can no longer be trusted; permanent
 * - `closed`: shut down
 */
export type DriverState = 'claiming' | 'leading' | 'resigned' | 'offline' | 'closed';

/**
 * Upper bound on the time until a sole voter that resigned is the leader again: the maximum election timeout
 * plus the election itself.
 */
export const RECLAIM_DELAY_MS = 2100;

/** An epoch in which this node is the leader. */
interface Lead {
  readonly epoch: number;
  readonly epochStartOffset: number;
  /** End offset of the controller's activation records; Infinity until it is active. */
  firstEndOffset: number;
}

/**
 * Drives the controller on top of the replicated metadata log. The Raft machine decides who leads and what is
 * committed; this class applies its effects to the log and to `quorum-state`.
 *
 * The controller turns a request into records, which are assigned offsets, appended and replayed immediately,
 * so that the next request sees them. The new image is published and the response is sent only after the
 * records are flushed and committed. Appends made during one flush share the next flush.
 *
 * The controller is active only while this node is the leader and all earlier records are committed and
 * replayed. When leadership is lost, uncommitted state is rolled back and pending requests fail with
 * NOT_CONTROLLER; the next leader's log determines whether they took effect. A failed write ends the
 * leadership. A failed flush leaves the disk contents unknown, so the controller goes offline permanently.
 */
export class QuorumController extends RequestChannel implements MetadataSource {
  readonly #environment: LogEnvironment;
  readonly #logger: Logger;
  readonly #options: QuorumOptions;
  readonly #directory: LogDirectory;
  readonly #log: PartitionLog;
  readonly #controller: Controller;
  readonly #commits: MetadataCommits;
  readonly #work: ControllerWork;
  readonly #feed = new MetadataFeed();
  readonly #snapshots: MetadataSnapshots;
  readonly #following: MetadataFollowing;
  readonly #idle: IdleRecords;
  readonly #leaveDirectory: () => void;
  /** Covers the records that this node appended as the leader. */
  readonly commitLatency: CommitLatency;
  /** Number of failures to read or write the metadata log. */
  metadataErrors = 0;
  /** Exposes quorum state and operations to other components. */
  readonly quorum: QuorumAccess;
  /** Null until startup has joined the quorum. */
  #node: RaftClient | null = null;
  #state: DriverState = 'claiming';
  #lead: Lead | null = null;
  #published: MetadataPublication | null = null;
  #handsOver = true;
  #workScheduled = false;
  /** Receives the outcome of `open`; null once it has been called. */
  #opened: ((error: BrokerError | null) => void) | null = null;

  private constructor(options: QuorumOptions, log: PartitionLog) {
    super();
    const { environment, config, directory } = options;
    this.#environment = environment;
    this.#options = options;
    this.#logger = environment.logger.child({ component: 'controller' });
    this.#directory = directory;
    this.#log = log;
    this.commitLatency = new CommitLatency(() => environment.clock.monotonicMs());
    this.quorum = new QuorumAccess(environment.clock, () => (this.#isOver() ? null : this.#node));
    this.#commits = new MetadataCommits((publication) => this.#publish(publication));
    this.#controller = new Controller({
      clusterId: directory.clusterId,
      configRules: new ConfigRules(config),
      random: environment.random.fork(),
      colocatedBrokerId: config.isBroker ? config.nodeId : null,
      kraftVersion: this.quorum,
    });
    this.#work = new ControllerWork({
      environment,
      logger: this.#logger,
      controller: this.#controller,
      commits: this.#commits,
      node: () => (this.#mayAppend() ? this.#node : null),
      onWork: () => this.#scheduleWork(),
    });
    this.#snapshots = new MetadataSnapshots({
      environment,
      log,
      limits: snapshotLimits(config),
      content: () => snapshotContent(this.#published, this.#node),
      onChanged: () => this.#node?.snapshotsChanged(),
    });
    this.#following = new MetadataFollowing({
      clock: environment.clock,
      log,
      snapshots: this.#snapshots,
      state: this.#controller,
      committedEndOffset: () => this.#commits.committedEndOffset,
      commit: (publication) => {
        const endOffset = publication.image.provenance.offset + 1;
        this.#commits.addPublication(endOffset, publication);
        this.#commit(endOffset);
      },
      onCaughtUp: () => this.#reportOpened(null),
      onReplayed: () => this.#settle(),
      onFailed: (error) => this.#failed(error),
      isOver: () => this.#isOver(),
    });
    const idleMs = config.get('metadata.max.idle.interval.ms');
    this.#idle = new IdleRecords(environment.clock, idleMs, () => this.#work.appendIdle());
    this.#leaveDirectory = directory.onOffline((cause) => this.#goOffline(cause));
  }

  /**
   * Opens or creates the metadata log and joins the quorum.
   * @param done called once, in a later event loop iteration, when the first images are ready for
   * subscribers. After an error, nothing remains open.
   * @param onCreated called earlier, so that the caller can serve the other quorum members, which may be
   * needed to commit the first image
   */
  static open(
    options: QuorumOptions,
    done: (error: BrokerError | null, driver: QuorumController | null) => void,
    created: (driver: QuorumController) => void = () => undefined,
  ): void {
    const { environment, directory, config } = options;
    const { clock } = environment;
    openMetadataLog(environment, directory, metadataLogConfig(config), (error, log) => {
      if (log === null) return clock.defer(() => done(error, null));
      let driver: QuorumController;
      try {
        driver = new QuorumController(options, log);
      } catch (cause) {
        if (!(cause instanceof DiskError)) throw cause;
        return log.close(() => done(new BrokerError('DISK_FAILED', cause.message, { cause }), null));
      }
      driver.#opened = (problem) => {
        if (problem === null) return done(null, driver);
        return driver.close(() => done(problem, null));
      };
      created(driver);
      return clock.defer(() =>
        runSteps(clock, driver.#startSteps(), (problem) => {
          if (problem !== null && !driver.#isOver()) driver.#failed(problem);
        }),
      );
    });
  }

  get state(): DriverState {
    return this.#state;
  }

  /** The current Raft epoch; 0 before the first. */
  get epoch(): number {
    return this.#node?.machine.epoch ?? 0;
  }

  /** End offset of the committed part of the log (exclusive). */
  get committedEndOffset(): number {
    return this.#commits.committedEndOffset;
  }

  /** Number of brokers that this controller has fenced after a heartbeat timeout. */
  get timedOutHeartbeats(): number {
    return this.#controller.timedOutHeartbeats;
  }

  /**
   * The latest state, including uncommitted changes, for tests and metrics. Subscribers see only committed
   * state.
   */
  get image(): MetadataImage {
    return this.#controller.image;
  }

  subscribe(publisher: MetadataPublisher): void {
    this.#feed.subscribe(publisher);
  }

  /** Call before `close` during a clean shutdown; see `MetadataSnapshots.writeLast`. */
  writeLastSnapshot(done: () => void): void {
    this.#snapshots.writeLast(done);
  }

  /** Makes `handOver` a no-op. Used when the other voters are shutting down too. */
  forgoHandOver(): void {
    this.#handsOver = false;
  }

  /**
   * If this node is the leader, asks the other voters to elect a successor and calls `done` once they are
   * notified.
   */
  handOver(done: () => void): void {
    if (this.#node === null || !this.#handsOver) done();
    else this.#node.handOver(done);
  }

  /** Hands over leadership, then flushes and closes the log. Pending requests fail with NOT_CONTROLLER. */
  close(done: () => void): void {
    this.handOver(() => this.#close(done));
  }

  #close(done: () => void): void {
    assert(this.#state !== 'closed', 'the controller is already closed');
    this.#stop('closed', ErrorCode.NOT_CONTROLLER);
    this.#snapshots.close();
    this.#leaveDirectory();
    this.#log.close((error) => {
      if (error !== null)
        this.#logger.error('Failed to close the metadata log cleanly', {
          event: 'metadata.log_close_failed',
          error,
        });
      done();
    });
  }

  /** Costs O(size of the metadata). */
  checkInvariants(): void {
    // A replay that spans time slices is consistent only when it completes.
    if (!this.#following.isReplaying) this.#controller.checkInvariants();
    const machine = this.#node?.machine ?? null;
    const committed = this.#commits.committedEndOffset;
    assert(this.#controller.nextOffset >= committed, 'committed records must not be rolled back');
    if (machine === null || this.#isOver()) return;
    machine.checkInvariants();
    assert(
      committed <= Math.max(machine.highWatermark, 0),
      'only records committed by the quorum may be published',
    );
    if (!this.#controller.isActive) return;
    assert(machine.role === 'leader', 'the controller may be active only on the leader');
    assert(
      this.#controller.nextOffset === machine.logEndOffset,
      'appended records must be replayed immediately',
    );
  }

  protected submit<K extends ControllerApiKey>(
    { apiKey, apiVersion, body }: ControllerCall<K>,
    done: ControllerAnswer<K>,
  ): void {
    const { clock } = this.#environment;
    if (apiKey === ApiKey.BROKER_HEARTBEAT) {
      const { brokerId, brokerEpoch } = body as ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'];
      this.#controller.heartbeatArrived(brokerId, brokerEpoch, clock.monotonicMs());
    }
    if (!this.#mayAppend() || this.#commits.isFull || this.#work.isFull) {
      const errorCode = this.#state === 'offline' ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NOT_CONTROLLER;
      return clock.defer(() => done(errorCode, null));
    }
    return this.#work.serve({ apiKey, apiVersion, body }, done);
  }

  /**
   * Checks both the controller and the Raft machine, which can disagree while a loss of leadership is being
   * processed.
   */
  #mayAppend(): boolean {
    const machine = this.#node?.machine;
    return this.#controller.isActive && machine?.role === 'leader' && machine.epoch === this.#lead?.epoch;
  }

  /** Called before a batch of this leader is written. An active controller has already replayed it. */
  #ownBatch(buffer: Buffer, position: BatchPosition): void {
    const { endOffset, epoch, timestampMs } = position;
    this.#snapshots.addBytes(buffer.length);
    this.commitLatency.appended(endOffset);
    if (!this.#controller.isActive) return;
    this.#idle.written(this.#node?.machine.isFollowed === true);
    const provenance = { offset: endOffset - 1, epoch, timestampMs };
    this.#commits.addPublication(endOffset, this.#controller.completeBatch(provenance));
  }

  /** Defers `#advance`, so that no response callback runs within the call that submitted its request. */
  #scheduleWork(): void {
    if (this.#workScheduled) return;
    this.#workScheduled = true;
    this.#environment.clock.defer(() => {
      this.#workScheduled = false;
      this.#settle();
    });
  }

  /**
   * Replays committed records as a follower, activates the controller on a new leader, or commits and
   * responds as the active controller.
   */
  #settle(): void {
    const node = this.#node;
    if (node === null || this.#isOver()) return;
    this.#work.armTimer();
    const { machine } = node;
    const lead = this.#lead;
    if (lead === null || machine.epoch !== lead.epoch || machine.role !== 'leader') {
      if (lead === null && !this.#controller.isActive) this.#following.follow(node);
      return;
    }
    this.#work.events.observeVoters(machine.epoch, machine.voters);
    if (!this.#controller.isActive) {
      if (machine.highWatermark > lead.epochStartOffset && !this.#following.isReplaying) this.#claim(lead);
      return;
    }
    const endOffset = node.readableEndOffset;
    if (endOffset > this.#commits.committedEndOffset) this.#commit(endOffset);
    else this.#commits.answerDue();
    if (this.#commits.committedEndOffset >= lead.firstEndOffset) this.#reportOpened(null);
    if (this.#commits.hasDueAnswer) this.#scheduleWork();
  }

  #commit(endOffset: number): void {
    this.#log.highWatermark = endOffset;
    this.commitLatency.committed(endOffset);
    this.#controller.release(endOffset - 1);
    this.#commits.commit(endOffset);
    this.#snapshots.committed();
  }

  #publish(publication: MetadataPublication): void {
    this.#published = publication;
    this.#feed.publish(publication);
  }

  /**
   * Loads the node's persistent state and joins the quorum.
   * @throws BrokerError, DiskError
   */
  *#startSteps(): Steps<void> {
    const joined = yield* joinQuorum({
      options: this.#options,
      log: this.#log,
      snapshots: this.#snapshots,
      state: this.#controller,
      listener: this.#listener(),
      isOver: () => this.#isOver(),
    });
    if (joined === null) return;
    this.#following.loaded = joined.loaded;
    this.#node = joined.node;
    joined.node.begin();
  }

  #listener(): RaftClientListener {
    return {
      onLead: (epoch, epochStartOffset) => {
        this.#state = 'claiming';
        this.#lead = { epoch, epochStartOffset, firstEndOffset: Infinity };
      },
      onStopLeading: () => this.#abdicate('resigned', ErrorCode.NOT_CONTROLLER),
      onLeaderChange: () => this.#options.onLeaderChange?.(),
      onOwnBatch: (buffer, position) => this.#ownBatch(buffer, position),
      onProgress: () => this.#scheduleWork(),
      onCannotWrite: (why) => this.#cannotWrite(why),
      onBroken: (error) => this.#goOffline(error),
    };
  }

  #claim(lead: Lead): void {
    this.#following.isReplaying = true;
    runSteps(this.#environment.clock, this.#claimSteps(lead), (error) => {
      this.#following.isReplaying = false;
      if (this.#isOver()) return;
      if (this.#lead !== lead) this.#following.forgetUncommitted();
      else if (error !== null) this.#failed(error);
      this.#settle();
    });
  }

  /** Replays the log and activates the controller. All records of earlier epochs must be committed. */
  *#claimSteps(lead: Lead): Steps<void> {
    const { disk, compute, clock } = this.#environment;
    const { epoch, epochStartOffset } = lead;
    const log = this.#log;
    if (this.#controller.nextOffset === 0) {
      this.#following.loaded = yield* replaySnapshot(log, this.#snapshots, this.#controller);
    }
    yield* this.#following.catchUpBySnapshot();
    const count = (sizeBytes: number): void => this.#snapshots.addBytes(sizeBytes);
    const replayed = yield* replayLog(log, this.#controller, count, epochStartOffset);
    const before = yield* joinPublications(this.#following.loaded, replayed);
    const begun = yield* replayLog(log, this.#controller, count);
    const options = { isNew: epochStartOffset === 0, nowMs: clock.wallMs() };
    const bootstrap = yield* openBootstrap(disk, compute, this.#directory.path, options);
    if (this.#isOver() || this.#lead !== lead) return;
    this.#following.loaded = null;
    if (before !== null) this.#commits.addPublication(before.image.provenance.offset + 1, before);
    if (begun !== null) this.#commits.addPublication(begun.image.provenance.offset + 1, begun);
    this.#state = 'leading';
    // Activate before the first append, so that a failure of that append finds the state to roll back.
    const first = this.#controller.activate(clock.monotonicMs(), bootstrap);
    const fits = this.#work.append(first);
    assert(fits, 'the activation records must fit in one batch');
    lead.firstEndOffset = this.#controller.nextOffset;
    this.#doubtUnreached();
    this.#logger.info('Became the active controller', {
      event: 'controller.activated',
      epoch,
      metadataOffset: epochStartOffset,
    });
  }

  /**
   * A controller that was unreachable during the election may have been a combined node, so its broker is
   * suspect too.
   */
  #doubtUnreached(): void {
    const transport = this.#options.quorum?.transport;
    const { brokers, controllers } = this.#controller.image.cluster;
    for (const { id, endpoints } of controllers.values()) {
      const broker = brokers.get(id);
      if (broker !== undefined && endpoints.some(({ host, port }) => transport?.isFailing(host, port)))
        this.brokerLost(id, broker.epoch);
    }
  }

  /** Called when a broker's connection closes. The broker is fenced unless it sends a heartbeat soon. */
  brokerLost(brokerId: number, brokerEpoch: number): void {
    if (this.#state !== 'leading') return;
    this.#controller.brokerLost(brokerId, brokerEpoch, this.#environment.clock.monotonicMs());
    this.#work.armTimer();
  }

  /** Fails startup if the log cannot be written. Does nothing after startup. */
  #cannotWrite(why: string): void {
    if (this.#opened === null) return;
    this.#reportOpened(
      new BrokerError('DISK_FAILED', `Cannot write the metadata log in ${this.#directory.path}: ${why}`),
    );
  }

  /** Handles a failure to open or replay the log. */
  #failed(error: unknown): void {
    this.metadataErrors++;
    if (error instanceof DiskError) {
      // Running out of disk space or file descriptors is transient. Any other error leaves the disk state
      // unknown.
      if (!isShortage(error)) return this.#directory.fail(error);
      const node = this.#node;
      node?.on((nowMs) => node.machine.resign(node.machine.epoch, nowMs));
      return this.#cannotWrite(error.message);
    }
    if (!(error instanceof BrokerError)) throw error;
    this.#logger.error('Failed to become the active controller', {
      event: 'controller.activation_failed',
      error,
    });
    return this.#goOffline(error);
  }

  #goOffline(cause: Error): void {
    if (this.#isOver()) return;
    this.#logger.error('Metadata log failed; taking the controller offline', {
      event: 'controller.offline',
      error: cause,
    });
    this.#stop('offline', ErrorCode.KAFKA_STORAGE_ERROR);
    const error = metadataLogFailure(this.#options, cause);
    if (this.#opened === null) this.#options.onFailed?.(error);
    else this.#reportOpened(error);
  }

  #stop(state: 'offline' | 'closed', errorCode: ErrorCode): void {
    this.#abdicate(state, errorCode);
    this.#node?.close();
    this.#work.stop();
  }

  /** Ends the leadership: rolls back uncommitted state and fails pending requests with `errorCode`. */
  #abdicate(state: DriverState, errorCode: ErrorCode): void {
    this.#state = state;
    this.#lead = null;
    this.#idle.stop();
    // An activation in progress rolls back its own replay when it notices the loss of leadership.
    if (!this.#following.isReplaying) this.#following.forgetUncommitted();
    this.#controller.deactivate();
    this.commitLatency.abandon();
    const failed = this.#commits.abandon();
    // Deferred, because a write may have failed synchronously while one of these requests was being
    // submitted.
    if (failed.length > 0) this.#environment.clock.defer(() => failed.forEach((done) => done(errorCode)));
  }

  #isOver(): boolean {
    return this.#state === 'offline' || this.#state === 'closed';
  }

  #reportOpened(error: BrokerError | null): void {
    const opened = this.#opened;
    this.#opened = null;
    opened?.(error);
  }
}
