import type { DiskCallback, DiskError } from '../../io/disk.ts';
import { mostSevereError } from '../disk-errors.ts';
import type { IndexOwner } from './entry-table.ts';
import type { IndexMemory } from './index-memory.ts';
import type { OffsetIndex } from './offset-index.ts';
import type { TimeIndex } from './time-index.ts';
import type { TransactionIndex } from './transaction-index.ts';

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

/**
 * Writes, truncates, renames and deletes the index files of a segment as a group. `Segment` maintains their
 * contents and tracks their changes.
 */
export class SegmentIndexes {
  readonly #offsets: OffsetIndex;
  readonly #times: TimeIndex;
  readonly #transactions: TransactionIndex;

  constructor(offsets: OffsetIndex, times: TimeIndex, transactions: TransactionIndex) {
    this.#offsets = offsets;
    this.#times = times;
    this.#transactions = transactions;
  }

  /** Returns the indexes that have a file. The transaction index has none until a transaction is aborted. */
  #files(): IndexFile[] {
    const files: IndexFile[] = [this.#offsets.table, this.#times.table];
    if (this.#transactions.hasFile) files.push(this.#transactions);
    return files;
  }

  get isWriting(): boolean {
    return this.#files().some(({ isWriting }) => isWriting);
  }

  /** Starts charging the indexes' memory to `memory`, when the segment joins a log. */
  attach(memory: IndexMemory, owner: IndexOwner): void {
    this.#offsets.table.attach(memory, owner);
    this.#times.table.attach(memory, owner);
    this.#transactions.attach(memory, owner);
  }

  /** Stops memory accounting and spilling, when the segment leaves its log. */
  detach(): void {
    this.#offsets.table.detach();
    this.#times.table.detach();
    this.#transactions.detach();
  }

  /**
   * Loads the last entry of each index, in preparation for appends.
   * @throws DiskError
   */
  loadLastEntries(): void {
    this.#offsets.table.loadLastEntry();
    this.#times.table.loadLastEntry();
    this.#transactions.loadLastEntry();
  }

  /**
   * Drops the entries at or above `offset`.
   * @throws DiskError
   */
  truncateTo(offset: number): void {
    this.#offsets.truncateTo(offset);
    this.#times.truncateTo(offset);
    this.#transactions.truncateTo(offset);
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
    this.#offsets.table.moveTo(directory);
    this.#times.table.moveTo(directory);
    this.#transactions.moveTo(directory);
  }

  /**
   * Replaces the suffix `from` of the file names with `to`. No I/O may be in flight.
   * @throws DiskError
   */
  rename(from: string, to: string): void {
    for (const index of this.#files())
      if (index.path.endsWith(from)) index.renameTo(replaceSuffix(index.path, from, to));
    // A transaction index without a file was skipped above, but still needs the new path.
    this.#transactions.path = replaceSuffix(this.#transactions.path, from, to);
  }

  /**
   * Deletes the files. No I/O may be in flight.
   * @throws DiskError
   */
  remove(): void {
    for (const index of this.#files()) index.remove();
  }

  /** Closes the files. No I/O may be in flight. */
  close(): void {
    for (const index of this.#files()) index.close();
  }
}

/** Returns `path` unchanged if it does not end with `from`. */
export function replaceSuffix(path: string, from: string, to: string): string {
  return path.endsWith(from) ? path.slice(0, path.length - from.length) + to : path;
}
