import type { BrokerDescription } from '../../client/admin/cluster-description.ts';
import type { BrokerLocation } from '../../client/machines.ts';
import type { BrokerAddress } from '../../client/metadata-cache.ts';
import {
  isSilent,
  leaderTimeMs,
  parseEndpoint,
  type QuorumDescription,
  type QuorumReplica,
} from '../../client/admin/quorum-admin.ts';
import type { ControllerEndpointMap } from './controllers.ts';

export interface NodeDescription extends BrokerLocation {
  /** Empty for a node that replicates metadata but is not registered as a broker or controller. */
  readonly roles: readonly ('broker' | 'controller')[];
  /**
   * The client-facing host, or the controller listener's host for a dedicated controller. Null if unknown.
   */
  readonly host: string | null;
  readonly port: number | null;
  readonly rack: string | null;
  /**
   * `fenced`: the controller has fenced the broker. `silent`: a node that is not a known broker has stopped
   * fetching metadata. Null if unknown.
   */
  readonly state: 'active' | 'fenced' | 'silent' | null;
}

/** The sources that node descriptions are merged from. */
export interface NodeSources {
  readonly brokers: readonly BrokerDescription[];
  readonly controllers: ControllerEndpointMap;
  readonly quorum: QuorumDescription | null;
}

/** Returns one description per node, sorted by node ID. */
export function mergeNodeDescriptions({ brokers, controllers, quorum }: NodeSources): NodeDescription[] {
  const brokersById = new Map(brokers.map((broker) => [broker.nodeId, broker]));
  const replicas = new Map((quorum?.replicas ?? []).map((replica) => [replica.nodeId, replica]));
  const ids = new Set([...brokersById.keys(), ...controllers.keys(), ...replicas.keys()]);
  return [...ids]
    .sort((a, b) => a - b)
    .map((nodeId) => {
      const broker = brokersById.get(nodeId);
      const replica = replicas.get(nodeId);
      const isController = controllers.has(nodeId) || (replica !== undefined && replica.role !== 'observer');
      const address: Partial<BrokerAddress> =
        broker ?? controllers.get(nodeId)?.[0] ?? parseEndpoint(replica?.endpoints[0] ?? '') ?? {};
      return {
        nodeId,
        roles: [...(broker ? (['broker'] as const) : []), ...(isController ? (['controller'] as const) : [])],
        host: address.host ?? null,
        port: address.port ?? null,
        rack: broker?.rack ?? null,
        machineId: broker?.machineId,
        workerIndex: broker?.workerIndex,
        state: nodeState(broker, replica, quorum),
      };
    });
}

function nodeState(
  broker: BrokerDescription | undefined,
  replica: QuorumReplica | undefined,
  quorum: QuorumDescription | null,
): NodeDescription['state'] {
  if (broker?.isFenced) return 'fenced';
  // Without an active controller, a dead broker is never fenced.
  if (quorum === null) return null;
  if (broker !== undefined) return 'active';
  if (replica === undefined || leaderTimeMs(quorum) === null) return null;
  return isSilent(replica, quorum) ? 'silent' : 'active';
}
