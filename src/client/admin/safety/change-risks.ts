/** Finds the risks of a change that the cluster would accept, for the CLI, the HTTP API and the console. */
import { ClientError } from '../../client-error.ts';
import { OffsetSpec } from '../../list-offsets.ts';
import { REMOTE_METADATA_TOPIC } from '../../metadata-cache.ts';
import type { Admin } from '../admin.ts';
import { type ConfigChange, ConfigOperation, ResourceType } from '../configs.ts';
import { checkMinIsr } from './min-isr.ts';
import { checkRegistryTopic } from './registry-topic.ts';
import { changedValue, fetchTopicConfig, type Risk, type TopicChange } from './topic-change.ts';

interface InternalTopic {
  readonly code: Risk['code'];
  readonly consequence: string;
  /** The only values of these configs that keep the topic's records. */
  readonly requiredConfigs: ReadonlyMap<string, string>;
}

const COMPACTED = new Map([['cleanup.policy', 'compact']]);
const KEPT_FOREVER = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
]);

const INTERNAL_TOPICS: ReadonlyMap<string, InternalTopic> = new Map<string, InternalTopic>([
  [
    '__consumer_offsets',
    {
      code: 'INTERNAL_TOPIC',
      consequence: 'lose the offsets of consumer groups',
      requiredConfigs: COMPACTED,
    },
  ],
  [
    '__transaction_state',
    { code: 'INTERNAL_TOPIC', consequence: 'leave transactions open forever', requiredConfigs: COMPACTED },
  ],
  [
    '__share_group_state',
    {
      code: 'INTERNAL_TOPIC',
      consequence: 'lose the progress of share groups',
      requiredConfigs: KEPT_FOREVER,
    },
  ],
  [
    REMOTE_METADATA_TOPIC,
    {
      code: 'REMOTE_METADATA_TOPIC',
      consequence: 'make the remote records of every tiered topic unreadable',
      requiredConfigs: KEPT_FOREVER,
    },
  ],
]);

/**
 * Changes nothing. A check that cannot run yields the code `CHECK_FAILED`. That blocks the change only if it
 * concerns the registry, because the other checks need permissions that the change itself does not.
 */
export async function findRisks(admin: Admin, change: TopicChange, registryTopic?: string): Promise<Risk[]> {
  return [
    ...(await checkRegistryTopic(admin, change, registryTopic).catch(asRisk('the schema registry', true))),
    ...checkInternalTopics(change),
    ...(await checkCompactedTopics(admin, change).catch(asRisk('compacted topics', false))),
    ...(await checkMinIsr(admin, change).catch(asRisk('min.insync.replicas', false))),
  ];
}

function checkInternalTopics(change: TopicChange): Risk[] {
  return [...INTERNAL_TOPICS].flatMap(([topic, { code, consequence, requiredConfigs }]) => {
    const isHarmful = ({ name, operation, value }: ConfigChange): boolean =>
      requiredConfigs.has(name) && (operation !== ConfigOperation.SET || value !== requiredConfigs.get(name));
    const isAffected =
      change.kind === 'alter-configs'
        ? change.resource.type === ResourceType.TOPIC &&
          change.resource.name === topic &&
          change.changes.some(isHarmful)
        : 'topics' in change && change.topics.includes(topic);
    const message = `The brokers store their own state in ${topic}. This change can ${consequence}.`;
    return isAffected ? { code, message, isBlocking: true } : [];
  });
}

/** Compaction works within a partition, so a key that moves to another one keeps its old value. */
async function checkCompactedTopics(admin: Admin, change: TopicChange): Promise<Risk[]> {
  if (change.kind !== 'add-partitions') return [];
  const names = change.topics.filter((topic) => !INTERNAL_TOPICS.has(topic));
  const policies = await fetchTopicConfig(admin, names, 'cleanup.policy');
  const policyChange = change.precededBy?.find(({ name }) => name === 'cleanup.policy');
  const compacted = [...policies].flatMap(([name, policy]) => {
    const next = policyChange && changedValue(policy, { type: ResourceType.TOPIC, name }, policyChange);
    return (next ?? policy.value)?.includes('compact') ? name : [];
  });
  if (compacted.length === 0) return [];
  const risks: Risk[] = [];
  for (const { name: topic, partitions } of await admin.describeTopics(compacted)) {
    const queries = partitions.map(({ partition }) => ({ topic, partition, timestampMs: OffsetSpec.LATEST }));
    const mayHaveRecords =
      partitions.some(({ leader }) => leader < 0) ||
      (await admin.listOffsets(queries)).some(({ offset }) => offset > 0);
    const message =
      `${topic} is compacted, and its keys would map to other partitions. New values and tombstones would ` +
      'then not replace the existing values.';
    if (mayHaveRecords) risks.push({ code: 'COMPACTED_TOPIC', message, isBlocking: true });
  }
  return risks;
}

function asRisk(subject: string, isBlocking: boolean): (error: unknown) => Risk[] {
  return (error) => {
    if (!(error instanceof ClientError)) throw error;
    const message = `Cannot check the effect on ${subject} (${error.message}).`;
    return [{ code: 'CHECK_FAILED', message, isBlocking }];
  };
}
