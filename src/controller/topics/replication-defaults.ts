/**
 * The replication factor and minimum ISR of a cluster that configures neither. From three machines they are 3
 * and 2, so that the loss of one machine neither loses nor blocks a write. An existing topic never gets a
 * higher minimum ISR this way, because it might then reject writes during a restart or a reassignment.
 */
import { ErrorCode } from '../../base/errors.ts';
import {
  automaticReplicationFactor,
  CLUSTER_REPLICATION_FACTOR,
  EXPECTS_CLUSTER_MARKER,
} from '../../metadata/cluster/default-replication.ts';
import { machineCount } from '../../metadata/cluster/machines.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { hasMarker } from '../../metadata/features/supported-features.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { MIN_INSYNC_REPLICAS } from '../configs/config-rules.ts';
import type { ControllerContext } from '../controller-context.ts';
import { type ApiError, apiError } from '../controller-request.ts';

const MIN_ISR = 2;

interface TopicConfig {
  readonly name: string;
  readonly value: string | null;
}

/** Returns a retriable error while the machines for three replicas are expected but have not registered. */
export function defaultReplicationFactor(context: ControllerContext): number | ApiError {
  const configured = context.configRules.staticReplicationFactor;
  if (configured !== null) return configured;
  const machines = machineCount(context.state.image.cluster);
  if (machines >= CLUSTER_REPLICATION_FACTOR || !awaitsMachines(context))
    return automaticReplicationFactor(machines);
  return apiError(
    ErrorCode.LEADER_NOT_AVAILABLE,
    `Only ${machines} of ${CLUSTER_REPLICATION_FACTOR} expected machines have registered. Try again later, ` +
      'give the topic a replication factor, or set default.replication.factor.',
  );
}

/**
 * A dedicated controller cannot know how many brokers there will be. It waits for three, for a limited time,
 * if its quorum or a broker's offsets topic is configured to survive the loss of a machine.
 */
function awaitsMachines(context: ControllerContext): boolean {
  const { brokerWait, configRules, state, voterIds } = context;
  if (configRules.isBroker) return expectedMachineCount(context) >= CLUSTER_REPLICATION_FACTOR;
  return (
    !brokerWait.isOver &&
    (voterIds().length >= CLUSTER_REPLICATION_FACTOR ||
      [...state.image.cluster.brokers.values()].some((broker) => hasMarker(broker, EXPECTS_CLUSTER_MARKER)))
  );
}

/** Raises the cluster's default when a cluster without topics gets its third machine. */
export function raiseDefaultMinIsr(context: ControllerContext, machineId: number): MetadataRecord[] {
  const { cluster, topics } = context.state.image;
  const isThirdMachine =
    machineCount(cluster) === CLUSTER_REPLICATION_FACTOR - 1 &&
    ![...cluster.brokers.values()].some((broker) => broker.machineId === machineId);
  const minIsr = isThirdMachine && topics.size === 0 ? missingMinIsr(context) : null;
  if (minIsr === null) return [];
  const resource = { resourceType: ConfigResourceType.BROKER, resourceName: '' };
  return [metadataRecord('ConfigRecord', { ...resource, name: MIN_INSYNC_REPLICAS, value: String(minIsr) })];
}

/**
 * Returns the configs of a new topic. A cluster that had topics before its third machine, or that was
 * upgraded, still has a default of 1, so the topic needs a minimum ISR of its own.
 */
export function withDefaultMinIsr(
  context: ControllerContext,
  configs: readonly TopicConfig[],
  replicationFactor: number,
): readonly TopicConfig[] {
  if (
    replicationFactor < CLUSTER_REPLICATION_FACTOR ||
    configs.some(({ name }) => name === MIN_INSYNC_REPLICAS)
  )
    return configs;
  const minIsr = missingMinIsr(context);
  return minIsr === null ? configs : [...configs, { name: MIN_INSYNC_REPLICAS, value: String(minIsr) }];
}

/**
 * Returns the intended minimum ISR if the cluster has only the value 1 that it stored at bootstrap, which
 * overrides a file that has been edited since. Otherwise returns null.
 */
function missingMinIsr({ configRules, state }: ControllerContext): number | null {
  const { hasStaticMinInsyncReplicas, staticMinInsyncReplicas, isBroker } = configRules;
  const intended = hasStaticMinInsyncReplicas ? staticMinInsyncReplicas : MIN_ISR;
  const { configs, cluster } = state.image;
  const stored = (resource: string) =>
    configs.of(ConfigResourceType.BROKER, resource).get(MIN_INSYNC_REPLICAS);
  if (stored('') !== undefined) return stored('') === '1' && intended > 1 ? intended : null;
  // Without ELR, nothing is stored and each broker's own value applies. A dedicated controller knows none.
  if (hasStaticMinInsyncReplicas || !isBroker) return null;
  return [...cluster.brokers.keys()].every((id) => stored(String(id)) === undefined) ? intended : null;
}

/**
 * Fenced brokers count, so that an outage does not weaken the default. So do the voters of a new cluster that
 * have not started yet, which presumably have the same roles as this node.
 */
function expectedMachineCount({ nodeId, state, voterIds }: ControllerContext): number {
  const { cluster } = state.image;
  // Before metadata.version 3.7, no controller registers.
  if (!cluster.controllers.has(nodeId)) return machineCount(cluster);
  const awaited = voterIds().filter((id) => !cluster.controllers.has(id) && !cluster.brokers.has(id));
  return machineCount(cluster) + awaited.length;
}
