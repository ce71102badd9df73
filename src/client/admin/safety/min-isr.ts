/** Checks a change against `min.insync.replicas`, which brokers cap at the number of replicas. */
import { ErrorCode } from '../../../base/errors.ts';
import { topicsOf } from '../../../base/partition-key.ts';
import { CREATE_TOPICS } from '../../apis.ts';
import { responseError } from '../../client-error.ts';
import type { Admin, NewTopic } from '../admin.ts';
import { ResourceType } from '../configs.ts';
import {
  type ConfigsChange,
  changedValue,
  describeAffectedTopics,
  fetchTopicConfig,
  formatTopics,
  type Risk,
  Source,
  type TopicChange,
} from './topic-change.ts';
import { describeBrokers } from '../cluster-description.ts';
import { countMachines } from '../../machines.ts';

const MIN_ISR = 'min.insync.replicas';

/** A partition as it would be after the change. */
interface Replication {
  readonly topic: string;
  readonly minIsr: number;
  /** Whether the topic itself sets `minIsr`, rather than inheriting it from the brokers. */
  readonly isOverride: boolean;
  readonly replicas: number;
  readonly inSync: number;
  /** A lower `minIsr` rejects no write that succeeds now, and it is the usual remedy during an outage. */
  readonly isLowered?: boolean;
}

/** Most severe first. A partition is reported only under the first that applies. */
const CHECKS: readonly {
  readonly code: Risk['code'];
  readonly applies: (partition: Replication) => boolean;
  readonly blocks: (partition: Replication) => boolean;
  readonly explain: (minIsr: string, topics: string) => string;
}[] = [
  {
    code: 'UNDER_MIN_ISR',
    applies: ({ minIsr, replicas, inSync }) => inSync < Math.min(minIsr, replicas),
    blocks: () => true,
    explain: (minIsr, topics) =>
      `Too few replicas of ${topics} would be in sync for ${minIsr}, which acks=all writes require.`,
  },
  {
    code: 'MIN_ISR_ABOVE_REPLICAS',
    applies: ({ minIsr, replicas }) => minIsr > replicas,
    // A replication factor that was chosen for the topic takes precedence over a default.
    blocks: ({ isOverride }) => isOverride,
    explain: (minIsr, topics) =>
      `${minIsr} would exceed the replication factor of ${topics}. Records would have fewer copies than ` +
      'that, and acks=all writes would fail while any replica is down.',
  },
  {
    code: 'NO_SPARE_REPLICA',
    applies: ({ minIsr, replicas }) => minIsr === replicas && replicas > 1,
    blocks: () => false,
    explain: (minIsr, topics) =>
      `${minIsr} would equal the replication factor of ${topics}, so acks=all writes would fail while any ` +
      'replica is down, even for a restart.',
  },
];

/** @throws ClientError */
export async function checkMinIsr(admin: Admin, change: TopicChange): Promise<Risk[]> {
  const byCheck = Map.groupBy(await replicationAfter(admin, change), (partition) =>
    CHECKS.find(({ applies }) => applies(partition)),
  );
  return CHECKS.flatMap((check) =>
    [...Map.groupBy(byCheck.get(check) ?? [], ({ minIsr }) => minIsr)].map(([minIsr, partitions]) => ({
      code: check.code,
      message: check.explain(`${MIN_ISR}=${minIsr}`, formatTopics(topicsOf(partitions))),
      isBlocking: partitions.some((partition) => !partition.isLowered && check.blocks(partition)),
    })),
  );
}

async function replicationAfter(admin: Admin, change: TopicChange): Promise<Replication[]> {
  if (change.kind === 'create-topic') return await afterCreation(admin, change.topic);
  if (change.kind === 'alter-configs') return await afterConfigChange(admin, change);
  return change.kind === 'reassign' ? await afterReassignment(admin, change) : [];
}

/** A dry run reveals the controller's defaults (KIP-525). */
async function afterCreation(
  admin: Admin,
  { name, replicationFactor = -1, configs = {} }: NewTopic,
): Promise<Replication[]> {
  if (replicationFactor < 0 && configs[MIN_ISR] === undefined) return [];
  const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value }));
  const {
    topics: [result],
  } = await admin.requestForwarded(
    CREATE_TOPICS,
    () => ({
      topics: [{ name, numPartitions: 1, replicationFactor, assignments: [], configs: entries }],
      validateOnly: true,
    }),
    (body) => body.topics,
  );
  // The creation itself reports the error.
  if (result?.errorCode !== ErrorCode.NONE) return [];
  const replicas = Math.max(replicationFactor, result.replicationFactor);
  const minIsr = configs[MIN_ISR] ?? result.configs?.find((config) => config.name === MIN_ISR)?.value;
  const live = (await describeBrokers(admin)).filter(({ isFenced }) => !isFenced);
  const inSync = Math.min(replicas, countMachines(live));
  // No inherited minimum can block a topic whose replicas are all in sync, so a hidden one does not either.
  if (minIsr === undefined && replicas > 0 && inSync === replicas) return [];
  if (replicas < 0 || minIsr === undefined)
    throw responseError(
      `describe configs of topic ${name}`,
      result.topicConfigErrorCode || ErrorCode.UNSUPPORTED_VERSION,
    );
  return [{ topic: name, minIsr: Number(minIsr), isOverride: MIN_ISR in configs, replicas, inSync }];
}

async function afterConfigChange(admin: Admin, { resource, changes }: ConfigsChange): Promise<Replication[]> {
  const change = changes.find(({ name }) => name === MIN_ISR);
  const isTopic = resource.type === ResourceType.TOPIC;
  if (change === undefined || (!isTopic && resource.type !== ResourceType.BROKER)) return [];
  const topics = await describeAffectedTopics(admin, isTopic ? [resource.name] : null);
  const configs = await fetchTopicConfig(
    admin,
    topics.map(({ name }) => name),
    MIN_ISR,
  );
  return topics.flatMap(({ name: topic, partitions }) => {
    const config = configs.get(topic);
    const value = config === undefined ? null : changedValue(config, resource, change);
    if (value === null || value === config?.value) return [];
    return partitions
      .filter(({ replicas }) => isTopic || resource.name === '' || replicas.includes(Number(resource.name)))
      .map(({ replicas, isr }) => ({
        topic,
        minIsr: Number(value),
        isOverride: isTopic && change.value !== null,
        replicas: replicas.length,
        inSync: isr.length,
        isLowered: Number(value) < Number(config?.value),
      }));
  });
}

/** Ignores the partitions that keep at least as many live replicas as they have now. */
async function afterReassignment(
  admin: Admin,
  { placements }: Extract<TopicChange, { kind: 'reassign' }>,
): Promise<Replication[]> {
  const topics = await describeAffectedTopics(admin, topicsOf(placements));
  const current = new Map(topics.map(({ name, partitions }) => [name, partitions]));
  const live = new Set(admin.knownBrokers.map(({ nodeId }) => nodeId));
  const reduced = placements.flatMap(({ topic, partition, replicas }) => {
    const before = current.get(topic)?.[partition]?.replicas ?? [];
    // A new replica that is down delays the reassignment, which completes only once it is in sync.
    const inSync = replicas.filter((id) => live.has(id) || !before.includes(id)).length;
    return inSync < before.length ? [{ topic, replicas: replicas.length, inSync }] : [];
  });
  const configs = await fetchTopicConfig(admin, topicsOf(reduced), MIN_ISR);
  return reduced.map((partition) => ({
    ...partition,
    minIsr: Number(configs.get(partition.topic)?.value ?? 1),
    isOverride: configs.get(partition.topic)?.source === Source.TOPIC,
  }));
}
