import { assert } from '../../base/assert.ts';
import type { Disk, DiskCallback } from '../../io/disk.ts';
import { readInt64, writeInt64 } from '../../records/int64.ts';
import { EntryTable, type IndexOwner } from './entry-table.ts';
import type { IndexMemory } from './index-memory.ts';

/**
 * Entry layout:
 *
 * ```
 *  0 version int16 (0) |  2 producerId int64 | 10 firstOffset int64
 * 18 lastOffset int64  | 26 lastStableOffset int64
 * ```
 */
export const TXN_ENTRY_BYTES = 34;
const VERSION = 0;
/** Parameters of 32-bit FNV-1a, which detects any single-byte change. */
const FNV_OFFSET_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
const Field = { producerId: 2, firstOffset: 10, lastOffset: 18, lastStableOffset: 26 } as const;
export const TXN_PRODUCER_ID_POSITION = Field.producerId;

/** The part of an aborted transaction that is in one log. */
export interface AbortedTransaction {
  readonly producerId: number;
  /** Offset of the transaction's first batch. */
  readonly firstOffset: number;
  /** Offset of the abort marker. */
  readonly lastOffset: number;
  /** All transactions that start below this offset were complete when the marker was written. */
  readonly lastStableOffset: number;
}

/** The entry count and checksum of a transaction index when it was last saved. */
export interface TxnIndexChecksum {
  readonly entries: number;
  readonly checksum: number;
}

/**
 * `{baseOffset}.txnindex` (formats.md §7): the aborted transactions whose markers are in a segment, in
 * marker order. The file is created with the first entry, so most segments have none.
 */
export class TransactionIndex {
  #path: string;
  readonly #disk: Disk;
  #table: EntryTable | null;
  /** Whether the file's directory entry is known to be durable. If not, `flush` also fsyncs the directory. */
  #isDirectoryEntryDurable: boolean;
  #memory: IndexMemory | null = null;
  #owner: IndexOwner | null = null;
  /** Checksum of all entries, or null if it must be recomputed. */
  #checksum: number | null = FNV_OFFSET_BASIS;

  private constructor(disk: Disk, path: string, table: EntryTable | null) {
    this.#disk = disk;
    this.#path = path;
    this.#table = table;
    this.#isDirectoryEntryDurable = table !== null;
  }

  get path(): string {
    return this.#path;
  }

  set path(path: string) {
    this.#path = path;
    if (this.#table !== null) this.#table.path = path;
  }

  /** Creates an index with no entries and no file. */
  static empty(disk: Disk, path: string): TransactionIndex {
    return new TransactionIndex(disk, path, null);
  }

  /** Creates an empty index for a rebuild. The existing file is untouched until `persist` or `replace`. */
  static forRebuild(disk: Disk, path: string): TransactionIndex {
    return new TransactionIndex(disk, path, EntryTable.forRebuild(disk, path, TXN_ENTRY_BYTES));
  }

  /**
   * Opens and validates an index file of `sizeBytes`. Returns null if it must be rebuilt. An empty file is
   * rejected, because it is indistinguishable from lost contents. Only the leading entries must match
   * `expected`, since Apache Kafka may have appended more without updating the checksum.
   * @throws DiskError
   */
  static open(
    disk: Disk,
    path: string,
    baseOffset: number,
    sizeBytes: number,
    expected?: TxnIndexChecksum,
  ): TransactionIndex | null {
    if (sizeBytes === 0 || sizeBytes % TXN_ENTRY_BYTES !== 0) return null;
    const index = new TransactionIndex(
      disk,
      path,
      EntryTable.existing(disk, path, TXN_ENTRY_BYTES, sizeBytes),
    );
    let isValid = false;
    try {
      index.#checksum = index.#checksumOf(index.count);
      isValid = index.#isConsistent(baseOffset) && (expected === undefined || index.#beginsWith(expected));
    } finally {
      if (!isValid) index.close();
    }
    return isValid ? index : null;
  }

  /** Starts charging this index to the shared memory limit. */
  attach(memory: IndexMemory, owner: IndexOwner): void {
    this.#memory = memory;
    this.#owner = owner;
    this.#table?.attach(memory, owner);
  }

  /** Stops charging this index to the shared memory limit. */
  detach(): void {
    this.#memory = null;
    this.#owner = null;
    this.#table?.detach();
  }

  /** Updates the path after the directory has been renamed. */
  moveTo(directory: string): void {
    this.path = directory + this.path.slice(this.path.lastIndexOf('/'));
    this.#table?.moveTo(directory);
  }

  /**
   * Renames the file within its directory. The index must have a file, and no write may be in flight.
   * @throws DiskError
   */
  renameTo(path: string): void {
    this.#table?.renameTo(path);
    this.path = path;
  }

  get count(): number {
    return this.#table?.count ?? 0;
  }

  /**
   * Offset of the last marker, or -1 if the index is empty.
   * @throws DiskError
   */
  get lastOffset(): number {
    return this.count === 0 ? -1 : this.#field(this.count - 1, Field.lastOffset);
  }

  /**
   * Unsigned 32-bit checksum of all entries.
   * @throws DiskError
   */
  get checksum(): number {
    this.#checksum ??= this.#checksumOf(this.count);
    return this.#checksum;
  }

  get hasFile(): boolean {
    // Also true for a new file that has not been written yet.
    return this.#table !== null;
  }

  /** @throws DiskError */
  at(i: number): AbortedTransaction {
    return {
      producerId: this.#field(i, Field.producerId),
      firstOffset: this.#field(i, Field.firstOffset),
      lastOffset: this.#field(i, Field.lastOffset),
      lastStableOffset: this.#field(i, Field.lastStableOffset),
    };
  }

  /** Adds a transaction whose marker follows all others. The last entry must be in memory. */
  append(aborted: AbortedTransaction): void {
    const table = (this.#table ??= this.#createTable());
    const previousChecksum = this.checksum;
    const last = table.count - 1;
    assert(
      last < 0 || this.#field(last, Field.lastOffset) < aborted.lastOffset,
      'abort markers must be in offset order',
    );
    const entryStart = table.grow();
    const bytes = table.bytes();
    bytes.writeInt16BE(VERSION, entryStart);
    writeInt64(bytes, entryStart + Field.producerId, aborted.producerId);
    writeInt64(bytes, entryStart + Field.firstOffset, aborted.firstOffset);
    writeInt64(bytes, entryStart + Field.lastOffset, aborted.lastOffset);
    writeInt64(bytes, entryStart + Field.lastStableOffset, aborted.lastStableOffset);
    this.#checksum = updateChecksum(previousChecksum, bytes, entryStart);
  }

  /**
   * Adds the transactions that overlap `[fetchOffset, upperBoundOffset)` to `into`.
   * @returns true if later segments cannot have any more
   * @throws DiskError
   */
  collectAbortedTransactions(
    fetchOffset: number,
    upperBoundOffset: number,
    into: AbortedTransaction[],
  ): boolean {
    for (let i = this.#firstEndingAtOrAbove(fetchOffset); i < this.count; i++) {
      const aborted = this.at(i);
      if (aborted.firstOffset < upperBoundOffset) into.push(aborted);
      // A Kafka follower may record a stable offset beyond the same producer's next transaction.
      if (Math.min(aborted.lastStableOffset, aborted.lastOffset + 1) >= upperBoundOffset) return true;
    }
    return false;
  }

  /**
   * Drops the transactions whose markers are at or above `offset`.
   * @throws DiskError
   */
  truncateTo(offset: number): void {
    const remaining = this.#firstEndingAtOrAbove(offset);
    if (remaining < this.count) this.#checksum = null;
    this.#table?.truncate(remaining);
    // If the index is now empty and was never written, avoid creating an empty file.
    if (this.count > 0 || this.#disk.exists(this.path)) return;
    this.#table?.close();
    this.#table = null;
  }

  #createTable(): EntryTable {
    // `forRebuild` defers creating the file until the first `persist`.
    const table = EntryTable.forRebuild(this.#disk, this.path, TXN_ENTRY_BYTES);
    if (this.#memory !== null && this.#owner !== null) table.attach(this.#memory, this.#owner);
    return table;
  }

  /**
   * Loads the last entry into memory, in preparation for appends.
   * @throws DiskError
   */
  loadLastEntry(): void {
    this.#table?.loadLastEntry();
  }

  /** Frees the memory if all entries are persisted. */
  release(): void {
    this.#table?.release();
  }

  /** Writes the unpersisted entries. */
  persist(done: DiskCallback): void {
    if (this.#table === null) done(null);
    else this.#table.persist(done);
  }

  get isWriting(): boolean {
    return this.#table?.isWriting === true;
  }

  /** Persists the entries and makes the file and its directory entry durable. */
  flush(done: DiskCallback): void {
    if (this.#table === null) return done(null);
    return this.#table.flush((error) => {
      if (error !== null || this.#isDirectoryEntryDurable) return done(error);
      const directory = this.path.slice(0, this.path.lastIndexOf('/'));
      return this.#disk.flushDirectory(directory, (failure) => {
        if (failure === null) this.#isDirectoryEntryDurable = true;
        done(failure);
      });
    });
  }

  /**
   * Atomically and durably replaces the file. Does nothing unless all entries are in memory, as after a
   * rebuild.
   */
  replace(done: DiskCallback): void {
    if (this.#table === null || !this.#table.inMemory) return done(null);
    return this.#table.replace((error) => {
      if (error === null) this.#isDirectoryEntryDurable = true;
      done(error);
    });
  }

  /** Closes the file. No write may be in flight. */
  close(): void {
    this.#table?.close();
  }

  /**
   * Deletes the file if it exists. No write may be in flight.
   * @throws DiskError
   */
  remove(): void {
    this.#table?.remove();
    this.#table = null;
  }

  /**
   * Returns the first entry whose marker is at or above `offset`, or `count` if there is none.
   * @throws DiskError
   */
  #firstEndingAtOrAbove(offset: number): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#field(middle, Field.lastOffset) < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Checks that the entries have a known version, are in order within the segment, and start at or above the
   * previous entry's last stable offset. A last stable offset is not checked against its marker's offset: it
   * may be higher, because Apache Kafka followers append several batches at a time.
   * @throws DiskError
   */
  #isConsistent(baseOffset: number): boolean {
    let lastOffset = baseOffset - 1;
    let lastStableOffset = 0;
    for (let i = 0; i < this.count; i++) {
      const entry = this.at(i);
      const isOrdered = entry.lastOffset > lastOffset && entry.lastStableOffset >= lastStableOffset;
      const isWellFormed = entry.producerId >= 0 && entry.firstOffset < entry.lastOffset;
      const startsAtOrAboveStable = entry.firstOffset >= lastStableOffset;
      if (this.#version(i) !== VERSION || !isOrdered || !isWellFormed || !startsAtOrAboveStable) return false;
      ({ lastOffset, lastStableOffset } = entry);
    }
    return true;
  }

  /**
   * Whether the leading entries match the checksum.
   * @throws DiskError
   */
  #beginsWith({ entries, checksum }: TxnIndexChecksum): boolean {
    return entries <= this.count && this.#checksumOf(entries) === checksum;
  }

  #checksumOf(entries: number): number {
    let checksum = FNV_OFFSET_BASIS;
    for (let i = 0; i < entries; i++) {
      const table = this.#table as EntryTable;
      const entryStart = table.locate(i);
      checksum = updateChecksum(checksum, table.bytes(), entryStart);
    }
    return checksum;
  }

  #version(i: number): number {
    const table = this.#table as EntryTable;
    const entryStart = table.locate(i);
    return table.bytes().readInt16BE(entryStart);
  }

  #field(i: number, start: number): number {
    const table = this.#table as EntryTable;
    const entryStart = table.locate(i);
    return readInt64(table.bytes(), entryStart + start);
  }
}

/** Extends `checksum` with the entry at `start`. */
function updateChecksum(checksum: number, bytes: Buffer, start: number): number {
  for (let i = start; i < start + TXN_ENTRY_BYTES; i++)
    checksum = Math.imul(checksum ^ (bytes[i] as number), FNV_PRIME) >>> 0;
  return checksum;
}

/** Reads entry `i` from the contents of a transaction index. */
export function parseTxnEntry(entries: Buffer, i: number): AbortedTransaction {
  const start = i * TXN_ENTRY_BYTES;
  return {
    producerId: readInt64(entries, start + Field.producerId),
    firstOffset: readInt64(entries, start + Field.firstOffset),
    lastOffset: readInt64(entries, start + Field.lastOffset),
    lastStableOffset: readInt64(entries, start + Field.lastStableOffset),
  };
}
