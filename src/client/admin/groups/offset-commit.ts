/** Changes the offsets of an inactive group, for resets and skips. */
import { BrokerError } from '../../../base/broker-error.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKeyOf } from '../../../base/partition-key.ts';
import type { Clock } from '../../../io/clock.ts';
import { sleep } from '../../../io/sleep.ts';
import { ClientError, responseError } from '../../client-error.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import { formatSomePartitions } from '../../format-partitions.ts';
import type { GroupAdmin } from '../group-admin.ts';
import type { GroupDescription } from '../group-description.ts';
import type { OffsetResult } from '../offset-results.ts';
import { requireUnchanged } from '../previewed.ts';
import { fetchStoredOffsets } from './group-lag.ts';

export interface OffsetChange extends TopicPartition {
  /** The offset that the preview showed: null if there was none, and undefined without a preview. */
  readonly current?: number | null | undefined;
  readonly offset: number;
}

export interface OffsetCommit {
  readonly clock: Clock;
  readonly groups: GroupAdmin;
  readonly group: Pick<GroupDescription, 'groupId' | 'type'>;
  readonly changes: readonly OffsetChange[];
  /** Throws if the new offsets no longer mean what was previewed. Called before each attempt. */
  readonly checkLogs: () => Promise<void>;
  /** The code of the error if the outcome is unknown. */
  readonly unconfirmedCode: 'RESET_UNCONFIRMED' | 'SKIP_UNCONFIRMED';
  readonly signal?: AbortSignal;
}

const MAX_ATTEMPTS = 5;
const RETRY_DELAY_MS = 100;

/**
 * Commits the new offsets if the current ones are as previewed. Kafka has no conditional commit, so they are
 * compared just before each attempt, which the coordinator rejects while the group has a member. The client's
 * own retries are off, because they could overwrite a commit that was made during a coordinator failover.
 * @returns the results in input order
 * @throws StalePreviewError or ClientError if nothing was changed
 * @throws BrokerError with `unconfirmedCode` if a commit may or may not have been applied
 */
export async function commitOffsetChanges(commit: OffsetCommit): Promise<OffsetResult[]> {
  const { changes, signal } = commit;
  // The offsets change faster than the logs, so they are checked last.
  await commit.checkLogs();
  const before = await stableOffsets(commit);
  for (const change of changes) requireUnmoved(change, before.get(partitionKeyOf(change)) ?? null);
  signal?.throwIfAborted();
  const errors = new Map<string, ClientError | null>();
  let pending = changes;
  for (let attempt = 1; attempt <= MAX_ATTEMPTS && signal?.aborted !== true; attempt++) {
    for (const result of await commitOnce(commit, pending)) errors.set(partitionKeyOf(result), result.error);
    pending = pending.filter((change) => errors.get(partitionKeyOf(change))?.retriable);
    const remaining = pending.length === 0 ? [] : await findUnapplied(commit, pending, before);
    if (remaining === null) break;
    for (const change of new Set(pending).difference(new Set(remaining)))
      errors.set(partitionKeyOf(change), null);
    pending = remaining;
    if (pending.length === 0)
      return changes.map(({ topic, partition }) => ({
        topic,
        partition,
        error: errors.get(partitionKeyOf({ topic, partition })) ?? null,
      }));
  }
  throw new BrokerError(
    commit.unconfirmedCode,
    'The coordinator did not confirm the change, which may have been applied. ' +
      `Check the group's offsets for ${formatSomePartitions(pending)}.`,
  );
}

/** @throws StalePreviewError */
export function requireUnmoved(change: Omit<OffsetChange, 'offset'>, stored: number | null): void {
  requireUnchanged(`The offset of ${partitionKeyOf(change)}`, change.current, stored, 'OFFSET_MOVED');
}

/** By `partitionKey`. */
async function stableOffsets({ groups, group }: OffsetCommit): Promise<Map<string, number>> {
  try {
    const stored = await fetchStoredOffsets(groups, group, true);
    return new Map(stored.map((entry) => [partitionKeyOf(entry), entry.offset]));
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    // A share group is created by its first offsets.
    if (error.errorCode === ErrorCode.GROUP_ID_NOT_FOUND) return new Map();
    if (error.errorCode !== ErrorCode.UNSTABLE_OFFSET_COMMIT) throw error;
    const detail = 'an open transaction has a pending offset commit; wait for it to end, or abort it';
    throw responseError(`change the offsets of group ${group.groupId}`, error.errorCode, detail);
  }
}

/** A failure of the entire request that leaves the outcome unknown is returned for each partition. */
async function commitOnce(
  { groups, group: { groupId, type } }: OffsetCommit,
  changes: readonly OffsetChange[],
): Promise<OffsetResult[]> {
  try {
    return await (type === 'share'
      ? groups.shareOffsets.alter(groupId, changes, 0)
      : groups.commitOffsets(groupId, changes, 0));
  } catch (error) {
    if (!(error instanceof ClientError && error.retriable)) throw error;
    return changes.map(({ topic, partition }) => ({ topic, partition, error }));
  }
}

/** Returns the changes that are safe to send again, or null if the outcome of any cannot be determined. */
async function findUnapplied(
  commit: OffsetCommit,
  unanswered: readonly OffsetChange[],
  before: ReadonlyMap<string, number>,
): Promise<OffsetChange[] | null> {
  await sleep(commit.clock, RETRY_DELAY_MS);
  try {
    await commit.checkLogs();
    const stored = await stableOffsets(commit);
    const unapplied: OffsetChange[] = [];
    for (const change of unanswered) {
      const key = partitionKeyOf(change);
      if (stored.get(key) === before.get(key)) unapplied.push(change);
      else if (stored.get(key) !== change.offset) return null;
    }
    return unapplied;
  } catch (error) {
    if (error instanceof ClientError || error instanceof BrokerError) return null;
    throw error;
  }
}
