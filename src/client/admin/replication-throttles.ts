import { partitionKey } from '../../base/partition-key.ts';
import type { Admin } from './admin.ts';
import { ClientError } from '../client-error.ts';
import {
  alterConfigsPerResource,
  ConfigOperation,
  type ConfigResource,
  describeConfigs,
  ResourceType,
} from './configs.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import { listOngoingReassignments } from './reassignments.ts';
import {
  formatThrottledReplicas,
  type ReplicaMove,
  THROTTLED_RATE_CONFIGS,
  THROTTLED_REPLICAS_CONFIGS,
} from '../../placement/throttle-configs.ts';

/**
 * Returns the sources and destinations of both ongoing and planned reassignments.
 * @param planned the partitions to be reassigned, with their target replicas.
 * @throws ClientError
 */
export async function listReplicaMoves(
  admin: Admin,
  planned: readonly (TopicPartition & { readonly replicas: readonly number[] })[],
): Promise<ReplicaMove[]> {
  const moves = new Map<string, ReplicaMove>();
  for (const { topic, partition, replicas, adding, removing } of await listOngoingReassignments(admin)) {
    const from = [...replicas.filter((id) => !adding.includes(id)), ...removing];
    moves.set(partitionKey(topic, partition), { topic, partition, from, to: adding });
  }
  const topics = await admin.describeTopics([...new Set(planned.map(({ topic }) => topic))]);
  const currentReplicas = new Map(
    topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partition, replicas }): [string, readonly number[]] => [
        partitionKey(name, partition),
        replicas,
      ]),
    ),
  );
  for (const { topic, partition, replicas } of planned) {
    const key = partitionKey(topic, partition);
    const from = moves.get(key)?.from ?? currentReplicas.get(key) ?? [];
    moves.set(key, { topic, partition, from, to: replicas.filter((id) => !from.includes(id)) });
  }
  return [...moves.values()].filter(({ to }) => to.length > 0);
}

/** A config that a throttled reassignment sets. */
export interface ThrottleConfig {
  readonly resource: ConfigResource;
  readonly name: string;
  /** The value set on the resource before the reassignment, or null if there was none. */
  readonly original: string | null;
  /**
   * Every value that `planThrottle` has chosen for this config, newest first. A lagging broker may still
   * report an older one.
   */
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
  moves: readonly ReplicaMove[],
  bytesPerSecond: number,
  earlier: readonly ThrottleConfig[],
): Promise<{ readonly changed: ThrottleConfig[]; readonly unchanged: ThrottleConfig[] }> {
  const involved = new Set(moves.flatMap(({ from, to }) => [...from, ...to]));
  const brokers = (await runningBrokers(admin)).filter(({ name }) => involved.has(Number(name)));
  const desired = [
    ...[...Map.groupBy(moves, ({ topic }) => topic)].flatMap(([topic, topicMoves]) => {
      const resource = { type: ResourceType.TOPIC, name: topic };
      return [
        { resource, name: THROTTLED_REPLICAS_CONFIGS[0], value: formatThrottledReplicas(topicMoves, 'from') },
        { resource, name: THROTTLED_REPLICAS_CONFIGS[1], value: formatThrottledReplicas(topicMoves, 'to') },
      ];
    }),
    ...brokers.flatMap((resource) =>
      THROTTLED_RATE_CONFIGS.map((name) => ({ resource, name, value: String(bytesPerSecond) })),
    ),
  ];
  const current = await describeOverrides(admin, resourcesOf(desired));
  const remaining = new Map(earlier.map((config) => [keyOf(config), config]));
  const changed = desired.map(({ resource, name, value }) => {
    const key = keyOf({ resource, name });
    const currentValue = current.get(key) ?? null;
    const previous = remaining.get(key);
    remaining.delete(key);
    // If the current value is one that an earlier call set, keep the original value recorded by that call.
    return previous !== undefined && currentValue !== null && previous.values.includes(currentValue)
      ? { ...previous, values: [...new Set([value, ...previous.values])] }
      : { resource, name, original: currentValue, values: [value] };
  });
  return { changed, unchanged: [...remaining.values()] };
}

/**
 * Sets each config to its newest value.
 * @throws ClientError
 */
export async function applyThrottle(admin: Admin, configs: readonly ThrottleConfig[]): Promise<void> {
  await setConfigs(admin, configs, ({ values }) => values[0] ?? null);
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
  const current = await describeOverrides(admin, reachable);
  const toRevert = configs.filter((config) => {
    const currentValue = current.get(keyOf(config));
    // Also revert if the original value is reported, because a lagging broker may not show the throttle yet.
    return (
      currentValue === config.original ||
      (typeof currentValue === 'string' && config.values.includes(currentValue))
    );
  });
  await setConfigs(admin, toRevert, ({ original }) => original);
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
  const topics = await filterThrottled(admin, all);
  const brokers = await throttledBrokers(admin);
  const configs = [...topics, ...brokers].flatMap((resource) =>
    throttleConfigNames(resource).map((name) => ({ resource, name })),
  );
  if (!options.validateOnly) await setConfigs(admin, configs, () => null);
  return { topics: topics.map(({ name }) => name), brokers: brokers.map(({ name }) => Number(name)) };
}

/**
 * Returns the running brokers that have a per-broker throttle rate.
 * @throws ClientError
 */
export async function throttledBrokers(admin: Admin): Promise<ConfigResource[]> {
  return await filterThrottled(admin, await runningBrokers(admin));
}

type ConfigKey = Pick<ThrottleConfig, 'resource' | 'name'>;

async function filterThrottled(
  admin: Admin,
  resources: readonly ConfigResource[],
): Promise<ConfigResource[]> {
  const values = await describeOverrides(admin, resources);
  return resources.filter((resource) =>
    throttleConfigNames(resource).some((name) => typeof values.get(keyOf({ resource, name })) === 'string'),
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
async function describeOverrides(
  admin: Admin,
  resources: readonly ConfigResource[],
): Promise<Map<string, string | null>> {
  const byTarget = Map.groupBy(resources, ({ type, name }) => (type === ResourceType.BROKER ? name : 'any'));
  const responses = [...byTarget].map(async ([target, group]) => {
    try {
      return await describeConfigs(
        admin,
        group,
        target === 'any' ? THROTTLED_REPLICAS_CONFIGS : THROTTLED_RATE_CONFIGS,
      );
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
      values.set(keyOf({ resource, name }), source === OVERRIDE_SOURCE[resource.type] ? value : null);
  return values;
}

/** By resource type, the DescribeConfigs source code of a value set directly on the resource. */
const OVERRIDE_SOURCE: Readonly<Record<number, number>> = {
  [ResourceType.TOPIC]: 1,
  [ResourceType.BROKER]: 2,
};

/** Sets each config to the result of `valueOf`, or deletes it if that is null. */
async function setConfigs<Config extends ConfigKey>(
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
  for (const { error } of await alterConfigsPerResource(admin, resources)) if (error !== null) throw error;
}

function throttleConfigNames({ type }: ConfigResource): readonly string[] {
  return type === ResourceType.TOPIC ? THROTTLED_REPLICAS_CONFIGS : THROTTLED_RATE_CONFIGS;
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
