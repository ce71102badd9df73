import { assert } from '../../base/assert.ts';
import type { Disk } from '../../io/disk.ts';
import { compareHalves, readInt64 } from '../../records/int64.ts';
import { EntryTable, type UnloadedTable } from './entry-table.ts';

/** An entry is an int64 timestamp and an int32 offset relative to the base offset. */
export const TIME_ENTRY_BYTES = 12;

/**
 * `{baseOffset}.timeindex` (formats.md §7). Each entry holds the max timestamp so far and the last
 * offset of the batch that has it. Timestamps are strictly increasing, and offsets never decrease.
 */
export class TimeIndex {
  readonly table: EntryTable;
  readonly baseOffset: number;

  private constructor(table: EntryTable, baseOffset: number) {
    this.table = table;
    this.baseOffset = baseOffset;
  }

  /**
   * Creates an empty index.
   * @throws DiskError
   */
  static create(disk: Disk, path: string, baseOffset: number): TimeIndex {
    return new TimeIndex(EntryTable.create(disk, path, TIME_ENTRY_BYTES), baseOffset);
  }

  /** Creates an empty index for a rebuild. The file is untouched until the table is persisted or replaced. */
  static forRebuild(disk: Disk, path: string, baseOffset: number): TimeIndex {
    return new TimeIndex(EntryTable.forRebuild(disk, path, TIME_ENTRY_BYTES), baseOffset);
  }

  /**
   * Opens an index file of `sizeBytes`. Returns null if it is corrupt and must be rebuilt.
   * @throws DiskError
   */
  static open(disk: Disk, path: string, baseOffset: number, sizeBytes: number): TimeIndex | null {
    if (sizeBytes % TIME_ENTRY_BYTES !== 0) return null;
    const index = new TimeIndex(EntryTable.existing(disk, path, TIME_ENTRY_BYTES, sizeBytes), baseOffset);
    const last = index.count - 1;
    let isValid = last < 0;
    try {
      // The last entry must not precede the base offset or have a lower timestamp than the first entry.
      isValid ||=
        index.offsetAt(last) >= baseOffset &&
        index.compareAt(0, index.timestampHighAt(last), index.timestampLowAt(last)) <= 0;
    } finally {
      if (!isValid) index.table.close();
    }
    return isValid ? index : null;
  }

  /** See `EntryTable.reload`. */
  static reload(disk: Disk, path: string, baseOffset: number, unloaded: UnloadedTable): TimeIndex {
    return new TimeIndex(EntryTable.reload(disk, path, TIME_ENTRY_BYTES, unloaded), baseOffset);
  }

  get count(): number {
    return this.table.count;
  }

  /** Timestamps are handled as two 32-bit halves, because a double cannot represent every int64. */
  timestampHighAt(i: number): number {
    const entryStart = this.table.locate(i);
    return this.table.bytes().readInt32BE(entryStart);
  }

  timestampLowAt(i: number): number {
    const entryStart = this.table.locate(i);
    return this.table.bytes().readUInt32BE(entryStart + 4);
  }

  offsetAt(i: number): number {
    const entryStart = this.table.locate(i);
    return this.baseOffset + this.table.bytes().readInt32BE(entryStart + 8);
  }

  /** Returns the timestamp of entry `i`, rounded to the nearest double. */
  timestampAt(i: number): number {
    const entryStart = this.table.locate(i);
    return readInt64(this.table.bytes(), entryStart);
  }

  /**
   * Compares the timestamp of entry `i` with the given one. Returns a negative number if the entry's is
   * lower.
   */
  compareAt(i: number, high: number, low: number): number {
    const entryStart = this.table.locate(i);
    const bytes = this.table.bytes();
    return compareHalves(bytes.readInt32BE(entryStart), bytes.readUInt32BE(entryStart + 4), high, low);
  }

  /**
   * Adds an entry unless the timestamp equals the last entry's, or the index is empty and the timestamp is
   * negative (no timestamp). The timestamp must not be below the last entry's.
   */
  maybeAppend(high: number, low: number, offset: number): void {
    const last = this.count - 1;
    if (last < 0 ? high < 0 : this.compareAt(last, high, low) >= 0) {
      assert(last < 0 || this.compareAt(last, high, low) === 0, 'the max timestamp must not decrease');
      return;
    }
    assert(last < 0 || offset >= this.offsetAt(last), 'time index offsets must not decrease');
    const entryStart = this.table.grow();
    const bytes = this.table.bytes();
    bytes.writeInt32BE(high, entryStart);
    bytes.writeUInt32BE(low, entryStart + 4);
    bytes.writeInt32BE(offset - this.baseOffset, entryStart + 8);
  }

  /**
   * Returns the last entry with a timestamp < `timestampMs`, or -1. All records up to its offset are older
   * than `timestampMs`. Rounding above 2^53 can only select an earlier entry.
   * @throws DiskError
   */
  lastBelow(timestampMs: number): number {
    let low = -1;
    let high = this.count - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.timestampAt(middle) < timestampMs) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /**
   * Drops the entries at and above `offset`.
   * @throws DiskError
   */
  truncateTo(offset: number): void {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.offsetAt(middle) < offset) low = middle + 1;
      else high = middle;
    }
    this.table.truncate(low);
  }

  /** Reserves one slot for the final entry that is added when the segment is sealed. */
  isFull(maxBytes: number): boolean {
    return this.count >= Math.floor(maxBytes / TIME_ENTRY_BYTES) - 1;
  }
}
