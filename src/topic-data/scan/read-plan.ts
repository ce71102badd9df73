/** Resolves the range parameters of a request to offsets. */
import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import { IsolationLevel, OffsetSpec } from '../../client/list-offsets.ts';
import { MAX_READ_PARTITIONS } from '../query-limits.ts';
import { TopicDataError } from '../topic-data-error.ts';
import { type Cursor, decodeCursor, type Start, UNRESOLVED } from './cursor.ts';
import { deletedOffsets, type Omission, truncatedOffsets, unstableOffsets } from './omissions.ts';
import { findVisibleByTime } from './time-lookup.ts';
import type { TopicReader } from './topic-reader.ts';

/** Offsets and times are decimal strings. */
export interface StartQuery {
  readonly partition?: readonly number[] | undefined;
  readonly from?: 'beginning' | 'end' | 'offset' | 'timestamp' | undefined;
  readonly offset?: string | undefined;
  readonly timestamp?: string | undefined;
  readonly last?: number | undefined;
  readonly cursor?: string | undefined;
  readonly direction?: 'forward' | 'backward' | undefined;
}

export interface ScanQuery extends StartQuery {
  readonly endOffset?: string | undefined;
  readonly endTimestamp?: string | undefined;
  /** Skips to the first record that a filter with this `since` can include. */
  readonly since?: string | undefined;
  readonly order?: 'oldest-first' | 'newest-first' | 'by-partition' | undefined;
}

interface Limits extends Pick<ScanQuery, 'endTimestamp' | 'since'> {
  readonly endOffsetOf?: (partition: number) => number | undefined;
}

export interface Bounds {
  readonly startOffset: number;
  readonly endOffset: number;
}

export interface ReadPlan {
  /** Its positions are at or after the log start offsets. */
  readonly cursor: Cursor;
  /** Every partition of the cursor is in either `bounds` or `errors`. */
  readonly bounds: ReadonlyMap<number, Bounds>;
  readonly errors: ReadonlyMap<number, ClientError>;
  readonly omissions: readonly Omission[];
}

/** Converts a non-negative int64. No offset or time reaches 2^53, so larger values are equivalent. */
export function toSafeInteger(text: string): number {
  return Math.min(Number(text), Number.MAX_SAFE_INTEGER);
}

/** Returns the query's cursor, or a new one whose positions are all `UNRESOLVED`. */
export async function cursorOf(
  reader: TopicReader,
  query: StartQuery,
  maxPartitions: number,
): Promise<Cursor> {
  const cursor = query.cursor === undefined ? newCursor(reader, query) : decodeCursor(query.cursor);
  checkTopicId(reader, cursor);
  const highest = Math.max(...cursor.positions.keys());
  if (highest >= reader.partitionCount) await reader.refresh();
  if (highest >= reader.partitionCount) {
    const message = `Topic ${reader.topic} has no partition ${highest}`;
    throw new ClientError('BROKER_ANSWER', message, { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION });
  }
  const positions = new Map(cursor.positions);
  // All records of a partition that was added since the cursor was created come after the cut.
  for (let i = positions.size; cursor.hasAllPartitions && i < reader.partitionCount; i++) positions.set(i, 0);
  checkPartitionCount(positions.size, maxPartitions);
  return { ...cursor, positions };
}

export function checkTopicId(reader: TopicReader, cursor: Cursor): void {
  if (cursor.topicId === reader.topicId) return;
  const message = `The cursor belongs to another topic, or ${reader.topic} was deleted and created again`;
  throw new TopicDataError('conflict', 'STALE_CURSOR', message);
}

export function checkPartitionCount(count: number, maxPartitions: number): void {
  if (count <= maxPartitions) return;
  const message = `Cannot read ${count} partitions in one request. Select at most ${maxPartitions}.`;
  throw new TopicDataError('invalid', 'TOO_MANY_PARTITIONS', message);
}

function newCursor(reader: TopicReader, query: StartQuery): Cursor {
  const selected = [...new Set(query.partition)].sort((a, b) => a - b);
  const hasAllPartitions = selected.length === 0;
  const partitions = hasAllPartitions ? Array.from({ length: reader.partitionCount }, (_, i) => i) : selected;
  const isFromEnd = query.from === 'end' && query.last === undefined;
  const isBackward = query.direction === undefined ? isFromEnd : query.direction === 'backward';
  return {
    topicId: reader.topicId,
    start: startOf(query),
    hasAllPartitions,
    listsBackward: isBackward,
    readsBackward: isBackward,
    positions: new Map(partitions.map((partition) => [partition, UNRESOLVED])),
  };
}

function startOf({ from, offset, timestamp, last, direction }: StartQuery): Start {
  const implied = [
    ...(offset === undefined ? [] : ['offset']),
    ...(timestamp === undefined ? [] : ['timestamp']),
    ...(last === undefined ? [] : ['end']),
  ];
  if (new Set(from === undefined ? implied : [from, ...implied]).size > 1)
    throw new TopicDataError(
      'invalid',
      'INVALID_REQUEST',
      'from, offset, timestamp and last specify conflicting starts',
    );
  if (offset !== undefined) return { kind: 'offset', value: toSafeInteger(offset) };
  if (timestamp !== undefined) return { kind: 'timestamp', value: toSafeInteger(timestamp) };
  if (from === 'offset' || from === 'timestamp')
    throw new TopicDataError('invalid', 'INVALID_REQUEST', `from=${from} requires the ${from} parameter`);
  const isFromEnd = from === undefined ? last !== undefined || direction === 'backward' : from === 'end';
  return isFromEnd ? { kind: 'last', value: last ?? 0 } : { kind: 'offset', value: 0 };
}

/** Plans a scan of the query's range. A cursor continues in its own order. */
export async function planScan(reader: TopicReader, query: ScanQuery): Promise<ReadPlan> {
  const cursor = await cursorOf(reader, query, MAX_READ_PARTITIONS);
  return await planValidated(reader, cursor, (valid) => planInOrder(reader, valid, query));
}

export async function planPage(reader: TopicReader, query: StartQuery): Promise<ReadPlan> {
  const cursor = await cursorOf(reader, query, MAX_READ_PARTITIONS);
  // The range of a search does not apply to a page that starts at its cursor.
  return await planValidated(reader, { ...cursor, floors: undefined }, (valid) => planRead(reader, valid));
}

/** Rewinds and reports the positions that were truncated. The scan retries those that cannot be checked. */
async function planValidated(
  reader: TopicReader,
  cursor: Cursor,
  planFrom: (valid: Cursor) => Promise<ReadPlan>,
): Promise<ReadPlan> {
  const positions = new Map(cursor.positions);
  const epochs = new Map(cursor.epochs);
  const truncations: Omission[] = [];
  const results = await reader.validate(
    Array.from(positions, ([partition, offset]) => ({
      partition,
      offset,
      epoch: epochs.get(partition) ?? -1,
    })),
  );
  for (const [partition, result] of results) {
    if (result instanceof ClientError) continue;
    const position = positions.get(partition) as number;
    if (result.offset < position) truncations.push(truncatedOffsets(partition, result.offset, position));
    positions.set(partition, result.offset);
    epochs.set(partition, result.epoch);
  }
  const plan = await planFrom({ ...cursor, positions, epochs });
  return { ...plan, omissions: [...plan.omissions, ...truncations] };
}

async function planInOrder(reader: TopicReader, cursor: Cursor, query: ScanQuery): Promise<ReadPlan> {
  const { floors } = cursor;
  const starts = new Map(
    [...cursor.positions].map(([partition, position]) => [partition, floors?.get(partition) ?? position]),
  );
  const endOffsetOf = (partition: number): number | undefined => {
    const position = cursor.positions.get(partition);
    if (floors !== undefined && position !== UNRESOLVED) return position;
    return query.endOffset === undefined ? undefined : toSafeInteger(query.endOffset);
  };
  const forward = { ...cursor, positions: starts, listsBackward: false, readsBackward: false };
  const plan = await planRead(reader, forward, { ...query, endOffsetOf });
  if (query.cursor === undefined ? query.order !== 'newest-first' : floors === undefined) return plan;
  const positions = new Map(cursor.positions);
  for (const [partition, { endOffset }] of plan.bounds) positions.set(partition, endOffset);
  return {
    ...plan,
    cursor: { ...cursor, positions, floors: plan.cursor.positions, listsBackward: true, readsBackward: true },
  };
}

/** Plans a forward scan of at most one range in each partition. */
export async function planRanges(
  reader: TopicReader,
  ranges: readonly (Bounds & { readonly partition: number })[],
): Promise<ReadPlan> {
  const sorted = ranges.toSorted((a, b) => a.partition - b.partition);
  const positions = new Map(sorted.map(({ partition, startOffset }) => [partition, startOffset]));
  if (positions.size < ranges.length)
    throw new TopicDataError('invalid', 'INVALID_REQUEST', 'A partition has more than one range');
  const ends = new Map(ranges.map(({ partition, endOffset }) => [partition, endOffset]));
  const cursor = await cursorOf(reader, { partition: [...positions.keys()] }, MAX_READ_PARTITIONS);
  return await planRead(
    reader,
    { ...cursor, positions },
    { endOffsetOf: (partition) => ends.get(partition) },
  );
}

/** Looks up the bounds of the cursor's partitions and resolves their positions. */
export async function planRead(reader: TopicReader, cursor: Cursor, limits: Limits = {}): Promise<ReadPlan> {
  const { start } = cursor;
  const positions = new Map(cursor.positions);
  const errors = new Map<number, ClientError>();
  const lookUp = async (timestampMs: number, level?: IsolationLevel): Promise<Map<number, number>> => {
    const available = [...positions.keys()].filter((partition) => !errors.has(partition));
    const offsets = new Map<number, number>();
    for (const [partition, result] of await reader.offsets(available, timestampMs, level)) {
      if (result instanceof ClientError) errors.set(partition, result);
      else if (result >= 0) offsets.set(partition, result);
    }
    return offsets;
  };
  const starts = await lookUp(OffsetSpec.EARLIEST);
  // In this order, a record that is appended between two lookups is neither reported as hidden nor skipped.
  const highWatermarks = await lookUp(OffsetSpec.LATEST, IsolationLevel.READ_UNCOMMITTED);
  const ends = await lookUp(OffsetSpec.LATEST);
  const byTime =
    start.kind === 'timestamp' && [...positions.values()].includes(UNRESOLVED)
      ? await lookUp(start.value)
      : null;
  const since = limits.since === undefined ? null : await lookUp(toSafeInteger(limits.since));
  const endsByTime = new Map<number, number>();
  const endTimeMs = toSafeInteger(limits.endTimestamp ?? '0');
  for (const [partition, from] of limits.endTimestamp === undefined ? [] : await lookUp(endTimeMs)) {
    const end = await findVisibleByTime(reader, { partition, from, to: ends.get(partition) ?? 0 }, endTimeMs);
    if (end instanceof ClientError) errors.set(partition, end);
    else endsByTime.set(partition, end);
  }

  const bounds = new Map<number, Bounds>();
  const omissions: Omission[] = [];
  for (const [partition, position] of positions) {
    if (errors.has(partition)) continue;
    const startOffset = starts.get(partition) ?? 0;
    const logEnd = ends.get(partition) ?? 0;
    const maxEnd = Math.min(
      limits.endOffsetOf?.(partition) ?? Infinity,
      endsByTime.get(partition) ?? Infinity,
    );
    bounds.set(partition, { startOffset, endOffset: Math.min(logEnd, maxEnd) });
    const first = {
      offset: start.value,
      timestamp: byTime?.get(partition) ?? logEnd,
      last: logEnd - start.value,
    }[start.kind];
    const requested = position === UNRESOLVED ? first : position;
    positions.set(
      partition,
      Math.max(startOffset, requested, since === null ? 0 : (since.get(partition) ?? logEnd)),
    );
    const isExact = position !== UNRESOLVED || (start.kind === 'offset' && start.value > 0);
    if (isExact && !cursor.readsBackward)
      omissions.push(deletedOffsets(partition, requested, Math.min(startOffset, maxEnd)));
    const hiddenFrom = cursor.readsBackward ? logEnd : Math.max(logEnd, requested);
    omissions.push(
      unstableOffsets(partition, hiddenFrom, Math.min(highWatermarks.get(partition) ?? 0, maxEnd)),
    );
  }
  const [probed] = bounds.keys();
  if (probed !== undefined) await reader.authorize(probed, ends.get(probed) ?? 0);
  return {
    cursor: { ...cursor, positions },
    bounds,
    errors,
    omissions: omissions.filter(({ count }) => count > 0),
  };
}
