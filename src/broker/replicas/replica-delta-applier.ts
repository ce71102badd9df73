import { assert } from '../../base/assert.ts';
import type { Logger } from '../../base/logger.ts';
import type { Steps } from '../../base/steps.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import type { LogManager } from '../../log/log-manager.ts';
import { ConfigResourceType, parseConfigResourceKey } from '../../metadata/configs/configurations-image.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { ChangedPartitions } from '../../metadata/topics/topics-delta.ts';
import { Partition } from '../../replication/partition.ts';
import type { ReplicaHost } from '../../replication/replica-host.ts';
import type { PartitionRegistry } from './partition-registry.ts';
import type { TopicPartitions } from './partition-work.ts';
import type { PartitionWorker } from './partition-worker.ts';
import { placementOrder } from './replica-logs.ts';
import type { TopicSettings } from './topic-settings.ts';

/** Number of partitions applied in one step. The work queue can yield to the event loop between steps. */
const PARTITIONS_PER_STEP = 256;
/** Maximum number of topics, and separately of config resources, in a delta that is applied synchronously. */
const MAX_SMALL_DELTA_ENTRIES = 64;

export interface ReplicaDeltaOptions {
  readonly localId: number;
  readonly logs: LogManager;
  readonly logger: Logger;
  /** The effective settings of a topic, including its dynamic configs in `image`. */
  readonly settingsOf: (topic: string, image: MetadataImage) => TopicSettings;
  /** Connects partitions to the controller and to other brokers. */
  readonly host: ReplicaHost;
}

/**
 * Applies metadata deltas to the local replicas: adds and removes partitions and updates their configs. Disk
 * work is scheduled with `PartitionWorker`.
 */
export class ReplicaDeltaApplier {
  readonly #options: ReplicaDeltaOptions;
  readonly #registry: PartitionRegistry;
  readonly #worker: PartitionWorker;
  readonly #loggedTieredTopics = new WeakSet<TopicPartitions>();
  #latestImage: MetadataImage | null = null;

  constructor(options: ReplicaDeltaOptions, registry: PartitionRegistry, worker: PartitionWorker) {
    this.#options = options;
    this.#registry = registry;
    this.#worker = worker;
  }

  /** Records `image` as the latest one immediately, and returns the steps that apply `delta`. */
  accept(delta: MetadataDelta, image: MetadataImage): Steps<void> {
    // The first delta holds the metadata that was loaded at startup.
    const existedAtStartup = this.#latestImage === null;
    this.#latestImage = image;
    return this.#apply(delta, image, existedAtStartup);
  }

  /** Uses the latest image, which may be newer than the delta being applied. */
  latestSettings(topic: string): TopicSettings {
    return this.#options.settingsOf(topic, this.#latestImage as MetadataImage);
  }

  *#apply(delta: MetadataDelta, image: MetadataImage, existedAtStartup: boolean): Steps<void> {
    if (delta.topics !== null) {
      for (const topicId of delta.topics.deletedTopics.keys()) {
        this.#removeTopic(topicId);
        yield;
      }
      for (const [topicId, topic] of delta.topics.changedTopics) {
        yield* this.#applyTopic(topic.name, topicId, topic.changedPartitions, existedAtStartup);
      }
    }
    if (delta.configs !== null) yield* this.#applyConfigs(delta.configs.changedResources, image);
  }

  *#applyTopic(name: string, id: Uuid, changed: ChangedPartitions, existedAtStartup: boolean): Steps<void> {
    const { localId, logs } = this.#options;
    const { minInsyncReplicas, lacksRemoteStorage } = this.latestSettings(name);
    let count = 0;
    for (const [index, registration] of placementOrder(changed, localId, logs)) {
      if (++count % PARTITIONS_PER_STEP === 0) yield;
      const existing = this.#registry.topicById(id)?.partitions.get(index);
      if (!registration.replicas.includes(localId)) {
        if (existing !== undefined) this.#remove(this.#registry.topicById(id) as TopicPartitions, existing);
        continue;
      }
      const topic = this.#registry.getOrAddTopic(name, id);
      const partition = existing ?? this.#add(topic, index, minInsyncReplicas);
      if (lacksRemoteStorage) {
        this.#rejectTiered(topic, partition, registration);
        continue;
      }
      const pending = this.#worker.pendingAssignment(partition);
      // A known partition that still has no log is treated like one from startup, since its log may exist in
      // an offline directory.
      const isStartupPartition = existedAtStartup || existing?.log === null;
      if (pending !== undefined) pending.registration = registration;
      else
        this.#worker.scheduleAssignment({
          kind: 'assign',
          topic,
          partition,
          registration,
          existedAtStartup: isStartupPartition,
        });
    }
    yield;
  }

  #add(topic: TopicPartitions, index: number, minInsyncReplicas: number): Partition {
    const partition = new Partition({
      topic: topic.name,
      partition: index,
      topicId: topic.id,
      localId: this.#options.localId,
      minInsyncReplicas,
      host: this.#options.host,
      topicTraffic: topic.traffic,
    });
    assert(!topic.partitions.has(index), 'a broker must have at most one replica of a partition');
    topic.partitions.set(index, partition);
    return partition;
  }

  #removeTopic(topicId: Uuid): void {
    const topic = this.#registry.topicById(topicId);
    if (topic === undefined) return;
    for (const partition of topic.partitions.values()) this.#remove(topic, partition);
  }

  #remove(topic: TopicPartitions, partition: Partition): void {
    const { log, partition: index } = partition;
    partition.stop();
    this.#registry.remove(topic, index);
    if (log !== null || this.#options.logs.isLazy(topic.name, index))
      this.#worker.scheduleDeletion(partition);
  }

  *#applyConfigs(changedResources: ReadonlySet<string>, image: MetadataImage): Steps<void> {
    for (const key of changedResources) {
      const resource = parseConfigResourceKey(key);
      if (resource.type === ConfigResourceType.TOPIC) {
        const topic = this.#registry.topicByName(resource.name);
        if (topic !== undefined) yield* this.#applyTopicConfig(topic, image);
      } else if (
        resource.type === ConfigResourceType.BROKER &&
        ['', String(this.#options.localId)].includes(resource.name)
      ) {
        // Broker configs provide the defaults of every topic.
        for (const topic of this.#registry.topics()) {
          yield* this.#applyTopicConfig(topic, image);
          yield;
        }
      }
      yield;
    }
  }

  *#applyTopicConfig(topic: TopicPartitions, image: MetadataImage): Steps<void> {
    const settings = this.#options.settingsOf(topic.name, image);
    let count = 0;
    for (const partition of topic.partitions.values()) {
      if (++count % PARTITIONS_PER_STEP === 0) yield;
      partition.log?.updateConfig(settings.log);
      if (partition.pendingResumption !== null) partition.retryRoleChange();
      partition.updateMinInsyncReplicas(settings.minInsyncReplicas);
      const registration = settings.lacksRemoteStorage
        ? image.topics.partition(topic.id, partition.partition)
        : undefined;
      if (registration !== undefined) this.#rejectTiered(topic, partition, registration);
    }
  }

  /** Keeps the replica offline and its files untouched, because it could not serve its remote segments. */
  #rejectTiered(topic: TopicPartitions, partition: Partition, registration: PartitionRegistration): void {
    const remedy = 'restart this broker with --remote-storage set to the store of the topic';
    if (!this.#loggedTieredTopics.has(topic))
      this.#options.logger.error(
        "Tiered storage is not enabled; taking the topic's replicas on this broker offline",
        {
          event: 'replica.tiered_unsupported',
          topic: topic.name,
          remedy,
        },
      );
    this.#loggedTieredTopics.add(topic);
    this.#worker.cancelAssignment(partition);
    partition.markOffline();
    const { logs } = this.#options;
    // Retention also applies to a log that is not attached to its partition yet.
    const takeOffline = (): void => {
      const log = partition.log ?? logs.get(topic.name, partition.partition);
      if (log?.topicId === topic.id || log?.topicId === ZERO_UUID)
        log.takeOffline(
          new Error(`remote.storage.enable was set, but tiered storage is not enabled; ${remedy}`),
        );
    };
    logs.afterLoad(topic.name, partition.partition, takeOffline);
    // Report the replica as failed so that another replica can become the leader.
    if (registration.replicas.length > 1) this.#worker.notifyAssigned(partition, registration);
  }
}

/** Whether the delta can be applied without yielding to the event loop. */
export function isSmallDelta({ topics, configs }: MetadataDelta): boolean {
  if ((configs?.changedResources.size ?? 0) > MAX_SMALL_DELTA_ENTRIES) return false;
  // A broker config applies to every replica.
  for (const key of configs?.changedResources ?? [])
    if (parseConfigResourceKey(key).type === ConfigResourceType.BROKER) return false;
  if (topics === null) return true;
  const { changedTopics, deletedTopics } = topics;
  if (changedTopics.size + deletedTopics.size > MAX_SMALL_DELTA_ENTRIES) return false;
  let partitions = 0;
  for (const { changedPartitions } of changedTopics.values()) partitions += changedPartitions.size;
  for (const { partitionCount } of deletedTopics.values()) partitions += partitionCount;
  return partitions <= PARTITIONS_PER_STEP;
}
