/** Reads the replica assignments of a cluster and the reassignments in progress. */
import { partitionKey, partitionKeyOf } from '../../base/partition-key.ts';
import { listOngoingReassignments, type OngoingReassignment } from './reassignments.ts';
import { compareTopicPartitions, type TopicPartition } from '../consumer-protocol.ts';
import type { PartitionPlacement, PartitionState } from '../../placement/placement.ts';
import type { Clock } from '../../io/clock.ts';
import type { Admin } from './admin.ts';

/** How long a broker's metadata may take to show that a reassignment has completed. */
const METADATA_LAG_MS = 500;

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
  const ongoing = await listOngoingReassignments(admin);
  return withTargets(await describePartitions(admin, selected), ongoing);
}

/**
 * Like `fetchAssignments`, but safe to plan from while the balancer starts and ends moves. Metadata lists
 * both the old and the new replicas of a moving partition, which looks like a higher replication factor if
 * the move is too short to be listed. Such a move affects only one of two readings.
 */
export async function fetchStableAssignments(
  admin: Admin,
  clock: Clock,
  selected: Selection,
): Promise<Assignment[]> {
  const before = await listOngoingReassignments(admin);
  const first = await describePartitions(admin, selected);
  const listed = [...before, ...(await listOngoingReassignments(admin))];
  if (listed.length === 0) return withTargets(first, []);
  await new Promise<void>((resolve) => {
    clock.schedule(clock.monotonicMs() + METADATA_LAG_MS, resolve);
  });
  const firstByKey = new Map(first.map((entry) => [partitionKeyOf(entry), entry]));
  const partitions = (await describePartitions(admin, selected)).map((entry) => {
    const previous = firstByKey.get(partitionKeyOf(entry)) ?? entry;
    return previous.replicas.length < entry.replicas.length ? previous : entry;
  });
  return withTargets(partitions, [...listed, ...(await listOngoingReassignments(admin))]);
}

interface DescribedPartition extends PartitionPlacement {
  readonly isr: readonly number[];
  readonly leader: number;
}

async function describePartitions(admin: Admin, selected: Selection): Promise<DescribedPartition[]> {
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
