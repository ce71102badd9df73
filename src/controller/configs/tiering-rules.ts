/** Rejects config changes that tiered storage cannot honor, or that would make remote data unreachable. */
import { ErrorCode } from '../../base/errors.ts';
import { RETENTION_UNITS, retentionProblem } from '../../config/remote/retention-rules.ts';
import type { TopicConfigName, TopicConfigValue, TopicOverrides } from '../../config/topic-config.ts';
import { parseValue } from '../../config/values.ts';
import type { ConfigAlteration } from '../../metadata/configs/config-alterations.ts';
import {
  ConfigResourceType,
  type ConfigurationsImage,
  parseConfigResourceKey,
} from '../../metadata/configs/configurations-image.ts';
import { isInternalTopic, REMOTE_LOG_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { ConfigContext } from './config-context.ts';
import { type ApiError, apiError } from '../controller-request.ts';

const { BROKER, TOPIC } = ConfigResourceType;
const DEFAULT_POLICY = 'log.cleanup.policy';
const NO_COMPACTION = 'Tiered storage does not support compacted topics';

/** @param next the resource's configs after the alteration, each of which is valid in isolation */
export function validateTiering(
  context: ConfigContext,
  { resourceType, resourceName }: ConfigAlteration,
  next: ReadonlyMap<string, string>,
): ApiError | null {
  if (resourceType !== TOPIC && resourceType !== BROKER) return null;
  const problem = (resourceType === TOPIC ? topicChangeProblem : brokerChangeProblem)(
    context,
    resourceName,
    next,
  );
  return problem === null ? null : apiError(ErrorCode.INVALID_CONFIG, problem);
}

/** Whether this is `__remote_log_metadata`, and a topic depends on it to locate its remote segments. */
export function isRemoteMetadataInUse({ state }: ConfigContext, topic: string): boolean {
  return topic === REMOTE_LOG_METADATA_TOPIC && hasTopic(state.image.configs, isTiered);
}

function topicChangeProblem(context: ConfigContext, topic: string, next: TopicOverrides): string | null {
  const current = context.state.image.configs.of(TOPIC, topic);
  if (isTiered(next)) {
    const problem = tieredTopicProblem(context, topic, next);
    // A conflict that a change of the broker defaults has caused must not block unrelated updates.
    return isTiered(current) && problem === tieredTopicProblem(context, topic, current) ? null : problem;
  }
  if (isRemoteMetadataInUse(context, topic) && context.state.image.topics.byName(topic) !== undefined)
    return metadataTopicProblem(context, current, next);
  if (!isTiered(current) || isTrue(next.get('remote.log.delete.on.disable'))) return null;
  return (
    "Disabling remote.storage.enable deletes the topic's remote data, and requires " +
    'remote.log.delete.on.disable=true. To stop uploads and keep the data, set remote.log.copy.disable=true ' +
    'instead'
  );
}

function metadataTopicProblem(
  { configRules, state }: ConfigContext,
  current: TopicOverrides,
  next: TopicOverrides,
): string | null {
  const { configs } = state.image;
  const limit = (overrides: TopicOverrides, name: 'retention.ms' | 'retention.bytes'): number => {
    const value = Number(configRules.valueWith(configs, overrides, name));
    return value < 0 ? Infinity : value;
  };
  const retainsLonger = (other: TopicOverrides): boolean =>
    limit(other, 'retention.ms') > limit(next, 'retention.ms');
  const losesRecords =
    configRules.valueWith(configs, next, 'cleanup.policy').includes('compact') ||
    limit(next, 'retention.bytes') < limit(current, 'retention.bytes') ||
    (retainsLonger(current) && hasTopic(configs, (other) => isTiered(other) && retainsLonger(other)));
  return losesRecords
    ? `${REMOTE_LOG_METADATA_TOPIC} locates the remote segments, so it must not be compacted, limited in ` +
        'size, or retained for less time than a tiered topic'
    : null;
}

function tieredTopicProblem(
  { configRules, state }: ConfigContext,
  topic: string,
  overrides: TopicOverrides,
): string | null {
  const { cluster, configs } = state.image;
  const value = <K extends TopicConfigName>(name: K): TopicConfigValue<K> =>
    configRules.valueWith(configs, overrides, name);
  if (!configRules.isRemoteStorageEnabled)
    return (
      'remote.storage.enable requires tiered storage, which is disabled. Start the brokers with ' +
      '--remote-storage, and dedicated controllers with remote.log.storage.system.enable=true'
    );
  if (isInternalTopic(topic) || topic === REMOTE_LOG_METADATA_TOPIC)
    return `Tiered storage cannot be enabled for the internal topic ${topic}`;
  const compactsByDefault = (id: number): boolean =>
    compacts(
      configs.of(BROKER, String(id)).get(DEFAULT_POLICY) ?? configs.of(BROKER, '').get(DEFAULT_POLICY),
    );
  if (
    value('cleanup.policy').includes('compact') ||
    (inheritsPolicy(overrides) && [...cluster.brokers.keys()].some(compactsByDefault))
  )
    return `${NO_COMPACTION}; set cleanup.policy=delete`;
  for (const unit of RETENTION_UNITS) {
    const total = value(`retention.${unit}`);
    const local = value(`local.retention.${unit}`);
    const problem = retentionProblem({
      prefix: '',
      unit,
      total,
      local,
      copyLag: value(`remote.copy.lag.${unit}`),
    });
    if (problem !== null) return problem;
    if (value('remote.log.copy.disable') && local !== -2 && local !== total)
      return `With remote.log.copy.disable=true, local.retention.${unit} must be -2 or equal retention.${unit}`;
  }
  return null;
}

function brokerChangeProblem(
  { configRules, state }: ConfigContext,
  broker: string,
  next: ReadonlyMap<string, string>,
): string | null {
  const { configs } = state.image;
  if (next.get(DEFAULT_POLICY) === configs.of(BROKER, broker).get(DEFAULT_POLICY)) return null;
  const clusterPolicy = broker === '' ? undefined : configs.of(BROKER, '').get(DEFAULT_POLICY);
  if (!compacts(next.get(DEFAULT_POLICY) ?? clusterPolicy ?? configRules.staticCleanupPolicy)) return null;
  return hasTopic(configs, (overrides) => isTiered(overrides) && inheritsPolicy(overrides))
    ? `${NO_COMPACTION}; set cleanup.policy=delete on every tiered topic before changing ${DEFAULT_POLICY}`
    : null;
}

function hasTopic(configs: ConfigurationsImage, matches: (overrides: TopicOverrides) => boolean): boolean {
  for (const [key, overrides] of configs.resources)
    if (matches(overrides) && parseConfigResourceKey(key).type === TOPIC) return true;
  return false;
}

function isTiered(overrides: TopicOverrides): boolean {
  return isTrue(overrides.get('remote.storage.enable'));
}

function inheritsPolicy(overrides: TopicOverrides): boolean {
  return overrides.get('cleanup.policy') === undefined;
}

function isTrue(text = ''): boolean {
  return parseValue('BOOLEAN', text)?.value === true;
}

function compacts(policy = ''): boolean {
  return policy.includes('compact');
}
