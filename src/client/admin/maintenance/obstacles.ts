/** Decides whether a node is safe to stop, and whether it is back in sync. */
import { pluralize } from '../../../base/units.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import { formatSomePartitions } from '../../format-partitions.ts';
import { byPartition, type HostedPartition, type NodeSnapshot } from './node-snapshot.ts';

export interface Obstacle {
  readonly code:
    | 'no_spare_replica'
    | 'no_spare_voter'
    | 'not_in_maintenance'
    | 'queued'
    | 'leader'
    | 'min_isr'
    | 'quorum'
    | 'not_running'
    | 'out_of_sync'
    | 'check_failed'
    | 'interrupted';
  readonly message: string;
}

export interface MaintenanceNode {
  readonly nodeId: number;
  /** Its workers. Empty for a dedicated controller. */
  readonly brokerIds: readonly number[];
}

/** Returns what becomes unavailable without the node, however healthy the other nodes are. */
export function permanentObstacles(
  { nodeId, brokerIds }: MaintenanceNode,
  { partitions, voters }: NodeSnapshot,
): Obstacle[] {
  const obstacles = partitionObstacle(
    'no_spare_replica',
    'would be offline or reject acks=all writes, with no replica beyond min.insync.replicas',
    partitions.filter((partition) =>
      statesOf(partition, brokerIds).some(
        ({ replicas }) => countExcept(replicas, brokerIds) < partition.minIsr,
      ),
    ),
  );
  if (voters.includes(nodeId) && voters.length <= majorityOf(voters))
    obstacles.push({
      code: 'no_spare_voter',
      message: `a quorum of ${pluralize(voters.length, 'voter')} has no majority without node ${nodeId}`,
    });
  return obstacles;
}

/** Where there is no spare replica or voter, all the others must be in sync, to limit the outage. */
export function replicationObstacles(
  { nodeId, brokerIds }: MaintenanceNode,
  { partitions, voters, caughtUp, unresponsive, changing }: NodeSnapshot,
): Obstacle[] {
  const atRisk = partitions.filter((partition) =>
    statesOf(partition, brokerIds).some(
      ({ replicas, isr }) =>
        countExcept(isr, brokerIds) < Math.min(partition.minIsr, countExcept(replicas, brokerIds)),
    ),
  );
  const lagging = new Set(
    atRisk.flatMap(({ replicas, isr }) =>
      replicas.filter((id) => !isr.includes(id) && !brokerIds.includes(id)),
    ),
  );
  const obstacles = partitionObstacle(
    'min_isr',
    `would be below min.insync.replicas (out of sync or unreachable: broker ${[...lagging].join(', ')})`,
    atRisk,
  );
  const others = voters.filter((id) => id !== nodeId);
  const behind = others.filter((id) => !caughtUp.has(id));
  if (voters.includes(nodeId) && others.length - behind.length < Math.min(majorityOf(voters), others.length))
    obstacles.push({
      code: 'quorum',
      message: `the quorum would lose its majority (down or lagging: voter ${behind.join(', ')})`,
    });
  for (const id of brokerIds.filter((each) => unresponsive.includes(each)))
    obstacles.push({ code: 'check_failed', message: `broker ${id} is unreachable or has stale metadata` });
  return [...obstacles, ...changeObstacle(changing)];
}

export function leadershipObstacles(
  { nodeId, brokerIds }: MaintenanceNode,
  { partitions }: NodeSnapshot,
): Obstacle[] {
  const led = partitions.filter(
    ({ leaders, replicas }) =>
      leaders.some((id) => brokerIds.includes(id)) && countExcept(replicas, brokerIds) > 0,
  );
  return partitionObstacle('leader', `still led by node ${nodeId}`, led);
}

/**
 * Nodes that share a partition or the quorum take turns, even if there are replicas to spare. The first can
 * then rely on the later ones, since none of them has been reported safe.
 * @param queue the nodes in maintenance, in order of entry
 */
export function queueObstacles(
  { nodeId }: MaintenanceNode,
  { partitions, voters }: NodeSnapshot,
  queue: readonly MaintenanceNode[],
): Obstacle[] {
  const position = queue.findIndex((node) => node.nodeId === nodeId);
  const peers = new Set([
    ...partitions.flatMap(({ replicas, target }) => [...replicas, ...target]),
    ...(voters.includes(nodeId) ? voters : []),
  ]);
  return (position < 0 ? queue : queue.slice(0, position))
    .filter((node) => [node.nodeId, ...node.brokerIds].some((id) => peers.has(id)))
    .map((node) => ({ code: 'queued', message: `node ${node.nodeId} must leave maintenance first` }));
}

/** A replica cannot catch up without a leader, and one that is being added protects nothing yet. */
export function syncObstacles(
  { nodeId, brokerIds }: MaintenanceNode,
  { partitions, caughtUp, changing }: NodeSnapshot,
): Obstacle[] {
  if (!caughtUp.has(nodeId))
    return [{ code: 'not_running', message: `node ${nodeId} is down or has stale metadata` }];
  const lagging = partitions.filter((partition) => {
    const own = partition.replicas.filter((id) => brokerIds.includes(id));
    return partition.leaders.length > 0 && countExcept(own, [...partition.isr, ...partition.adding]) > 0;
  });
  return [
    ...partitionObstacle('out_of_sync', `not in sync on node ${nodeId}`, lagging),
    ...changeObstacle(changing),
  ];
}

function changeObstacle(changing: readonly TopicPartition[]): Obstacle[] {
  return partitionObstacle('check_failed', 'kept changing during the check', changing);
}

/** A reassignment can complete before the node stops, and remove the replicas that made that safe. */
function statesOf(
  { replicas, isr, target, adding }: HostedPartition,
  brokerIds: readonly number[],
): Pick<HostedPartition, 'replicas' | 'isr'>[] {
  const completed = { replicas: target, isr: target.filter((id) => isr.includes(id) || adding.includes(id)) };
  return [{ replicas, isr }, ...(target.some((id) => brokerIds.includes(id)) ? [completed] : [])];
}

function partitionObstacle(
  code: Obstacle['code'],
  problem: string,
  affected: readonly TopicPartition[],
): Obstacle[] {
  const partitions = [...byPartition(affected).values()];
  if (partitions.length === 0) return [];
  return [
    {
      code,
      message: `${pluralize(partitions.length, 'partition')} ${problem}: ${formatSomePartitions(partitions)}`,
    },
  ];
}

function countExcept(ids: readonly number[], excluded: readonly number[]): number {
  return ids.filter((id) => !excluded.includes(id)).length;
}

function majorityOf(voters: readonly number[]): number {
  return Math.floor(voters.length / 2) + 1;
}
