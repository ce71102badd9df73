/** Reads the replica assignments of a cluster and the reassignments in progress. */
import { partitionKey, partitionKeyOf } from '../../base/partition-key.ts';
import { listOngoingReassignments, type OngoingReassignment } from '../../client/admin/reassignments.ts';
import { compareTopicPartitions, type TopicPartition } from '../../client/consumer-protocol.ts';
import type { PartitionState } from '../../placement/placement.ts';
import type { Session } from '../session.ts';

/** Some partitions, or null for all. */
export type Selection = readonly TopicPartition[] | null;

export async function selectedReassignments(
  session: Session,
  selected: Selection,
): Promise<readonly OngoingReassignment[]> {
  return select(await listOngoingReassignments(session.admin), selected);
}

/** Returns each partition's replicas, using the target replicas if a reassignment is in progress. */
export async function fetchAssignments(session: Session, selected: Selection): Promise<PartitionState[]> {
  const ongoing = new Map(
    (await listOngoingReassignments(session.admin)).map((entry) => [partitionKeyOf(entry), entry]),
  );
  const topics = await session.admin.describeTopics(
    selected && [...new Set(selected.map(({ topic }) => topic))],
  );
  const assignments = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition, replicas, isr }) => {
      const reassignment = ongoing.get(partitionKey(topic, partition));
      const adding = reassignment?.adding.filter((id) => !isr.includes(id)) ?? [];
      return { topic, partition, replicas: reassignment?.replicas ?? replicas, adding };
    }),
  );
  return select(assignments, selected);
}

function select<Entry extends TopicPartition>(entries: readonly Entry[], selected: Selection): Entry[] {
  const keys = selected && new Set(selected.map(partitionKeyOf));
  return entries
    .filter((entry) => keys === null || keys.has(partitionKeyOf(entry)))
    .sort(compareTopicPartitions);
}
