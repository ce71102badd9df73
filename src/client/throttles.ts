import type { Admin } from './admin.ts';
import { ClientError } from './client-error.ts';
import {
  alterEachConfigs,
  ConfigOperation,
  type ConfigResource,
  describeConfigs,
  ResourceType,
} from './configs.ts';
import type { TopicPartition } from './consumer-protocol.ts';
import { movesUnderWay } from './reassignments.ts';

const RATES = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'] as const;
const REPLICAS = [
  'leader.replication.throttled.replicas',
  'follower.replication.throttled.replicas',
] as const;
/** Maximum length of a config value. A longer replica list is replaced with `*`. */
const MAX_VALUE_LENGTH = 32_767;

/** A partition that a reassignment replicates to new brokers. */
export interface CopiedPartition extends TopicPartition {
  /** The source brokers. */
  readonly from: readonly number[];
  /** The destination brokers. */
  readonly to: readonly number[];
}

/**
 * Returns the sources and destinations of both ongoing and planned reassignments.
 * @param planned the partitions to be reassigned, with their target replicas.
 * @throws ClientError
 */
export async function copiesOf(
  admin: Admin,
  planned: readonly (TopicPartition & { readonly replicas: readonly number[] })[],
): Promise<CopiedPartition[]> {
  const copies = new Map<string, CopiedPartition>();
  for (const { topic, partition, replicas, adding, removing } of await movesUnderWay(admin)) {
    const from = [...replicas.filter((id) => !adding.includes(id)), ...removing];
    copies.set(`${topic}-${partition}`, { topic, partition, from, to: adding });
  }
  const topics = await admin.describeTopics([...new Set(planned.map(({ topic }) => topic))]);
  const present = new Map(
    topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partition, replicas }): [string, readonly number[]] => [
        `${name}-${partition}`,
        replicas,
      ]),
    ),
  );
  for (const { topic, partition, replicas } of planned) {
    const key = `${topic}-${partition}`;
    const from = copies.get(key)?.from ?? present.get(key) ?? [];
    copies.set(key, { topic, partition, from, to: replicas.filter((id) => !from.includes(id)) });
  }
  return [...copies.values()].filter(({ to }) => to.length > 0);
}

/** A config that a throttled reassignment sets. */
export interface ThrottleConfig {
  readonly resource: ConfigResource;
  readonly name: string;
  /** The value set on the resource before the reassignment, or null if there was none. */
  readonly original: string | null;
  /** Every value set since then, newest first. A lagging broker may still report an older one. */
  readonly values: readonly string[];
}

/**
 * Computes the configs that throttle these moves to `bytesPerSecond` in and out of each running broker
 * (KIP-73). Kafka's reassignment tool sets the same configs.
 * @param earlier configs that previous calls set and have not reverted. Those not affected by this call are
 * returned in `unchanged`.
 * @throws ClientError
 */
export async function planThrottle(
  admin: Admin,
  copies: readonly CopiedPartition[],
  bytesPerSecond: number,
  earlier: readonly ThrottleConfig[],
): Promise<{ readonly changed: ThrottleConfig[]; readonly unchanged: ThrottleConfig[] }> {
  const involved = new Set(copies.flatMap(({ from, to }) => [...from, ...to]));
  const brokers = (await runningBrokers(admin)).filter(({ name }) => involved.has(Number(name)));
  const wanted = [
    ...[...Map.groupBy(copies, ({ topic }) => topic)].flatMap(([topic, of]) => {
      const resource = { type: ResourceType.TOPIC, name: topic };
      return [
        { resource, name: REPLICAS[0], value: throttledList(of, 'from') },
        { resource, name: REPLICAS[1], value: throttledList(of, 'to') },
      ];
    }),
    ...brokers.flatMap((resource) =>
      RATES.map((name) => ({ resource, name, value: String(bytesPerSecond) })),
    ),
  ];
  const current = await ownValues(admin, resourcesOf(wanted));
  const rest = new Map(earlier.map((config) => [keyOf(config), config]));
  const changed = wanted.map(({ resource, name, value }) => {
    const key = keyOf({ resource, name });
    const found = current.get(key) ?? null;
    const before = rest.get(key);
    rest.delete(key);
    return before !== undefined && found !== null && before.values.includes(found)
      ? { ...before, values: [...new Set([value, ...before.values])] }
      : { resource, name, original: found, values: [value] };
  });
  return { changed, unchanged: [...rest.values()] };
}

/**
 * Sets each config to its newest value.
 * @throws ClientError
 */
export async function applyThrottle(admin: Admin, configs: readonly ThrottleConfig[]): Promise<void> {
  await assign(admin, configs, ({ values }) => values[0] ?? null);
}

/**
 * Formats a topic's `*.replication.throttled.replicas` value. Falls back to `*` if the list is too long,
 * which is safe because in-sync replicas are never throttled.
 */
export function throttledList(copies: readonly CopiedPartition[], side: 'from' | 'to'): string {
  const text = copies.flatMap((copy) => copy[side].map((id) => `${copy.partition}:${id}`)).join();
  return text.length <= MAX_VALUE_LENGTH ? text : '*';
}

/**
 * Restores the original values, except where an operator has since set a different one.
 * @returns the configs of unreachable brokers, which must be reverted later.
 * @throws ClientError
 */
export async function revertThrottle(
  admin: Admin,
  configs: readonly ThrottleConfig[],
): Promise<ThrottleConfig[]> {
  const running = new Set((await runningBrokers(admin)).map(({ name }) => name));
  const reachable = resourcesOf(configs).filter(
    ({ type, name }) => type === ResourceType.TOPIC || running.has(name),
  );
  const current = await ownValues(admin, reachable);
  const ours = configs.filter((config) => {
    const found = current.get(keyOf(config));
    // A lagging broker may not report the throttle yet.
    return found === config.original || (typeof found === 'string' && config.values.includes(found));
  });
  await assign(admin, ours, ({ original }) => original);
  return configs.filter(
    (config) => config.resource.type === ResourceType.BROKER && !current.has(keyOf(config)),
  );
}

/**
 * Deletes the throttle configs of all topics and running brokers.
 * @throws ClientError
 */
export async function removeAllThrottles(
  admin: Admin,
  options: { readonly validateOnly: boolean },
): Promise<{ readonly topics: string[]; readonly brokers: number[] }> {
  const all = (await admin.describeTopics(null)).map(({ name }) => ({ type: ResourceType.TOPIC, name }));
  const topics = await throttledAmong(admin, all);
  const brokers = await throttledBrokers(admin);
  const configs = [...topics, ...brokers].flatMap((resource) =>
    namesOf(resource).map((name) => ({ resource, name })),
  );
  if (!options.validateOnly) await assign(admin, configs, () => null);
  return { topics: topics.map(({ name }) => name), brokers: brokers.map(({ name }) => Number(name)) };
}

/**
 * Returns the running brokers that have a per-broker throttle rate.
 * @throws ClientError
 */
export async function throttledBrokers(admin: Admin): Promise<ConfigResource[]> {
  return await throttledAmong(admin, await runningBrokers(admin));
}

type ConfigKey = Pick<ThrottleConfig, 'resource' | 'name'>;

async function throttledAmong(admin: Admin, resources: readonly ConfigResource[]): Promise<ConfigResource[]> {
  const values = await ownValues(admin, resources);
  return resources.filter((resource) =>
    namesOf(resource).some((name) => typeof values.get(keyOf({ resource, name })) === 'string'),
  );
}

async function runningBrokers(admin: Admin): Promise<ConfigResource[]> {
  const { brokers } = await admin.describeCluster();
  return brokers.map(({ nodeId }) => ({ type: ResourceType.BROKER, name: String(nodeId) }));
}

/**
 * Returns the throttle configs set directly on each resource, keyed by `keyOf`, with null for unset ones.
 * Omits deleted topics and brokers that have just become unreachable.
 */
async function ownValues(
  admin: Admin,
  resources: readonly ConfigResource[],
): Promise<Map<string, string | null>> {
  const byTarget = Map.groupBy(resources, ({ type, name }) => (type === ResourceType.BROKER ? name : 'any'));
  const responses = [...byTarget].map(async ([target, group]) => {
    try {
      return await describeConfigs(admin, group, target === 'any' ? REPLICAS : RATES);
    } catch (error) {
      const isUnreachable =
        error instanceof ClientError && error.reason !== 'BROKER_ANSWER' && error.retriable;
      if (isUnreachable && target !== 'any') return [];
      throw error;
    }
  });
  const values = new Map<string, string | null>();
  for (const { configs, ...resource } of (await Promise.all(responses)).flat())
    for (const { name, value, source } of configs)
      values.set(keyOf({ resource, name }), source === OWN_SOURCE[resource.type] ? value : null);
  return values;
}

/** By resource type, the DescribeConfigs source code of a value set directly on the resource. */
const OWN_SOURCE: Readonly<Record<number, number>> = { [ResourceType.TOPIC]: 1, [ResourceType.BROKER]: 2 };

/** Sets each config to the result of `valueOf`, or deletes it if that is null. */
async function assign<Config extends ConfigKey>(
  admin: Admin,
  configs: readonly Config[],
  valueOf: (config: Config) => string | null,
): Promise<void> {
  const byResource = Map.groupBy(configs, ({ resource }) => resourceKey(resource));
  const resources = resourcesOf(configs).map((resource) => ({
    ...resource,
    changes: (byResource.get(resourceKey(resource)) ?? []).map((config) => {
      const value = valueOf(config);
      return {
        name: config.name,
        operation: value === null ? ConfigOperation.DELETE : ConfigOperation.SET,
        value,
      };
    }),
  }));
  for (const { error } of await alterEachConfigs(admin, resources)) if (error !== null) throw error;
}

function namesOf({ type }: ConfigResource): readonly string[] {
  return type === ResourceType.TOPIC ? REPLICAS : RATES;
}

function resourcesOf(configs: readonly ConfigKey[]): ConfigResource[] {
  return [...new Map(configs.map(({ resource }) => [resourceKey(resource), resource])).values()];
}

function resourceKey({ type, name }: ConfigResource): string {
  return `${type}/${name}`;
}

function keyOf({ resource, name }: ConfigKey): string {
  return `${resourceKey(resource)}/${name}`;
}
