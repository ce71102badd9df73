import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { pluralize } from '../../base/units.ts';
import { describeConfigs, ResourceType } from '../../client/admin/configs.ts';
import { listOngoingReassignments } from '../../client/admin/reassignments.ts';
import { registryTopics } from '../../client/admin/safety/registry-topic.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import {
  findViolations,
  formatRule,
  inputsOf,
  type PolicyRule,
  type Violation,
} from '../../config/policy/policy-rules.ts';
import type { TopicPolicy } from '../../config/policy/topic-policies.ts';
import { topicConfigs } from '../../config/tables/topic.ts';
import { isTopicConfig, type TopicConfigName } from '../../config/topic-config.ts';
import { hasFixedSettings } from '../../metadata/topics/internal-topics.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import { type Session, withSession } from '../session.ts';
import { visibleTopics } from '../topics/matching.ts';
import { warnAboutVoters } from './enforcement.ts';
import { fetchPolicyConfigs, selectPolicies } from './stored-policies.ts';

type Configs = ReadonlyMap<string, string | null>;

const MAX_TOPICS_PER_REQUEST = 500;

/** Implements `odradek policies check`. */
export async function checkPolicies(names: readonly string[], flags: ConnectionFlags): Promise<void> {
  await withSession(flags, async (session) => {
    const policies = selectPolicies(await fetchPolicyConfigs(session), names);
    await warnAboutVoters(session);
    for (const problem of policies.flatMap(({ problems }) => problems))
      session.fail(new BrokerError('POLICY_INVALID', problem));
    const exempt = await registryTopics(session.admin, null, undefined);
    const topics = (await matchingTopics(session, policies)).filter(
      ({ name }) => !hasFixedSettings(name) && !exempt.includes(name),
    );
    const properties = new Set(
      policies.flatMap(({ rules }) => rules).flatMap(({ property }) => inputsOf(property)),
    );
    const moves = properties.has('replication.factor') ? await listOngoingReassignments(session.admin) : [];
    const targets = new Map(moves.map((move) => [partitionKey(move.topic, move.partition), move.replicas]));
    const configs = await fetchConfigs(session, topics, [...properties].filter(isTopicConfig));
    const rows = topics.flatMap((topic) => {
      const rules = policies.flatMap((policy) => (policy.matches(topic.name) ? policy.rules : []));
      return violationsOf(topic, rules, configs.get(topic.name) ?? [], targets).map(({ rule, value }) => ({
        topic: topic.name,
        policy: rule.policy,
        rule: formatRule(rule),
        value,
      }));
    });
    if (session.json) session.out(JSON.stringify(rows, null, 2));
    else if (rows.length > 0) {
      const cells = rows.map(({ topic, policy, rule, value }) => [topic, policy, rule, value]);
      for (const line of formatTable(['TOPIC', 'POLICY', 'RULE', 'VALUE'], cells)) session.out(line);
    } else if (!session.hasFailed())
      session.out(`No violations in ${pluralize(topics.length, 'matching topic')}.`);
    if (rows.length > 0)
      session.fail(new BrokerError('POLICY_VIOLATED', `found ${pluralize(rows.length, 'violation')}`));
  });
}

/** Returns the topics that any of the policies applies to, in name order. */
export async function matchingTopics(
  { admin }: Session,
  policies: readonly TopicPolicy[],
): Promise<TopicInfo[]> {
  return visibleTopics(await admin.describeTopics(null), true).filter(({ name }) =>
    policies.some(
      ({ matches, protectsFromDeletion }) =>
        matches(name) && (protectsFromDeletion || !hasFixedSettings(name)),
    ),
  );
}

/** @param targets the target replicas of the partitions that are being reassigned, by `partitionKey` */
function violationsOf(
  { name, partitions }: TopicInfo,
  rules: readonly PolicyRule[],
  configs: readonly Configs[],
  targets: ReadonlyMap<string, readonly number[]>,
): Violation[] {
  const factors = new Set(
    partitions.map(
      ({ partition, replicas }) => (targets.get(partitionKey(name, partition)) ?? replicas).length,
    ),
  );
  const variants: Configs[] = [
    new Map([['name', name]]).set('partitions', String(partitions.length)),
    ...configs,
    ...[...factors].map((factor) => new Map([['replication.factor', String(factor)]])),
  ];
  return rules.flatMap((rule) => {
    const violations = variants.flatMap((values) =>
      findViolations([rule], (property) => values.get(property) ?? null),
    );
    return [...new Set(violations.map(({ value }) => value))].map((value) => ({ rule, value }));
  });
}

/** Returns the effective configs of each topic under each distinct set of broker defaults. */
async function fetchConfigs(
  session: Session,
  topics: readonly TopicInfo[],
  names: readonly TopicConfigName[],
): Promise<Map<string, Configs[]>> {
  const byTopic = new Map<string, Configs[]>(topics.map(({ name }) => [name, []]));
  if (names.length === 0) return byTopic;
  const resources = topics.map(({ name }) => ({ type: ResourceType.TOPIC, name }));
  for (const brokerId of await brokersWithDistinctDefaults(session, names))
    for (let start = 0; start < resources.length; start += MAX_TOPICS_PER_REQUEST) {
      const batch = resources.slice(start, start + MAX_TOPICS_PER_REQUEST);
      for (const { name, configs, error } of await describeConfigs(session.admin, batch, names, brokerId)) {
        if (error?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
          session.note(`Warning: Skipped the configs of ${name}, which is unknown to broker ${brokerId}.`);
        else if (error !== null) session.fail(error);
        byTopic.get(name)?.push(new Map(configs.map((config) => [config.name, config.value])));
      }
    }
  return byTopic;
}

async function brokersWithDistinctDefaults(
  { admin }: Session,
  names: readonly TopicConfigName[],
): Promise<number[]> {
  const defaults = names.flatMap((name): readonly string[] => topicConfigs[name].serverDefaults);
  const brokers = admin.knownBrokers.map(({ nodeId }) => ({
    type: ResourceType.BROKER,
    name: String(nodeId),
  }));
  const distinct = new Map<string, number>();
  for (const { name: id, configs, error } of await describeConfigs(admin, brokers, defaults)) {
    if (error !== null) throw error;
    const values = new Map(configs.map(({ name, value }) => [name, value]));
    distinct.set(JSON.stringify(defaults.map((name) => values.get(name))), Number(id));
  }
  return [...distinct.values()];
}
