/** Moves a group past exactly one record. */
import { BrokerError } from '../../../base/broker-error.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKeyOf } from '../../../base/partition-key.ts';
import { ClientError, responseError } from '../../client-error.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import { OffsetSpec } from '../../list-offsets.ts';
import type { BestEffortAdmin } from '../best-effort-admin.ts';
import type { GroupAdmin } from '../group-admin.ts';
import type { GroupDescription } from '../group-description.ts';
import { fetchStoredOffsets, type StoredOffset } from './group-lag.ts';
import { findNextRecords } from './next-record.ts';
import { checkGroupInactive, storeOffsets } from './offset-reset.ts';
import { sleep } from '../../../io/sleep.ts';

export interface SkipTarget {
  readonly admin: BestEffortAdmin;
  readonly groups: GroupAdmin;
  readonly group: Pick<GroupDescription, 'groupId' | 'type'>;
}

export interface Skip extends TopicPartition {
  readonly topicId: string;
  /** Null if the group has none, in which case the first record of the log is skipped. */
  readonly committedOffset: number | null;
  readonly recordOffset: number;
  /** A record that takes the same offset after a truncation has another leader epoch. */
  readonly recordEpoch: number;
}

export interface PlannedSkip extends Skip {
  /** The completed records that a share group may deliver again, or null if their number is unknown. */
  readonly redeliveredRecords: number | null;
}

/** Short enough to catch a consumer between two restarts. */
const POLL_INTERVAL_MS = 100;
const MAX_COMMIT_ATTEMPTS = 5;
/** The group has members, or a transaction is about to change its offsets. */
const BUSY_ERRORS: readonly ErrorCode[] = [
  ErrorCode.NON_EMPTY_GROUP,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
];

/** @throws ClientError, or BrokerError `NOTHING_TO_SKIP` */
export async function planSkip(target: SkipTarget, partition: TopicPartition): Promise<PlannedSkip> {
  return await planFrom(target, partition, await storedOffset(target, partition, false));
}

/**
 * Applies a planned skip as soon as the group is empty. Kafka has no conditional commit, so the offset is
 * compared just before each attempt to commit, which the coordinator rejects while the group has a member.
 * Any other commit between the two is overwritten, but the new offset always follows the planned record.
 * @throws BrokerError `OFFSET_MOVED` or `RECORD_CHANGED` if the plan no longer holds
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
  await requireSameRecord(target, skip);
  while (!signal.aborted) {
    try {
      if ((await checkGroupInactive(groups, group.groupId)) === null)
        throw responseError(`skip a record in group ${group.groupId}`, ErrorCode.GROUP_ID_NOT_FOUND);
      // The log may have changed during the wait. The offset changes faster, so it is checked last.
      await requireSameRecord(target, skip);
      await requireUnmoved(target, skip, true);
      if (signal.aborted) break;
      return await commit(target, skip, signal);
    } catch (error) {
      if (!(error instanceof ClientError && BUSY_ERRORS.includes(error.errorCode))) throw error;
    }
    if (clock.monotonicMs() >= deadlineMs) break;
    await pause(target);
  }
  const detail = 'it has members or a pending transactional commit; stop its consumers first';
  throw responseError(`skip a record in group ${group.groupId}`, ErrorCode.NON_EMPTY_GROUP, detail);
}

/** The client's own retries could overwrite a commit that was made during a coordinator failover. */
async function commit(target: SkipTarget, skip: Skip, signal: AbortSignal): Promise<void> {
  const next = { topic: skip.topic, partition: skip.partition, offset: skip.recordOffset + 1 };
  for (let attempt = 1; attempt <= MAX_COMMIT_ATTEMPTS && !signal.aborted; attempt++) {
    try {
      for (const { error } of await storeOffsets(target.groups, target.group, [next], 0))
        if (error !== null) throw error;
      return;
    } catch (error) {
      if (!(error instanceof ClientError && error.retriable)) throw error;
    }
    await pause(target);
    if ((await target.admin.metadata([skip.topic])).topics[0]?.topicId !== skip.topicId) break;
    const offset = (await storedOffset(target, skip, true))?.offset ?? null;
    if (offset === next.offset) return;
    if (offset !== skip.committedOffset) break;
  }
  throw new BrokerError(
    'SKIP_UNCONFIRMED',
    `The coordinator did not confirm the skip, which may have been applied. Check the offset of ${partitionKeyOf(skip)}.`,
  );
}

function pause({ admin }: SkipTarget): Promise<void> {
  const { clock } = admin.ports;
  return sleep(clock, POLL_INTERVAL_MS);
}

async function planFrom(
  { admin, group }: SkipTarget,
  { topic, partition }: TopicPartition,
  stored: StoredOffset | undefined,
): Promise<PlannedSkip> {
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
  const offset = stored?.offset ?? startOffset;
  if (offset < startOffset || offset > endOffset)
    throw nothingToSkip(`Offset ${offset} is outside the log of ${key}. Reset the offset instead.`);
  const next = (await findNextRecords(admin, metadata, [{ topic, partition, offset }])).get(key);
  if (next === undefined || next.kind === 'unknown')
    throw next?.error ?? nothingToSkip(`The search for the next record of ${key} reached its limit.`);
  if (next.kind === 'none' || stored?.lag === 0)
    throw nothingToSkip(`The group has consumed every record of ${key}.`);
  if (next.kind === 'transaction')
    throw nothingToSkip(`Offset ${next.offset} of ${key} begins an open transaction, which must end first.`);
  const lag = group.type === 'share' && stored !== undefined ? (stored.lag ?? null) : endOffset - offset;
  return {
    topic,
    partition,
    topicId: metadata.topics[0]?.topicId ?? '',
    committedOffset: stored?.offset ?? null,
    recordOffset: next.offset,
    recordEpoch: next.leaderEpoch,
    redeliveredRecords: lag === null ? null : Math.max(0, endOffset - offset - lag),
  };
}

async function storedOffset(
  { groups, group }: SkipTarget,
  { topic, partition }: TopicPartition,
  requireStable: boolean,
): Promise<StoredOffset | undefined> {
  const stored = await fetchStoredOffsets(groups, group, requireStable);
  return stored.find((entry) => entry.topic === topic && entry.partition === partition);
}

async function requireSameRecord(target: SkipTarget, skip: Skip): Promise<void> {
  const current = await planFrom(target, skip, await requireUnmoved(target, skip, false));
  if (
    current.topicId !== skip.topicId ||
    current.recordOffset !== skip.recordOffset ||
    current.recordEpoch !== skip.recordEpoch
  )
    throw new BrokerError(
      'RECORD_CHANGED',
      `The next record of ${partitionKeyOf(skip)} is no longer the previewed one. Nothing was skipped.`,
    );
}

async function requireUnmoved(
  target: SkipTarget,
  skip: Skip,
  requireStable: boolean,
): Promise<StoredOffset | undefined> {
  const stored = await storedOffset(target, skip, requireStable);
  if ((stored?.offset ?? null) === skip.committedOffset) return stored;
  const change = `from ${skip.committedOffset ?? 'none'} to ${stored?.offset ?? 'none'}`;
  throw new BrokerError(
    'OFFSET_MOVED',
    `The offset of ${partitionKeyOf(skip)} has moved ${change} since the preview. Nothing was skipped.`,
  );
}

function nothingToSkip(message: string): BrokerError {
  return new BrokerError('NOTHING_TO_SKIP', message);
}
