import type { Admin } from '../../client/admin.ts';
import { describeConfigs, ResourceType } from '../../client/configs.ts';
import type { PlacedPartition } from '../../client/placement-plan.ts';
import { INTERNAL_REPLICATION_FACTORS } from '../../metadata/internal-topics.ts';

/** An internal topic whose replication factor is lower than the brokers' config requires. */
export interface LackingTopic {
  readonly topic: string;
  /** The smallest replica count among its partitions. */
  readonly replicas: number;
  readonly configured: number;
  /** Name of the broker config that `configured` comes from. */
  readonly setting: string;
  /** The partitions that have too few replicas. */
  readonly partitions: readonly PlacedPartition[];
}

/**
 * Finds internal topics that have fewer replicas than the first broker's config requires. @throws ClientError
 */
export async function lackingInternalTopics(admin: Admin): Promise<LackingTopic[]> {
  const topics = await admin.describeTopics([...INTERNAL_REPLICATION_FACTORS.keys()]);
  const { brokers } = await admin.describeCluster();
  const [asked] = brokers;
  if (topics.every(({ partitions }) => partitions.length === 0) || asked === undefined) return [];
  const broker = { type: ResourceType.BROKER, name: String(asked.nodeId) };
  const [described] = await describeConfigs(admin, [broker], [...INTERNAL_REPLICATION_FACTORS.values()]);
  const lacking: LackingTopic[] = [];
  for (const { name: topic, partitions } of topics) {
    const setting = INTERNAL_REPLICATION_FACTORS.get(topic) ?? '';
    const configured = Number(described?.configs.find(({ name }) => name === setting)?.value ?? 0);
    const few = partitions.filter(({ replicas }) => replicas.length < configured);
    const replicas = Math.min(...few.map((one) => one.replicas.length));
    if (few.length === 0) continue;
    lacking.push({
      topic,
      replicas,
      configured,
      setting,
      partitions: few.map((one) => ({ topic, partition: one.partition, replicas: one.replicas })),
    });
  }
  return lacking;
}
