/** Moves a group past the record that its consumer cannot process. */
import { BrokerError } from '../../../base/broker-error.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKeyOf } from '../../../base/partition-key.ts';
import { sleep } from '../../../io/sleep.ts';
import type { MetadataResponse } from '../../../protocol/messages/metadata.ts';
import { ClientError, responseError } from '../../client-error.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import { OffsetSpec } from '../../list-offsets.ts';
import type { BestEffortAdmin } from '../best-effort-admin.ts';
import type { GroupAdmin } from '../group-admin.ts';
import type { GroupDescription } from '../group-description.ts';
import { StalePreviewError } from '../previewed.ts';
import { fetchStoredOffsets, type StoredOffset } from './group-lag.ts';
import { findNextRecords, type NextRecord } from './next-record.ts';
import { commitOffsetChanges, requireUnmoved } from './offset-commit.ts';
import { checkGroupInactive } from './offset-reset.ts';
import { findPendingCommits } from './pending-commits.ts';

export interface SkipTarget {
  readonly admin: BestEffortAdmin;
  readonly groups: GroupAdmin;
  readonly group: Pick<GroupDescription, 'groupId' | 'type'>;
}

export interface Skip extends TopicPartition {
  readonly topicId: string;
  /** Null if the group has none. */
  readonly committedOffset: number | null;
  readonly recordOffset: number;
  /** A record that takes the same offset after a truncation has another leader epoch. */
  readonly recordEpoch: number;
}

export interface PlannedSkip extends Skip {
  /** The group's next record. The skip also passes the records from here to `recordOffset`. */
  readonly nextOffset: number;
  /** The completed records that a share group may deliver again, or null if their number is unknown. */
  readonly redeliveredRecords: number | null;
}

interface Log extends TopicPartition {
  readonly metadata: MetadataResponse;
  readonly topicId: string;
  readonly startOffset: number;
  readonly endOffset: number;
}

/** Short enough to catch a consumer between two restarts. */
const POLL_INTERVAL_MS = 100;
/** Longer than a leader election after a broker has stopped. */
const MAX_LOOKUP_MS = 5_000;
/** The group has members, or a transaction is about to change its offsets. */
const BUSY_ERRORS: readonly ErrorCode[] = [
  ErrorCode.NON_EMPTY_GROUP,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
];

/**
 * @param recordOffset defaults to the group's next record. A consumer that commits in batches or on a timer
 * fails on a later one.
 * @throws ClientError, or BrokerError `NOTHING_TO_SKIP`
 */
export function planSkip(
  target: SkipTarget,
  partition: TopicPartition,
  recordOffset?: number,
): Promise<PlannedSkip> {
  return untilAvailable(target, async () => {
    const key = partitionKeyOf(partition);
    const stored = await storedOffset(target, partition);
    const log = await describeLog(target, partition);
    await requireNoPendingCommit(target, partition);
    const offset = stored?.offset ?? log.startOffset;
    if (offset < log.startOffset || offset > log.endOffset)
      throw nothingToSkip(`Offset ${offset} is outside the log of ${key}. Reset the offset instead.`);
    const next = await findRecord(target, log, offset);
    if (next.kind === 'none' || stored?.lag === 0)
      throw nothingToSkip(`The group has consumed every record of ${key}.`);
    if (recordOffset !== undefined && recordOffset < offset)
      throw nothingToSkip(`The group has already passed offset ${recordOffset} of ${key}.`);
    const isNext = recordOffset === undefined || next.kind === 'transaction';
    const record = isNext ? next : await findRecord(target, log, recordOffset);
    if (record.kind === 'transaction')
      throw nothingToSkip(
        `Offset ${record.offset} of ${key} begins an open transaction, which must end first.`,
      );
    if (record.kind === 'none' || record.offset !== (recordOffset ?? record.offset))
      throw nothingToSkip(`${key} has no committed record at offset ${recordOffset}.`);
    const backlog = log.endOffset - offset;
    const lag = target.group.type === 'share' && stored !== undefined ? (stored.lag ?? null) : backlog;
    return {
      topic: partition.topic,
      partition: partition.partition,
      topicId: log.topicId,
      committedOffset: stored?.offset ?? null,
      recordOffset: record.offset,
      recordEpoch: record.leaderEpoch,
      nextOffset: next.offset,
      redeliveredRecords: lag === null ? null : Math.max(0, backlog - lag),
    };
  });
}

/**
 * Applies a planned skip as soon as the group is empty.
 * @throws StalePreviewError `OFFSET_MOVED` or `RECORD_CHANGED` if the plan no longer holds
 * @throws BrokerError `SKIP_UNCONFIRMED` if a commit may or may not have been applied
 * @throws ClientError NON_EMPTY_GROUP if the group is still active after `waitMs`, or on an abort
 */
export async function applySkip(
  target: SkipTarget,
  skip: Skip,
  waitMs: number,
  signal: AbortSignal,
): Promise<void> {
  const { admin, groups, group } = target;
  const { clock } = admin.ports;
  const deadlineMs = clock.monotonicMs() + waitMs;
  const { topic, partition } = skip;
  const change = { topic, partition, current: skip.committedOffset, offset: skip.recordOffset + 1 };
  const checkLogs = (): Promise<void> => untilAvailable(target, () => requireSameRecord(target, skip));
  // The user should not stop the consumers for a skip that is already bound to fail.
  requireUnmoved(change, (await storedOffset(target, skip))?.offset ?? null);
  await checkLogs();
  while (!signal.aborted) {
    try {
      if ((await checkGroupInactive(groups, group.groupId)) === null)
        throw responseError(`skip a record in group ${group.groupId}`, ErrorCode.GROUP_ID_NOT_FOUND);
      const commit = { clock, groups, group, changes: [change], checkLogs, signal };
      for (const { error } of await commitOffsetChanges({ ...commit, unconfirmedCode: 'SKIP_UNCONFIRMED' }))
        if (error !== null) throw error;
      return;
    } catch (error) {
      if (!(error instanceof ClientError && BUSY_ERRORS.includes(error.errorCode))) throw error;
    }
    if (clock.monotonicMs() >= deadlineMs) break;
    await sleep(clock, POLL_INTERVAL_MS);
  }
  const detail = 'it has members or a pending transactional commit; stop its consumers first';
  throw responseError(`skip a record in group ${group.groupId}`, ErrorCode.NON_EMPTY_GROUP, detail);
}

async function requireSameRecord(target: SkipTarget, skip: Skip): Promise<void> {
  const log = await describeLog(target, skip);
  const record = await findRecord(target, log, skip.recordOffset);
  const isSame =
    log.topicId === skip.topicId &&
    record.kind === 'record' &&
    record.offset === skip.recordOffset &&
    record.leaderEpoch === skip.recordEpoch;
  if (isSame) return;
  const change = `Record ${skip.recordOffset} of ${partitionKeyOf(skip)} has been deleted or replaced`;
  throw new StalePreviewError(change, 'RECORD_CHANGED');
}

async function requireNoPendingCommit(
  { admin, groups, group: { groupId, type } }: SkipTarget,
  partition: TopicPartition,
): Promise<void> {
  if (type === 'share') return;
  const coordinator = (await groups.coordinator(groupId))?.nodeId ?? -1;
  if ((await findPendingCommits(admin, { groupId, coordinator }, [partition])).size > 0)
    throw nothingToSkip(
      `The group is waiting for an open transaction that commits its offset of ${partitionKeyOf(partition)}, ` +
        'not for a record. Wait for that transaction to end, or abort it.',
    );
}

async function describeLog({ admin }: SkipTarget, { topic, partition }: TopicPartition): Promise<Log> {
  const key = partitionKeyOf({ topic, partition });
  const metadata = await admin.metadata([topic]);
  const lookUp = async (timestampMs: number): Promise<number> => {
    const { offsets, failures } = await admin.listOffsets(metadata, [{ topic, partition }], timestampMs);
    const found = offsets.get(key);
    if (found !== undefined) return found;
    throw failures[0] ?? responseError(`list offsets for ${key}`, ErrorCode.LEADER_NOT_AVAILABLE);
  };
  const [startOffset, endOffset] = await Promise.all([
    lookUp(OffsetSpec.EARLIEST),
    lookUp(OffsetSpec.LATEST),
  ]);
  return { topic, partition, metadata, topicId: metadata.topics[0]?.topicId ?? '', startOffset, endOffset };
}

/** Finds the first record at or after the offset. There is none outside the log. */
async function findRecord(
  { admin }: SkipTarget,
  { topic, partition, metadata, startOffset, endOffset }: Log,
  offset: number,
): Promise<Exclude<NextRecord, { kind: 'unknown' }>> {
  if (offset < startOffset || offset >= endOffset) return { kind: 'none' };
  const key = partitionKeyOf({ topic, partition });
  const next = (await findNextRecords(admin, metadata, [{ topic, partition, offset }])).get(key);
  if (next !== undefined && next.kind !== 'unknown') return next;
  throw next?.error ?? nothingToSkip(`The search for the next record of ${key} reached its limit.`);
}

async function storedOffset(
  { groups, group }: SkipTarget,
  { topic, partition }: TopicPartition,
): Promise<StoredOffset | undefined> {
  const stored = await fetchStoredOffsets(groups, group);
  return stored.find((entry) => entry.topic === topic && entry.partition === partition);
}

/** `BestEffortAdmin` does not retry, so this repeats a lookup while a leader or coordinator is changing. */
async function untilAvailable<T>({ admin }: SkipTarget, lookUp: () => Promise<T>): Promise<T> {
  const { clock } = admin.ports;
  const deadlineMs = clock.monotonicMs() + MAX_LOOKUP_MS;
  for (;;) {
    try {
      return await lookUp();
    } catch (error) {
      if (!(error instanceof ClientError && error.retriable) || clock.monotonicMs() >= deadlineMs)
        throw error;
    }
    await sleep(clock, POLL_INTERVAL_MS);
  }
}

function nothingToSkip(message: string): BrokerError {
  return new BrokerError('NOTHING_TO_SKIP', message);
}
