import { ErrorCode } from '../../base/errors.ts';
import { finishSteps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { LogDirectory } from '../../log/log-directory.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { Partition } from '../../replication/partition.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import { PartitionRegistry } from './partition-registry.ts';
import { PartitionWorkQueue } from './partition-work-queue.ts';
import { PartitionWorker, type PartitionWorkerOptions } from './partition-worker.ts';
import { isSmallDelta, ReplicaDeltaApplier, type ReplicaDeltaOptions } from './replica-delta-applier.ts';

export interface PartitionsOptions extends ReplicaDeltaOptions, PartitionWorkerOptions {
  readonly view: MetadataCache;
}

/**
 * All replicas of this broker. Follows the metadata: makes logs for partitions that are assigned here, leads
 * or follows as it says, and deletes what is gone. Disk work is done in steps of a few milliseconds, in the
 * order of the metadata.
 *
 * The partitions that were there before a start are many, and few of them are wanted at once. They are taken
 * up in the background once `begin` is called; one that somebody asks for, at that moment.
 */
export class Partitions implements MetadataPublisher {
  readonly #options: PartitionsOptions;
  readonly #registry = new PartitionRegistry();
  readonly #queue: PartitionWorkQueue;
  readonly #worker: PartitionWorker;
  readonly #applier: ReplicaDeltaApplier;

  constructor(options: PartitionsOptions) {
    this.#options = options;
    this.#queue = new PartitionWorkQueue(options.clock, {
      prepare: (work, done) => this.#worker.prepare(work, done),
      execute: (work) => this.#worker.execute(work),
      onPause: () => options.view.changed(),
    });
    this.#worker = new PartitionWorker(
      options,
      this.#queue,
      (topic) => this.#applier.latestSettings(topic).log,
    );
    this.#applier = new ReplicaDeltaApplier(options, this.#registry, this.#worker);
  }

  /** A replica of this broker, or null. */
  find(topic: string, partition: number): Partition | null {
    return this.#expedited(this.#registry.topicByName(topic)?.partitions.get(partition));
  }

  /** Like `find`, but never loads a log or changes a role. */
  get(topic: string, partition: number): Partition | null {
    return this.#registry.topicByName(topic)?.partitions.get(partition) ?? null;
  }

  /** A replica of this broker, or null. */
  findById(topicId: Uuid, partition: number): Partition | null {
    return this.#expedited(this.#registry.topicById(topicId)?.partitions.get(partition));
  }

  /** Why `find` gave null: the partition is elsewhere, or it does not exist. */
  whyMissing(topic: string, partition: number): ErrorCode {
    return this.#options.view.hasPartition(topic, partition)
      ? ErrorCode.NOT_LEADER_OR_FOLLOWER
      : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  }

  /** Every replica of this broker. */
  all(): IterableIterator<Partition> {
    return this.#registry.partitions();
  }

  /** Number of replicas and of those led, or about to be. */
  counts(): { readonly partitions: number; readonly leaders: number } {
    let partitions = 0;
    let leaders = 0;
    for (const partition of this.all()) {
      partitions++;
      const pending = this.#worker.pendingAssignment(partition);
      const leads =
        pending === undefined ? partition.isLeader : pending.registration.leader === this.#options.localId;
      if (leads) leaders++;
    }
    return { partitions, leaders };
  }

  /** True when everything the metadata asks for has been done. */
  get settled(): boolean {
    return this.#queue.isDrained;
  }

  /**
   * Does something once everything that the metadata asks for has been done: now, or after a change of the
   * metadata.
   */
  whenSettled(act: () => void): void {
    this.#options.view.wait(() => {
      if (!this.settled) return false;
      act();
      return true;
    });
  }

  /** True when it is known what the metadata asks for. */
  get hasFollowed(): boolean {
    return !this.#queue.hasPendingDeltas;
  }

  /**
   * Begins to do what the metadata asks for; to be called when the partitions of before the start are known,
   * and no topic can have been made since. Logs that none of them claims are set aside: their topics are
   * gone, or belong elsewhere now. Calls after the first do nothing.
   */
  begin(): void {
    if (this.#queue.isStarted) return;
    const { logs } = this.#options;
    for (const found of [logs.all(), logs.sleeping()]) {
      for (const { topic, partition } of found) {
        if (this.#registry.topicByName(topic)?.partitions.has(partition) !== true)
          this.#queue.add({ kind: 'set-aside', topic, partition });
      }
    }
    this.#queue.start();
  }

  /**
   * Leads and follows from now on. To be called when the metadata has the registration of this start: before
   * that it may name this broker as the leader of what it has lost since.
   */
  takeRoles(): void {
    this.#worker.enableRoles();
  }

  /** See `MetadataPublisher`. */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    const steps = this.#applier.accept(delta, image);
    // A small delta is applied synchronously, unless it would overtake a larger one.
    if (this.#queue.hasPendingDeltas || !isSmallDelta(delta)) this.#queue.addDelta(steps);
    else finishSteps(steps);
    this.#queue.run();
  }

  /**
   * A directory failed: everybody who waits for its partitions is told. They stay offline until the broker is
   * started anew.
   */
  directoryFailed(directory: LogDirectory): void {
    for (const partition of this.all()) {
      if (partition.log?.directory === directory) partition.markOffline();
    }
  }

  /**
   * Takes every replica out of service; waiting clients are told. `done` once nothing that came from a leader
   * is on its way into a log.
   */
  stopAll(done: () => void): void {
    let open = 1;
    const stopped = (): void => {
      if (--open === 0) done();
    };
    for (const partition of this.all()) {
      open++;
      partition.stop(stopped);
    }
    this.#registry.clear();
    this.#queue.stop();
    this.#worker.stop();
    stopped();
  }

  /** A partition that existed at startup is served on first use, even if the queue has not reached it. */
  #expedited(partition: Partition | undefined): Partition | null {
    if (partition === undefined) return null;
    this.#worker.expedite(partition);
    return partition;
  }
}
