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
 * Where a driver stands.
 * - `claiming`: has the lead, or waits for it, and replays the log
 * - `leading`: the controller answers
 * - `resigned`: it led, and does no longer
 * - `offline`: the log cannot be trusted any more; for good
 * - `closed`
 */
export type DriverState = 'claiming' | 'leading' | 'resigned' | 'offline' | 'closed';

/**
 * A node alone in its quorum that resigned leads again after this time at the latest: the longest election
 * timeout, and what it takes.
 */
export const RECLAIM_DELAY_MS = 2100;

/** An epoch in which this node leads. */
interface Lead {
  readonly epoch: number;
  readonly epochStartOffset: number;
  /** End of the records the controller began with; Infinity until it is active. */
  firstEndOffset: number;
}

/**
 * The controller over its replicated log. The Raft machine decides who leads and what is committed; this
 * carries out its effects on the log and on `quorum-state`, and runs the controller on top:
 *
 *     request → controller → records → offsets from the machine → appended and replayed → flushed → committed → published → answered
 *
 * State changes at the append, so that the next request sees it; answers wait for the commit, and what is
 * appended while one flush runs shares the next. The controller is active only while this node leads, and
 * only once all that came before is committed and replayed. When the lead is lost, everything not committed
 * is rolled back, and what waited gets NOT_CONTROLLER (whether it was done shows the next leader's log). A
 * failed write is such a loss; after a failed flush nobody can know what is on the device, and the driver
 * goes offline for good.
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
  /** Of the records that this node has appended as leader. */
  readonly commitLatency: CommitLatency;
  /** Failures to read or write the metadata log. */
  metadataErrors = 0;
  /** What others than the controller may ask the quorum. */
  readonly quorum: QuorumAccess;
  /** Null until the log was looked at. */
  #node: RaftClient | null = null;
  #state: DriverState = 'claiming';
  #lead: Lead | null = null;
  /** The newest that was published. */
  #published: MetadataPublication | null = null;
  #handsOver = true;
  #workScheduled = false;
  /** Told once about the first lead; null afterwards. */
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
   * Opens the metadata log, or makes it with the records of a new cluster, and takes part in the quorum.
   * `done` is called once, in a later turn: with a driver whose first images are ready for subscribers, or
   * with why there is none; nothing stays open then. `created` gets the driver before that, to be served to
   * the other members, without whom there may be no image.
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

  /** Epoch it is in; 0 before the first. */
  get epoch(): number {
    return this.#node?.machine.epoch ?? 0;
  }

  /** End of the committed part of the log (exclusive). */
  get committedEndOffset(): number {
    return this.#commits.committedEndOffset;
  }

  /** Brokers that this controller has fenced because they were silent. */
  get timedOutHeartbeats(): number {
    return this.#controller.timedOutHeartbeats;
  }

  /** The newest state, committed or not; for tests and metrics. Subscribers get what is committed. */
  get image(): MetadataImage {
    return this.#controller.image;
  }

  subscribe(publisher: MetadataPublisher): void {
    this.#feed.subscribe(publisher);
  }

  /** For a stop in good order, before `close`: see `MetadataSnapshots.writeLast`. */
  writeLastSnapshot(done: () => void): void {
    this.#snapshots.writeLast(done);
  }

  /** From now on `handOver` does nothing: the other voters stop, too. */
  forgoHandOver(): void {
    this.#handsOver = false;
  }

  /** Before `close`: a leader has the other voters elect another one; `done` when they know. */
  handOver(done: () => void): void {
    if (this.#node === null || !this.#handsOver) done();
    else this.#node.handOver(done);
  }

  /**
   * Hands the lead over and closes the log; what is written is flushed. Requests that wait get
   * NOT_CONTROLLER.
   */
  close(done: () => void): void {
    this.handOver(() => this.#close(done));
  }

  #close(done: () => void): void {
    assert(this.#state !== 'closed', 'a driver is closed once');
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

  /** Asserts what must hold between two events. Costs O(state). */
  checkInvariants(): void {
    // What is replayed in slices is whole only in the end.
    if (!this.#following.isReplaying) this.#controller.checkInvariants();
    const machine = this.#node?.machine ?? null;
    const committed = this.#commits.committedEndOffset;
    assert(this.#controller.nextOffset >= committed, 'what is committed is never rolled back');
    if (machine === null || this.#isOver()) return;
    machine.checkInvariants();
    assert(committed <= Math.max(machine.highWatermark, 0), 'only what the quorum committed is published');
    if (!this.#controller.isActive) return;
    assert(machine.role === 'leader', 'the controller is active only while this node leads');
    assert(this.#controller.nextOffset === machine.logEndOffset, 'what is appended is replayed at once');
  }

  // Requests.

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
   * True while the controller is active and the machine still leads: a loss that is being carried out ends
   * both.
   */
  #mayAppend(): boolean {
    const machine = this.#node?.machine;
    return this.#controller.isActive && machine?.role === 'leader' && machine.epoch === this.#lead?.epoch;
  }

  /** A batch of this leader is about to be written; while the controller is active, it has replayed it. */
  #ownBatch(buffer: Buffer, position: BatchPosition): void {
    const { endOffset, epoch, timestampMs } = position;
    this.#snapshots.addBytes(buffer.length);
    this.commitLatency.appended(endOffset);
    if (!this.#controller.isActive) return;
    this.#idle.written(this.#node?.machine.isFollowed === true);
    const provenance = { offset: endOffset - 1, epoch, timestampMs };
    this.#commits.addPublication(endOffset, this.#controller.completeBatch(provenance));
  }

  // Commit.

  /** Has `#settle` run in a later turn: nobody is answered within his own call. */
  #scheduleWork(): void {
    if (this.#workScheduled) return;
    this.#workScheduled = true;
    this.#environment.clock.defer(() => {
      this.#workScheduled = false;
      this.#settle();
    });
  }

  /** Does what the state of the node allows: replays what is committed, takes the lead, or commits. */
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

  // Leadership.

  /** Looks at what the node's files say, and joins the quorum. @throws BrokerError, DiskError */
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

  /** All of the log up to this epoch is committed: replays it, and has the controller lead. */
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
    // Active from here on, so that a failure of the very first append finds the state it undoes.
    const first = this.#controller.activate(clock.monotonicMs(), bootstrap);
    const fits = this.#work.append(first);
    assert(fits, 'the first records of a leader fit a batch');
    lead.firstEndOffset = this.#controller.nextOffset;
    this.#doubtUnreached();
    this.#logger.info('Became the active controller', {
      event: 'controller.activated',
      epoch,
      metadataOffset: epochStartOffset,
    });
  }

  /** A controller that did not answer in the election is a process that may have been a broker, too. */
  #doubtUnreached(): void {
    const transport = this.#options.quorum?.transport;
    const { brokers, controllers } = this.#controller.image.cluster;
    for (const { id, endpoints } of controllers.values()) {
      const broker = brokers.get(id);
      if (broker !== undefined && endpoints.some(({ host, port }) => transport?.isFailing(host, port)))
        this.brokerLost(id, broker.epoch);
    }
  }

  /** The connection of a broker is gone: if it is not heard of soon, it is fenced. */
  brokerLost(brokerId: number, brokerEpoch: number): void {
    if (this.#state !== 'leading') return;
    this.#controller.brokerLost(brokerId, brokerEpoch, this.#environment.clock.monotonicMs());
    this.#work.armTimer();
  }

  /** A start that cannot write is none. */
  #cannotWrite(why: string): void {
    if (this.#opened === null) return;
    this.#reportOpened(
      new BrokerError('DISK_FAILED', `the metadata log in ${this.#directory.path} cannot be written: ${why}`),
    );
  }

  /** The log cannot be opened or replayed. */
  #failed(error: unknown): void {
    this.metadataErrors++;
    if (error instanceof DiskError) {
      // A full disk or table of open files may have room again; what another failure left behind cannot be
      // known.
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

  /** Leads no more: what is not committed is forgotten, whoever waits gets `errorCode`. */
  #abdicate(state: DriverState, errorCode: ErrorCode): void {
    this.#state = state;
    this.#lead = null;
    this.#idle.stop();
    // A claim that is under way takes care of what it replayed when it notices.
    if (!this.#following.isReplaying) this.#following.forgetUncommitted();
    this.#controller.deactivate();
    this.commitLatency.abandon();
    const failed = this.#commits.abandon();
    // A write may have failed within the call of one of them.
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
