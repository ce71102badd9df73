/** Options for changing configs, shared by `configs alter` and `topics alter`. */
import type { Command } from 'commander';
import { ErrorCode } from '../../base/errors.ts';
import type { Admin } from '../../client/admin/admin.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  type ConfigChange,
  ConfigOperation,
  type ConfigResource,
  describeConfigs,
  formatResource,
  ResourceType,
} from '../../client/admin/configs.ts';
import { brokerConfigNames } from '../../config/tables/broker.ts';
import { clientMetricsConfigs } from '../../config/tables/client-metrics.ts';
import { dynamicGroupConfigs } from '../../config/tables/group.ts';
import { topicConfigs } from '../../config/tables/topic.ts';
import {
  collectValues,
  expandUnits,
  parseKeyValuePairs,
  UsageError,
  withForceOption,
} from '../command-options.ts';
import { withSuggestion } from '../output/suggestion.ts';

export interface ConfigChangeFlags {
  readonly config?: readonly string[];
  readonly deleteConfig?: readonly string[];
  readonly appendConfig?: readonly string[];
  readonly subtractConfig?: readonly string[];
  readonly dryRun?: boolean;
}

export function withConfigChangeOptions(command: Command): Command {
  return withForceOption(command)
    .option(
      '-c, --config <name=value>',
      'set a config, e.g. retention.ms=3600000 (repeatable)',
      collectValues,
    )
    .option(
      '-d, --delete-config <name>',
      'delete a config override, reverting to the default (repeatable)',
      collectValues,
    )
    .option('--append-config <name=value>', 'append a value to a list config (repeatable)', collectValues)
    .option('--subtract-config <name=value>', 'remove a value from a list config (repeatable)', collectValues)
    .option('--dry-run', 'validate the changes on the broker without applying them');
}

/**
 * Converts the options to config changes. The result may be empty.
 * @throws UsageError
 */
export function parseConfigChanges(flags: ConfigChangeFlags): ConfigChange[] {
  const parseChanges = (option: string, values: readonly string[] | undefined, operation: number) =>
    Object.entries(parseKeyValuePairs(option, values ?? [])).map(([name, value]) => ({
      name,
      operation,
      value: expandUnits(name, value),
    }));
  const deleted = (flags.deleteConfig ?? [])
    .flatMap((text) => text.split(','))
    .map((name) => name.trim())
    .map((name) => ({ name, operation: ConfigOperation.DELETE, value: null }));
  const changes = [
    ...parseChanges('--config', flags.config, ConfigOperation.SET),
    ...deleted,
    ...parseChanges('--append-config', joinLists(flags.appendConfig), ConfigOperation.APPEND),
    ...parseChanges('--subtract-config', joinLists(flags.subtractConfig), ConfigOperation.SUBTRACT),
  ];
  const seen = new Set<string>();
  for (const { name } of changes) {
    if (seen.has(name))
      throw new UsageError(
        `config ${name} is specified more than once; each config can be changed only once per command`,
      );
    seen.add(name);
  }
  return changes;
}

/** Turns `a=x` and `a=y` into `a=x,y`. */
function joinLists(pairs: readonly string[] = []): string[] {
  const byName = Map.groupBy(pairs, (pair) => pair.slice(0, pair.indexOf('=') + 1).replaceAll(' ', ''));
  return [...byName].flatMap(([prefix, group]) =>
    prefix === ''
      ? group
      : `${prefix}${group.map((pair) => pair.slice(pair.indexOf('=') + 1).trim()).join(',')}`,
  );
}

/** Returns the config names that Apache Kafka 4.2 defines for a resource type. */
export function configNames(type: number): readonly string[] {
  if (type === ResourceType.TOPIC) return Object.keys(topicConfigs);
  if (type === ResourceType.GROUP) return Object.keys(dynamicGroupConfigs);
  if (type === ResourceType.CLIENT_METRICS) return Object.keys(clientMetricsConfigs);
  return type === ResourceType.BROKER ? [...brokerConfigNames()] : [];
}

/**
 * Adds a "did you mean" suggestion to an INVALID_CONFIG error caused by an unknown name. Other errors are
 * returned unchanged.
 */
export function withConfigSuggestion(
  error: ClientError,
  type: number,
  names: readonly string[],
): ClientError {
  if (error.errorCode !== ErrorCode.INVALID_CONFIG) return error;
  const known = configNames(type);
  const unknown = names.find((name) => !known.includes(name));
  return unknown === undefined ? error : withSuggestion(error, unknown, known);
}

/**
 * Rejects the deletion of an unknown config, which the broker would ignore and report as successful.
 * @throws ClientError
 */
export async function checkDeletedConfigsExist(
  admin: Admin,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
): Promise<void> {
  const names = changes
    .filter(({ operation }) => operation === ConfigOperation.DELETE)
    .map(({ name }) => name);
  // Listener and plugin configs are described only while they are set, so broker config names cannot be
  // checked.
  if (names.length === 0 || resource.type === ResourceType.BROKER) return;
  const [described] = await describeConfigs(admin, [resource], names);
  // If the resource cannot be described, leave it to the alter request to report the error.
  if (described === undefined || described.error !== null) return;
  const unknown = names.find((name) => !described.configs.some((config) => config.name === name));
  if (unknown === undefined) return;
  const message = `alter configs of ${formatResource(resource)}: unknown config ${unknown}`;
  const error = new ClientError('BROKER_ANSWER', message, { errorCode: ErrorCode.INVALID_CONFIG });
  throw withConfigSuggestion(error, resource.type, names);
}
