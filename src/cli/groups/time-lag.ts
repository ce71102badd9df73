/** The `--time-lag` option of `odradek groups describe`. */
import { partitionKeyOf } from '../../base/partition-key.ts';
import { BestEffortAdmin } from '../../client/admin/best-effort-admin.ts';
import type { GroupDescription } from '../../client/admin/group-description.ts';
import type { GroupLag } from '../../client/admin/groups/group-lag.ts';
import { findNextRecords, type NextRecord, timeLagMs } from '../../client/admin/groups/next-record.ts';
import { findPendingCommits } from '../../client/admin/groups/pending-commits.ts';
import type { Session } from '../session.ts';
import type { GroupSession } from './group-session.ts';

export interface TimeLag {
  /** The age of the next record. Null if it is unknown. */
  readonly timeLagMs: number | null;
  readonly nextOffset: number | null;
  readonly isTransactionOpen: boolean;
  /** Whether consumers wait for an open transaction that commits this offset, rather than for a record. */
  readonly isCommitPending: boolean;
}

export const TIME_LAG_COLUMNS = ['TIME LAG', 'NEXT RECORD'];
/** Each search has its own limit in bytes. */
const PARTITIONS_PER_SEARCH = 8;
const UNKNOWN: TimeLag = {
  timeLagMs: null,
  nextOffset: null,
  isTransactionOpen: false,
  isCommitPending: false,
};

/** Returns the time lag of each of `lag.partitions`, and warns about the partitions that it cannot read. */
export async function fetchTimeLags(
  session: GroupSession,
  group: GroupDescription,
  lag: GroupLag,
): Promise<TimeLag[]> {
  const found = await search(session, lag);
  const pending = await fetchPendingCommits(session, group, lag);
  const warnings = new Set<string>();
  const timeLags = lag.partitions.map((entry): TimeLag => {
    const key = partitionKeyOf(entry);
    const next = found.get(key);
    const isCommitPending = pending.has(key);
    if (next === undefined) return { ...UNKNOWN, timeLagMs: entry.lag === null ? null : 0, isCommitPending };
    if (next.kind === 'unknown')
      warnings.add(next.error?.message ?? `the search in ${key} reached its limit`);
    return {
      timeLagMs: timeLagMs(next, session.ports.clock.wallMs()),
      nextOffset: 'offset' in next ? next.offset : null,
      isTransactionOpen: next.kind === 'transaction',
      isCommitPending,
    };
  });
  for (const warning of warnings) session.note(`Warning: unknown time lag: ${warning}.`);
  return timeLags;
}

export function timeLagCells(lag: TimeLag = UNKNOWN): (string | null)[] {
  return [
    lag.timeLagMs === null ? null : formatAge(lag.timeLagMs),
    [
      lag.nextOffset,
      lag.isTransactionOpen ? '(open transaction)' : null,
      lag.isCommitPending ? '(commit pending)' : null,
    ]
      .filter((part) => part !== null)
      .join(' ') || null,
  ];
}

async function fetchPendingCommits(
  { ports, clientOptions, groups }: GroupSession,
  { groupId, type }: GroupDescription,
  { partitions }: GroupLag,
): Promise<Set<string>> {
  if (type === 'share' || partitions.length === 0) return new Set();
  const coordinator = (await groups.coordinator(groupId))?.nodeId ?? -1;
  const admin = new BestEffortAdmin(ports, clientOptions);
  try {
    await admin.metadata([]);
    return await findPendingCommits(admin, { groupId, coordinator }, partitions);
  } finally {
    admin.close();
  }
}

async function search({ ports, clientOptions }: Session, lag: GroupLag): Promise<Map<string, NextRecord>> {
  const backlogs = lag.backlogs.filter(({ committedOffset }) => committedOffset !== null);
  const found = new Map<string, NextRecord>();
  const admin = new BestEffortAdmin(ports, clientOptions);
  try {
    for (const [topic, all] of Map.groupBy(backlogs, (backlog) => backlog.topic)) {
      const metadata = await admin.metadata([topic]);
      for (let start = 0; start < all.length; start += PARTITIONS_PER_SEARCH) {
        const chunk = all.slice(start, start + PARTITIONS_PER_SEARCH);
        for (const [key, next] of await findNextRecords(admin, metadata, chunk)) found.set(key, next);
      }
    }
    return found;
  } finally {
    admin.close();
  }
}

/** `45s`, `3m20s` or `51h7m`. */
function formatAge(ageMs: number): string {
  const seconds = Math.floor(ageMs / 1_000);
  const minutes = Math.floor(seconds / 60);
  if (minutes === 0) return `${seconds}s`;
  return minutes < 60 ? `${minutes}m${seconds % 60}s` : `${Math.floor(minutes / 60)}h${minutes % 60}m`;
}
