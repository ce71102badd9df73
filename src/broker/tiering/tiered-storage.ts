import { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { MemoryBudget } from '../../base/memory-budget.ts';
import type { Random } from '../../base/random.ts';
import { limitRepeats } from '../../base/repeat-limiter.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { RemoteStorageConfig } from '../../config/remote-storage.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import type { Disk } from '../../io/disk.ts';
import type { ObjectStore } from '../../io/object-store.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { ConfigResourceType, parseConfigResourceKey } from '../../metadata/configs/configurations-image.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { RestoreFollower } from '../../replication/follower-restore.ts';
import type { Partition } from '../../replication/partition.ts';
import { uploadedEndOffset } from '../../tiering/metadata/lineage.ts';
import { RemoteCatalog } from '../../tiering/metadata/remote-catalog.ts';
import { RemoteReader } from '../../tiering/read/remote-reader.ts';
import { CopyQuota } from '../../tiering/tasks/copy-quota.ts';
import { DeletedTopics } from '../../tiering/tasks/deleted-topics.ts';
import { restoreFollower } from '../../tiering/tasks/follower-prefix.ts';
import { RemoteDeleter } from '../../tiering/tasks/remote-deleter.ts';
import { TaskPool } from '../../tiering/tasks/task-pool.ts';
import { TieredReplica } from '../../tiering/tasks/tiered-replica.ts';
import { SETTLE_MS, type TieringContext } from '../../tiering/tasks/tiering-context.ts';
import {
  type RemoteCacheStatus,
  type TieredReplicaStatus,
  TieringCounters,
  type TieringStatus,
} from '../../tiering/tiering-status.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import type { NewTopicSettings } from '../cluster/topic-creation.ts';
import { MetadataConsumer } from './metadata-consumer.ts';
import { metadataPartitionFor, type MetadataPartitions } from './metadata-partitions.ts';
import { MetadataWriter } from './metadata-writer.ts';

/** How soon a roll, a leader change or another broker's upload is noticed. */
const MAX_POLL_MS = 1000;

export interface TieredStorageOptions {
  readonly settings: RemoteStorageConfig;
  /** Includes the dynamic configs. */
  readonly config: () => BrokerConfig;
  readonly clock: Clock;
  /** For the cache, so its failures must not count against a log directory. */
  readonly disk: Disk;
  readonly compute: Compute;
  readonly random: Random;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
  readonly store: ObjectStore;
  readonly metadataCache: MetadataCache;
  readonly connect: (purpose: string) => MetadataPartitions;
  readonly replicasOf: (topic: string) => ReadonlyMap<number, Partition> | undefined;
  readonly createTopic: (
    settings: NewTopicSettings,
    logger: Logger,
    done: (rejection: ErrorCode) => void,
  ) => void;
  readonly hasRecentHeartbeat: () => boolean;
}

/** Runs tiered storage (KIP-405) on a broker. Neither startup nor shutdown waits for the object store. */
export class TieredStorage implements TieringStatus, MetadataPublisher {
  readonly counters = new Map<string, TieringCounters>();
  readonly remoteReads: RemoteReader;
  readonly restoreFollower: RestoreFollower = (follower, leader) =>
    restoreFollower(this.#context, follower, leader);
  readonly hasRemoteMetadata = (): boolean => this.#fetchClient.topic !== undefined;
  readonly #options: TieredStorageOptions;
  readonly #context: TieringContext;
  readonly #fetchClient: MetadataPartitions;
  readonly #produceClient: MetadataPartitions;
  readonly #consumer: MetadataConsumer;
  readonly #deleter: RemoteDeleter;
  readonly #deletedTopics: DeletedTopics;
  /** The topics that have a config that may call for remote segments or their deletion. */
  readonly #topics = new Map<string, { readonly changedMs: number; readonly hadDeleteOnDisable: boolean }>();
  readonly #replicas = new Map<Partition, TieredReplica>();
  #isCreatingTopic = false;
  #creationError: ErrorCode = ErrorCode.NONE;
  #state: 'new' | 'running' | 'closed' = 'new';
  #timer: TimerHandle | null = null;

  constructor(options: TieredStorageOptions) {
    const { settings, config, clock, compute, metadataCache } = options;
    const brokerId = config().nodeId;
    const limits = { maxPerInterval: 5, intervalMs: 60_000, monotonicMs: () => clock.monotonicMs() };
    const failureLogger = limitRepeats(options.logger, limits).logger;
    const catalog = new RemoteCatalog({
      brokerId,
      hasTopic: (topicId) => metadataCache.image.topics.byId(topicId) !== undefined,
      onSegmentRemoved: (segment) => this.remoteReads.evict(segment),
    });
    this.#options = options;
    this.#fetchClient = options.connect('remote-log-metadata-consumer');
    this.#produceClient = options.connect('remote-log-metadata-producer');
    this.#consumer = new MetadataConsumer({
      clock,
      compute,
      logger: failureLogger,
      catalog,
      partitions: this.#fetchClient,
    });
    this.#context = {
      ...options,
      brokerId,
      failureLogger,
      catalog,
      keyPrefix: settings.keyPrefix,
      chunkBytes: settings.chunkBytes,
      metadataLog: new MetadataWriter({
        clock,
        compute,
        partitions: this.#produceClient,
        consumer: this.#consumer,
        createTopic: () => this.createMetadataTopic(),
      }),
      pools: {
        copier: new TaskPool(clock, () => config().get('remote.log.manager.copier.thread.pool.size')),
        expiration: new TaskPool(clock, () => config().get('remote.log.manager.expiration.thread.pool.size')),
        follower: new TaskPool(clock, () => config().get('remote.log.manager.follower.thread.pool.size')),
      },
      isSettled: (topic) => clock.monotonicMs() - (this.#topics.get(topic)?.changedMs ?? 0) > SETTLE_MS,
      mayHaveBeenDisabled: (topic) => this.#topics.get(topic)?.hadDeleteOnDisable === true,
      readCopy: (log, offset) => this.remoteReads.readCopy(log, offset),
      copyQuota: new CopyQuota(clock, config),
      countersOf: (topic) => this.#countersOf(topic),
    };
    this.#deleter = new RemoteDeleter(this.#context);
    const isActive = (id: number): boolean => metadataCache.image.cluster.broker(id)?.fenced === false;
    this.#deletedTopics = new DeletedTopics(this.#context, this.#deleter, isActive);
    this.remoteReads = new RemoteReader({
      ...settings,
      ...options,
      countersOf: this.#context.countersOf,
      remoteOf: (log) => catalog.get(log),
      uploadedEndOffset: (log) => this.#uploadedEndOffset(log),
    });
  }

  /** Call once the broker serves requests. */
  start(): void {
    if (this.#state !== 'new') return;
    this.#state = 'running';
    this.#poll();
  }

  close(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
    for (const replica of this.#replicas.values()) replica.close();
    this.#replicas.clear();
    this.#fetchClient.close();
    this.#produceClient.close();
    this.remoteReads.close();
    this.#options.store.close();
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    for (const [topicId, { name }] of delta.topics?.deletedTopics ?? []) {
      this.#context.catalog.onTopicDeleted(topicId);
      if (image.topics.byName(name) === undefined) this.#topics.delete(name);
    }
    for (const key of delta.configs?.changedResources ?? []) {
      const { type, name } = parseConfigResourceKey(key);
      if (type !== ConfigResourceType.TOPIC) continue;
      const entries = image.configs.of(type, name);
      const hadDeleteOnDisable =
        /true/i.test(entries.get('remote.log.delete.on.disable') ?? '') ||
        this.#context.mayHaveBeenDisabled(name);
      if (entries.has('remote.storage.enable') || hadDeleteOnDisable)
        this.#topics.set(name, { changedMs: this.#options.clock.monotonicMs(), hadDeleteOnDisable });
      else this.#topics.delete(name);
    }
    if (delta.cluster !== null)
      for (const client of [this.#fetchClient, this.#produceClient]) client.disconnectStale();
    if (this.#state === 'running' && delta.topics !== null) this.#consumer.poll();
  }

  #poll(): void {
    const { clock, config } = this.#options;
    this.#consumer.poll();
    this.#deletedTopics.poll();
    this.#retireCounters();
    runSteps(clock, this.#pollReplicas(), (error) => {
      if (error !== null) throw error;
      const delayMs = Math.min(config().get('remote.log.manager.task.interval.ms'), MAX_POLL_MS);
      if (this.#state === 'running')
        this.#timer = clock.schedule(clock.monotonicMs() + delayMs, () => this.#poll());
    });
  }

  *#pollReplicas(): Steps<void> {
    for (const [partition, replica] of this.#replicas) {
      if (replica.isCurrent && this.#hasWork(partition)) continue;
      replica.close();
      this.#replicas.delete(partition);
    }
    for (const topic of this.#topics.keys()) {
      for (const partition of this.#options.replicasOf(topic)?.values() ?? []) {
        if (this.#state === 'closed') return;
        if (!this.#replicas.has(partition) && this.#hasWork(partition))
          this.#replicas.set(partition, new TieredReplica(this.#context, this.#deleter, partition));
        this.#replicas.get(partition)?.poll();
        yield;
      }
    }
  }

  #hasWork({ log }: Partition): boolean {
    if (log === null || log.offline) return false;
    return log.config.tiering !== null || this.#context.catalog.get(log)?.isEmpty === false;
  }

  /** Returns the error of the previous attempt. */
  createMetadataTopic(): ErrorCode {
    if (this.#isCreatingTopic) return this.#creationError;
    this.#isCreatingTopic = true;
    const { partitionCount, replicationFactor, minIsr, retentionMs } = this.#options.settings.metadataTopic;
    const configs = {
      'cleanup.policy': 'delete',
      'min.insync.replicas': String(minIsr),
      'remote.storage.enable': 'false',
      'retention.bytes': '-1',
      'retention.ms': String(retentionMs),
      'unclean.leader.election.enable': 'false',
    };
    const topic = { name: REMOTE_LOG_METADATA_TOPIC, partitionCount, replicationFactor, configs };
    this.#options.createTopic(topic, this.#context.failureLogger, (rejection) => {
      this.#isCreatingTopic = false;
      this.#creationError = rejection;
    });
    return this.#creationError;
  }

  #uploadedEndOffset(log: PartitionLog): number | null {
    const { topic } = this.#fetchClient;
    if (topic !== undefined && !this.#consumer.isLoaded(metadataPartitionFor(log, topic.partitionCount)))
      return null;
    const remote = this.#context.catalog.get(log);
    if (remote === null) return -1;
    const offset = uploadedEndOffset(remote, log);
    return offset > log.logStartOffset || remote.deletedEndOffset >= Math.max(offset, 1) ? offset : -1;
  }

  #countersOf(topic: string): TieringCounters {
    if (!this.counters.has(topic)) this.counters.set(topic, new TieringCounters());
    return this.counters.get(topic) as TieringCounters;
  }

  #retireCounters(): void {
    for (const [topic, counters] of this.counters) {
      if (topic === '' || this.#options.metadataCache.image.topics.byName(topic) !== undefined) continue;
      const totals = this.#countersOf('');
      for (const name of Object.keys(counters) as (keyof TieringCounters)[]) totals[name] += counters[name];
      this.counters.delete(topic);
    }
  }

  *replicas(): IterableIterator<TieredReplicaStatus> {
    for (const partition of this.#replicas.keys()) {
      const status = this.#statusOf(partition);
      if (status !== null) yield status;
    }
  }

  replica(topic: string, index: number): TieredReplicaStatus | null {
    const partition = this.#options.replicasOf(topic)?.get(index);
    return partition === undefined ? null : this.#statusOf(partition);
  }

  #statusOf(partition: Partition): TieredReplicaStatus | null {
    const { log } = partition;
    return (log && this.#replicas.get(partition)?.status(this.remoteReads.problemOf(log))) ?? null;
  }

  /** The backup shares the store and the upload limit. */
  get uploads(): Pick<TieringContext, 'store' | 'keyPrefix' | 'copyQuota' | 'config'> {
    return this.#context;
  }

  get cache(): RemoteCacheStatus {
    return this.remoteReads.cacheStatus;
  }

  get deletedTopicBytes(): number {
    return this.#deletedTopics.remainingBytes;
  }
}
