import type { BrokerDescription } from '../../client/cluster-description.ts';
import type { BrokerAddress } from '../../client/metadata.ts';
import { parseEndpoint, type QuorumDescription, type QuorumReplica } from '../../client/quorum-admin.ts';
import type { Controllers } from './controllers.ts';

/**
 * Nodes fetch from the quorum leader every 500 ms. A node that has not fetched for this long is considered
 * down.
 */
const SILENCE_MS = 5_000;

export interface NodeDescription {
  readonly nodeId: number;
  /** Empty for a node that replicates metadata but is not registered as a broker or controller. */
  readonly roles: readonly ('broker' | 'controller')[];
  /**
   * The client-facing host, or the controller listener's host for a dedicated controller. Null if unknown.
   */
  readonly host: string | null;
  readonly port: number | null;
  readonly rack: string | null;
  /**
   * `fenced`: the controller has fenced the broker. `silent`: the node has stopped fetching metadata. Null if
   * unknown.
   */
  readonly state: 'active' | 'fenced' | 'silent' | null;
}

/** The sources that node descriptions are merged from. */
export interface KnownNodes {
  readonly brokers: readonly BrokerDescription[];
  readonly controllers: Controllers;
  readonly quorum: QuorumDescription | null;
}

/** Returns one description per node, sorted by node ID. */
export function nodesOf({ brokers, controllers, quorum }: KnownNodes): NodeDescription[] {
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
        state: stateOf(broker, replica, quorum),
      };
    });
}

function stateOf(
  broker: BrokerDescription | undefined,
  replica: QuorumReplica | undefined,
  quorum: QuorumDescription | null,
): NodeDescription['state'] {
  if (broker !== undefined) return broker.isFenced ? 'fenced' : 'active';
  if (replica === undefined || quorum === null || leaderTime(quorum) === null) return null;
  return isSilent(replica, quorum) ? 'silent' : 'active';
}

/**
 * Whether the node has not fetched metadata recently, or at all from the current leader. Returns false if the
 * leader does not report fetch times.
 */
export function isSilent({ role, lastFetchMs }: QuorumReplica, quorum: QuorumDescription): boolean {
  const nowMs = leaderTime(quorum);
  if (role === 'leader' || nowMs === null) return false;
  return lastFetchMs === null || nowMs - lastFetchMs > SILENCE_MS;
}

/**
 * The leader's clock at the time of the response. The leader reports the current time as its own last fetch
 * time.
 */
function leaderTime({ replicas }: QuorumDescription): number | null {
  return replicas.find(({ role }) => role === 'leader')?.lastFetchMs ?? null;
}
