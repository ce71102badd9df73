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
  readonly group: Pick<GroupDescription, 'type' | 'protocolType' | 'members'>;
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

/** A range of offsets that the group has yet to consume. It need not contain a record. */
export interface Backlog extends TopicPartition {
  readonly committedOffset: number | null;
  /** The committed offset, or the log start offset if that is larger or nothing is committed. */
  readonly offset: number;
  readonly endOffset: number;
}

/** By `partitionKey`. Fetch these after the stored offsets, or the lag can be negative. */
export interface LogOffsets {
  readonly starts: ReadonlyMap<string, number>;
  readonly ends: ReadonlyMap<string, number>;
}

export interface GroupLag {
  /** The partitions that have a stored offset or are assigned to a member. */
  readonly partitions: readonly PartitionLag[];
  readonly backlogs: readonly Backlog[];
  /** The partitions whose log offsets or lag could not be fetched. */
  readonly unavailable: readonly TopicPartition[];
  /** The sum over the partitions whose lag is known, or null if there are none. */
  readonly total: bigint | null;
  /**
   * Also counts the entire log of each partition without an offset, where the position depends on the
   * consumer's `auto.offset.reset`. Null if a partition is unavailable or there are none.
   */
  readonly max: bigint | null;
}

/** @throws ClientError */
export function fetchStoredOffsets(
  groups: GroupAdmin,
  { groupId, type }: Pick<GroupDescription, 'groupId' | 'type'>,
  requireStable = false,
): Promise<readonly StoredOffset[]> {
  return type === 'share'
    ? groups.shareOffsets.describe(groupId)
    : groups.committedOffsets(groupId, requireStable);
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
 * Returns all partitions of the consumed topics, sorted. Those that the group has never committed would
 * otherwise be overlooked while its consumers are down. Consumers that do not join choose their partitions.
 */
export function subscribedPartitions(
  progress: GroupProgress,
  partitionCounts: ReadonlyMap<string | null, number>,
): TopicPartition[] {
  const consumed = consumedPartitions(progress);
  if (progress.group.type === 'classic' && progress.group.protocolType !== 'consumer') return consumed;
  return [...Map.groupBy(consumed, ({ topic }) => topic)].flatMap(([topic, entries]) => {
    const length = partitionCounts.get(topic) ?? 0;
    const existing = Array.from({ length }, (_, partition) => ({ topic, partition }));
    return [...existing, ...entries.filter(({ partition }) => partition >= length)];
  });
}

/** @param subscribed the group's `subscribedPartitions`, or some of them */
export function groupLag(
  progress: GroupProgress,
  subscribed: readonly TopicPartition[],
  logs: LogOffsets,
): GroupLag {
  const all = partitionLags(progress, subscribed, logs);
  const backlogs: Backlog[] = [];
  const unavailable: TopicPartition[] = [];
  let total: bigint | null = null;
  let uncommitted = 0n;
  for (const { topic, partition, committedOffset, logEndOffset: endOffset, lag } of all) {
    // An offset beyond the end of one log must not cancel out the lag in the others.
    if (lag !== null) total = (total ?? 0n) + BigInt(Math.max(0, lag));
    if (lag === null && (committedOffset !== null || endOffset === null))
      unavailable.push({ topic, partition });
    const offset = Math.max(committedOffset ?? 0, logs.starts.get(partitionKey(topic, partition)) ?? 0);
    if (endOffset === null || offset >= endOffset || lag === 0) continue;
    backlogs.push({ topic, partition, committedOffset, offset, endOffset });
    if (committedOffset === null) uncommitted += BigInt(endOffset - offset);
  }
  const consumed = new Set(consumedPartitions(progress).map(partitionKeyOf));
  const partitions = all.filter((entry) => consumed.has(partitionKeyOf(entry)));
  const max = unavailable.length > 0 || all.length === 0 ? null : (total ?? 0n) + uncommitted;
  return { partitions, backlogs, unavailable, total, max };
}

/** Records below the log start offset are deleted and do not count. */
function partitionLags(
  progress: GroupProgress,
  partitions: readonly TopicPartition[],
  { starts, ends }: LogOffsets,
): PartitionLag[] {
  const isShare = progress.group.type === 'share';
  const stored = new Map(progress.stored.map((entry) => [partitionKeyOf(entry), entry]));
  const owners = new Map<string, MemberDescription>();
  for (const member of isShare ? [] : progress.group.members)
    for (const partition of member.assignment) owners.set(partitionKeyOf(partition), member);
  return partitions.map(({ topic, partition }) => {
    const key = partitionKey(topic, partition);
    const committedOffset = stored.get(key)?.offset ?? null;
    const logEndOffset = ends.get(key) ?? null;
    const distance =
      committedOffset === null || logEndOffset === null ? null : logEndOffset - committedOffset;
    const behind = isShare ? (stored.get(key)?.lag ?? null) : distance;
    const retained = Math.max((logEndOffset ?? Infinity) - (starts.get(key) ?? 0), 0);
    const lag = behind === null ? null : Math.min(behind, retained);
    return { topic, partition, committedOffset, logEndOffset, lag, member: owners.get(key) ?? null };
  });
}
