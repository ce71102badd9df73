import { assert } from '../base/assert.ts';
import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import { DiskError } from '../io/disk.ts';
import { openMetadataLog } from './open-metadata-log.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { isShortage } from '../log/shortage.ts';
import type { MetadataSource } from '../metadata/channel/controller-channel.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { joinQuorum, snapshotContent } from './joining.ts';
import { MetadataFeed } from './metadata-feed.ts';
import { MetadataFollowing } from './metadata-following.ts';
import { MetadataReplica } from './metadata-replica.ts';
import { MetadataSnapshots, snapshotLimits } from './metadata-snapshots.ts';
import { QuorumAccess } from './quorum-access.ts';
import type { RaftClient, RaftClientListener } from './raft-client.ts';
import { metadataLogConfig, metadataLogFailure, type QuorumOptions } from './raft-start.ts';

/**
 * The metadata log on a broker that is no controller: fetches log and snapshots from the leader, and
 * publishes what is committed. It never votes or leads.
 */
export class MetadataObserver implements MetadataSource {
  readonly #options: QuorumOptions;
  readonly #logger: Logger;
  readonly #log: PartitionLog;
  readonly #replica = new MetadataReplica();
  readonly #snapshots: MetadataSnapshots;
  readonly #following: MetadataFollowing;
  readonly #feed = new MetadataFeed();
  readonly #leaveDirectory: () => void;
  /** Failures to read or write the metadata log. */
  metadataErrors = 0;
  /** The quorum as this node knows it. */
  readonly quorum: QuorumAccess;
  /** Null until the log was looked at. */
  #node: RaftClient | null = null;
  #published: MetadataPublication | null = null;
  #isOver = false;
  #isClosed = false;
  #isScheduled = false;
  /** Told once that the first metadata is there, or why there is none; null afterwards. */
  #opened: ((error: BrokerError | null) => void) | null = null;

  private constructor(options: QuorumOptions, log: PartitionLog) {
    const { environment, config, directory } = options;
    const { clock } = environment;
    this.#options = options;
    this.#logger = environment.logger.child({ component: 'metadata' });
    this.#log = log;
    this.quorum = new QuorumAccess(clock, () => (this.#isOver ? null : this.#node));
    this.#snapshots = new MetadataSnapshots({
      environment,
      log,
      limits: snapshotLimits(config),
      content: () => snapshotContent(this.#published, this.#node),
      onChanged: () => this.#node?.snapshotsChanged(),
    });
    this.#following = new MetadataFollowing({
      clock,
      log,
      snapshots: this.#snapshots,
      state: this.#replica,
      committedEndOffset: () => (this.#published?.image.provenance.offset ?? -1) + 1,
      commit: (publication) => this.#commit(publication),
      onCaughtUp: () => this.#reportOpened(null),
      onReplayed: () => this.#follow(),
      onFailed: (error) => this.#failed(error),
      isOver: () => this.#isOver,
    });
    this.#leaveDirectory = directory.onOffline((cause) => this.#goOffline(cause));
  }

  /**
   * Opens the metadata log and follows the quorum. `done` is called once, in a later turn: when the first
   * metadata is there, or with why there is none; nothing stays open then. `created` gets the observer before
   * that.
   */
  static open(
    options: QuorumOptions,
    done: (error: BrokerError | null) => void,
    created: (observer: MetadataObserver) => void,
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
      observer.#opened = (problem) => (problem === null ? done(null) : observer.close(() => done(problem)));
      created(observer);
      return clock.defer(() =>
        runSteps(clock, observer.#startSteps(), (problem) => {
          if (problem !== null && !observer.#isOver) observer.#failed(problem);
        }),
      );
    });
  }

  subscribe(publisher: MetadataPublisher): void {
    this.#feed.subscribe(publisher);
  }

  /** For a stop in good order, before `close`: see `MetadataSnapshots.writeLast`. */
  writeLastSnapshot(done: () => void): void {
    this.#snapshots.writeLast(done);
  }

  /** Asserts what must hold between two events. */
  checkInvariants(): void {
    if (!this.#isOver) this.#node?.machine.checkInvariants();
  }

  /** Leaves the quorum and closes the log; what is written is flushed. */
  close(done: () => void): void {
    assert(!this.#isClosed, 'an observer is closed once');
    this.#isClosed = true;
    this.#stop();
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

  *#startSteps(): Steps<void> {
    const joined = yield* joinQuorum({
      options: this.#options,
      log: this.#log,
      snapshots: this.#snapshots,
      state: this.#replica,
      listener: this.#listener(),
      isOver: () => this.#isOver,
    });
    if (joined === null) return;
    this.#following.loaded = joined.loaded;
    this.#node = joined.node;
    joined.node.begin();
  }

  #listener(): RaftClientListener {
    const never = (): void => assert(false, 'an observer does not lead');
    return {
      onLead: never,
      onStopLeading: never,
      onLeaderChange: () => this.#options.onLeaderChange?.(),
      onOwnBatch: never,
      onProgress: () => this.#schedule(),
      onCannotWrite: (why) => this.#cannotWrite(why),
      onBroken: (error) => this.#goOffline(error),
    };
  }

  /** Follows in a later turn: nobody is told of anything within a call of his own. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.environment.clock.defer(() => {
      this.#isScheduled = false;
      this.#follow();
    });
  }

  #follow(): void {
    if (this.#node !== null && !this.#isOver) this.#following.follow(this.#node);
  }

  #commit(publication: MetadataPublication): void {
    this.#log.highWatermark = publication.image.provenance.offset + 1;
    this.#published = publication;
    this.#replica.release();
    this.#feed.publish(publication);
    this.#snapshots.committed();
  }

  /** A start that cannot write is none. */
  #cannotWrite(why: string): void {
    const { path } = this.#options.directory;
    this.#reportOpened(
      new BrokerError('DISK_FAILED', `the metadata log in ${path} cannot be written: ${why}`),
    );
  }

  /** The log cannot be opened or replayed. */
  #failed(error: unknown): void {
    this.metadataErrors++;
    if (error instanceof DiskError) {
      // A full disk or table of open files may have room again.
      if (isShortage(error)) return this.#cannotWrite(error.message);
      return this.#options.directory.fail(error);
    }
    if (!(error instanceof BrokerError)) throw error;
    return this.#goOffline(error);
  }

  #goOffline(cause: Error): void {
    if (this.#isOver) return;
    this.#stop();
    const error = metadataLogFailure(this.#options, cause);
    if (this.#opened !== null) return this.#reportOpened(error);
    this.#logger.error('Metadata log failed; this node can no longer apply metadata updates', {
      event: 'metadata.log_failed',
      error: cause,
    });
    return this.#options.onFailed?.(error);
  }

  #stop(): void {
    this.#isOver = true;
    this.#node?.close();
  }

  #reportOpened(error: BrokerError | null): void {
    const opened = this.#opened;
    this.#opened = null;
    opened?.(error);
  }
}
