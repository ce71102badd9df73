/** Resolves the range parameters of a request to offsets. */
import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import { TopicDataError } from '../topic-data-error.ts';
import { type Cursor, decodeCursor, type Start, UNRESOLVED } from './cursor.ts';
import type { ByPartition, TopicReader } from './topic-reader.ts';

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

export interface EndQuery {
  readonly endOffset?: string | undefined;
  readonly endTimestamp?: string | undefined;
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
  if (cursor.topicId !== reader.topicId) {
    const message = `The cursor belongs to another topic, or ${reader.topic} was deleted and created again`;
    throw new TopicDataError('conflict', 'STALE_CURSOR', message);
  }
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

/** Looks up the bounds of the cursor's partitions and resolves their positions. */
export async function planRead(reader: TopicReader, cursor: Cursor, end: EndQuery = {}): Promise<ReadPlan> {
  const errors = new Map<number, ClientError>();
  const collect = (results: ByPartition<number>): Map<number, number> => {
    const offsets = new Map<number, number>();
    for (const [partition, result] of results) {
      if (result instanceof ClientError) errors.set(partition, result);
      else if (result >= 0) offsets.set(partition, result);
    }
    return offsets;
  };
  const lookUp = async (partitions: Iterable<number>, timestampMs: number): Promise<Map<number, number>> => {
    const available = [...partitions].filter((partition) => !errors.has(partition));
    return collect(await reader.offsets(available, timestampMs));
  };
  const { start } = cursor;
  const positions = new Map(cursor.positions);
  const starts = await lookUp(positions.keys(), OffsetSpec.EARLIEST);
  // The ends precede the timestamp lookups, so a record appended in between comes after an end used instead.
  const ends = await lookUp(positions.keys(), OffsetSpec.LATEST);
  const unresolved = [...positions.keys()].filter((partition) => positions.get(partition) === UNRESOLVED);
  const byTime = start.kind === 'timestamp' ? await lookUp(unresolved, start.value) : null;
  const endsByTime =
    end.endTimestamp === undefined ? null : await lookUp(positions.keys(), toSafeInteger(end.endTimestamp));
  const maxEnd = end.endOffset === undefined ? Number.POSITIVE_INFINITY : toSafeInteger(end.endOffset);

  const bounds = new Map<number, Bounds>();
  for (const [partition, position] of positions) {
    if (errors.has(partition)) continue;
    const startOffset = starts.get(partition) ?? 0;
    const logEnd = ends.get(partition) ?? 0;
    const endOffset = Math.min(logEnd, maxEnd, endsByTime?.get(partition) ?? logEnd);
    bounds.set(partition, { startOffset, endOffset });
    const first = {
      offset: start.value,
      timestamp: byTime?.get(partition) ?? logEnd,
      last: logEnd - start.value,
    }[start.kind];
    positions.set(partition, Math.max(startOffset, position === UNRESOLVED ? first : position));
  }
  const [probed] = bounds.keys();
  if (probed !== undefined) await reader.authorize(probed, ends.get(probed) ?? 0);
  return { cursor: { ...cursor, positions }, bounds, errors };
}
