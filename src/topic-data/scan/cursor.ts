/**
 * Stateless cursors. A cursor is a cut through a topic: one position in each partition, with the records
 * before it on one side and the rest on the other. The encoding is base64url of:
 *
 * ```
 * topic ID (16 bytes) | version | flags | start kind | start value | count | count × entry
 * entry: [partition] position [floor] [epoch]
 * ```
 *
 * Everything after the topic ID is a varlong. A cursor grants nothing, so it is validated but not signed.
 */
import { UUID_BYTES, type Uuid, uuidFromBytes, writeUuid } from '../../base/uuid.ts';
import { MAX_VARLONG_BYTES, readVarlong, varintEnd, writeVarlong } from '../../base/varint.ts';
import { MAX_READ_PARTITIONS } from '../query-limits.ts';
import { TopicDataError } from '../topic-data-error.ts';

const START_KINDS = ['offset', 'timestamp', 'last'] as const;

/** Where a read starts. The beginning is offset 0, and the end is the last 0 offsets. */
export interface Start {
  readonly kind: (typeof START_KINDS)[number];
  readonly value: number;
}

/** The position of a partition that has been unavailable since the read started. */
export const UNRESOLVED = -1;

export interface Cursor {
  readonly topicId: Uuid;
  /** Applies to the `UNRESOLVED` partitions once they are available. */
  readonly start: Start;
  /** If set, the partitions are 0..n, and those added later are included. */
  readonly hasAllPartitions: boolean;
  /** Whether a page lists its newest record first. */
  readonly listsBackward: boolean;
  /** Whether a page consists of the records before the cut. */
  readonly readsBackward: boolean;
  /** By partition, in ascending order. */
  readonly positions: ReadonlyMap<number, number>;
  /** For a newest-first scan, the offsets at which it ends. */
  readonly floors?: ReadonlyMap<number, number> | undefined;
  /** The leader epochs of the positions, by which a truncation is detected. */
  readonly epochs?: ReadonlyMap<number, number> | undefined;
}

const VERSION = 1;
const MAX_EPOCH = 2 ** 31 - 1;
const HEADER_FIELDS = 5;
const Flag = { ALL_PARTITIONS: 1, LISTS_BACKWARD: 2, READS_BACKWARD: 4, FLOORS: 8, EPOCHS: 16 } as const;

export function encodeCursor(cursor: Cursor): string {
  const { start, positions, hasAllPartitions, floors, epochs } = cursor;
  const flags =
    (hasAllPartitions ? Flag.ALL_PARTITIONS : 0) |
    (cursor.listsBackward ? Flag.LISTS_BACKWARD : 0) |
    (cursor.readsBackward ? Flag.READS_BACKWARD : 0) |
    (floors ? Flag.FLOORS : 0) |
    (epochs ? Flag.EPOCHS : 0);
  const buffer = Buffer.allocUnsafe(UUID_BYTES + (HEADER_FIELDS + 4 * positions.size) * MAX_VARLONG_BYTES);
  writeUuid(buffer, 0, cursor.topicId);
  let end = UUID_BYTES;
  for (const field of [VERSION, flags, START_KINDS.indexOf(start.kind), start.value, positions.size])
    end = writeVarlong(buffer, end, field);
  for (const [partition, position] of positions) {
    if (!hasAllPartitions) end = writeVarlong(buffer, end, partition);
    end = writeVarlong(buffer, end, position);
    if (floors) end = writeVarlong(buffer, end, floors.get(partition) ?? 0);
    if (epochs) end = writeVarlong(buffer, end, epochs.get(partition) ?? -1);
  }
  return buffer.toString('base64url', 0, end);
}

/** @throws TopicDataError `INVALID_CURSOR` */
export function decodeCursor(text: string): Cursor {
  const buffer = Buffer.from(text, 'base64url');
  let position = UUID_BYTES;
  const read = (min: number, max = Number.MAX_SAFE_INTEGER): number => {
    const value = readVarlong(buffer, position, buffer.length);
    if (!(value >= min && value <= max)) throw invalidCursor();
    position = varintEnd();
    return value;
  };
  read(VERSION, VERSION);
  const flags = read(0, 2 * Flag.EPOCHS - 1);
  const start = { kind: START_KINDS[read(0, START_KINDS.length - 1)] as Start['kind'], value: read(0) };
  const hasAllPartitions = (flags & Flag.ALL_PARTITIONS) !== 0;
  const count = read(1, MAX_READ_PARTITIONS);
  const positions = new Map<number, number>();
  const floors = flags & Flag.FLOORS ? new Map<number, number>() : undefined;
  const epochs = flags & Flag.EPOCHS ? new Map<number, number>() : undefined;
  for (let i = 0, partition = -1; i < count; i++) {
    partition = hasAllPartitions ? i : read(partition + 1);
    positions.set(partition, read(UNRESOLVED));
    floors?.set(partition, read(UNRESOLVED));
    epochs?.set(partition, read(-1, MAX_EPOCH));
  }
  if (position !== buffer.length) throw invalidCursor();
  return {
    topicId: uuidFromBytes(buffer, 0),
    start,
    hasAllPartitions,
    listsBackward: (flags & Flag.LISTS_BACKWARD) !== 0,
    readsBackward: (flags & Flag.READS_BACKWARD) !== 0,
    positions,
    floors,
    epochs,
  };
}

function invalidCursor(): TopicDataError {
  return new TopicDataError(
    'invalid',
    'INVALID_CURSOR',
    'The cursor is malformed. Pass it exactly as it was returned.',
  );
}
