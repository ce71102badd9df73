/** Enforces topic policies (ADR 72). Each check returns the error for the client, or null. */
import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { RawConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import { isPolicyConfig } from '../../config/policy/policy-configs.ts';
import {
  findViolations,
  formatRule,
  inputsOf,
  type PolicyRule,
  type TopicProperty,
  type TopicValues,
  type Violation,
} from '../../config/policy/policy-rules.ts';
import {
  DELETION_PROTECTION,
  policyUpdateProblem,
  type TopicPolicy,
} from '../../config/policy/topic-policies.ts';
import { topicConfigs } from '../../config/tables/topic.ts';
import { isTopicConfig, topicConfigValue, type TopicOverrides } from '../../config/topic-config.ts';
import type { ConfigAlteration } from '../../metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { hasFixedSettings } from '../../metadata/topics/internal-topics.ts';
import type { ConfigContext } from './config-context.ts';
import { type ApiError, apiError } from '../controller-request.ts';
import { type Assignment, targetReplicas } from '../partitions/reassignment.ts';

const { BROKER, TOPIC } = ConfigResourceType;
const MAX_REPORTED_VIOLATIONS = 5;
const TOPICS_PER_STEP = 16;
const UNCLEAN_ELECTIONS = 'unclean.leader.election.enable';
const NO_CONFIGS: RawConfigs = new Map<string, string>();
/** The broker configs that topics inherit. */
const TOPIC_DEFAULTS: ReadonlySet<string> = new Set(
  Object.values(topicConfigs).flatMap(({ serverDefaults }): readonly string[] => serverDefaults),
);

export function checkCreationPolicy(
  context: ConfigContext,
  topic: string,
  { partitionCount, replicationFactor }: Readonly<Record<'partitionCount' | 'replicationFactor', number>>,
  overrides: TopicOverrides,
): ApiError | null {
  const layout: Partial<Record<TopicProperty, string>> = {
    name: topic,
    partitions: String(partitionCount),
    'replication.factor': String(replicationFactor),
  };
  return checkOnBrokers(context, topic, (rules, broker) => {
    const configs = configValues(broker, overrides);
    return findViolations(rules, (property) => layout[property] ?? configs(property));
  });
}

export function checkPartitionCountPolicy(
  context: ConfigContext,
  topic: string,
  count: number,
): ApiError | null {
  const current = context.state.image.topics.byName(topic)?.partitionCount ?? count;
  // A decrease is invalid regardless of policies.
  return count > current ? checkCount(context, topic, 'partitions', [current, count]) : null;
}

/** @param replicas null for a cancellation, which is always allowed */
export function checkReassignmentPolicy(
  context: ConfigContext,
  topic: string,
  partition: Assignment,
  replicas: readonly number[] | null,
): ApiError | null {
  if (replicas === null) return null;
  return checkCount(context, topic, 'replication.factor', [
    targetReplicas(partition).length,
    replicas.length,
  ]);
}

export function checkDeletionPolicy(context: ConfigContext, topic: string): ApiError | null {
  const policy = policiesOf(context).find(
    ({ protectsFromDeletion, matches }) => protectsFromDeletion && matches(topic),
  );
  if (policy === undefined) return null;
  return apiError(
    ErrorCode.POLICY_VIOLATION,
    `Policy ${policy.name} has ${DELETION_PROTECTION}=true. To delete the topic, exclude it from the policy.`,
  );
}

/**
 * Checks a change of a topic's configs, of the defaults that topics inherit, or of the policies themselves.
 * @param next the resource's configs after the alteration
 */
export function* checkConfigPolicy(
  context: ConfigContext,
  { resourceType, resourceName, operations }: ConfigAlteration,
  next: RawConfigs,
): Steps<ApiError | null> {
  const current = context.state.image.configs.of(resourceType, resourceName);
  if (resourceType === TOPIC)
    return checkOnBrokers(context, resourceName, (rules, broker) =>
      findViolations(rules, configValues(broker, next), configValues(broker, current)),
    );
  if (resourceType !== BROKER) return null;
  const changed = operations.map(({ name }) => name).filter((name) => next.get(name) !== current.get(name));
  if (resourceName !== '' && changed.some((name) => isPolicyConfig(name) && next.get(name) !== undefined))
    return apiError(ErrorCode.INVALID_CONFIG, 'Topic policies can be set only as cluster-wide defaults.');
  const problem =
    resourceName === '' && changed.some(isPolicyConfig) ? policyUpdateProblem(current, next) : null;
  if (problem !== null) return apiError(ErrorCode.INVALID_CONFIG, problem);
  return changed.some((name) => TOPIC_DEFAULTS.has(name))
    ? yield* checkDefaults(context, resourceName, next)
    : null;
}

function* checkDefaults(
  context: ConfigContext,
  brokerName: string,
  next: RawConfigs,
): Steps<ApiError | null> {
  const { configRules, state } = context;
  const cluster = state.image.configs.of(BROKER, '');
  if (brokerName !== '') {
    const before = configRules.brokerConfigWith(cluster, state.image.configs.of(BROKER, brokerName));
    return yield* checkInheritors(
      context,
      policiesOf(context),
      before,
      configRules.brokerConfigWith(cluster, next),
    );
  }
  for (const overrides of distinctBrokerOverrides(context)) {
    const before = configRules.brokerConfigWith(cluster, overrides);
    const after = configRules.brokerConfigWith(next, overrides);
    const error = yield* checkInheritors(context, configRules.policies(next), before, after);
    if (error !== null) return error;
  }
  return null;
}

/** Finds a topic that would inherit a violation. Topics are scanned only if a bounded default changes. */
function* checkInheritors(
  context: ConfigContext,
  policies: readonly TopicPolicy[],
  before: BrokerConfig,
  after: BrokerConfig,
): Steps<ApiError | null> {
  const [oldDefaults, newDefaults] = [configValues(before, NO_CONFIGS), configValues(after, NO_CONFIGS)];
  const isChanged = (input: TopicProperty): boolean => oldDefaults(input) !== newDefaults(input);
  const properties = new Set(policies.flatMap(({ rules }) => rules).map(({ property }) => property));
  const inputs = [...properties]
    .map(inputsOf)
    .filter((names) => names.some(isChanged))
    .flat();
  const changed = inputs.filter(isChanged);
  if (changed.length === 0) return null;
  const { configs, topics } = context.state.image;
  // Topics that override the inputs alike violate the same policies.
  const violatedByOverrides = new Map<string, TopicPolicy[]>();
  let count = 0;
  for (const { name } of topics.all()) {
    if (++count % TOPICS_PER_STEP === 0) yield;
    const overrides = configs.of(TOPIC, name);
    if (changed.every((input) => overrides.has(input))) continue;
    const [next, previous] = [configValues(after, overrides), configValues(before, overrides)];
    const key = JSON.stringify(inputs.map((input) => overrides.get(input)));
    const violated =
      violatedByOverrides.get(key) ??
      policies.filter(({ rules }) => findViolations(rules, next, previous).length > 0);
    violatedByOverrides.set(key, violated);
    const violations = findViolations(rulesFor(context, name, violated), next, previous);
    if (violations.length > 0) return violationError(`${name}, which inherits this default,`, violations);
  }
  return null;
}

function checkCount(
  context: ConfigContext,
  topic: string,
  property: TopicProperty,
  [current, next]: readonly [number, number],
): ApiError | null {
  if (current === next) return null;
  const rules = rulesFor(context, topic).filter((rule) => rule.property === property);
  const violations = findViolations(
    rules,
    () => String(next),
    () => String(current),
  );
  return violations.length === 0 ? null : violationError(topic, violations);
}

/** Replicas can move to any broker, so a topic must comply under the defaults of each. */
function checkOnBrokers(
  context: ConfigContext,
  topic: string,
  check: (rules: readonly PolicyRule[], broker: BrokerConfig) => Violation[],
): ApiError | null {
  const rules = rulesFor(context, topic);
  if (rules.length === 0) return null;
  const cluster = context.state.image.configs.of(BROKER, '');
  for (const overrides of distinctBrokerOverrides(context)) {
    const violations = check(rules, context.configRules.brokerConfigWith(cluster, overrides));
    if (violations.length > 0) return violationError(topic, violations);
  }
  return null;
}

/** Returns the per-broker configs of one broker for each distinct set of topic defaults. */
function distinctBrokerOverrides({ state }: ConfigContext): RawConfigs[] {
  const distinct = new Map<string, RawConfigs>();
  for (const id of state.image.cluster.brokers.keys()) {
    const overrides = state.image.configs.of(BROKER, String(id));
    const defaults = overrides.size === 0 ? [] : [...overrides].filter(([name]) => TOPIC_DEFAULTS.has(name));
    distinct.set(defaults.join(), overrides);
  }
  const all = distinct.size === 0 ? [NO_CONFIGS] : [...distinct.values()];
  // Elections use the controller's own default. A dedicated controller's other defaults have no effect.
  for (const id of state.image.cluster.controllers.keys()) {
    const value = state.image.configs.of(BROKER, String(id)).get(UNCLEAN_ELECTIONS);
    if (all.some((overrides) => overrides.get(UNCLEAN_ELECTIONS) === value)) continue;
    const overrides = new Map(all[0]);
    if (value === undefined) overrides.delete(UNCLEAN_ELECTIONS);
    else overrides.set(UNCLEAN_ELECTIONS, value);
    all.push(overrides);
  }
  return all;
}

function policiesOf({ configRules, state }: ConfigContext): readonly TopicPolicy[] {
  return configRules.policies(state.image.configs.of(BROKER, ''));
}

/** Brokers and the schema registry depend on the settings of their topics, so those have no bounds. */
function rulesFor(
  context: ConfigContext,
  topic: string,
  policies: readonly TopicPolicy[] = policiesOf(context),
): PolicyRule[] {
  if (hasFixedSettings(topic) || context.configRules.isSchemasTopic(topic)) return [];
  return policies.filter(({ matches }) => matches(topic)).flatMap(({ rules }) => rules);
}

/** Parses each config once, however many rules bound it. */
function configValues(broker: BrokerConfig, overrides: TopicOverrides): TopicValues {
  const values: Partial<Record<TopicProperty, string | null>> = {};
  return (property) =>
    (values[property] ??= isTopicConfig(property)
      ? topicConfigValue(broker, overrides, property).text
      : null);
}

function violationError(subject: string, violations: readonly Violation[]): ApiError {
  const reasons = violations
    .slice(0, MAX_REPORTED_VIOLATIONS)
    .map(({ rule, value }) => `${formatRule(rule)} of policy ${rule.policy} (value: ${value || 'empty'})`);
  if (violations.length > reasons.length) reasons.push(`and ${violations.length - reasons.length} more`);
  return apiError(ErrorCode.POLICY_VIOLATION, `Topic ${subject} would violate ${reasons.join('; ')}.`);
}
