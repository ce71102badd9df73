/** Adds stalls and lag history to the description of a group. */
import { partitionKeyOf } from '../../../base/partition-key.ts';
import { BestEffortAdmin } from '../../../client/admin/best-effort-admin.ts';
import { findNextRecords } from '../../../client/admin/groups/next-record.ts';
import { findPendingCommits } from '../../../client/admin/groups/pending-commits.ts';
import {
  type FindNextRecords,
  MAX_TRACKED_PARTITIONS,
  type PartitionProgress,
  type StallTracker,
} from '../../../client/admin/groups/stall-tracker.ts';
import { findRemotePositions } from '../../../client/admin/remote-positions.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { Caller } from '../../auth/caller.ts';
import { orClientError } from '../cluster/cluster-view.ts';
import { createBestEffortAdmin, toInt64, toProblem } from '../topics/partial-results.ts';
import { describeGroup, type GroupSnapshot } from './group-state.ts';
import { HISTORY_MS, LagHistory } from './lag-history.ts';
import type { GroupDetail, PartitionBacklog } from './model.ts';
import { SearchGate } from './search-gate.ts';

/** Brokers return the first batch regardless of the fetch's limits. */
const MAX_SEARCH_RESPONSE_BYTES = 12 * 1024 * 1024;

/** The callers of a gateway share its ports. */
const searchGates = new WeakMap<Caller['ports'], SearchGate>();

/** Pass this to `Caller.shared`. */
export function createLagHistory(caller: Caller): LagHistory {
  return new LagHistory(caller.ports.clock, async (groupId, stalls) => {
    const snapshot = await describeGroup(caller, groupId);
    await observe(caller, stalls, snapshot, false);
    return snapshot.description;
  });
}

export async function viewGroup(caller: Caller, groupId: string): Promise<GroupDetail> {
  const snapshot = await describeGroup(caller, groupId);
  const { description, lag } = snapshot;
  const { samples, stalls } = caller.shared(createLagHistory).view(groupId, description);
  caller.keepAlive(HISTORY_MS);
  const progress = await observe(caller, stalls, snapshot, true);
  const pending = await orClientError(pendingCommits(caller, description, progress));
  const isKnown = !(pending instanceof ClientError);
  const backlogs = progress.map((each) => toBacklog(each, isKnown && pending.has(partitionKeyOf(each))));
  const warnings = [...description.warnings, ...(isKnown ? [] : [toProblem(pending)])];
  if (backlogs.length < lag.backlogs.length)
    warnings.push({
      code: 'TOO_MANY_PARTITIONS',
      message: `Stalls and time lag cover only the ${MAX_TRACKED_PARTITIONS} partitions with the largest lag`,
    });
  return { ...description, backlogs, lagHistory: samples, warnings };
}

function observe(
  caller: Caller,
  stalls: StallTracker,
  { lag, metadata }: GroupSnapshot,
  isViewed: boolean,
): Promise<PartitionProgress[]> {
  const gate = searchGates.get(caller.ports) ?? new SearchGate(caller.ports.clock);
  searchGates.set(caller.ports, gate);
  const findNext: FindNextRecords = async (backlogs) => {
    if (backlogs.length === 0) return new Map();
    const admin = caller.shared(createSearchAdmin);
    // Background samples must not cause downloads from remote storage.
    const skipped = new Set(isViewed ? [] : await findRemotePositions(admin, metadata, backlogs));
    const searched = backlogs.filter((backlog) => !skipped.has(backlog));
    return (await gate.run(caller.name, () => findNextRecords(admin, metadata, searched))) ?? new Map();
  };
  return stalls.observe(lag, findNext, isViewed);
}

/** A transactional application often has a pending commit, so one matters only without progress. */
async function pendingCommits(
  caller: Caller,
  { groupId, type, coordinator }: GroupSnapshot['description'],
  progress: readonly PartitionProgress[],
): Promise<ReadonlySet<string>> {
  if (type === 'share') return new Set();
  const stuck = progress.filter(({ status }) => status !== 'behind' && status !== 'caught-up');
  const admin = caller.shared(createBestEffortAdmin);
  return await findPendingCommits(admin, { groupId, coordinator: coordinator ?? -1 }, stuck);
}

/** Fetches have their own connections, because they can wait for a disk or a quota. */
function createSearchAdmin({ ports, clientOptions }: Caller): BestEffortAdmin {
  return new BestEffortAdmin(ports, { ...clientOptions, maxResponseBytes: MAX_SEARCH_RESPONSE_BYTES });
}

function toBacklog(
  { topic, partition, status, next, timeLagMs, waitingSinceMs, isLowerBound }: PartitionProgress,
  isCommitPending: boolean,
): PartitionBacklog {
  const limit = { code: 'SEARCH_LIMIT', message: 'The search for the next record reached its limit' };
  return {
    topic,
    partition,
    status,
    nextOffset: toInt64('offset' in next ? next.offset : null),
    isTransactionOpen: next.kind === 'transaction',
    isCommitPending,
    timeLagMs,
    waitingSinceMs,
    isLowerBound,
    error: next.kind === 'unknown' ? (next.error === null ? limit : toProblem(next.error)) : null,
  };
}
