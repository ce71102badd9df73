/** Computes a group's lag from its members, its offsets and the log end offsets. */
import { partitionKey, partitionKeyOf } from '../../../base/partition-key.ts';
import { compareTopicPartitions, type TopicPartition } from '../../consumer-protocol.ts';
import type { GroupAdmin } from '../group-admin.ts';
import type { GroupDescription, MemberDescription } from '../group-description.ts';

/** A committed offset or, in a share group, a start offset. */
export interface StoredOffset extends TopicPartition {
  readonly offset: number;
  /** Present only in a share group, whose lag excludes the completed records after its start offset. */
  readonly lag?: number | null;
}

export interface GroupProgress {
  readonly group: Pick<GroupDescription, 'type' | 'members'>;
  readonly stored: readonly StoredOffset[];
}

/** A group's progress in one partition. Fields are null when the value is unavailable. */
export interface PartitionLag extends TopicPartition {
  /** In a share group, the start offset. */
  readonly committedOffset: number | null;
  readonly logEndOffset: number | null;
  /** Negative if the committed offset is beyond the end of the log. */
  readonly lag: number | null;
  /** The member that owns the partition. Null in a share group, whose members share partitions. */
  readonly member: MemberDescription | null;
}

/** @throws ClientError */
export function fetchStoredOffsets(
  groups: GroupAdmin,
  { groupId, type }: Pick<GroupDescription, 'groupId' | 'type'>,
): Promise<readonly StoredOffset[]> {
  return type === 'share' ? groups.shareOffsets.describe(groupId) : groups.committedOffsets(groupId);
}

/** Returns the partitions that have a stored offset or are assigned to a member, sorted. */
export function consumedPartitions({ group, stored }: GroupProgress): TopicPartition[] {
  const all = [...stored, ...group.members.flatMap(({ assignment }) => assignment)];
  const distinct = new Map(all.map((entry) => [partitionKeyOf(entry), entry]));
  return [...distinct.values()]
    .map(({ topic, partition }) => ({ topic, partition }))
    .sort(compareTopicPartitions);
}

/**
 * Returns the lag of each consumed partition.
 * @param endOffsets by `partitionKey`. Fetch them after the stored offsets, or the lag can be negative.
 * @param startOffsets records below these are deleted and do not count
 */
export function partitionLags(
  progress: GroupProgress,
  endOffsets: ReadonlyMap<string, number>,
  startOffsets: ReadonlyMap<string, number>,
): PartitionLag[] {
  const isShare = progress.group.type === 'share';
  const stored = new Map(progress.stored.map((entry) => [partitionKeyOf(entry), entry]));
  const owners = new Map<string, MemberDescription>();
  for (const member of isShare ? [] : progress.group.members)
    for (const partition of member.assignment) owners.set(partitionKeyOf(partition), member);
  return consumedPartitions(progress).map(({ topic, partition }) => {
    const key = partitionKey(topic, partition);
    const committedOffset = stored.get(key)?.offset ?? null;
    const logEndOffset = endOffsets.get(key) ?? null;
    const distance =
      committedOffset === null || logEndOffset === null ? null : logEndOffset - committedOffset;
    const behind = isShare ? (stored.get(key)?.lag ?? null) : distance;
    const retained = Math.max((logEndOffset ?? Infinity) - (startOffsets.get(key) ?? 0), 0);
    const lag = behind === null ? null : Math.min(behind, retained);
    return { topic, partition, committedOffset, logEndOffset, lag, member: owners.get(key) ?? null };
  });
}
