import type { Steps } from '../../base/steps.ts';
import type { TopicPartitions } from '../../broker/replicas/partition-work.ts';
import type { Partitions } from '../../broker/replicas/partitions.ts';
import type { TopicSettingsCache } from '../../broker/replicas/topic-settings.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { Partition } from '../../replication/partition.ts';
import { TopicTraffic } from '../../replication/topic-traffic.ts';
import { isOfflineLeader } from './cluster-counts.ts';

const PARTITIONS_PER_STEP = 256;

/** A partition that this broker reports on behalf of the cluster. */
export interface ReportedPartition {
  readonly topic: string;
  readonly partition: number;
  /** The number of partitions in the topic. */
  readonly partitionCount: number;
  readonly registration: PartitionRegistration;
  /** `min.insync.replicas`, capped at the replication factor. */
  readonly minIsrSize: number;
  /** Null if the partition has no leader. */
  readonly leader: Partition | null;
}

export interface HostedTopic {
  readonly name: string;
  readonly traffic: TopicTraffic;
  readonly sizeBytes: number;
}

export interface TopicSample {
  readonly hosted: HostedTopic[];
  /** Includes the topics that this broker no longer hosts. Null on a node that is not a broker. */
  readonly allTraffic: TopicTraffic | null;
  readonly replicas: Partition[];
  /**
   * Each partition is reported by one broker, so that sums over the cluster are right: by its leader or, if
   * it has none, by the unfenced broker with the lowest id.
   */
  readonly reported: ReportedPartition[];
}

export interface TopicSampleSources {
  readonly nodeId: number;
  readonly partitions: Partitions | null;
  readonly image: MetadataImage;
  readonly topicSettings: TopicSettingsCache;
  readonly hasOfflinePartitions: boolean;
}

/** Lists the topics and partitions that have series on this broker. Loads no log. */
export function* sampleTopics(sources: TopicSampleSources): Steps<TopicSample> {
  const { partitions } = sources;
  if (partitions === null) return { hosted: [], allTraffic: null, replicas: [], reported: [] };
  // Read both in one step, or a topic that is removed meanwhile would count twice or not at all.
  const topics = [...partitions.topics()];
  const allTraffic = new TopicTraffic();
  allTraffic.add(partitions.pastTraffic);
  const sample: TopicSample = { hosted: [], allTraffic, replicas: [], reported: [] };
  for (const topic of topics) {
    allTraffic.add(topic.traffic);
    yield* addTopic(sample, topic, sources);
  }
  if (sources.hasOfflinePartitions && isLowestBroker(sources)) yield* addLeaderless(sample, sources);
  return sample;
}

function* addTopic(sample: TopicSample, hosted: TopicPartitions, sources: TopicSampleSources): Steps<void> {
  const { name, id, traffic } = hosted;
  const { image, nodeId, topicSettings } = sources;
  const topic = image.topics.byId(id);
  // The topic is being deleted, and a new one may already have its name.
  if (topic === undefined) return;
  const { minInsyncReplicas } = topicSettings.settingsFor(name, image);
  let sizeBytes = 0;
  for (const replica of hosted.partitions.values()) {
    const { partition } = replica;
    const registration = topic.partition(partition);
    sizeBytes += replica.log?.sizeBytes ?? 0;
    if (registration?.leader === nodeId && !isOfflineLeader(image, nodeId)) {
      const minIsrSize = Math.min(minInsyncReplicas, registration.replicas.length);
      const { partitionCount } = topic;
      sample.reported.push({
        topic: name,
        partition,
        partitionCount,
        registration,
        minIsrSize,
        leader: replica,
      });
    }
    if (sample.replicas.push(replica) % PARTITIONS_PER_STEP === 0) yield;
  }
  sample.hosted.push({ name, traffic, sizeBytes });
}

function* addLeaderless(sample: TopicSample, { image, topicSettings }: TopicSampleSources): Steps<void> {
  let visited = 0;
  for (const { name: topic, partitions, partitionCount } of image.topics.all()) {
    for (const [partition, registration] of partitions) {
      if (++visited % PARTITIONS_PER_STEP === 0) yield;
      if (!isOfflineLeader(image, registration.leader)) continue;
      const { minInsyncReplicas } = topicSettings.settingsFor(topic, image);
      const minIsrSize = Math.min(minInsyncReplicas, registration.replicas.length);
      sample.reported.push({ topic, partition, partitionCount, registration, minIsrSize, leader: null });
    }
  }
}

function isLowestBroker({ image, nodeId }: TopicSampleSources): boolean {
  const unfenced = [...image.cluster.brokers].filter(([, { fenced }]) => !fenced);
  return Math.min(...unfenced.map(([id]) => id)) === nodeId;
}
