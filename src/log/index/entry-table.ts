import { assert } from '../../base/assert.ts';
import { type Disk, type DiskCallback, DiskError, type DiskFile } from '../../io/disk.ts';
import type { IndexMemory, SpillableTable } from './index-memory.ts';

/** Initial capacity of the tail, in entries. */
const INITIAL_CAPACITY = 16;
/** An attached table spills its tail to the file once it holds this many entries. */
const MAX_TAIL_ENTRIES = 1024;
/**
 * Entries per page read from the file. Pages are cached, since a sequential reader needs the following
 * entries next.
 */
const PAGE_ENTRIES = 512;
/** Pages cached per table, for consumers that read different parts of one segment. */
const MAX_PAGES = 16;
const EMPTY_BUFFER: Buffer = Buffer.alloc(0);

/** A cached copy of the file's entries `[first, end)`. */
interface Page {
  readonly bytes: Buffer;
  first: number;
  end: number;
}

/** Shared placeholder for an empty array. Never modified. */
const NO_PAGES: Page[] = [];

/** What remains of a table after `unload`. Usually the entry count is enough. */
export type UnloadedTable =
  | number
  | {
      readonly count: number;
      /** The bytes of the last entry as Latin-1, which is far smaller than a buffer. Empty if not loaded. */
      readonly lastEntry: string;
      /** Whether the file may be missing or have extra entries. */
      readonly wasTruncated: boolean;
    };

const EMPTY_REBUILT_TABLE: UnloadedTable = { count: 0, lastEntry: '', wasTruncated: true };

/** The log that owns a table. It must not truncate or close its files during a spill. */
export interface IndexOwner {
  /** Called when the table starts writing entries to free memory. */
  onSpillStarted(): void;
  /** Called when the spill ends. On error, the entries stay in memory. */
  onSpillFinished(error: DiskError | null): void;
}

/**
 * The fixed-size entries of an index file. The newest entries, the tail, are held in memory and appended to
 * the file by `persist`. Older entries are read from the file in pages.
 *
 * Once a table is attached to a log, its tail is bounded: it is spilled to the file when it grows too long or
 * all tables together use too much memory. The last entry stays in memory, so appends never read from disk.
 * `release` frees all memory after the segment is sealed.
 *
 * Until the next `persist` completes, the file may have fewer entries than the table, or more after a
 * truncation.
 */
export class EntryTable implements SpillableTable {
  count = 0;
  path: string;
  readonly entryBytes: number;
  readonly #disk: Disk;
  /** The entries from `#tailFirst` on. Null if the tail was never loaded or has been released. */
  #tail: Buffer | null;
  /** Index of the first entry in the tail. Never exceeds `#persistedCount`. */
  #tailFirst = 0;
  #file: DiskFile | null = null;
  /** Number of leading entries that are up to date in the file. */
  #persistedCount = 0;
  #persisting = false;
  /** Size of the tail being spilled, or 0 if no spill is in progress. */
  #spillingBytes = 0;
  #waiters: DiskCallback[] | null = null;
  /** Lets an in-flight write detect that the table was truncated in the meantime. */
  #truncationCount = 0;
  /** The most recently used element of `#pages`. */
  #currentPage: Page | null = null;
  /** A ring buffer in load order. `#nextPage` is the next slot to fill. */
  #pages = NO_PAGES;
  #nextPage = 0;
  /** The buffer that the result of the last `locate` or `grow` points into. */
  #located: Buffer = EMPTY_BUFFER;
  #memory: IndexMemory | null = null;
  #owner: IndexOwner | null = null;

  private constructor(disk: Disk, path: string, entryBytes: number, tail: Buffer | null) {
    this.#disk = disk;
    this.path = path;
    this.entryBytes = entryBytes;
    this.#tail = tail;
  }

  /**
   * Creates an empty table and an empty file, discarding any existing contents.
   * @throws DiskError
   */
  static create(disk: Disk, path: string, entryBytes: number): EntryTable {
    const table = new EntryTable(disk, path, entryBytes, EMPTY_BUFFER);
    const file = disk.open(path, 'open-or-create');
    try {
      if (file.sizeBytes > 0) file.truncate(0);
    } finally {
      file.close();
    }
    return table;
  }

  /**
   * Creates an empty table, for a rebuild or to defer creating the file. The file is untouched until
   * `persist` or `replace`.
   */
  static forRebuild(disk: Disk, path: string, entryBytes: number): EntryTable {
    const table = new EntryTable(disk, path, entryBytes, EMPTY_BUFFER);
    // Treat the table as truncated, so that `persist` discards the file's old entries even if none are added.
    table.#truncationCount = 1;
    return table;
  }

  /**
   * Opens a table over an existing file without reading it. `sizeBytes` must be a multiple of `entryBytes`.
   */
  static existing(disk: Disk, path: string, entryBytes: number, sizeBytes: number): EntryTable {
    const table = new EntryTable(disk, path, entryBytes, null);
    assert(sizeBytes % entryBytes === 0, `the size of ${path} must be a multiple of the entry size`);
    table.count = sizeBytes / entryBytes;
    table.#persistedCount = table.count;
    table.#tailFirst = table.count;
    return table;
  }

  /** Reverses `unload` without accessing the disk. */
  static reload(disk: Disk, path: string, entryBytes: number, unloaded: UnloadedTable): EntryTable {
    const count = typeof unloaded === 'number' ? unloaded : unloaded.count;
    const table = EntryTable.existing(disk, path, entryBytes, count * entryBytes);
    if (count === 0) table.#tail = EMPTY_BUFFER;
    if (typeof unloaded === 'number') return table;
    if (unloaded.wasTruncated) table.#truncationCount = 1;
    if (unloaded.lastEntry !== '') {
      const tail = Buffer.allocUnsafeSlow(INITIAL_CAPACITY * entryBytes);
      tail.write(unloaded.lastEntry, 'latin1');
      table.#setTail(count - 1, tail);
    }
    return table;
  }

  /** Closes a table whose entries are all persisted, and returns what `reload` needs. */
  unload(): UnloadedTable {
    assert(this.isPersisted, 'only a persisted index can be unloaded');
    const { count, entryBytes } = this;
    const end = (count - this.#tailFirst) * entryBytes;
    const lastEntry = end === 0 ? '' : (this.#tail as Buffer).toString('latin1', end - entryBytes, end);
    const wasTruncated = this.#truncationCount > 0;
    this.release();
    this.close();
    if (lastEntry === '' && !wasTruncated) return count;
    return count === 0 ? EMPTY_REBUILT_TABLE : { count, lastEntry, wasTruncated };
  }

  /** Starts charging the table's memory to `memory`, which may make it spill. */
  attach(memory: IndexMemory, owner: IndexOwner): void {
    assert(this.#memory === null || this.#memory === memory, 'a table must belong to a single log manager');
    this.#owner = owner;
    if (this.#memory !== null) return;
    this.#memory = memory;
    this.#reportTailSize(0, this.#tail?.length ?? 0);
    if (this.#pages.length > 0) memory.onPageLoaded(this, this.#pageBytes());
  }

  /** Stops memory accounting and spilling when the segment leaves the log. An in-flight write continues. */
  detach(): void {
    this.#memory?.onPagesEvicted(this);
    this.#memory?.onSpillFinished(this.#spillingBytes);
    this.#spillingBytes = 0;
    this.#reportTailSize(this.#tail?.length ?? 0, 0);
    this.#memory = null;
    this.#owner = null;
  }

  /** Updates the path after the directory has been renamed. */
  moveTo(directory: string): void {
    this.path = directory + this.path.slice(this.path.lastIndexOf('/'));
  }

  /**
   * Renames the file within its directory. No write may be in flight.
   * @throws DiskError, leaving the table unchanged
   */
  renameTo(path: string): void {
    assert(!this.#persisting, 'an index must not be renamed during a write');
    if (this.#file === null) this.#disk.rename(this.path, path);
    else this.#file.renameTo(path);
    this.path = path;
  }

  /** Whether all entries are in memory. */
  get inMemory(): boolean {
    return this.#tail !== null && this.#tailFirst === 0;
  }

  get isWriting(): boolean {
    return this.#persisting;
  }

  /** Whether all entries have been written to the file. */
  get isPersisted(): boolean {
    return this.#persistedCount === this.count && !this.#persisting;
  }

  /**
   * Returns the position of entry `index` within `bytes()`. Call `bytes()` after this method, which may
   * switch buffers.
   * @throws DiskError
   */
  locate(index: number): number {
    assert(index >= 0 && index < this.count, 'the entry index must be in range');
    if (index >= this.#tailFirst) {
      this.#located = this.#tail as Buffer;
      return (index - this.#tailFirst) * this.entryBytes;
    }
    let page = this.#currentPage;
    if (page === null || index < page.first || index >= page.end) page = this.#loadPage(index);
    this.#located = page.bytes;
    return (index - page.first) * this.entryBytes;
  }

  /** Index of the first entry in the tail. Entries from here on need no disk read. */
  get tailFirst(): number {
    return this.#tailFirst;
  }

  /** Index of the first entry in the current page. */
  get pageFirst(): number {
    return this.#currentPage?.first ?? 0;
  }

  /** Exclusive end of the current page. At most `pageFirst` if the page is empty. */
  get pageEnd(): number {
    return this.#currentPage === null ? 0 : Math.min(this.#currentPage.end, this.#tailFirst);
  }

  /** Returns the buffer that the result of the last `locate` or `grow` points into. */
  bytes(): Buffer {
    return this.#located;
  }

  /** Adds an entry and returns its position in `bytes()`. The caller must fill it in immediately. */
  grow(): number {
    if ((this.count - this.#tailFirst) * this.entryBytes === (this.#tail?.length ?? 0)) this.#makeRoom();
    const tail = this.#tail as Buffer;
    const position = (this.count - this.#tailFirst) * this.entryBytes;
    this.count++;
    this.#located = tail;
    return position;
  }

  #makeRoom(): void {
    const length = this.#tail?.length ?? 0;
    const memory = this.#memory;
    if (memory !== null) {
      if (this.count - this.#tailFirst >= MAX_TAIL_ENTRIES) this.spill();
      memory.makeRoom(Math.max(length, INITIAL_CAPACITY * this.entryBytes));
    }
    // Either call above may have spilled this tail.
    const used = (this.count - this.#tailFirst) * this.entryBytes;
    if (used === (this.#tail?.length ?? 0)) this.#resize(this.#tailFirst, Math.max(used * 2, 1));
  }

  /** Reallocates the tail to start at entry `first`, with a capacity of at least `bytes`. */
  #resize(first: number, bytes: number): void {
    let length = INITIAL_CAPACITY * this.entryBytes;
    while (length < bytes) length *= 2;
    // Avoid Node's buffer pool, where a small buffer pins a whole slab.
    const resized = Buffer.allocUnsafeSlow(length);
    const start = (first - this.#tailFirst) * this.entryBytes;
    this.#tail?.copy(resized, 0, start, (this.count - this.#tailFirst) * this.entryBytes);
    this.#setTail(first, resized);
  }

  #setTail(first: number, tail: Buffer | null): void {
    const oldBytes = this.#tail?.length ?? 0;
    const newBytes = tail?.length ?? 0;
    this.#tail = tail;
    this.#tailFirst = first;
    this.#located = EMPTY_BUFFER;
    if (oldBytes !== newBytes) this.#reportTailSize(oldBytes, newBytes);
  }

  #reportTailSize(oldBytes: number, bytes: number): void {
    this.#memory?.onTailResized(this, oldBytes, bytes, bytes > INITIAL_CAPACITY * this.entryBytes);
  }

  /**
   * Drops the entries from `count` on. The file is truncated by the next `persist`.
   * @throws DiskError, leaving the table unchanged
   */
  truncate(count: number): void {
    if (count >= this.count) return;
    if (count <= this.#tailFirst && this.#tailFirst > 0) {
      // The entire tail is dropped. Load the new last entry, because the next append is compared with it.
      const last = count === 0 ? null : this.#copyOf(count - 1);
      this.#setTail(Math.max(count - 1, 0), last ?? (this.#tail === null ? null : EMPTY_BUFFER));
    } else if (this.#persisting) {
      // The in-flight write still uses the old buffer.
      const copy = Buffer.allocUnsafeSlow((this.#tail as Buffer).length);
      this.#tail?.copy(copy);
      this.#tail = copy;
    }
    this.count = count;
    this.#persistedCount = Math.min(this.#persistedCount, count);
    for (const page of this.#pages) page.end = Math.min(page.end, count);
    this.#truncationCount++;
  }

  #copyOf(index: number): Buffer {
    const position = this.locate(index);
    const copy = Buffer.allocUnsafeSlow(INITIAL_CAPACITY * this.entryBytes);
    this.#located.copy(copy, 0, position, position + this.entryBytes);
    return copy;
  }

  /**
   * Loads the last entry into memory, because the next append is compared with it.
   * @throws DiskError
   */
  loadLastEntry(): void {
    if (this.count === 0 || this.#tailFirst < this.count) return;
    this.#setTail(this.count - 1, this.#copyOf(this.count - 1));
  }

  /** Frees the tail and the cached pages if all entries are persisted. */
  release(): void {
    if (!this.isPersisted) return;
    this.#setTail(this.count, null);
    this.evictPages();
  }

  spill(): void {
    const memory = this.#memory;
    const owner = this.#owner;
    if (memory === null || owner === null || this.#spillingBytes > 0 || this.#tail === null) return;
    this.#spillingBytes = this.#tail.length;
    memory.onSpillStarted(this, this.#spillingBytes);
    owner.onSpillStarted();
    this.persist((error) => {
      this.#endSpill(error);
      owner.onSpillFinished(error);
    });
  }

  /**
   * Ends the spill and, if it succeeded, frees the written entries. A failed spill is retried when the tail
   * next grows.
   */
  #endSpill(error: DiskError | null): void {
    const bytes = this.#spillingBytes;
    if (bytes === 0) return;
    this.#spillingBytes = 0;
    this.#memory?.onSpillFinished(bytes);
    if (error === null) this.#shrinkTail();
  }

  /** Drops the persisted entries from the tail, except for the last entry. */
  #shrinkTail(): void {
    if (this.#tail === null) return;
    const first = Math.max(Math.min(this.#persistedCount, this.count - 1), this.#tailFirst);
    const bytes = (this.count - first) * this.entryBytes;
    // If nothing can be freed yet, register the tail as a spill candidate again.
    if (this.#persisting || bytes > this.#tail.length / 2)
      this.#reportTailSize(this.#tail.length, this.#tail.length);
    else this.#resize(first, bytes);
  }

  evictPages(): void {
    if (this.#currentPage !== null && this.#located === this.#currentPage.bytes) this.#located = EMPTY_BUFFER;
    this.#currentPage = null;
    this.#pages = NO_PAGES;
    this.#nextPage = 0;
    this.#memory?.onPagesEvicted(this);
  }

  /** Writes the unpersisted entries. Calls `done` once all current entries are written, or on error. */
  persist(done: DiskCallback): void {
    (this.#waiters ??= []).push(done);
    if (this.#persisting) return;
    try {
      if (this.isPersisted && this.#hasExactFileSize()) this.#completeWaiters(null);
      else this.#write();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#completeWaiters(error);
    }
  }

  /** Persists the entries and fsyncs the file. */
  flush(done: DiskCallback): void {
    this.persist((error) => {
      if (error !== null) return done(error);
      let file: DiskFile;
      try {
        file = this.#open('read-write');
      } catch (cause) {
        if (!(cause instanceof DiskError)) throw cause;
        return done(cause);
      }
      return file.flush(done);
    });
  }

  /**
   * Atomically and durably replaces the file with all entries, which must be in memory. Used for a rebuilt
   * table that is not attached yet.
   */
  replace(done: DiskCallback): void {
    assert(!this.#persisting && this.inMemory, 'a rebuilt index must be in memory and idle');
    this.#closeFile();
    const { count } = this;
    const bytes = Buffer.from((this.#tail as Buffer).subarray(0, count * this.entryBytes));
    this.#persisting = true;
    this.#disk.replaceFile(this.path, bytes, (error) => {
      this.#persisting = false;
      if (error === null) {
        assert(this.count === count, 'an index must not change while its file is replaced');
        this.#persistedCount = count;
      }
      done(error);
    });
  }

  /** Closes the file. No write may be in flight. */
  close(): void {
    assert(!this.#persisting, 'an index must not be closed during a write');
    this.detach();
    this.#closeFile();
    this.#tail = null;
    this.evictPages();
  }

  /**
   * Deletes the file if it exists. No write may be in flight.
   * @throws DiskError
   */
  remove(): void {
    this.close();
    if (this.#disk.exists(this.path)) this.#disk.remove(this.path);
  }

  #hasExactFileSize(): boolean {
    return (
      // Only a truncation can leave extra entries in the file.
      this.#truncationCount === 0 || this.#open('open-or-create').sizeBytes === this.count * this.entryBytes
    );
  }

  /** @throws DiskError if the file cannot be opened or truncated */
  #write(): void {
    const file = this.#open('open-or-create');
    const end = this.count;
    const truncationCount = this.#truncationCount;
    const sizeBytes = this.#persistedCount * this.entryBytes;
    if (file.sizeBytes !== sizeBytes) file.truncate(sizeBytes);
    if (end === this.#persistedCount) return this.#completeWaiters(null);
    const start = (this.#persistedCount - this.#tailFirst) * this.entryBytes;
    // No copy is needed: only a truncation modifies existing entries, and it switches to a new buffer.
    const part = (this.#tail as Buffer).subarray(start, (end - this.#tailFirst) * this.entryBytes);
    this.#persisting = true;
    return file.append([part], (error) => {
      this.#persisting = false;
      if (error !== null) {
        // This handle is now unusable. The next write reopens and truncates the file.
        if (error.code === 'ECUT') this.#closeFile();
        return this.#completeWaiters(error);
      }
      // A truncation during the write leaves stale entries in the file, which the next write removes.
      if (this.#truncationCount === truncationCount) this.#persistedCount = end;
      if (this.#persistedCount === this.count && this.#truncationCount === truncationCount)
        return this.#completeWaiters(null);
      // The table changed during the write. Write again before completing the waiters.
      return this.persist(() => {});
    });
  }

  #closeFile(): void {
    this.#file?.close();
    this.#file = null;
  }

  #completeWaiters(error: DiskError | null): void {
    const waiters = this.#waiters ?? [];
    this.#waiters = null;
    for (const done of waiters) done(error);
  }

  /**
   * Makes the page with entry `index` current, reading it if it is not cached.
   * @throws DiskError
   */
  #loadPage(index: number): Page {
    for (const page of this.#pages) {
      if (index >= page.first && index < page.end) return (this.#currentPage = page);
    }
    if (this.#pages === NO_PAGES) this.#pages = [];
    // Allocate a page or reuse the oldest one.
    const loaded = (this.#pages[this.#nextPage] ??= {
      bytes: Buffer.allocUnsafeSlow(PAGE_ENTRIES * this.entryBytes),
      first: 0,
      end: 0,
    });
    this.#readPage(loaded, index);
    this.#nextPage = (this.#nextPage + 1) % MAX_PAGES;
    this.#memory?.onPageLoaded(this, this.#pageBytes());
    return (this.#currentPage = loaded);
  }

  #readPage(page: Page, index: number): void {
    const first = index - (index % PAGE_ENTRIES);
    const end = Math.min(first + PAGE_ENTRIES, this.#tailFirst);
    const lengthBytes = (end - first) * this.entryBytes;
    // Invalidate the page first, in case the read fails.
    page.end = 0;
    const read = this.#open('read-write').read(first * this.entryBytes, page.bytes, 0, lengthBytes);
    assert(read === lengthBytes, `${this.path} must not shrink while it is open`);
    page.first = first;
    page.end = end;
  }

  #pageBytes(): number {
    return this.#pages.length * PAGE_ENTRIES * this.entryBytes;
  }

  #open(mode: 'open-or-create' | 'read-write'): DiskFile {
    this.#file ??= this.#disk.open(this.path, mode);
    return this.#file;
  }
}
