/**
 * The replication factor and minimum ISR of a cluster that configures neither. From three machines they are 3
 * and 2, so that the loss of one machine neither loses nor blocks a write. An existing topic never gets a
 * higher minimum ISR this way, because it might then reject writes during a restart or a reassignment.
 */
import { machineCount } from '../../metadata/cluster/machines.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { MIN_INSYNC_REPLICAS } from '../configs/config-rules.ts';
import type { ControllerContext } from '../controller-context.ts';

const REPLICATION_FACTOR = 3;
const MIN_ISR = 2;

interface TopicConfig {
  readonly name: string;
  readonly value: string | null;
}

export function defaultReplicationFactor(context: ControllerContext): number {
  const configured = context.configRules.staticReplicationFactor;
  return configured ?? (expectedMachineCount(context) >= REPLICATION_FACTOR ? REPLICATION_FACTOR : 1);
}

/** Raises the cluster's default when a cluster without topics gets its third machine. */
export function raiseDefaultMinIsr(context: ControllerContext, machineId: number): MetadataRecord[] {
  const { cluster, topics } = context.state.image;
  const isThirdMachine =
    machineCount(cluster) === REPLICATION_FACTOR - 1 &&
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
  if (replicationFactor < REPLICATION_FACTOR || configs.some(({ name }) => name === MIN_INSYNC_REPLICAS))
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
function expectedMachineCount({ configRules, nodeId, state, voterIds }: ControllerContext): number {
  const { cluster } = state.image;
  // Before metadata.version 3.7, no controller registers.
  if (!configRules.isBroker || !cluster.controllers.has(nodeId)) return machineCount(cluster);
  const awaited = voterIds().filter((id) => !cluster.controllers.has(id) && !cluster.brokers.has(id));
  return machineCount(cluster) + awaited.length;
}
