import { BrokerError } from '../../base/broker-error.ts';
import { finishSteps } from '../../base/steps.ts';
import { planPlacement } from '../../placement/placement-plan.ts';
import type { PartitionPlacement, PartitionState, PlacementGoal } from '../../placement/placement.ts';

/**
 * Returns the new replica assignment of each partition that changes, in input order.
 * @throws BrokerError `REFUSED` if no broker can host a required replica
 */
export function planReassignments(
  partitions: readonly PartitionState[],
  goal: PlacementGoal,
): PartitionPlacement[] {
  const { moves, unplaced } = finishSteps(planPlacement(partitions, goal));
  const [first] = unplaced;
  if (first === undefined)
    return moves.map(({ topic, partition, replicas }) => ({ topic, partition, replicas }));
  const { topic, partition, sizeBytes } = first.partition;
  throw new BrokerError(
    'REFUSED',
    first.cause === 'machines'
      ? `no other machine can host a replica of ${topic}:${partition}; add a broker`
      : `no broker has enough free disk space for another replica of ${topic}:${partition} (${sizeBytes} bytes); ` +
          'free some space or add a broker',
  );
}
