/** Plans the reset of a group's offsets. */
import { BrokerError } from '../../../base/broker-error.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey, partitionKeyOf } from '../../../base/partition-key.ts';
import { ClientError } from '../../client-error.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import { OffsetSpec } from '../../list-offsets.ts';
import type { Admin } from '../admin.ts';
import type { GroupAdmin } from '../group-admin.ts';
import type { GroupDescription } from '../group-description.ts';
import type { OffsetResult } from '../offset-results.ts';
import type { StoredOffset } from './group-lag.ts';

export type OffsetTarget =
  | { readonly kind: 'earliest' | 'latest' | 'current' }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'shift'; readonly count: number }
  /** The first record at or after this time, or the end of the log if there is none. */
  | { readonly kind: 'time'; readonly timeMs: number }
  /** An offset for each `partitionKey`. */
  | { readonly kind: 'explicit'; readonly offsets: ReadonlyMap<string, number> };

export interface PlannedReset extends TopicPartition {
  /** Null if the group has no committed offset. */
  readonly current: number | null;
  /** The offset that the target selects, which may be out of range. */
  readonly requested: number;
  /** `requested`, clamped to the partition's range unless the target is `current`. */
  readonly offset: number;
  readonly startOffset: number;
  readonly endOffset: number;
}

/**
 * Computes the new offset of each partition, in input order.
 * @throws ClientError, or BrokerError `NO_OFFSET` if a partition to shift has no committed offset
 */
export async function planOffsetReset(
  admin: Admin,
  partitions: readonly TopicPartition[],
  target: OffsetTarget,
  stored: readonly StoredOffset[],
): Promise<PlannedReset[]> {
  if (partitions.length === 0) return [];
  const fetchOffsets = async (timestampMs: number): Promise<number[]> => {
    const queries = partitions.map(({ topic, partition }) => ({ topic, partition, timestampMs }));
    return (await admin.listOffsets(queries)).map(({ offset }) => offset);
  };
  const earliest = await fetchOffsets(OffsetSpec.EARLIEST);
  const latest = await fetchOffsets(OffsetSpec.LATEST);
  const byTime = target.kind === 'time' ? await fetchOffsets(target.timeMs) : [];
  const currentOffsets = new Map(stored.map((entry) => [partitionKeyOf(entry), entry.offset]));
  return partitions.map(({ topic, partition }, i) => {
    const key = partitionKey(topic, partition);
    const known = {
      current: currentOffsets.get(key) ?? null,
      startOffset: earliest[i] ?? 0,
      endOffset: latest[i] ?? 0,
    };
    const requested = targetOffset(target, key, known, byTime[i] ?? -1);
    const clamped = Math.min(Math.max(requested, known.startOffset), known.endOffset);
    return { topic, partition, ...known, requested, offset: target.kind === 'current' ? requested : clamped };
  });
}

/**
 * Rejects a group with active members, whose next commit would overwrite the new offsets.
 * @returns the type of the group, or null if it does not exist
 * @throws ClientError
 */
export async function checkGroupInactive(
  groups: GroupAdmin,
  groupId: string,
): Promise<GroupDescription['type'] | null> {
  const [group] = await groups.describeGroups([groupId]);
  if (group === undefined || group.state === 'Dead') return null;
  if (group.error !== null) throw group.error;
  if (group.state === 'Empty') return group.type;
  const members = `${group.members.length} ${group.members.length === 1 ? 'member' : 'members'}`;
  throw new ClientError(
    'BROKER_ANSWER',
    `cannot reset offsets: group ${groupId} is ${group.state} with ${members}; stop its consumers first`,
    { errorCode: ErrorCode.NON_EMPTY_GROUP },
  );
}

/**
 * Sets the committed offsets or, in a share group, the start offsets.
 * @throws ClientError if the entire request fails
 */
export function storeOffsets(
  groups: GroupAdmin,
  { groupId, type }: Pick<GroupDescription, 'groupId' | 'type'>,
  offsets: readonly StoredOffset[],
  retryMs?: number,
): Promise<OffsetResult[]> {
  return type === 'share'
    ? groups.shareOffsets.alter(groupId, offsets, retryMs)
    : groups.commitOffsets(groupId, offsets, retryMs);
}

/** @param offsetForTime -1 if no record is at or after the target time, or the target is not a time */
function targetOffset(
  target: OffsetTarget,
  key: string,
  { current, startOffset, endOffset }: Pick<PlannedReset, 'current' | 'startOffset' | 'endOffset'>,
  offsetForTime: number,
): number {
  switch (target.kind) {
    case 'earliest':
      return startOffset;
    case 'latest':
      return endOffset;
    case 'current':
      return current ?? endOffset;
    case 'offset':
      return target.offset;
    case 'shift':
      if (current !== null) return current + target.count;
      throw new BrokerError(
        'NO_OFFSET',
        `cannot shift ${key}: the group has no committed offset for this partition`,
      );
    case 'time':
      return offsetForTime < 0 ? endOffset : offsetForTime;
    case 'explicit':
      return target.offsets.get(key) ?? endOffset;
  }
}
