import { ErrorCode } from '../../base/errors.ts';
import { finishSteps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { Partition } from '../../replication/partition.ts';
import type { TopicTraffic } from '../../replication/topic-traffic.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import { PartitionRegistry } from './partition-registry.ts';
import type { TopicPartitions } from './partition-work.ts';
import { PartitionWorkQueue } from './partition-work-queue.ts';
import { PartitionWorker, type PartitionWorkerOptions } from './partition-worker.ts';
import { isSmallDelta, ReplicaDeltaApplier, type ReplicaDeltaOptions } from './replica-delta-applier.ts';

export interface PartitionsOptions extends ReplicaDeltaOptions, PartitionWorkerOptions {
  readonly metadataCache: MetadataCache;
}

/**
 * Owns all replicas on this broker. Follows the metadata to create logs for newly assigned partitions, switch
 * replicas between leader and follower, and delete removed replicas. Disk work runs in metadata order, in
 * time slices of a few milliseconds.
 *
 * A broker may start with many partitions, of which few are needed immediately. They are loaded in the
 * background after `start`, or on demand when a request refers to them.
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
      onPause: () => options.metadataCache.notifyWaiters(),
    });
    this.#worker = new PartitionWorker(
      options,
      this.#queue,
      (topic) => this.#applier.latestSettings(topic).log,
    );
    this.#applier = new ReplicaDeltaApplier(options, this.#registry, this.#worker);
  }

  /** Returns the local replica, or null. Expedites a replica that has not been loaded since startup. */
  find(topic: string, partition: number): Partition | null {
    return this.#expedited(this.#registry.topicByName(topic)?.partitions.get(partition));
  }

  /** Like `find`, but never loads a log or changes a role. */
  get(topic: string, partition: number): Partition | null {
    return this.#registry.topicByName(topic)?.partitions.get(partition) ?? null;
  }

  /** Like `find`, but by topic id. */
  findById(topicId: Uuid, partition: number): Partition | null {
    return this.#expedited(this.#registry.topicById(topicId)?.partitions.get(partition));
  }

  /** Returns the error code for a partition that `find` did not return. */
  missingPartitionError(topic: string, partition: number): ErrorCode {
    return this.#options.metadataCache.hasPartition(topic, partition)
      ? ErrorCode.NOT_LEADER_OR_FOLLOWER
      : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  }

  ofTopic(topic: string): ReadonlyMap<number, Partition> | undefined {
    return this.#registry.topicByName(topic)?.partitions;
  }

  all(): IterableIterator<Partition> {
    return this.#registry.partitions();
  }

  topics(): IterableIterator<TopicPartitions> {
    return this.#registry.topics();
  }

  /** The traffic of the topics that this broker no longer hosts. */
  get pastTraffic(): TopicTraffic {
    return this.#registry.pastTraffic;
  }

  /** Whether the replica is the leader once its pending role change, if any, has been applied. */
  willLead(partition: Partition): boolean {
    const pending = this.#worker.pendingAssignment(partition);
    return pending === undefined ? partition.isLeader : pending.registration.leader === this.#options.localId;
  }

  /** True from `start` until `stopAll`. */
  get isStarted(): boolean {
    return this.#queue.isStarted;
  }

  /**
   * Whether all metadata deltas and the resulting disk work have been processed. Slow logs may still be
   * loading, because a load can wait for the disk space that only a request will free.
   */
  get settled(): boolean {
    return this.#queue.isDrained;
  }

  /** Calls `callback` once `settled` is true, synchronously if it already is. */
  onceSettled(callback: () => void): void {
    this.#options.metadataCache.wait(() => {
      if (!this.settled) return false;
      callback();
      return true;
    });
  }

  /** Whether all metadata deltas have been applied. Disk work may still be pending. */
  get hasAppliedDeltas(): boolean {
    return !this.#queue.hasPendingDeltas;
  }

  /**
   * Starts the queued disk work. Must be called once the partitions that existed before startup are known,
   * and before any new topic can be created. Logs that belong to none of them are set aside as stray: their
   * topics were deleted or reassigned. Idempotent.
   */
  start(): void {
    if (this.#queue.isStarted) return;
    const { logs } = this.#options;
    for (const localLogs of [logs.all(), logs.lazyLogs()]) {
      for (const { topic, partition } of localLogs) {
        if (this.#registry.topicByName(topic)?.partitions.has(partition) !== true)
          this.#queue.add({ kind: 'stray', topic, partition });
      }
    }
    this.#queue.start();
  }

  /**
   * Lets replicas become leaders and followers. Must be called only once the metadata contains this
   * incarnation's registration, because older metadata may name this broker as the leader of partitions that
   * have since moved.
   */
  enableRoles(): void {
    this.#worker.enableRoles();
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    const steps = this.#applier.accept(delta, image);
    // A small delta is applied synchronously, unless it would overtake a larger one.
    if (this.#queue.hasPendingDeltas || !isSmallDelta(delta)) this.#queue.addDelta(steps);
    else finishSteps(steps);
    this.#queue.run();
  }

  /**
   * Marks the partitions of a failed directory offline until the broker restarts, and fails their pending
   * requests.
   */
  onDirectoryFailed(directory: LogDirectory): void {
    for (const partition of this.all()) {
      if (partition.log?.directory === directory) partition.markOffline();
    }
  }

  /**
   * Stops every replica and fails its pending requests. Calls `done` once no follower append is in flight.
   */
  stopAll(done: () => void): void {
    // Starts at 1 so that `done` is not called before all partitions have been asked to stop.
    let remaining = 1;
    const onStopped = (): void => {
      if (--remaining === 0) done();
    };
    for (const partition of this.all()) {
      remaining++;
      partition.stop(onStopped);
    }
    this.#registry.clear();
    this.#queue.stop();
    this.#worker.stop();
    onStopped();
  }

  /** A partition that existed at startup is served on first use, even if the queue has not reached it. */
  #expedited(partition: Partition | undefined): Partition | null {
    if (partition === undefined) return null;
    this.#worker.expedite(partition);
    return partition;
  }
}
