/** Defines `kafka-configs`. */
import type { Command } from 'commander';
import { assert } from '../../base/assert.ts';
import { BrokerError } from '../../base/broker-error.ts';
import {
  alterConfigs,
  type ConfigChange,
  type ConfigResource,
  type DescribedConfig,
  describeConfigs,
  formatResource,
  ResourceType,
} from '../../client/admin/configs.ts';
import { ConfigSource } from '../../config/dynamic/config-synonyms.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import {
  checkBrokersExist,
  listAllResources,
  LOGGER_SOURCE,
  parseResourceType,
} from '../configs/resources.ts';
import { type Session, withSession } from '../session.ts';
import { checkScriptRisks } from '../topics/risks.ts';
import { alterClientConfigs, describeClientConfigs } from './client-configs.ts';
import {
  type ConfigOptions,
  type Entity,
  ENTITY_TYPES,
  parseChanges,
  parseEntities,
} from './config-options.ts';
import { type ToolFlags, toolWithActions } from './tool.ts';

interface ConfigsFlags extends ToolFlags, ConfigOptions {
  readonly all?: boolean;
}

const ENTITY_OPTIONS = ['--entity-type <type>...', '--entity-name <name>...', '--entity-default'];

const SOURCE_NAMES: Readonly<Record<number, string>> = {
  [ConfigSource.TOPIC]: 'DYNAMIC_TOPIC_CONFIG',
  [ConfigSource.DYNAMIC_BROKER]: 'DYNAMIC_BROKER_CONFIG',
  [ConfigSource.DYNAMIC_DEFAULT_BROKER]: 'DYNAMIC_DEFAULT_BROKER_CONFIG',
  [ConfigSource.STATIC_BROKER]: 'STATIC_BROKER_CONFIG',
  [ConfigSource.DEFAULT]: 'DEFAULT_CONFIG',
  [LOGGER_SOURCE]: 'DYNAMIC_BROKER_LOGGER_CONFIG',
  [ConfigSource.CLIENT_METRICS]: 'DYNAMIC_CLIENT_METRICS_CONFIG',
  [ConfigSource.GROUP]: 'DYNAMIC_GROUP_CONFIG',
};

/** The source of the configs that are set on a resource itself, by resource type. */
const OWN_SOURCES: Readonly<Record<number, number>> = {
  [ResourceType.TOPIC]: ConfigSource.TOPIC,
  [ResourceType.BROKER]: ConfigSource.DYNAMIC_BROKER,
  [ResourceType.BROKER_LOGGER]: LOGGER_SOURCE,
  [ResourceType.CLIENT_METRICS]: ConfigSource.CLIENT_METRICS,
  [ResourceType.GROUP]: ConfigSource.GROUP,
};

export function configsTool(): Command {
  const tool = toolWithActions<ConfigsFlags>({
    '--describe': { optional: [...ENTITY_OPTIONS, '--all'], run: describe },
    '--alter': {
      optional: [
        ...ENTITY_OPTIONS,
        '--add-config <configs>',
        '--add-config-file <file>',
        '--delete-config <names>...',
      ],
      run: alter,
    },
  });
  // Types and names pair up by position, so `--entity-default` takes a place among the names.
  const append = (key: 'entityName' | 'shorthands', value: unknown): void => {
    tool.setOptionValue(key, [...(tool.opts<ConfigsFlags>()[key] ?? []), value]);
  };
  tool.on('option:entity-default', () => append('entityName', null));
  for (const [type, { shorthand, hasDefault }] of Object.entries(ENTITY_TYPES)) {
    const select = (name: string | null = null): void => append('shorthands', { type, name });
    tool.option(`--${shorthand} <name>`).on(`option:${shorthand}`, select);
    if (hasDefault) tool.option(`--${shorthand}-defaults`).on(`option:${shorthand}-defaults`, select);
  }
  return tool;
}

function alter(flags: ConfigsFlags, connection: ConnectionFlags): Promise<void> {
  const entities = parseEntities(flags);
  if (entities.some(({ name }) => name === undefined))
    throw new UsageError('--alter requires --entity-name or --entity-default');
  const changes = parseChanges(flags);
  const [entity] = entities;
  return withSession(connection, async (session) => {
    if (entity.hasQuotas) await alterClientConfigs(session, entities, changes);
    else {
      const resources = await findResources(session, entity);
      for (const resource of resources) await checkDeletedConfigsAreSet(session, resource, changes);
      await checkScriptRisks(
        session,
        resources.map((resource) => ({ kind: 'alter-configs', resource, changes })),
        'odradek configs alter',
      );
      const results = await alterConfigs(session.admin, resources, changes);
      for (const { error } of results) if (error !== null) throw error;
    }
    session.out(
      entity.name === null
        ? `Completed updating default config for ${entity.type} in the cluster.`
        : `Completed updating config for ${singular(entity)} ${entity.name}.`,
    );
  });
}

/** The broker ignores the deletion of a config that is not set, which would hide a misspelled name. */
async function checkDeletedConfigsAreSet(
  { admin }: Session,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
): Promise<void> {
  const deleted = changes.filter(({ value }) => value === null).map(({ name }) => name);
  if (deleted.length === 0) return;
  const [described] = await describeConfigs(admin, [resource]);
  if (described?.error) throw described.error;
  const own = described?.configs.filter((config) => isSetOn(resource, config)).map(({ name }) => name) ?? [];
  const missing = deleted.filter((name) => !own.includes(name));
  if (missing.length > 0)
    throw new BrokerError(
      'NO_MATCH',
      `cannot delete ${missing.join(', ')}: not set on ${formatResource(resource)}`,
    );
}

function isSetOn({ type, name }: ConfigResource, { source }: DescribedConfig): boolean {
  return name === '' || source === OWN_SOURCES[type];
}

function describe(flags: ConfigsFlags, connection: ConnectionFlags): Promise<void> {
  const entities = parseEntities(flags);
  const [entity] = entities;
  if (entity.hasQuotas) return withSession(connection, (session) => describeClientConfigs(session, entities));
  return withSession(connection, async (session) => {
    const resources = await findResources(session, entity);
    for (const { type, name, configs, error } of await describeConfigs(session.admin, resources)) {
      if (error !== null) throw error;
      session.out(
        name === ''
          ? `Default configs for ${entity.type} in the cluster are:`
          : `${flags.all === true ? 'All' : 'Dynamic'} configs for ${singular(entity)} ${name} are:`,
      );
      const shown = configs.filter((config) => flags.all === true || isSetOn({ type, name }, config));
      for (const config of shown.sort((a, b) => (a.name < b.name ? -1 : 1)))
        session.out(formatConfig(config));
    }
  });
}

async function findResources(session: Session, { kind, name }: Entity): Promise<ConfigResource[]> {
  const type = parseResourceType(kind);
  assert(type !== null, 'quota entities are not config resources');
  if (name === undefined) return await listAllResources(session, type, { includeInternal: true });
  const resources = [{ type, name: name ?? '' }];
  await checkBrokersExist(session, resources);
  return resources;
}

function formatConfig({ name, value, isSensitive, synonyms }: DescribedConfig): string {
  const sources = synonyms.map(
    (synonym) => `${SOURCE_NAMES[synonym.source]}:${synonym.name}=${synonym.value}`,
  );
  return `  ${name}=${value} sensitive=${isSensitive} synonyms={${sources.join(', ')}}`;
}

function singular({ type }: Entity): string {
  return type.slice(0, -1);
}
