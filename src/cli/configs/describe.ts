import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  type DescribedConfig,
  describeConfigs,
  type ResourceConfigs,
  resourceText,
} from '../../client/configs.ts';
import { ConfigSource } from '../../config/config-synonyms.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { inSession, type Session } from '../session.ts';
import { withNearest, withNearestTopic } from '../suggestion.ts';
import { tableLines } from '../table.ts';
import { configNames } from './changes.ts';
import { describeQuotas } from './quotas.ts';
import { allResources, checkBrokers, resourcesOf, sourceText, typeOf } from './resources.ts';

export interface DescribeFlags extends ConnectionFlags {
  readonly config?: readonly string[];
  readonly all?: boolean;
}

/** Implements `odradek configs describe`. */
export async function describe(kind: string, names: readonly string[], flags: DescribeFlags): Promise<void> {
  const type = typeOf(kind);
  if (type === null) {
    await describeQuotas(names, flags);
    return;
  }
  const named = resourcesOf(type, names);
  const keys = flags.config?.flatMap((text) => text.split(',')) ?? null;
  await inSession(flags, async (session) => {
    await checkBrokers(session, named);
    const resources = named.length > 0 ? named : await allResources(session, type);
    const described = resources.length === 0 ? [] : await describeConfigs(session.admin, resources, keys);
    const known = described.filter(({ error }) => error === null);
    for (const { name, error } of described)
      if (error !== null) session.fail(await withNearestTopic(session, error, name));
    const names = new Set(known.flatMap(({ configs }) => configs.map(({ name }) => name)));
    if (known.length > 0)
      for (const key of keys ?? []) if (!names.has(key)) session.fail(unknownConfig(key, type));
    const wanted = known.map((resource) => ({ ...resource, configs: shown(resource, flags) }));
    if (session.json) session.out(JSON.stringify(wanted.map(asJson), null, 2));
    else if (keys === null) print(session, wanted, named.length > 0);
    else printTold(session, wanted);
  });
}

function unknownConfig(name: string, type: number): ClientError {
  const text = `unknown config ${name}`;
  const error = new ClientError('BROKER_ANSWER', text, { errorCode: ErrorCode.INVALID_CONFIG });
  return withNearest(error, name, configNames(type));
}

/** Omits configs that have their default value unless `--all` or `--config` is set. */
function shown({ configs }: ResourceConfigs, flags: DescribeFlags): DescribedConfig[] {
  const all = flags.all === true || flags.config !== undefined;
  return configs
    .filter(({ source }) => all || source !== ConfigSource.DEFAULT)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** @param hasExplicitNames if true, prints a note for each resource that has no overrides */
function print(session: Session, resources: readonly ResourceConfigs[], named: boolean): void {
  printTold(session, resources);
  const bare = resources.filter(({ configs }) => configs.length === 0);
  if (named)
    for (const one of bare)
      session.note(`No config overrides for ${resourceText(one)}. Use --all to show the defaults.`);
  else if (bare.length === resources.length)
    session.note('No config overrides found. Use --all to show the defaults.');
}

function printTold(session: Session, resources: readonly ResourceConfigs[]): void {
  for (const [i, resource] of resources.filter(({ configs }) => configs.length > 0).entries()) {
    if (i > 0) session.out('');
    session.out(resourceText(resource));
    for (const line of configLines(resource.configs)) session.out(`  ${line}`);
  }
}

function configLines(configs: readonly DescribedConfig[]): string[] {
  const rows = configs.map((config) => [
    config.name,
    valueText(config),
    sourceText(config.source),
    overridden(config),
  ]);
  return tableLines(['CONFIG', 'VALUE', 'SET BY', 'INSTEAD OF'], rows);
}

function valueText({ value, isSensitive }: DescribedConfig): string {
  return isSensitive ? '(hidden)' : (value ?? '');
}

/** Formats the value that this config overrides, with its source and, if different, its name. */
function overridden({ name, source, isSensitive, synonyms }: DescribedConfig): string {
  const next = synonyms.find((synonym) => synonym.source !== source);
  if (next === undefined || isSensitive || !next.value) return '';
  const setting = next.name === name ? next.value : `${next.name}=${next.value}`;
  return `${setting} (${sourceText(next.source)})`;
}

function asJson({ type, name, configs }: ResourceConfigs) {
  return {
    resource: resourceText({ type, name }),
    name,
    configs: configs.map(({ source, synonyms, ...config }) => ({
      ...config,
      source: sourceText(source),
      synonyms: synonyms.map((synonym) => ({ ...synonym, source: sourceText(synonym.source) })),
    })),
  };
}
