import { assert } from '../../base/assert.ts';
import type { Disk } from '../../io/disk.ts';
import { EntryTable, type UnloadedTable } from './entry-table.ts';

/** An entry is an int32 offset relative to the base offset, and the int32 file position of the batch. */
export const OFFSET_ENTRY_BYTES = 8;
const OFFSET_FIELD = 0;
const POSITION_FIELD = 4;
/**
 * Interpolation probes before a lookup falls back to binary search, in case the entries are unevenly spaced.
 */
const MAX_INTERPOLATION_PROBES = 2;

/**
 * `{baseOffset}.index` (formats.md §7). Each entry maps the last offset of a batch to its file
 * position. Both are strictly increasing.
 */
export class OffsetIndex {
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
  static create(disk: Disk, path: string, baseOffset: number): OffsetIndex {
    return new OffsetIndex(EntryTable.create(disk, path, OFFSET_ENTRY_BYTES), baseOffset);
  }

  /** Creates an empty index for a rebuild. The file is untouched until the table is persisted or replaced. */
  static forRebuild(disk: Disk, path: string, baseOffset: number): OffsetIndex {
    return new OffsetIndex(EntryTable.forRebuild(disk, path, OFFSET_ENTRY_BYTES), baseOffset);
  }

  /**
   * Opens an index file of `sizeBytes`. Returns null if it is corrupt and must be rebuilt.
   * @throws DiskError
   */
  static open(disk: Disk, path: string, baseOffset: number, sizeBytes: number): OffsetIndex | null {
    if (sizeBytes % OFFSET_ENTRY_BYTES !== 0) return null;
    const index = new OffsetIndex(EntryTable.existing(disk, path, OFFSET_ENTRY_BYTES, sizeBytes), baseOffset);
    let isValid = false;
    try {
      isValid = index.count === 0 || index.offsetAt(index.count - 1) >= baseOffset;
    } finally {
      if (!isValid) index.table.close();
    }
    return isValid ? index : null;
  }

  /** See `EntryTable.reload`. */
  static reload(disk: Disk, path: string, baseOffset: number, unloaded: UnloadedTable): OffsetIndex {
    return new OffsetIndex(EntryTable.reload(disk, path, OFFSET_ENTRY_BYTES, unloaded), baseOffset);
  }

  get count(): number {
    return this.table.count;
  }

  /** Returns the last offset of the batch at entry `i`. */
  offsetAt(i: number): number {
    return this.baseOffset + this.#field(i, OFFSET_FIELD);
  }

  /** Returns the file position of the batch at entry `i`. */
  positionAt(i: number): number {
    return this.#field(i, POSITION_FIELD);
  }

  append(lastOffset: number, position: number): void {
    const last = this.count - 1;
    assert(last < 0 || lastOffset > this.offsetAt(last), 'index offsets must increase');
    assert(last < 0 || position > this.positionAt(last), 'index positions must increase');
    const entryStart = this.table.grow();
    this.table.bytes().writeInt32BE(lastOffset - this.baseOffset, entryStart);
    this.table.bytes().writeInt32BE(position, entryStart + POSITION_FIELD);
  }

  /**
   * Returns the last entry with an offset <= `offset`, or -1 if there is none.
   * @throws DiskError
   */
  floorOfOffset(offset: number): number {
    return this.#floor(offset - this.baseOffset, OFFSET_FIELD);
  }

  /**
   * Returns the last entry whose field at `fieldStart` is <= `value`, or -1 if there is none. Checks the
   * entries in memory first.
   */
  #floor(value: number, fieldStart: number): number {
    const { table } = this;
    let low = -1;
    let high = table.count - 1;
    const { tailFirst, pageFirst, pageEnd } = table;
    // Narrow the range using the newest entries (the tail) and then the page that was read last. Both are in
    // memory.
    if (tailFirst < table.count) {
      if (this.#field(tailFirst, fieldStart) <= value) low = tailFirst;
      else high = tailFirst - 1;
    }
    if (low < 0 && pageFirst < pageEnd) {
      if (this.#field(pageFirst, fieldStart) > value) high = pageFirst - 1;
      else if (this.#field(pageEnd - 1, fieldStart) <= value) low = pageEnd - 1;
      else [low, high] = [pageFirst, pageEnd - 1];
    }
    const isInMemory = low >= tailFirst || (low >= pageFirst && high < pageEnd);
    return isInMemory
      ? this.#floorWithin(value, fieldStart, low, high)
      : this.#floorByPages(value, fieldStart, low, high);
  }

  /**
   * Binary search over `(low, high]`, which must be within one buffer. Returns `low` if no entry qualifies.
   */
  #floorWithin(value: number, fieldStart: number, low: number, high: number): number {
    if (low >= high) return low;
    const start = this.table.locate(low) + fieldStart - low * OFFSET_ENTRY_BYTES;
    const bytes = this.table.bytes();
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (bytes.readInt32BE(start + middle * OFFSET_ENTRY_BYTES) <= value) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /**
   * Searches the file page by page. Each page either contains the result or is ruled out entirely. The first
   * probes use interpolation.
   */
  #floorByPages(value: number, fieldStart: number, low: number, high: number): number {
    const { table } = this;
    const { tailFirst, pageFirst, pageEnd } = table;
    // Interpolate from an entry that is already in memory, if there is one.
    let reference = tailFirst < table.count ? tailFirst : pageFirst < pageEnd ? pageEnd - 1 : -1;
    for (let probes = 0; low < high; probes++) {
      let probe = (low + high + 1) >> 1;
      if (probes < MAX_INTERPOLATION_PROBES && reference >= 0) {
        const estimate = Math.floor((value / this.#field(reference, fieldStart)) * (reference + 1));
        if (Number.isSafeInteger(estimate)) probe = Math.min(Math.max(estimate, low + 1), high);
      }
      // Read only to make the probe's page current.
      this.#field(probe, fieldStart);
      const first = Math.max(table.pageFirst, low + 1);
      const last = Math.min(table.pageEnd - 1, high);
      if (this.#field(first, fieldStart) > value) high = first - 1;
      else if (this.#field(last, fieldStart) <= value) low = last;
      else return this.#floorWithin(value, fieldStart, first, last);
      reference = last;
    }
    return low;
  }

  #field(i: number, fieldStart: number): number {
    const entryStart = this.table.locate(i);
    return this.table.bytes().readInt32BE(entryStart + fieldStart);
  }

  /**
   * Returns the last indexed batch boundary <= `position`, or 0 if there is none.
   * @throws DiskError
   */
  floorOfPosition(position: number): number {
    const i = this.#floor(position, POSITION_FIELD);
    return i < 0 ? 0 : this.positionAt(i);
  }

  /**
   * Returns the first entry whose batch starts at or after `position`, or -1 if there is none.
   * @throws DiskError
   */
  firstFromPosition(position: number): number {
    const i = this.#floor(position - 1, POSITION_FIELD) + 1;
    return i < this.count ? i : -1;
  }

  /**
   * Drops the entries at and above `offset`.
   * @throws DiskError
   */
  truncateTo(offset: number): void {
    this.table.truncate(this.floorOfOffset(offset - 1) + 1);
  }

  isFull(maxBytes: number): boolean {
    return this.count >= Math.floor(maxBytes / OFFSET_ENTRY_BYTES);
  }
}
