import type { Disk, DiskCallback, DiskError, DiskFile } from '../../io/disk.ts';
import { mostSevereError } from '../disk-errors.ts';
import type { EntryTable, IndexOwner, UnloadedTable } from './entry-table.ts';
import type { IndexMemory } from './index-memory.ts';
import { OffsetIndex } from './offset-index.ts';
import { TimeIndex } from './time-index.ts';
import { TransactionIndex } from './transaction-index.ts';
import type { IdleSweeper, Sweepable } from '../idle-sweeper.ts';
import type { LogLocation } from '../directory/log-location.ts';
import {
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../directory/file-names.ts';

/** The file operations common to all indexes. `EntryTable` documents each of them. */
interface IndexFile {
  readonly path: string;
  readonly isWriting: boolean;
  renameTo(path: string): void;
  persist(done: DiskCallback): void;
  flush(done: DiskCallback): void;
  replace(done: DiskCallback): void;
  release(): void;
  remove(): void;
  close(): void;
}

/** The log that a segment belongs to. */
export interface SegmentOwner extends IndexOwner {
  readonly location: LogLocation;
  readonly resources: {
    readonly environment: { readonly disk: Disk };
    readonly indexMemory: IndexMemory;
    readonly sweeper: IdleSweeper;
  };
  readonly offline: boolean;
  /** Whether a task may hold on to an index, or is about to rename or close the files. */
  readonly isModifyingSegments: boolean;
}

interface IndexedSegment {
  readonly baseOffset: number;
  readonly file: DiskFile;
  readonly isFlushing: boolean;
}

/** Sweeps without a use after which the indexes are unloaded, or first written if they have new entries. */
const IDLE_SWEEPS = 2;

/**
 * Writes, truncates, renames and deletes the index files of a segment as a group. `Segment` maintains their
 * contents and tracks their changes.
 *
 * Most segments are not in use, so their indexes are unloaded to little more than an entry count. The getters
 * reload them without disk access. Do not keep their results across a yield.
 */
export class SegmentIndexes implements Sweepable {
  readonly #segment: IndexedSegment;
  /** Null unless the segment is part of a log. Without an owner, all indexes stay loaded. */
  #owner: SegmentOwner | null = null;
  #offsets: OffsetIndex | UnloadedTable;
  #times: TimeIndex | UnloadedTable;
  /** Unloaded only if it has no file. */
  #transactions: TransactionIndex | null;
  /** Sweeps since the last use. At 0, all indexes are loaded. */
  #idleSweeps = 0;

  constructor(
    segment: IndexedSegment,
    offsets: OffsetIndex,
    times: TimeIndex,
    transactions: TransactionIndex,
  ) {
    this.#segment = segment;
    this.#offsets = offsets;
    this.#times = times;
    this.#transactions = transactions;
  }

  get offsets(): OffsetIndex {
    this.markUsed();
    return this.#offsets as OffsetIndex;
  }

  get times(): TimeIndex {
    this.markUsed();
    return this.#times as TimeIndex;
  }

  get transactions(): TransactionIndex {
    // Every flush reads the checksums of all segments, which must not keep their other indexes loaded.
    if (this.#transactions?.hasFile !== true) this.markUsed();
    return this.#transactions as TransactionIndex;
  }

  /** Does not count as a use. */
  get hasAbortedTransactions(): boolean {
    return this.#transactions !== null && this.#transactions.count > 0;
  }

  get isLoaded(): boolean {
    return this.#offsets instanceof OffsetIndex;
  }

  markUsed(): void {
    if (this.#idleSweeps > 0) this.#reload(this.#owner as SegmentOwner);
  }

  #reload(owner: SegmentOwner): void {
    this.#idleSweeps = 0;
    if (!this.isLoaded) {
      const { disk } = owner.resources.environment;
      const { baseOffset } = this.#segment;
      const stem = `${owner.location.path}/${offsetFileName(baseOffset, '')}`;
      this.#offsets = OffsetIndex.reload(
        disk,
        stem + OFFSET_INDEX_SUFFIX,
        baseOffset,
        this.#offsets as UnloadedTable,
      );
      this.#times = TimeIndex.reload(
        disk,
        stem + TIME_INDEX_SUFFIX,
        baseOffset,
        this.#times as UnloadedTable,
      );
      this.#transactions ??= TransactionIndex.empty(disk, stem + TXN_INDEX_SUFFIX);
    }
    this.attach(owner);
  }

  sweep(): boolean {
    const owner = this.#owner;
    if (owner === null || owner.offline) return true;
    if (owner.isModifyingSegments || this.#segment.isFlushing || this.isWriting) return false;
    if (++this.#idleSweeps < IDLE_SWEEPS) return false;
    // After a failed write, the entries stay in memory until the segment is used again.
    if (this.unload() || this.#idleSweeps > IDLE_SWEEPS) return true;
    for (const table of this.#loadedTables()) if (!table.isPersisted) table.spill();
    return false;
  }

  /** Returns false, and does nothing, unless the segment is part of a log and its entries are persisted. */
  unload(): boolean {
    const owner = this.#owner;
    const [offsets, times] = this.#loadedTables();
    if (owner === null || offsets?.isPersisted !== true || times?.isPersisted !== true) return false;
    // A segment that is being swapped in still has temporary file names.
    if (!offsets.path.endsWith(OFFSET_INDEX_SUFFIX) || !times.path.endsWith(TIME_INDEX_SUFFIX)) return false;
    this.#offsets = offsets.unload();
    this.#times = times.unload();
    if (this.#transactions?.hasFile !== true) this.#transactions = null;
    this.#idleSweeps = IDLE_SWEEPS;
    this.#segment.file.markIdle?.();
    owner.resources.sweeper.delete(this);
    return true;
  }

  #loadedTables(): EntryTable[] {
    return this.isLoaded ? [(this.#offsets as OffsetIndex).table, (this.#times as TimeIndex).table] : [];
  }

  /** Returns the indexes that have a file. The transaction index has none until a transaction is aborted. */
  #files(): IndexFile[] {
    this.markUsed();
    return this.#loadedFiles();
  }

  #loadedFiles(): IndexFile[] {
    const files: IndexFile[] = this.#loadedTables();
    if (this.#transactions?.hasFile === true) files.push(this.#transactions);
    return files;
  }

  get isWriting(): boolean {
    return this.#loadedFiles().some(({ isWriting }) => isWriting);
  }

  /** Starts charging the indexes' memory to the shared limit, when the segment joins a log. */
  attach(owner: SegmentOwner): void {
    const { indexMemory, sweeper } = owner.resources;
    this.#owner = owner;
    this.offsets.table.attach(indexMemory, owner);
    this.times.table.attach(indexMemory, owner);
    this.transactions.attach(indexMemory, owner);
    sweeper.add(this);
  }

  /** Stops memory accounting, spilling and unloading, when the segment leaves its log. */
  detach(): void {
    this.offsets.table.detach();
    this.times.table.detach();
    this.transactions.detach();
    this.#owner?.resources.sweeper.delete(this);
    this.#owner = null;
  }

  /**
   * Loads the last entry of each index, in preparation for appends.
   * @throws DiskError
   */
  loadLastEntries(): void {
    this.offsets.table.loadLastEntry();
    this.times.table.loadLastEntry();
    this.transactions.loadLastEntry();
  }

  /**
   * Drops the entries at or above `offset`.
   * @throws DiskError
   */
  truncateTo(offset: number): void {
    this.offsets.truncateTo(offset);
    this.times.truncateTo(offset);
    this.transactions.truncateTo(offset);
  }

  /** Writes the unpersisted entries, and frees their memory if the segment is sealed. */
  persist(sealed: boolean, done: DiskCallback): void {
    this.#forEachFile((index, onFileDone) => index.persist(onFileDone), sealed, done);
  }

  /** Flushes the indexes of a sealed segment and frees their memory. */
  flush(done: DiskCallback): void {
    this.#forEachFile((index, onFileDone) => index.flush(onFileDone), true, done);
  }

  /** Durably replaces the files of a sealed segment with its rebuilt indexes, and frees their memory. */
  replace(done: DiskCallback): void {
    this.#forEachFile((index, onFileDone) => index.replace(onFileDone), true, done);
  }

  #forEachFile(
    action: (index: IndexFile, done: DiskCallback) => void,
    release: boolean,
    done: DiskCallback,
  ): void {
    const files = this.#files();
    let remaining = files.length;
    let failure: DiskError | null = null;
    const onFileDone: DiskCallback = (error) => {
      failure = mostSevereError(failure, error);
      if (--remaining > 0) return;
      if (release && failure === null) for (const index of files) index.release();
      done(failure);
    };
    for (const index of files) action(index, onFileDone);
  }

  /** Updates the paths after the directory has been renamed. */
  moveTo(directory: string): void {
    for (const table of this.#loadedTables()) table.moveTo(directory);
    this.#transactions?.moveTo(directory);
  }

  /**
   * Replaces the suffix `from` of the file names with `to`. No I/O may be in flight.
   * @throws DiskError
   */
  rename(from: string, to: string): void {
    for (const index of this.#files())
      if (index.path.endsWith(from)) index.renameTo(replaceSuffix(index.path, from, to));
    // A transaction index without a file was skipped above, but still needs the new path.
    this.transactions.path = replaceSuffix(this.transactions.path, from, to);
  }

  /**
   * Deletes the files. No I/O may be in flight.
   * @throws DiskError
   */
  remove(): void {
    this.detach();
    for (const index of this.#files()) index.remove();
  }

  /** Closes the files. No I/O may be in flight. */
  close(): void {
    if (this.isLoaded) this.detach();
    for (const index of this.#loadedFiles()) index.close();
  }
}

/** Returns `path` unchanged if it does not end with `from`. */
export function replaceSuffix(path: string, from: string, to: string): string {
  return path.endsWith(from) ? path.slice(0, path.length - from.length) + to : path;
}
