/** Reads the replica assignments of a cluster and the reassignments in progress. */
import { partitionKey, partitionKeyOf } from '../../base/partition-key.ts';
import { listAssignments, listOngoingReassignments, type OngoingReassignment } from './reassignments.ts';
import { compareTopicPartitions, type TopicPartition } from '../consumer-protocol.ts';
import type { PartitionPlacement, PartitionState } from '../../placement/placement.ts';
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

/**
 * Returns each partition's replicas, using the target replicas if a reassignment is in progress.
 *
 * A broker's metadata lists both the old and the new replicas of a moving partition, even shortly after the
 * move, so the controller has the last word. Kafka and earlier releases report only running moves, and one
 * that has just ended can look like a higher replication factor. A plan must therefore be submitted without
 * `allowReplicationFactorChange`, unless it sets the factor.
 */
export async function fetchAssignments(admin: Admin, selected: Selection): Promise<Assignment[]> {
  const ongoing = await listOngoingReassignments(admin);
  const partitions = await describePartitions(admin, selected);
  return withTargets(partitions, [...ongoing, ...(await listAssignments(admin, partitions))]);
}

interface DescribedPartition extends PartitionPlacement {
  readonly isr: readonly number[];
  readonly leader: number;
}

/** Returns one broker's view, which may lag behind the controller's. */
export async function describePartitions(admin: Admin, selected: Selection): Promise<DescribedPartition[]> {
  const topics = await admin.describeTopics(selected && [...new Set(selected.map(({ topic }) => topic))]);
  const all = topics.flatMap(({ name: topic, partitions }) => partitions.map((info) => ({ ...info, topic })));
  return select(all, selected);
}

/** @param reassignments the last entry for a partition applies */
function withTargets(
  partitions: readonly DescribedPartition[],
  reassignments: readonly OngoingReassignment[],
): Assignment[] {
  const byKey = new Map(reassignments.map((entry) => [partitionKeyOf(entry), entry]));
  return partitions.map(({ topic, partition, replicas, isr, leader }) => {
    const reassignment = byKey.get(partitionKey(topic, partition));
    const adding = reassignment?.adding.filter((id) => !isr.includes(id)) ?? [];
    return { topic, partition, replicas: reassignment?.replicas ?? replicas, adding, hasLeader: leader >= 0 };
  });
}

function select<Entry extends TopicPartition>(entries: readonly Entry[], selected: Selection): Entry[] {
  const keys = selected && new Set(selected.map(partitionKeyOf));
  return entries
    .filter((entry) => keys === null || keys.has(partitionKeyOf(entry)))
    .sort(compareTopicPartitions);
}
