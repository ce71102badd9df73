import { ErrorCode } from '../../base/errors.ts';
import { parsePointInTime, type PointInTime, toEpochMs } from '../../base/time.ts';
import { responseError } from '../../client/client-error.ts';
import type { Assignment } from '../../client/consumer/consumer.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { IsolationLevel, OffsetSpec } from '../../client/list-offsets.ts';
import { unstableOffsets } from '../../topic-data/scan/omissions.ts';
import { UsageError, parseInteger } from '../command-options.ts';
import type { Session } from '../session.ts';

/** Mutually exclusive options that select the start position. */
export interface StartPositionFlags {
  readonly offset?: string;
  readonly fromBeginning?: boolean;
  readonly newest?: string;
  readonly since?: string;
}

export type StartPosition =
  | { readonly kind: 'earliest' | 'latest' }
  | { readonly kind: 'offset'; readonly offset: number }
  /** `count` offsets before the end of the partition. */
  | { readonly kind: 'newest'; readonly count: number }
  | PointInTime;

/**
 * Returns null if no start option is set.
 * @throws UsageError
 */
export function parseStartPosition(flags: StartPositionFlags): StartPosition | null {
  const { offset, newest, since, fromBeginning = false } = flags;
  if (fromBeginning && (offset ?? newest ?? since) !== undefined)
    throw new UsageError('--from-beginning cannot be combined with --offset, --newest or --since');
  if (fromBeginning) return { kind: 'earliest' };
  const optionCount = [offset, newest, since].filter((text) => text !== undefined).length;
  if (optionCount > 1)
    throw new UsageError('--offset, --newest and --since are mutually exclusive; specify only one');
  if (newest !== undefined) return { kind: 'newest', count: parseInteger('--newest', newest) };
  if (since !== undefined) return parsePointInTime('--since', since);
  if (offset === undefined) return null;
  // The synonyms are those of rpk and kcat.
  if (['earliest', 'start', 'beginning', 'oldest'].includes(offset)) return { kind: 'earliest' };
  if (['latest', 'end', 'newest'].includes(offset)) return { kind: 'latest' };
  if (/^-\d+$/.test(offset)) return { kind: 'newest', count: parseInteger('--offset', offset.slice(1)) };
  if (/^\d+$/.test(offset))
    return { kind: 'offset', offset: parseInteger('--offset', offset, 0, Number.MAX_SAFE_INTEGER) };
  throw new UsageError(`invalid --offset "${offset}": expected earliest, latest or an integer`);
}

/** The range of offsets to consume from a partition. */
export interface OffsetRange extends Assignment {
  /** Exclusive end offset, or null to consume indefinitely. */
  readonly end: number | null;
}

export interface OffsetRangeOptions {
  /** Keep consuming past the current end offset. */
  readonly follow: boolean;
  readonly readCommitted: boolean;
}

/**
 * How long to wait for a partition to get a leader, for example after cluster startup, before skipping it.
 */
const LEADER_WAIT_MS = 2_000;

/**
 * Resolves the start offset of each partition. A leaderless partition is reported and skipped, unless
 * `follow` is set and the consumer can resolve the position once there is a leader.
 * @throws ClientError
 */
export async function resolveStartOffsets(
  session: Session,
  partitions: readonly TopicPartition[],
  start: StartPosition,
  { follow, readCommitted }: OffsetRangeOptions,
): Promise<Assignment[]> {
  const offsets = await fetchStartOffsets(session, partitions, start, readCommitted);
  return partitions.flatMap((partition, i): Assignment[] => {
    const offset = offsets[i] ?? null;
    if (offset !== null) return [{ ...partition, offset }];
    if (follow && (start.kind === 'earliest' || start.kind === 'latest'))
      return [{ ...partition, offset: start.kind }];
    return skipLeaderless(session, partition);
  });
}

/**
 * Adds each partition's current end offset, or no end with `follow`. Leaderless partitions are reported and
 * skipped, as are the offsets behind an open transaction.
 * @throws ClientError
 */
export async function resolveOffsetRanges(
  session: Session,
  assignments: readonly Assignment[],
  { follow, readCommitted }: OffsetRangeOptions,
): Promise<OffsetRange[]> {
  if (follow) return assignments.map((assignment) => ({ ...assignment, end: null }));
  // In this order, a record that is appended between the lookups is not reported as hidden.
  const highWatermarks = readCommitted ? await fetchOffsets(session, assignments, OffsetSpec.LATEST) : [];
  const ends = await fetchOffsets(session, assignments, OffsetSpec.LATEST, readCommitted);
  return assignments.flatMap((assignment, i) => {
    const end = ends[i] ?? null;
    if (end === null) return skipLeaderless(session, assignment);
    const { topic, partition } = assignment;
    const hidden = unstableOffsets(partition, end, highWatermarks[i] ?? end);
    if (hidden.count > 0) session.note(`odradek: ${topic}-${partition}: ${hidden.message}`);
    return [{ ...assignment, end }];
  });
}

function skipLeaderless(session: Session, { topic, partition }: TopicPartition): [] {
  session.fail(responseError(`skipping partition ${topic}-${partition}`, ErrorCode.LEADER_NOT_AVAILABLE));
  return [];
}

/** An entry is null if the partition has no leader. */
async function fetchStartOffsets(
  session: Session,
  partitions: readonly TopicPartition[],
  start: StartPosition,
  readCommitted: boolean,
): Promise<(number | null)[]> {
  switch (start.kind) {
    case 'offset':
      return partitions.map(() => start.offset);
    case 'earliest':
      return await fetchOffsets(session, partitions, OffsetSpec.EARLIEST);
    case 'latest':
      return await fetchOffsets(session, partitions, OffsetSpec.LATEST, readCommitted);
    case 'newest': {
      const earliest = await fetchOffsets(session, partitions, OffsetSpec.EARLIEST);
      const ends = await fetchOffsets(session, partitions, OffsetSpec.LATEST, readCommitted);
      return ends.map((end, i) => (end === null ? null : Math.max(earliest[i] ?? 0, end - start.count)));
    }
    case 'time':
    case 'relative': {
      const sinceMs = toEpochMs(start, session.ports.clock.wallMs());
      // Without such a record, start at the end. In this order, a new one is not skipped.
      const ends = await fetchOffsets(session, partitions, OffsetSpec.LATEST, readCommitted);
      const results = await fetchOffsets(session, partitions, sinceMs, readCommitted);
      return results.map((offset, i) => (offset === -1 ? (ends[i] ?? null) : offset));
    }
  }
}

/** An entry is null if the partition has no leader, and -1 if no record is at or after the timestamp. */
async function fetchOffsets(
  session: Session,
  partitions: readonly TopicPartition[],
  timestampMs: number,
  readCommitted = false,
): Promise<(number | null)[]> {
  if (partitions.length === 0) return [];
  const results = await session.admin.listOffsets(
    partitions.map(({ topic, partition }) => ({ topic, partition, timestampMs })),
    readCommitted ? IsolationLevel.READ_COMMITTED : IsolationLevel.READ_UNCOMMITTED,
    { allowLeaderless: true, leaderWaitMs: LEADER_WAIT_MS },
  );
  return results.map(({ offset, error }) => (error === null ? offset : null));
}
