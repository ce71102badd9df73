import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import { type ConfigResource, listConfigResources, ResourceType } from '../../client/admin/configs.ts';
import { ConfigSource } from '../../config/dynamic/config-synonyms.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { UsageError, parseInteger } from '../command-options.ts';
import type { Session } from '../session.ts';
import { visibleTopics } from '../topics/matching.ts';

/** Config resource types by CLI name. Plural forms are also accepted. */
const RESOURCE_TYPES: Readonly<Record<string, number>> = {
  topic: ResourceType.TOPIC,
  broker: ResourceType.BROKER,
  'broker-logger': ResourceType.BROKER_LOGGER,
  group: ResourceType.GROUP,
  'client-metrics': ResourceType.CLIENT_METRICS,
};

/** The kind that selects client quotas instead of a config resource. */
export const CLIENT_KIND = 'client';

/** All kinds, for help and completion. */
export const CONFIG_KINDS: readonly string[] = [...Object.keys(RESOURCE_TYPES), CLIENT_KIND];

/** Resource types whose name is a broker ID. */
const BROKER_RESOURCE_TYPES: readonly number[] = [ResourceType.BROKER, ResourceType.BROKER_LOGGER];

/**
 * Used in place of a broker ID to select the cluster-wide default, whose resource name is the empty string.
 */
const DEFAULT_BROKER_NAME = 'default';

/**
 * Returns the resource type for a kind, or null for client quotas.
 * @throws UsageError
 */
export function parseResourceType(kind: string): number | null {
  const name = CONFIG_KINDS.includes(kind) ? kind : kind.replace(/s$/, '');
  if (name === CLIENT_KIND) return null;
  const type = RESOURCE_TYPES[name];
  if (type !== undefined) return type;
  const nearest = nearestName(kind, CONFIG_KINDS);
  const suggestion = nearest === null ? '' : ` (did you mean ${nearest}?)`;
  throw new UsageError(
    `unknown resource type "${kind}"${suggestion}; expected one of ${CONFIG_KINDS.join(', ')}`,
  );
}

/**
 * Converts name arguments to distinct config resources.
 * @throws UsageError
 */
export function parseConfigResources(type: number, names: readonly string[]): ConfigResource[] {
  return [...new Set(names)].map((name) => {
    if (!BROKER_RESOURCE_TYPES.includes(type)) return { type, name };
    return {
      type,
      name:
        type === ResourceType.BROKER && name === DEFAULT_BROKER_NAME
          ? ''
          : String(parseInteger('broker', name)),
    };
  });
}

/**
 * Lists the resources of a type. For brokers, the cluster-wide default comes first.
 * @throws ClientError
 * @throws UsageError if the broker cannot list resources of this type
 */
export async function listAllResources(
  session: Session,
  type: number,
  { includeInternal = false } = {},
): Promise<ConfigResource[]> {
  const { admin } = session;
  const toResources = (names: readonly string[]) => names.map((name) => ({ type, name }));
  if (type === ResourceType.TOPIC)
    return toResources(
      visibleTopics(await admin.describeTopics(null), includeInternal).map(({ name }) => name),
    );
  if (type === ResourceType.BROKER) {
    const { brokers } = await admin.describeCluster();
    return toResources([
      '',
      ...brokers.map(({ nodeId }) => String(nodeId)).sort((a, b) => Number(a) - Number(b)),
    ]);
  }
  try {
    return toResources((await listConfigResources(admin, type)).sort());
  } catch (error) {
    if (!(error instanceof ClientError) || error.reason !== 'VERSION_UNSUPPORTED') throw error;
    throw new UsageError('this broker cannot list resources of this type; specify a resource name');
  }
}

/** @throws ClientError if a resource refers to a broker that is not among the cluster's live brokers */
export async function checkBrokersExist(
  session: Session,
  resources: readonly ConfigResource[],
): Promise<void> {
  const requested = resources.filter(({ type, name }) => BROKER_RESOURCE_TYPES.includes(type) && name !== '');
  if (requested.length === 0) return;
  const { brokers } = await session.admin.describeCluster();
  const ids = brokers.map(({ nodeId }) => String(nodeId));
  const missing = requested.find(({ name }) => !ids.includes(name));
  if (missing === undefined) return;
  const text = `broker ${missing.name} not found; available brokers: ${ids.join(', ')}`;
  throw new ClientError('BROKER_ANSWER', text, { errorCode: ErrorCode.BROKER_ID_NOT_REGISTERED });
}

/** Config source of a dynamic broker logger level. */
export const LOGGER_SOURCE = 6;

/** Display names of the DescribeConfigs config sources. */
const SOURCE_NAMES: Readonly<Record<number, string>> = {
  [ConfigSource.TOPIC]: 'topic',
  [ConfigSource.DYNAMIC_BROKER]: 'broker',
  [ConfigSource.DYNAMIC_DEFAULT_BROKER]: 'all brokers',
  [ConfigSource.STATIC_BROKER]: 'static',
  [ConfigSource.DEFAULT]: 'default',
  [LOGGER_SOURCE]: 'logger',
  [ConfigSource.CLIENT_METRICS]: 'client-metrics',
  [ConfigSource.GROUP]: 'group',
};

export function formatConfigSource(source: number): string {
  return SOURCE_NAMES[source] ?? `source ${source}`;
}
