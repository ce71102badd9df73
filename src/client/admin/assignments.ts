/** Reads the replica assignments of a cluster and the reassignments in progress. */
import { partitionKey, partitionKeyOf } from '../../base/partition-key.ts';
import { listOngoingReassignments, type OngoingReassignment } from './reassignments.ts';
import { compareTopicPartitions, type TopicPartition } from '../consumer-protocol.ts';
import type { PartitionState } from '../../placement/placement.ts';
import type { Admin } from './admin.ts';

/** Some partitions, or null for all. */
export type Selection = readonly TopicPartition[] | null;

export interface Assignment extends PartitionState {
  readonly hasLeader: boolean;
}

export async function selectedReassignments(
  admin: Admin,
  selected: Selection,
): Promise<readonly OngoingReassignment[]> {
  return select(await listOngoingReassignments(admin), selected);
}

/** Returns each partition's replicas, using the target replicas if a reassignment is in progress. */
export async function fetchAssignments(admin: Admin, selected: Selection): Promise<Assignment[]> {
  const ongoing = new Map(
    (await listOngoingReassignments(admin)).map((entry) => [partitionKeyOf(entry), entry]),
  );
  const topics = await admin.describeTopics(selected && [...new Set(selected.map(({ topic }) => topic))]);
  const assignments = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition, replicas, isr, leader }) => {
      const reassignment = ongoing.get(partitionKey(topic, partition));
      const adding = reassignment?.adding.filter((id) => !isr.includes(id)) ?? [];
      return {
        topic,
        partition,
        replicas: reassignment?.replicas ?? replicas,
        adding,
        hasLeader: leader >= 0,
      };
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
