import { ErrorCode } from '../../base/errors.ts';
import { brokerAnswer } from '../../client/client-error.ts';
import type { Assignment } from '../../client/consumer.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { IsolationLevel, OffsetSpec } from '../../client/list-offsets.ts';
import { durationMs, UsageError, wholeNumber } from '../command-options.ts';
import { parseTimestampMs } from '../groups/reset-target.ts';
import type { Session } from '../session.ts';

/** Mutually exclusive options that select the start position. */
export interface StartFlags {
  readonly offset?: string;
  readonly newest?: string;
  readonly since?: string;
}

export type Start =
  | { readonly kind: 'earliest' | 'latest' }
  | { readonly kind: 'offset'; readonly offset: number }
  /** `count` records before the end of the partition. */
  | { readonly kind: 'newest'; readonly count: number }
  /** An absolute time, in milliseconds since the Unix epoch. */
  | { readonly kind: 'time'; readonly timeMs: number }
  /** `ms` milliseconds before the current time. */
  | { readonly kind: 'ago'; readonly ms: number };

/** Returns null if no start option is set. @throws UsageError */
export function parseStart({ offset, newest, since }: StartFlags): Start | null {
  const given = [offset, newest, since].filter((text) => text !== undefined).length;
  if (given > 1)
    throw new UsageError('--offset, --newest and --since are mutually exclusive; specify only one');
  if (newest !== undefined) return { kind: 'newest', count: wholeNumber('--newest', newest) };
  if (since !== undefined) {
    return /^\d+(\.\d+)?(ms|s|m|h|d)$/.test(since)
      ? { kind: 'ago', ms: durationMs('--since', since) }
      : { kind: 'time', timeMs: parseTimestampMs('--since', since) };
  }
  if (offset === undefined) return null;
  if (offset === 'earliest' || offset === 'latest') return { kind: offset };
  if (/^\d+$/.test(offset))
    return { kind: 'offset', offset: wholeNumber('--offset', offset, 0, Number.MAX_SAFE_INTEGER) };
  throw new UsageError(`invalid --offset "${offset}": expected earliest, latest or a non-negative integer`);
}

/** The range of offsets to consume from a partition. */
export interface Span extends Assignment {
  /** Exclusive end offset, or null to consume indefinitely. */
  readonly end: number | null;
}

export interface SpanOptions {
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
export async function beginnings(
  session: Session,
  places: readonly TopicPartition[],
  start: Start,
  follow: boolean,
): Promise<Assignment[]> {
  const offsets = await startOffsets(session, places, start);
  return places.flatMap((place, i): Assignment[] => {
    const offset = offsets[i] ?? null;
    if (offset !== null) return [{ ...place, offset }];
    if (follow && (start.kind === 'earliest' || start.kind === 'latest'))
      return [{ ...place, offset: start.kind }];
    return passedOver(session, place);
  });
}

/**
 * Adds each partition's current end offset, or no end with `follow`. Leaderless partitions are reported and
 * skipped.
 * @throws ClientError
 */
export async function spansOf(
  session: Session,
  begun: readonly Assignment[],
  { follow, readCommitted }: SpanOptions,
): Promise<Span[]> {
  if (follow) return begun.map((each) => ({ ...each, end: null }));
  const ends = await lookUp(session, begun, OffsetSpec.LATEST, readCommitted);
  return begun.flatMap((each, i) => {
    const end = ends[i] ?? null;
    return end === null ? passedOver(session, each) : [{ ...each, end }];
  });
}

function passedOver(session: Session, { topic, partition }: TopicPartition): [] {
  session.fail(brokerAnswer(`skipping partition ${topic}-${partition}`, ErrorCode.LEADER_NOT_AVAILABLE));
  return [];
}

/** An entry is null if the partition has no leader. */
async function startOffsets(
  session: Session,
  places: readonly TopicPartition[],
  start: Start,
): Promise<(number | null)[]> {
  switch (start.kind) {
    case 'offset':
      return places.map(() => start.offset);
    case 'earliest':
      return await lookUp(session, places, OffsetSpec.EARLIEST);
    case 'latest':
      return await lookUp(session, places, OffsetSpec.LATEST);
    case 'newest': {
      const earliest = await lookUp(session, places, OffsetSpec.EARLIEST);
      const ends = await lookUp(session, places, OffsetSpec.LATEST);
      return ends.map((end, i) => (end === null ? null : Math.max(earliest[i] ?? 0, end - start.count)));
    }
    case 'time':
    case 'ago': {
      const sinceMs = start.kind === 'time' ? start.timeMs : session.ports.clock.wallMs() - start.ms;
      const found = await lookUp(session, places, sinceMs);
      // If no record is at or after the timestamp, start at the end of the partition.
      const ends = await lookUp(session, places, OffsetSpec.LATEST);
      return found.map((offset, i) => (offset === -1 ? (ends[i] ?? null) : offset));
    }
  }
}

/** An entry is null if the partition has no leader, and -1 if no record is at or after the timestamp. */
async function lookUp(
  session: Session,
  places: readonly TopicPartition[],
  timestampMs: number,
  readCommitted = false,
): Promise<(number | null)[]> {
  if (places.length === 0) return [];
  const found = await session.admin.listOffsets(
    places.map(({ topic, partition }) => ({ topic, partition, timestampMs })),
    readCommitted ? IsolationLevel.READ_COMMITTED : IsolationLevel.READ_UNCOMMITTED,
    { passesLeaderless: true, leaderWaitMs: LEADER_WAIT_MS },
  );
  return found.map(({ offset, error }) => (error === null ? offset : null));
}
