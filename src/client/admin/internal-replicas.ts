import { REPLAY_TOPIC } from '../../base/replay-topic.ts';
import type { Admin } from './admin.ts';
import { describeConfigs, ResourceType } from './configs.ts';
import type { TopicInfo } from '../metadata-cache.ts';
import type { PartitionPlacement } from '../../placement/placement.ts';
import { INTERNAL_REPLICATION_FACTORS } from '../../protocol/internal-replication-factors.ts';
import { registryTopicNames } from './safety/registry-topic.ts';

const DEFAULT_FACTOR = 'default.replication.factor';
/** The most that replays and the registry ask for. */
const STATE_TOPIC_REPLICAS = 3;

/**
 * Returns the names of the topics in which replays and the registry keep their state. They are created for
 * the cluster's size at the time, so their replication factor and minimum ISR are no choice of the user.
 * @throws ClientError
 */
export async function stateTopicNames(admin: Admin): Promise<string[]> {
  return [REPLAY_TOPIC, ...(await registryTopicNames(admin))];
}

/** An internal topic whose replication factor is lower than the brokers' config requires. */
export interface UndersizedInternalTopic {
  readonly topic: string;
  /** The smallest replica count among its partitions. */
  readonly replicas: number;
  readonly configured: number;
  /** Name of the broker config that `configured` comes from. */
  readonly setting: string;
  /** The number of replicas that it should have. */
  readonly needed: number;
  /** A broker config whose value of 1 is disregarded. New internal topics still get it. */
  readonly leftoverSetting: string | null;
  /** The partitions that have too few replicas. */
  readonly partitions: readonly PartitionPlacement[];
}

/**
 * Finds internal topics, including those of `stateTopicNames`, that have fewer replicas than the first
 * broker's config requires.
 * @param allTopics avoids a request, which counts as an error while an internal topic does not exist
 * @throws ClientError
 */
export async function findUndersizedInternalTopics(
  admin: Admin,
  allTopics?: readonly TopicInfo[],
): Promise<UndersizedInternalTopic[]> {
  const { brokers } = await admin.describeCluster();
  const names = [...INTERNAL_REPLICATION_FACTORS.keys(), ...(await stateTopicNames(admin))];
  const topics = allTopics?.filter(({ name }) => names.includes(name)) ?? (await admin.describeTopics(names));
  const [firstBroker] = brokers;
  // Internal topics are created on first use, so none may exist yet.
  if (topics.every(({ partitions }) => partitions.length === 0) || firstBroker === undefined) return [];
  const broker = { type: ResourceType.BROKER, name: String(firstBroker.nodeId) };
  const [described] = await describeConfigs(
    admin,
    [broker],
    [...INTERNAL_REPLICATION_FACTORS.values(), DEFAULT_FACTOR],
  );
  const valueOf = (setting: string): number =>
    Number(described?.configs.find(({ name }) => name === setting)?.value ?? 0);
  const result: UndersizedInternalTopic[] = [];
  for (const { name: topic, partitions } of topics.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const own = INTERNAL_REPLICATION_FACTORS.get(topic) ?? DEFAULT_FACTOR;
    // A value of 1 is usually left over from the file of a single node.
    const setting = valueOf(own) === 1 ? DEFAULT_FACTOR : own;
    const configured = valueOf(setting);
    const needed = setting === DEFAULT_FACTOR ? Math.min(configured, STATE_TOPIC_REPLICAS) : configured;
    const undersized = partitions.filter(({ replicas }) => replicas.length < needed);
    const replicas = Math.min(...undersized.map((info) => info.replicas.length));
    if (undersized.length === 0) continue;
    result.push({
      topic,
      replicas,
      configured,
      setting,
      needed,
      leftoverSetting: setting === own ? null : own,
      partitions: undersized.map((info) => ({ topic, partition: info.partition, replicas: info.replicas })),
    });
  }
  return result;
}
