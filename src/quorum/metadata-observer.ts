import { assert } from '../base/assert.ts';
import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import { DiskError } from '../io/disk.ts';
import { openMetadataLog } from './open-metadata-log.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { isResourceExhausted } from '../log/disk-errors.ts';
import type { MetadataSource } from '../metadata/channel/controller-channel.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { joinQuorum, snapshotContent } from './join-quorum.ts';
import { MetadataFeed } from './metadata-feed.ts';
import { MetadataFollower } from './metadata-follower.ts';
import { MetadataReplica } from './metadata-replica.ts';
import { MetadataSnapshots, snapshotLimits } from './snapshots/metadata-snapshots.ts';
import { QuorumAccess } from './quorum-access.ts';
import type { RaftClient, RaftClientListener } from './raft-client.ts';
import { metadataLogConfig, metadataLogFailure, type QuorumOptions } from './raft-startup.ts';

/**
 * Maintains the metadata log on a broker-only node. It fetches records and snapshots from the leader and
 * publishes committed metadata, but never votes or becomes leader.
 */
export class MetadataObserver implements MetadataSource {
  readonly #options: QuorumOptions;
  readonly #logger: Logger;
  readonly #log: PartitionLog;
  readonly #replica = new MetadataReplica();
  readonly #snapshots: MetadataSnapshots;
  readonly #follower: MetadataFollower;
  readonly #feed = new MetadataFeed();
  readonly #removeOfflineListener: () => void;
  /** Number of failures to recover the local state at startup or to replay the metadata log. */
  metadataErrors = 0;
  /** This node's view of the quorum. */
  readonly quorum: QuorumAccess;
  /** Null until local state has been recovered. */
  #raftClient: RaftClient | null = null;
  #published: MetadataPublication | null = null;
  #isStopped = false;
  #isClosed = false;
  #isScheduled = false;
  /** Called once, when this node has first caught up with the leader or startup fails. Null afterward. */
  #onOpened: ((error: BrokerError | null) => void) | null = null;

  private constructor(options: QuorumOptions, log: PartitionLog) {
    const { environment, config, directory } = options;
    const { clock } = environment;
    this.#options = options;
    this.#logger = environment.logger.child({ component: 'metadata' });
    this.#log = log;
    this.quorum = new QuorumAccess(clock, () => (this.#isStopped ? null : this.#raftClient));
    this.#snapshots = new MetadataSnapshots({
      environment,
      log,
      limits: snapshotLimits(config),
      content: () => snapshotContent(this.#published, this.#raftClient),
      onChanged: () => this.#raftClient?.onSnapshotsChanged(),
    });
    this.#follower = new MetadataFollower({
      clock,
      compute: environment.compute,
      log,
      snapshots: this.#snapshots,
      state: this.#replica,
      committedEndOffset: () => (this.#published?.image.provenance.offset ?? -1) + 1,
      commit: (publication) => this.#commit(publication),
      onCaughtUp: () => this.#reportOpened(null),
      onReplayed: () => this.#follow(),
      onFailed: (error) => this.#onError(error),
      isStopped: () => this.#isStopped,
    });
    this.#removeOfflineListener = directory.onOffline((cause) => this.#goOffline(cause));
  }

  /**
   * Opens the metadata log and starts following the quorum. `onCreated` receives the observer as soon as the
   * log is open. `done` is called once, asynchronously, when this node has caught up with the leader or
   * startup fails. On failure, all resources have been released.
   */
  static open(
    options: QuorumOptions,
    done: (error: BrokerError | null) => void,
    onCreated: (observer: MetadataObserver) => void,
  ): void {
    const { environment, directory, config } = options;
    const { clock } = environment;
    openMetadataLog(environment, directory, metadataLogConfig(config), (error, log) => {
      if (log === null) return clock.defer(() => done(error));
      let observer: MetadataObserver;
      try {
        observer = new MetadataObserver(options, log);
      } catch (cause) {
        if (!(cause instanceof DiskError)) throw cause;
        return log.close(() => done(new BrokerError('DISK_FAILED', cause.message, { cause })));
      }
      observer.#onOpened = (startupError) =>
        startupError === null ? done(null) : observer.close(() => done(startupError));
      onCreated(observer);
      return clock.defer(() =>
        runSteps(clock, observer.#startSteps(), (startupError) => {
          if (startupError !== null && !observer.#isStopped) observer.#onError(startupError);
        }),
      );
    });
  }

  subscribe(publisher: MetadataPublisher): void {
    this.#feed.subscribe(publisher);
  }

  /** Call before `close` during a clean shutdown. See `MetadataSnapshots.writeFinalSnapshot`. */
  writeFinalSnapshot(done: () => void): void {
    this.#snapshots.writeFinalSnapshot(done);
  }

  /** Asserts the invariants that hold between events. */
  checkInvariants(): void {
    if (!this.#isStopped) this.#raftClient?.machine.checkInvariants();
  }

  /** Leaves the quorum, then flushes and closes the log. */
  close(done: () => void): void {
    assert(!this.#isClosed, 'the observer is already closed');
    this.#isClosed = true;
    this.#stop();
    this.#snapshots.close();
    this.#removeOfflineListener();
    this.#log.close((error) => {
      if (error !== null)
        this.#logger.error(
          'Failed to close the metadata log cleanly; log recovery will run at the next startup',
          {
            event: 'metadata.log_close_failed',
            error,
          },
        );
      done();
    });
  }

  *#startSteps(): Steps<void> {
    const joined = yield* joinQuorum({
      options: this.#options,
      log: this.#log,
      snapshots: this.#snapshots,
      state: this.#replica,
      listener: this.#createListener(),
      isStopped: () => this.#isStopped,
    });
    if (joined === null) return;
    this.#follower.loadedSnapshot = joined.loadedSnapshot;
    this.#raftClient = joined.raftClient;
    joined.raftClient.start();
  }

  #createListener(): RaftClientListener {
    const failAsLeader = (): void => assert(false, 'an observer cannot be the leader');
    return {
      onBecomeLeader: failAsLeader,
      onResign: failAsLeader,
      onLeaderChange: () => this.#options.onLeaderChange?.(),
      onLeaderAppend: failAsLeader,
      onProgress: () => this.#scheduleFollow(),
      onWriteFailure: (reason) => this.#onWriteFailure(reason),
      onFatalError: (error) => this.#goOffline(error),
    };
  }

  /** Defers `#follow`, so that subscribers are never called reentrantly. */
  #scheduleFollow(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.environment.clock.defer(() => {
      this.#isScheduled = false;
      this.#follow();
    });
  }

  #follow(): void {
    if (this.#raftClient !== null && !this.#isStopped) this.#follower.follow(this.#raftClient);
  }

  #commit(publication: MetadataPublication): void {
    this.#log.highWatermark = publication.image.provenance.offset + 1;
    this.#published = publication;
    this.#replica.release();
    this.#feed.publish(publication);
    this.#snapshots.onCommit();
  }

  /** Fails startup if it is still in progress, and otherwise does nothing. */
  #onWriteFailure(reason: string): void {
    const { path } = this.#options.directory;
    this.#reportOpened(
      new BrokerError('DISK_FAILED', `the metadata log in ${path} cannot be written: ${reason}`),
    );
  }

  /** Handles a failure to recover the local state at startup or to replay the log. */
  #onError(error: unknown): void {
    this.metadataErrors++;
    if (error instanceof DiskError) {
      // A full disk or file descriptor exhaustion may be temporary, so the directory stays online.
      if (isResourceExhausted(error)) return this.#onWriteFailure(error.message);
      return this.#options.directory.fail(error);
    }
    if (!(error instanceof BrokerError)) throw error;
    return this.#goOffline(error);
  }

  #goOffline(cause: Error): void {
    if (this.#isStopped) return;
    this.#stop();
    const error = metadataLogFailure(this.#options, cause);
    if (this.#onOpened !== null) return this.#reportOpened(error);
    this.#logger.error('Metadata log failed; this node can no longer apply metadata updates', {
      event: 'metadata.log_failed',
      error: cause,
    });
    return this.#options.onFailed?.(error);
  }

  #stop(): void {
    this.#isStopped = true;
    this.#raftClient?.close();
  }

  #reportOpened(error: BrokerError | null): void {
    const onOpened = this.#onOpened;
    this.#onOpened = null;
    onOpened?.(error);
  }
}
