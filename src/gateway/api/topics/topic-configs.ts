import { ErrorCode } from '../../../base/errors.ts';
import {
  alterConfigs,
  ConfigOperation,
  type DescribedConfig,
  describeConfigs,
  ResourceType,
} from '../../../client/admin/configs.ts';
import { DESCRIBE_CONFIGS } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import { ConfigSource } from '../../../config/dynamic/config-synonyms.ts';
import type { ConfigDefinition } from '../../../config/definition.ts';
import { topicConfigs } from '../../../config/tables/topic.ts';
import type { Caller } from '../../auth/caller.ts';
import { ApiError, kafkaError } from '../../http/api-error.ts';
import type { ConfigChanges, ConfigDefinitions, TopicConfig } from './model.ts';
import { checkAnySucceeded, createBestEffortAdmin } from './partial-results.ts';
import { waitForBrokers } from './propagation.ts';

const DEFINITIONS: ReadonlyMap<string, ConfigDefinition> = new Map(Object.entries(topicConfigs));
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

export async function describeTopicConfigs({ admin }: Caller, topic: string): Promise<TopicConfig[]> {
  const results = await describeConfigs(admin, [{ type: ResourceType.TOPIC, name: topic }]);
  checkAnySucceeded(results);
  return results
    .flatMap(({ configs }) => configs.map(toTopicConfig))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export async function alterTopicConfigs(
  caller: Caller,
  topic: string,
  { set = {}, unset = [] }: ConfigChanges,
): Promise<void> {
  const changes = [
    ...Object.entries(set).map(([name, value]) => ({ name, operation: ConfigOperation.SET, value })),
    ...unset.map((name) => ({ name, operation: ConfigOperation.DELETE, value: null })),
  ];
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

export function toTopicConfig(config: DescribedConfig): TopicConfig {
  const { name, value, source, isSensitive, isReadOnly } = config;
  return {
    name,
    value: isSensitive ? null : value,
    source: SOURCES[source] ?? 'unknown',
    defaultValue: isSensitive ? null : inheritedValue(config),
    isSensitive,
    isReadOnly,
    documentation: DEFINITIONS.get(name)?.doc ?? null,
  };
}

/** A broker's synonym can have a different unit, as `log.retention.hours` has for `retention.ms`. */
function inheritedValue({ name, value, source, synonyms }: DescribedConfig): string | null {
  if (source !== ConfigSource.TOPIC) return value;
  const synonym = synonyms.find((entry) => entry.source !== ConfigSource.TOPIC && entry.value !== null);
  if (synonym === undefined) return DEFINITIONS.get(name)?.defaultText ?? null;
  const unitMs = synonym.name.endsWith('.hours')
    ? 3_600_000
    : synonym.name.endsWith('.minutes')
      ? 60_000
      : null;
  return unitMs === null ? synonym.value : String(Math.max(-1, Number(synonym.value) * unitMs));
}
