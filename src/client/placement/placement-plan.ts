/**
 * Plans the placement of replicas and preferred leaders. The goals, in order of priority:
 *
 * 1. Replicas are only on eligible brokers that have the disk space for them, and on separate machines.
 * 2. The replicas of a partition are spread evenly across racks.
 * 3. Each topic's replica and leader counts differ by at most one between brokers.
 * 4. So do the replica totals over all topics. The leader totals are close, but can differ by more.
 * 5. Replicas stay on their machine.
 * 6. Few replicas are copied, and the smallest ones first. This is greedy, so it is not always optimal.
 */
import { Balancer } from './balancer.ts';
import { Distribution } from './distribution.ts';
import type { Draft, PartitionPlacement, PartitionState, PlacementGoal } from './placement.ts';
import { ReplicaPlacer } from './replica-placer.ts';

/**
 * Returns the new replica assignment of each partition that changes, in input order.
 * @throws BrokerError `REFUSED` if no broker has the disk space for a required replica
 */
export function planPlacement(
  partitions: readonly PartitionState[],
  goal: PlacementGoal,
): PartitionPlacement[] {
  const drafts = partitions.map(
    (before): Draft => ({
      before,
      topic: before.topic,
      sizeBytes: before.sizeBytes ?? 0,
      replicas: [...before.replicas],
    }),
  );
  // Moving a partition that is being reassigned would discard what has been copied so far.
  const isReassigning = ({ before }: Draft): number => Number((before.adding?.length ?? 0) > 0);
  const cheapestFirst = drafts.toSorted(
    (a, b) => isReassigning(a) - isReassigning(b) || a.sizeBytes - b.sizeBytes,
  );
  new ReplicaPlacer(cheapestFirst, goal).place(goal.replicationFactor);
  balanceLeaders(
    drafts,
    goal.brokers.map(({ id }) => id),
  );
  return drafts
    .filter(({ before, replicas }) => before.replicas.join() !== replicas.join())
    .map(({ before: { topic, partition }, replicas }) => ({ topic, partition, replicas }));
}

/** Evens out preferred leadership by reordering each partition's replicas. */
function balanceLeaders(drafts: readonly Draft[], brokers: readonly number[]): void {
  const leaders = new Distribution<Draft>();
  const isNewLeader = ({ before }: Draft, id: number): boolean => before.replicas[0] !== id;
  const track = (draft: Draft, id: number): void => leaders.add(draft, id, isNewLeader(draft, id));
  for (const draft of drafts) track(draft, draft.replicas[0] as number);
  new Balancer(leaders, brokers, {
    isAllowed: ({ replicas }, _from, to) => replicas.includes(to),
    isFree: isNewLeader,
    apply({ partition: draft, from, to }) {
      draft.replicas[draft.replicas.indexOf(to)] = from;
      draft.replicas[0] = to;
      leaders.remove(draft, from);
      track(draft, to);
    },
  }).run();
}
