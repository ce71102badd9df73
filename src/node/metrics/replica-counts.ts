import { ErrorCode } from '../../base/errors.ts';
import type { TopicPartitions } from '../../broker/replicas/partition-work.ts';
import type { Partitions } from '../../broker/replicas/partitions.ts';
import type { TopicSettings, TopicSettingsCache } from '../../broker/replicas/topic-settings.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';

/** The replicas of one broker by state. The ISR counts include only the partitions that it leads. */
export interface ReplicaCounts {
  partitions: number;
  /** Includes pending role changes. */
  leaders: number;
  /** Partitions with at least one out-of-sync replica. */
  underReplicated: number;
  /** Partitions whose ISR is smaller than `min.insync.replicas`. */
  underMinIsr: number;
  /** Partitions whose ISR size equals `min.insync.replicas`. One more failure blocks acks=all producers. */
  atMinIsr: number;
  /** Local replicas whose log is offline or cannot be created. */
  offlineReplicas: number;
}

export const NO_REPLICAS: Readonly<ReplicaCounts> = {
  partitions: 0,
  leaders: 0,
  underReplicated: 0,
  underMinIsr: 0,
  atMinIsr: 0,
  offlineReplicas: 0,
};
const COUNT_NAMES = Object.keys(NO_REPLICAS) as (keyof ReplicaCounts)[];

interface TopicCounts {
  readonly image: TopicImage | undefined;
  readonly settings: TopicSettings;
  readonly counts: ReplicaCounts;
  /**
   * Whether every replica is online and in its assigned role. Only metadata or a failure can then change it.
   */
  readonly isSteady: boolean;
}

/**
 * Counts the local replicas for the metrics. Only topics that have changed or are not in a steady state are
 * counted again, and while the metadata stays the same, no topic is visited.
 */
export class ReplicaCounter {
  readonly #brokerId: number;
  readonly #settings: TopicSettingsCache;
  #byTopic = new WeakMap<TopicPartitions, TopicCounts>();
  /** The last total, if all topics were steady. */
  #total: { readonly image: MetadataImage; readonly counts: ReplicaCounts } | null = null;
  #failureCount = 0;

  constructor(brokerId: number, settings: TopicSettingsCache) {
    this.#brokerId = brokerId;
    this.#settings = settings;
  }

  /** @param failureCount how many logs and log directories have gone offline so far */
  count(partitions: Partitions, image: MetadataImage, failureCount: number): Readonly<ReplicaCounts> {
    if (failureCount !== this.#failureCount) {
      this.#failureCount = failureCount;
      this.#byTopic = new WeakMap();
      this.#total = null;
    }
    const previous = this.#total;
    const isCurrent = previous?.image.topics === image.topics && previous.image.configs === image.configs;
    if (isCurrent && partitions.isStarted) return previous.counts;
    const counts = { ...NO_REPLICAS };
    let isSteady = partitions.isStarted && partitions.hasAppliedDeltas;
    for (const topic of partitions.topics()) {
      const topicCounts = this.#countsOf(topic, partitions, image);
      for (const name of COUNT_NAMES) counts[name] += topicCounts.counts[name];
      isSteady &&= topicCounts.isSteady;
    }
    this.#total = isSteady ? { image, counts } : null;
    return counts;
  }

  #countsOf(topic: TopicPartitions, partitions: Partitions, metadata: MetadataImage): TopicCounts {
    const image = metadata.topics.byId(topic.id);
    const settings = this.#settings.settingsFor(topic.name, metadata);
    const cached = this.#byTopic.get(topic);
    if (cached?.isSteady === true && cached.image === image && cached.settings === settings) return cached;
    const counts = { ...NO_REPLICAS, partitions: topic.partitions.size };
    let isSteady = partitions.hasAppliedDeltas;
    for (const partition of topic.partitions.values()) {
      const registration = image?.partition(partition.partition);
      const isAssignedLeader = registration?.leader === this.#brokerId;
      // A follower is marked offline only after its log. -1 skips the leader epoch check.
      const isOffline =
        partition.log?.offline === true || partition.checkLeader(-1) === ErrorCode.KAFKA_STORAGE_ERROR;
      if (isOffline) counts.offlineReplicas++;
      if (partitions.willLead(partition)) counts.leaders++;
      isSteady &&=
        !isOffline &&
        partition.isLeader === isAssignedLeader &&
        partition.leaderEpoch === registration?.leaderEpoch;
      if (!isAssignedLeader) continue;
      const { isr, replicas, addingReplicas } = registration;
      // The replicas that a reassignment is adding are not expected to be in sync yet.
      if (isr.length < replicas.length - addingReplicas.length) counts.underReplicated++;
      // The effective minimum is capped at the replication factor.
      const minIsrSize = Math.min(settings.minInsyncReplicas, replicas.length);
      if (isr.length < minIsrSize) counts.underMinIsr++;
      if (isr.length === minIsrSize) counts.atMinIsr++;
    }
    const topicCounts = { image, settings, counts, isSteady };
    this.#byTopic.set(topic, topicCounts);
    return topicCounts;
  }
}
