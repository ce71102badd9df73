import { ErrorCode } from '../../../base/errors.ts';
import {
  alterConfigs,
  type ConfigChange,
  ConfigOperation,
  describeConfigs,
  type DescribedConfig,
  ResourceType,
} from '../../../client/admin/configs.ts';
import { DESCRIBE_CONFIGS } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import { ConfigSource } from '../../../config/dynamic/config-synonyms.ts';
import { type TopicConfigDefinition, topicConfigs } from '../../../config/tables/topic.ts';
import type { Caller } from '../../auth/caller.ts';
import { ApiError, kafkaError } from '../../http/api-error.ts';
import type { ConfigChanges, ConfigDefinitions, TopicConfig } from './model.ts';
import { checkAnySucceeded, createBestEffortAdmin } from './partial-results.ts';
import { waitForBrokers } from '../propagation.ts';

type BrokerValues = ReadonlyMap<string, string | null>;

const DEFINITIONS: ReadonlyMap<string, TopicConfigDefinition> = new Map(Object.entries(topicConfigs));
const SOURCES: Readonly<Record<number, TopicConfig['source']>> = {
  [ConfigSource.TOPIC]: 'topic',
  [ConfigSource.DYNAMIC_BROKER]: 'dynamic-broker',
  [ConfigSource.DYNAMIC_DEFAULT_BROKER]: 'dynamic-cluster',
  [ConfigSource.STATIC_BROKER]: 'static-broker',
  [ConfigSource.DEFAULT]: 'default',
};

export function configDefinitions(): ConfigDefinitions {
  const documented = [...DEFINITIONS].filter(([, { internal }]) => !internal);
  return { configs: documented.map(([name, { doc }]) => ({ name, documentation: doc })) };
}

export async function describeTopicConfigs(caller: Caller, topic: string): Promise<TopicConfig[]> {
  const results = await describeConfigs(caller.admin, [{ type: ResourceType.TOPIC, name: topic }]);
  checkAnySucceeded(results);
  const configs = results.flatMap((result) => result.configs);
  const missing = configs.flatMap(({ name, source }) =>
    source === ConfigSource.TOPIC ? (DEFINITIONS.get(name)?.serverDefaults.slice(1) ?? []) : [],
  );
  const brokerValues = await fetchBrokerValues(caller, missing);
  return configs
    .map((config) => toTopicConfig(config, brokerValues))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Returns the values on one broker, or none if the caller may not describe its configs. */
async function fetchBrokerValues(caller: Caller, names: readonly string[]): Promise<BrokerValues> {
  if (names.length === 0) return new Map();
  const admin = caller.shared(createBestEffortAdmin);
  const broker = (await admin.metadata([])).brokers[0]?.nodeId ?? -1;
  const resources = [
    { resourceType: ResourceType.BROKER, resourceName: String(broker), configurationKeys: names },
  ];
  const response = await admin.send(broker, DESCRIBE_CONFIGS, () => ({ resources }));
  const configs = response instanceof ClientError ? [] : (response.results[0]?.configs ?? []);
  return new Map(configs.map(({ name, value }) => [name, value]));
}

export function toConfigChanges({ set = {}, unset = [] }: ConfigChanges): ConfigChange[] {
  return [
    ...Object.entries(set).map(([name, value]) => ({ name, operation: ConfigOperation.SET, value })),
    ...unset.map((name) => ({ name, operation: ConfigOperation.DELETE, value: null })),
  ];
}

export async function alterTopicConfigs(
  caller: Caller,
  topic: string,
  { set = {}, unset = [] }: ConfigChanges,
): Promise<void> {
  const changes = toConfigChanges({ set, unset });
  if (changes.length === 0) throw new ApiError(400, 'INVALID_REQUEST', 'No configs to set or unset');
  // The controller ignores the deletion of an unknown config, which would hide a typo.
  const before = new Map((await describeTopicConfigs(caller, topic)).map((config) => [config.name, config]));
  const unknown = unset.find((name) => !before.has(name));
  if (unknown !== undefined)
    throw kafkaError(ErrorCode.INVALID_CONFIG, `Unknown topic config name: ${unknown}`);
  checkAnySucceeded(await alterConfigs(caller.admin, [{ type: ResourceType.TOPIC, name: topic }], changes));
  const admin = caller.shared(createBestEffortAdmin);
  const configurationKeys = changes.map(({ name }) => name);
  const request = {
    resources: [{ resourceType: ResourceType.TOPIC, resourceName: topic, configurationKeys }],
  };
  await waitForBrokers(caller, async (broker) => {
    const response = await admin.send(broker, DESCRIBE_CONFIGS, () => request);
    if (response instanceof ClientError) return true;
    return (response.results[0]?.configs ?? []).every(({ name, value, configSource }) => {
      if (unset.includes(name)) return configSource !== ConfigSource.TOPIC;
      // Brokers normalize values, so any change of the value counts.
      const previous = before.get(name);
      const isChanged = previous?.source !== 'topic' || value !== previous.value;
      return configSource === ConfigSource.TOPIC && (isChanged || value === set[name]);
    });
  });
}

export function toTopicConfig(config: DescribedConfig, brokerValues: BrokerValues): TopicConfig {
  const { name, value, source, isSensitive, isReadOnly } = config;
  return {
    name,
    value: isSensitive ? null : value,
    source: SOURCES[source] ?? 'unknown',
    defaultValue: isSensitive ? null : inheritedValue(config, brokerValues),
    isSensitive,
    isReadOnly,
    documentation: DEFINITIONS.get(name)?.doc ?? null,
  };
}

/** A topic's synonyms omit broker configs in other units, such as `log.retention.hours`. */
function inheritedValue(
  { name, value, source, synonyms }: DescribedConfig,
  brokerValues: BrokerValues,
): string | null {
  if (source !== ConfigSource.TOPIC) return value;
  const definition = DEFINITIONS.get(name);
  const fallbacks = (definition?.serverDefaults.slice(1) ?? []).map((key) => ({
    name: key,
    value: brokerValues.get(key) ?? null,
  }));
  const inherited = [...synonyms.filter((entry) => entry.source !== ConfigSource.TOPIC), ...fallbacks].find(
    (entry) => entry.value !== null,
  );
  if (inherited === undefined) return fallbacks.length > 0 ? null : (definition?.defaultText ?? null);
  const unitMs = inherited.name.endsWith('.hours')
    ? 3_600_000
    : inherited.name.endsWith('.minutes')
      ? 60_000
      : null;
  return unitMs === null ? inherited.value : String(Math.max(-1, Number(inherited.value) * unitMs));
}
