/** Plans and applies the reset of a group's offsets. */
import { BrokerError } from '../../../base/broker-error.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKeyOf, topicsOf } from '../../../base/partition-key.ts';
import { ClientError, responseError } from '../../client-error.ts';
import { compareTopicPartitions, type TopicPartition } from '../../consumer-protocol.ts';
import { OffsetSpec } from '../../list-offsets.ts';
import type { TopicInfo } from '../../metadata-cache.ts';
import type { Admin } from '../admin.ts';
import type { GroupAdmin } from '../group-admin.ts';
import type { GroupDescription } from '../group-description.ts';
import type { OffsetResult } from '../offset-results.ts';
import { requireUnchanged, StalePreviewError } from '../previewed.ts';
import type { StoredOffset } from './group-lag.ts';
import { commitOffsetChanges, type OffsetChange, type OffsetCommit } from './offset-commit.ts';

export type OffsetTarget =
  | { readonly kind: 'earliest' | 'latest' | 'current' }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'shift'; readonly count: number }
  /** The first record at or after this time, or the end of the log if there is none. */
  | { readonly kind: 'time'; readonly timeMs: number }
  /** An offset for each `partitionKey`. */
  | { readonly kind: 'explicit'; readonly offsets: ReadonlyMap<string, number> };

interface LogRange extends TopicPartition {
  readonly topicId: string;
  readonly startOffset: number;
  readonly endOffset: number;
}

export interface PlannedReset extends LogRange {
  /** Null if the group has no committed offset. */
  readonly current: number | null;
  /** The offset that the target selects. */
  readonly requested: number;
  /** Differs from `requested` only if that was clamped. */
  readonly offset: number;
}

/** A `PlannedReset`, or an offset that was not previewed. */
export interface Reset extends OffsetChange {
  readonly topicId?: string | undefined;
}

export interface ResetOptions {
  readonly nowMs: number;
  /** A target outside the log, or in the future, selects the nearest end, as in Kafka's tools. */
  readonly clamp?: boolean | undefined;
}

export type ResetClients = Pick<OffsetCommit, 'clock' | 'groups' | 'group'> & { readonly admin: Admin };

/**
 * Computes the new offset of each partition, in input order.
 * @param partitions null for every partition of the topics that have an offset. A consumer would otherwise
 * start those without a commit wherever its `auto.offset.reset` says.
 * @throws ClientError, or BrokerError `OFFSET_OUT_OF_RANGE`, or `NO_OFFSET` if the target is relative to a
 * committed offset that does not exist
 */
export async function planOffsetReset(
  admin: Admin,
  partitions: readonly TopicPartition[] | null,
  target: OffsetTarget,
  stored: readonly StoredOffset[],
  { nowMs, clamp = false }: ResetOptions,
): Promise<PlannedReset[]> {
  // A local time that is taken for UTC can be in the future.
  if (target.kind === 'time' && target.timeMs > nowMs && !clamp)
    throw new BrokerError(
      'OFFSET_OUT_OF_RANGE',
      `${describeTime(target.timeMs)} is in the future, so the group would skip its entire backlog`,
    );
  const selected = partitions ?? (target.kind === 'current' ? stored : await allPartitions(admin, stored));
  // The end of the log is fetched last, so that it is not before a record that was found by its time.
  const byTime = target.kind === 'time' ? await fetchOffsets(admin, selected, target.timeMs) : [];
  const currentOffsets = new Map(stored.map((entry) => [partitionKeyOf(entry), entry.offset]));
  const consumedTopics = new Set(topicsOf(stored));
  const isRelative = target.kind === 'shift' || target.kind === 'current';
  return (await fetchLogRanges(admin, selected)).map((log, i) => {
    const key = partitionKeyOf(log);
    const current = currentOffsets.get(key) ?? null;
    // Some consumers commit nothing for an empty partition, which has only one possible offset.
    if (current === null && isRelative && log.startOffset === log.endOffset && consumedTopics.has(log.topic))
      return { ...log, current, requested: log.endOffset, offset: log.endOffset };
    if (current === null && (target.kind === 'shift' || (target.kind === 'current' && !clamp)))
      throw new BrokerError(
        'NO_OFFSET',
        `the group has no committed offset for ${key}; select only the partitions that have one`,
      );
    const requested = targetOffset(target, log, current ?? log.endOffset, byTime[i] ?? -1);
    if (target.kind === 'current' || isInLog(requested, log))
      return { ...log, current, requested, offset: requested };
    if (!clamp) throw outOfRange(requested, log);
    return {
      ...log,
      current,
      requested,
      offset: Math.min(Math.max(requested, log.startOffset), log.endOffset),
    };
  });
}

/** Adds the override to a refusal of `planOffsetReset`, and rethrows any other error as it is. */
export function suggestClamp(error: unknown, override: string): never {
  if (!(error instanceof BrokerError && error.code === 'OFFSET_OUT_OF_RANGE')) throw error;
  throw new BrokerError(
    error.code,
    `${error.message}; use ${override} to select the nearest offset in the log`,
  );
}

/**
 * Commits exactly these offsets, unless a current offset or a log has changed since they were planned.
 * @throws StalePreviewError, ClientError, or BrokerError `OFFSET_OUT_OF_RANGE` or `RESET_UNCONFIRMED`
 */
export async function applyOffsetReset(
  { admin, ...clients }: ResetClients,
  resets: readonly Reset[],
): Promise<OffsetResult[]> {
  if (resets.length === 0) return [];
  const checkLogs = async (): Promise<void> => {
    for (const [i, log] of (await fetchLogRanges(admin, resets)).entries()) {
      const { topicId, current, offset } = resets[i] as Reset;
      requireUnchanged(`The ID of topic ${log.topic}`, topicId, log.topicId);
      // A consumer whose offset is outside the log falls back to `auto.offset.reset`.
      if (offset === current || isInLog(offset, log)) continue;
      if (topicId === undefined) throw outOfRange(offset, log);
      throw new StalePreviewError(`Offset ${offset} of ${partitionKeyOf(log)} has been deleted`);
    }
  };
  return await commitOffsetChanges({
    ...clients,
    changes: resets,
    checkLogs,
    unconfirmedCode: 'RESET_UNCONFIRMED',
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

async function allPartitions(admin: Admin, stored: readonly StoredOffset[]): Promise<TopicPartition[]> {
  return (await describeTopicsOf(admin, stored))
    .flatMap(({ name: topic, partitions }) => partitions.map(({ partition }) => ({ topic, partition })))
    .sort(compareTopicPartitions);
}

async function describeTopicsOf(admin: Admin, partitions: readonly TopicPartition[]): Promise<TopicInfo[]> {
  const topics = partitions.length === 0 ? [] : await admin.describeTopics(topicsOf(partitions));
  for (const { name, errorCode } of topics)
    if (errorCode !== ErrorCode.NONE) throw responseError(`topic ${name}`, errorCode);
  return topics;
}

async function fetchLogRanges(admin: Admin, partitions: readonly TopicPartition[]): Promise<LogRange[]> {
  const topicIds = new Map((await describeTopicsOf(admin, partitions)).map((t) => [t.name, t.topicId]));
  const starts = await fetchOffsets(admin, partitions, OffsetSpec.EARLIEST);
  const ends = await fetchOffsets(admin, partitions, OffsetSpec.LATEST);
  return partitions.map(({ topic, partition }, i) => ({
    topic,
    partition,
    topicId: topicIds.get(topic) as string,
    startOffset: starts[i] as number,
    endOffset: ends[i] as number,
  }));
}

async function fetchOffsets(
  admin: Admin,
  partitions: readonly TopicPartition[],
  timestampMs: number,
): Promise<number[]> {
  if (partitions.length === 0) return [];
  const queries = partitions.map(({ topic, partition }) => ({ topic, partition, timestampMs }));
  return (await admin.listOffsets(queries)).map(({ offset }) => offset);
}

/** @param offsetForTime -1 if no record is at or after the target time, or the target is not a time */
function targetOffset(target: OffsetTarget, log: LogRange, current: number, offsetForTime: number): number {
  switch (target.kind) {
    case 'earliest':
      return log.startOffset;
    case 'latest':
      return log.endOffset;
    case 'current':
      return current;
    case 'offset':
      return target.offset;
    case 'shift':
      return current + target.count;
    case 'time':
      return offsetForTime < 0 ? log.endOffset : Math.max(offsetForTime, log.startOffset);
    case 'explicit':
      return target.offsets.get(partitionKeyOf(log)) as number;
  }
}

/** The HTTP API accepts times beyond the range of a `Date`. */
function describeTime(timeMs: number): string {
  return new Date(timeMs).toJSON() ?? `the time ${timeMs}`;
}

function isInLog(offset: number, { startOffset, endOffset }: LogRange): boolean {
  return offset >= startOffset && offset <= endOffset;
}

function outOfRange(offset: number, log: LogRange): BrokerError {
  return new BrokerError(
    'OFFSET_OUT_OF_RANGE',
    `offset ${offset} is out of range for ${partitionKeyOf(log)} (${log.startOffset} to ${log.endOffset})`,
  );
}
