import type { Admin } from './admin.ts';
import { describeConfigs, ResourceType } from './configs.ts';
import type { TopicInfo } from '../metadata-cache.ts';
import type { PartitionPlacement } from '../../placement/placement.ts';
import { INTERNAL_REPLICATION_FACTORS } from '../../protocol/internal-replication-factors.ts';

/** An internal topic whose replication factor is lower than the brokers' config requires. */
export interface UndersizedInternalTopic {
  readonly topic: string;
  /** The smallest replica count among its partitions. */
  readonly replicas: number;
  readonly configured: number;
  /** Name of the broker config that `configured` comes from. */
  readonly setting: string;
  /** The partitions that have too few replicas. */
  readonly partitions: readonly PartitionPlacement[];
}

/**
 * Finds internal topics that have fewer replicas than the first broker's config requires.
 * @param allTopics avoids a request, which counts as an error while an internal topic does not exist
 * @throws ClientError
 */
export async function findUndersizedInternalTopics(
  admin: Admin,
  allTopics?: readonly TopicInfo[],
): Promise<UndersizedInternalTopic[]> {
  const topics =
    allTopics?.filter(({ name }) => INTERNAL_REPLICATION_FACTORS.has(name)) ??
    (await admin.describeTopics([...INTERNAL_REPLICATION_FACTORS.keys()]));
  const { brokers } = await admin.describeCluster();
  const [firstBroker] = brokers;
  // Internal topics are created on first use, so none may exist yet.
  if (topics.every(({ partitions }) => partitions.length === 0) || firstBroker === undefined) return [];
  const broker = { type: ResourceType.BROKER, name: String(firstBroker.nodeId) };
  const [described] = await describeConfigs(admin, [broker], [...INTERNAL_REPLICATION_FACTORS.values()]);
  const result: UndersizedInternalTopic[] = [];
  for (const { name: topic, partitions } of topics) {
    const setting = INTERNAL_REPLICATION_FACTORS.get(topic) ?? '';
    const configured = Number(described?.configs.find(({ name }) => name === setting)?.value ?? 0);
    const undersized = partitions.filter(({ replicas }) => replicas.length < configured);
    const replicas = Math.min(...undersized.map((info) => info.replicas.length));
    if (undersized.length === 0) continue;
    result.push({
      topic,
      replicas,
      configured,
      setting,
      partitions: undersized.map((info) => ({ topic, partition: info.partition, replicas: info.replicas })),
    });
  }
  return result;
}
