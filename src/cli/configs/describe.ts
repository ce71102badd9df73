import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  type DescribedConfig,
  describeConfigs,
  type ResourceConfigs,
  formatResource,
} from '../../client/admin/configs.ts';
import { ConfigSource } from '../../config/dynamic/config-synonyms.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { withSession, type Session } from '../session.ts';
import { withSuggestion, withTopicSuggestion } from '../output/suggestion.ts';
import { formatTable } from '../output/table.ts';
import { configNames } from './changes.ts';
import { describeQuotas } from './quotas.ts';
import {
  listAllResources,
  checkBrokersExist,
  parseConfigResources,
  formatConfigSource,
  parseResourceType,
} from './resources.ts';

export interface DescribeConfigsFlags extends ConnectionFlags {
  readonly config?: readonly string[];
  readonly all?: boolean;
}

/** Implements `odradek configs describe`. */
export async function runDescribeConfigs(
  kind: string,
  names: readonly string[],
  flags: DescribeConfigsFlags,
): Promise<void> {
  const type = parseResourceType(kind);
  // The `client` kind refers to quotas, which have a separate API.
  if (type === null) {
    await describeQuotas(names, flags);
    return;
  }
  const requested = parseConfigResources(type, names);
  const keys = flags.config?.flatMap((text) => text.split(',')) ?? null;
  await withSession(flags, async (session) => {
    await checkBrokersExist(session, requested);
    const resources = requested.length > 0 ? requested : await listAllResources(session, type);
    const described = resources.length === 0 ? [] : await describeConfigs(session.admin, resources, keys);
    const successful = described.filter(({ error }) => error === null);
    for (const { name, error } of described)
      if (error !== null) session.fail(await withTopicSuggestion(session, error, name));
    const names = new Set(successful.flatMap(({ configs }) => configs.map(({ name }) => name)));
    if (successful.length > 0)
      for (const key of keys ?? []) if (!names.has(key)) session.fail(unknownConfigError(key, type));
    const selected = successful.map((resource) => ({ ...resource, configs: selectConfigs(resource, flags) }));
    if (session.json) session.out(JSON.stringify(selected.map(toJson), null, 2));
    else if (keys === null) printWithNotes(session, selected, requested.length > 0);
    else printConfigs(session, selected);
  });
}

function unknownConfigError(name: string, type: number): ClientError {
  const text = `unknown config ${name}`;
  const error = new ClientError('BROKER_ANSWER', text, { errorCode: ErrorCode.INVALID_CONFIG });
  return withSuggestion(error, name, configNames(type));
}

/** Omits configs that have their default value unless `--all` or `--config` is set. */
function selectConfigs({ configs }: ResourceConfigs, flags: DescribeConfigsFlags): DescribedConfig[] {
  const all = flags.all === true || flags.config !== undefined;
  return configs
    .filter(({ source }) => all || source !== ConfigSource.DEFAULT)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Prints the configs, and a note if none of the resources has overrides.
 * @param hasExplicitNames if true, prints a note for each resource without overrides instead
 */
function printWithNotes(
  session: Session,
  resources: readonly ResourceConfigs[],
  hasExplicitNames: boolean,
): void {
  printConfigs(session, resources);
  const withoutOverrides = resources.filter(({ configs }) => configs.length === 0);
  if (hasExplicitNames)
    for (const resource of withoutOverrides)
      session.note(`No config overrides for ${formatResource(resource)}. Use --all to show the defaults.`);
  else if (withoutOverrides.length === resources.length)
    session.note('No config overrides found. Use --all to show the defaults.');
}

function printConfigs(session: Session, resources: readonly ResourceConfigs[]): void {
  for (const [i, resource] of resources.filter(({ configs }) => configs.length > 0).entries()) {
    if (i > 0) session.out('');
    session.out(formatResource(resource));
    for (const line of formatConfigTable(resource.configs)) session.out(`  ${line}`);
  }
}

function formatConfigTable(configs: readonly DescribedConfig[]): string[] {
  const rows = configs.map((config) => [
    config.name,
    formatValue(config),
    formatConfigSource(config.source),
    formatOverriddenValue(config),
  ]);
  return formatTable(['CONFIG', 'VALUE', 'SET BY', 'INSTEAD OF'], rows);
}

function formatValue({ value, isSensitive }: DescribedConfig): string {
  return isSensitive ? '(hidden)' : (value ?? '');
}

/** Formats the value that this config overrides, with its source and, if different, its name. */
function formatOverriddenValue({ name, source, isSensitive, synonyms }: DescribedConfig): string {
  // Synonyms are listed in order of precedence.
  const overridden = synonyms.find((synonym) => synonym.source !== source);
  if (overridden === undefined || isSensitive || !overridden.value) return '';
  const setting = overridden.name === name ? overridden.value : `${overridden.name}=${overridden.value}`;
  return `${setting} (${formatConfigSource(overridden.source)})`;
}

function toJson({ type, name, configs }: ResourceConfigs) {
  return {
    resource: formatResource({ type, name }),
    name,
    configs: configs.map(({ source, synonyms, ...config }) => ({
      ...config,
      source: formatConfigSource(source),
      synonyms: synonyms.map((synonym) => ({ ...synonym, source: formatConfigSource(synonym.source) })),
    })),
  };
}
