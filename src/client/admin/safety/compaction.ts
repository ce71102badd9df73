/** Checks the changes after which a topic with records would lose values or keep stale ones. */
import { OffsetSpec } from '../../list-offsets.ts';
import type { Admin } from '../admin.ts';
import { ResourceType } from '../configs.ts';
import { registryTopics } from './registry-topic.ts';
import {
  type ConfigsChange,
  changedValue,
  describeAffectedTopics,
  fetchTopicConfig,
  formatTopics,
  type Risk,
  type TopicChange,
} from './topic-change.ts';

const POLICY = 'cleanup.policy';
const BROKER_POLICY = 'log.cleanup.policy';

/** A topic is reported only under the first that applies. */
const POLICY_CHECKS: readonly {
  readonly applies: (current: string, next: string) => boolean;
  readonly explain: (topics: string) => string;
}[] = [
  {
    applies: (current, next) => current.includes('compact') && !next.includes('compact'),
    explain: (topics) =>
      `Without compact in ${POLICY}, nothing would preserve the latest value of each key in ${topics}, or ` +
      'remove the older ones.',
  },
  {
    applies: (current, next) =>
      current.includes('compact') && !current.includes('delete') && next.includes('delete'),
    explain: (topics) =>
      `With delete in ${POLICY}, retention could delete the only value of a key in ${topics}.`,
  },
  {
    applies: (current, next) => !current.includes('compact') && next.includes('compact'),
    explain: (topics) =>
      `Compaction would delete all but the latest value of each key in ${topics}, and the records without a key.`,
  },
];

/**
 * @param isInternal whether a topic has rules of its own
 * @throws ClientError
 */
export async function checkCompaction(
  admin: Admin,
  change: TopicChange,
  isInternal: (topic: string) => boolean,
  registryTopic: string | undefined,
): Promise<Risk[]> {
  if (change.kind === 'alter-configs') return await checkPolicy(admin, change, isInternal, registryTopic);
  if (change.kind !== 'add-partitions') return [];
  const names = change.topics.filter((topic) => !isInternal(topic));
  const policyChange = change.precededBy?.find(({ name }) => name === POLICY);
  const compacted = [...(await fetchTopicConfig(admin, names, POLICY))].flatMap(([name, policy]) => {
    const next = policyChange && changedValue(policy, { type: ResourceType.TOPIC, name }, policyChange);
    return (next ?? policy.value)?.includes('compact') ? name : [];
  });
  // Compaction works within a partition, so a key that moves to another one keeps its old value.
  return (await topicsWithRecords(admin, compacted)).map((topic) => ({
    code: 'COMPACTED_TOPIC',
    message:
      `${topic} is compacted, and its keys would map to other partitions. New values and tombstones would ` +
      'then not replace the existing values.',
    isBlocking: true,
  }));
}

async function checkPolicy(
  admin: Admin,
  { resource, changes }: ConfigsChange,
  isInternal: (topic: string) => boolean,
  registryTopic: string | undefined,
): Promise<Risk[]> {
  const isTopic = resource.type === ResourceType.TOPIC;
  const change = changes.find(({ name }) => name === (isTopic ? POLICY : BROKER_POLICY));
  if (change === undefined || (!isTopic && resource.type !== ResourceType.BROKER)) return [];
  const names = isTopic ? [resource.name] : (await admin.describeTopics(null)).map(({ name }) => name);
  const ordinary = names.filter((name) => !isInternal(name));
  const checks = new Map<string, (typeof POLICY_CHECKS)[number]>();
  for (const [topic, policy] of await fetchTopicConfig(admin, ordinary, POLICY)) {
    const next = changedValue(policy, resource, change);
    const check = POLICY_CHECKS.find(({ applies }) => next !== null && applies(policy.value ?? '', next));
    if (check !== undefined) checks.set(topic, check);
  }
  if (checks.size === 0) return [];
  // The registry's topic must be compacted, and has its own check.
  for (const topic of await registryTopics(admin, [...checks.keys()], registryTopic)) checks.delete(topic);
  const affected = await topicsWithRecords(admin, [...checks.keys()]);
  return POLICY_CHECKS.flatMap((check) => {
    const topics = affected.filter((topic) => checks.get(topic) === check);
    if (topics.length === 0) return [];
    return { code: 'CLEANUP_POLICY', message: check.explain(formatTopics(topics)), isBlocking: true };
  });
}

/** A partition without a leader counts as having records. */
async function topicsWithRecords(admin: Admin, names: readonly string[]): Promise<string[]> {
  if (names.length === 0) return [];
  const topics = await describeAffectedTopics(admin, names);
  const offline = topics.filter(({ partitions }) => partitions.some(({ leader }) => leader < 0));
  const online = [...new Set(topics).difference(new Set(offline))].flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition }) => ({ topic, partition })),
  );
  const list = async (timestampMs: number): Promise<number[]> => {
    const queries = online.map((partition) => ({ ...partition, timestampMs }));
    return queries.length === 0 ? [] : (await admin.listOffsets(queries)).map(({ offset }) => offset);
  };
  const [starts, ends] = [await list(OffsetSpec.EARLIEST), await list(OffsetSpec.LATEST)];
  const filled = online.filter((_, i) => starts[i] !== ends[i]).map(({ topic }) => topic);
  return [...new Set([...offline.map(({ name }) => name), ...filled])];
}
