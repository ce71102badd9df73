/**
 * The replication factor of a topic whose request names none. Nodes cannot read each other's files, so their
 * registrations carry what the others need to know, as features that are never finalized.
 */
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { ClusterImage } from './cluster-image.ts';
import { machineCount } from './machines.ts';

/** The default of a cluster that has at least this many machines. */
export const CLUSTER_REPLICATION_FACTOR = 3;
/** The protocol's limit. The controller rejects it like any factor above the number of brokers. */
export const MAX_REPLICATION_FACTOR = 0x7fff;

/** Marks the registration of a broker whose operator has sized the offsets topic for three machines. */
export const EXPECTS_CLUSTER_MARKER = { name: 'odradek.expects.cluster', minLevel: 0, maxLevel: 0 } as const;

const SETTING = 'default.replication.factor';
const FACTOR_MARKER = `odradek.${SETTING}`;

export function automaticReplicationFactor(machines: number): number {
  return machines >= CLUSTER_REPLICATION_FACTOR ? CLUSTER_REPLICATION_FACTOR : 1;
}

export function expectsCluster(config: BrokerConfig): boolean {
  const name = 'offsets.topic.replication.factor';
  return config.isSet(name) && config.get(name) >= CLUSTER_REPLICATION_FACTOR;
}

/** The marker of a controller's registration. Its highest level is the factor in the file, or 0 if unset. */
export function replicationFactorMarker(config: BrokerConfig) {
  const configured = config.isSet(SETTING) ? config.get(SETTING) : 0;
  const maxLevel = Math.max(0, Math.min(configured, MAX_REPLICATION_FACTOR));
  return { name: FACTOR_MARKER, minLevel: 0, maxLevel };
}

/**
 * Returns the factor of a topic that is created through the node with this config. Any controller may become
 * the active one, so if they differ, this is the lowest.
 */
export function effectiveReplicationFactor(config: BrokerConfig, cluster: ClusterImage): number {
  if (config.isSet(SETTING)) return config.get(SETTING);
  const automatic = automaticReplicationFactor(machineCount(cluster));
  const factors = [...cluster.controllers.values()]
    .flatMap(({ features }) => features.filter(({ name }) => name === FACTOR_MARKER))
    .map(({ maxSupportedVersion }) => maxSupportedVersion || automatic);
  if (factors.length > 0) return Math.min(...factors);
  // Kafka's controllers do not tell, and their default is 1.
  return cluster.controllers.size === 0 ? automatic : 1;
}
