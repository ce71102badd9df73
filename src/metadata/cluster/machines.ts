/** Queries about the machines of the registered brokers (ADR 64). */
import type { BrokerRegistration } from './broker-registration.ts';
import type { ClusterImage } from './cluster-image.ts';
import type { WorkerIdentity } from './worker-identity.ts';

export function machineOf(cluster: ClusterImage, brokerId: number): number {
  return cluster.broker(brokerId)?.machineId ?? brokerId;
}

/** Counts the machines that have a registered broker. */
export function machineCount({ brokers }: ClusterImage): number {
  return new Set(Array.from(brokers.values(), ({ machineId }) => machineId)).size;
}

/**
 * Whether the worker is down and its node has since restarted without it. Comparing the epochs excludes a new
 * worker that registers before worker 0 has reported the higher count.
 */
export function isRemovedWorker(cluster: ClusterImage, broker: BrokerRegistration): boolean {
  if (!broker.fenced || broker.workerIndex === 0) return false;
  const first = cluster.broker(broker.machineId);
  return first !== undefined && broker.workerIndex >= first.workerCount && broker.epoch < first.epoch;
}

/** Describes the other node or worker that owns `nodeId`, running or not. Returns null if there is none. */
export function conflictingOwner(
  cluster: ClusterImage,
  nodeId: number,
  { machineId, workerIndex }: WorkerIdentity,
  voterIds: readonly number[],
): string | null {
  const owner = cluster.broker(nodeId);
  if (owner !== undefined) {
    if (owner.machineId === machineId && owner.workerIndex === workerIndex) return null;
    return owner.workerIndex === 0
      ? 'another broker'
      : `worker ${owner.workerIndex} of node ${owner.machineId}`;
  }
  if (workerIndex === 0) return null;
  return cluster.controllers.has(nodeId) || voterIds.includes(nodeId) ? 'a controller' : null;
}
