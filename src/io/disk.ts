/**
 * The disk port. Paths are absolute and `/`-separated. Small metadata operations are synchronous because they
 * only touch cached inodes; operations that may block on the device take a callback. Each callback is called
 * exactly once on the main thread, either synchronously or asynchronously.
 */

/** A failed disk operation. `code` is the errno name, such as `ENOSPC`, `EIO`, `ENOENT` or `EROFS`. */
export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: string;
  readonly path: string;

  /** @param options `detail` is an additional explanation for the user, without a trailing period */
  constructor(code: string, path: string, operation: string, options?: { cause?: unknown; detail?: string }) {
    super(
      `${operation} ${path}: ${code}${options?.detail === undefined ? '' : ` (${options.detail})`}`,
      options,
    );
    this.code = code;
    this.path = path;
  }
}

/**
 * Thrown inside `Disk.nonBlocking` when a read misses the page cache. Does not indicate a problem with the
 * data.
 */
export class ColdRead extends Error {
  override readonly name = 'ColdRead';
  readonly #warm: (done: () => void) => void;

  constructor(path: string, warm: (done: () => void) => void) {
    super(`${path} is not in the page cache`);
    this.#warm = warm;
  }

  /**
   * Loads the missing bytes into the page cache. Calls `done` once, synchronously or asynchronously, even if
   * loading fails. Must be called in the event loop iteration in which the error was thrown.
   */
  warm(done: () => void): void {
    this.#warm(done);
  }
}

/** Completion callback of a disk operation; `error` is null on success. */
export type DiskCallback = (error: DiskError | null) => void;

export const MAX_UNCACHED_READ_BYTES = 1 << 20;

/** The buffer is valid only during the call. */
export type UncachedReadCallback = (result: Buffer | DiskError) => void;

/** With `create` the file must not exist; with `read-write` and `read` it must exist. */
export type OpenMode = 'create' | 'open-or-create' | 'read-write' | 'read';

/**
 * A reference-counted lease on the already written bytes `[position, position + lengthBytes)` of a file. It
 * keeps the bytes readable after the file is unlinked and prevents eviction of the file descriptor. A lease
 * starts with one reference and ends with the last `release()`. `Network.send` takes ownership of one
 * reference to each range it is passed.
 */
export interface FileRange {
  /** Path of the file when the lease was taken, for error messages. */
  readonly path: string;
  readonly position: number;
  /** Always positive. */
  readonly lengthBytes: number;
  /**
   * Number of bytes after the range that are known to be zero as long as the file is not truncated. Set by
   * the lease holder so that the network can send a response's trailing zeros directly from the file.
   */
  trailingZeroBytes: number;
  /** Whether the bytes may no longer be sent, because the range was truncated or the lease expired. */
  readonly revoked: boolean;
  /** Whether the last reference has been dropped. */
  readonly released: boolean;
  /** Adds a reference. */
  retain(): void;
  /** Drops a reference. Asserts that one is still held. */
  release(): void;
  /**
   * Registers a callback to run once if the lease is revoked before it ends, or immediately if it is already
   * revoked. Replaces any previous callback; null removes it.
   */
  onRevoked(callback: (() => void) | null): void;
  /**
   * Synchronously copies `lengthBytes` bytes, starting at `offset` within the range, into `target` at
   * `targetStart`. Used for small ranges, by the virtual network and in tests.
   * @throws DiskError on an I/O error, a revoked lease or an unexpected end of file
   */
  read(target: Buffer, targetStart: number, offset: number, lengthBytes: number): void;
  /**
   * Copies the entire range into `target` without a system call, if it was appended recently enough for the
   * disk to have a copy. Otherwise returns false, and may have overwritten up to `lengthBytes` of `target`.
   */
  copyIfCached?(target: Buffer, targetStart: number): boolean;
  /**
   * Like `read`, but throws `ColdRead` instead of blocking. Only available on disks that can detect a page
   * cache miss.
   * @throws DiskError, ColdRead
   */
  readNonBlocking?(target: Buffer, targetStart: number, offset: number, lengthBytes: number): void;
  /**
   * Fills `target` from `offset` within the range, off the event loop. Only available on disks that cannot
   * detect a page cache miss. The disk owns `target` until `done` is called, which is always asynchronous and
   * receives the errors that `read` would throw. The caller may release its reference in the meantime.
   */
  readAsync?(target: Buffer, offset: number, done: DiskCallback): void;
}

/**
 * An open file. Holding many is cheap because the implementation keeps a bounded number of descriptors open
 * and reopens them on demand. A file has a single writer, and appends execute in submission order.
 */
export interface DiskFile {
  /** Current path, updated when the file is renamed. */
  readonly path: string;
  /** Size of the file, excluding in-flight appends. */
  readonly sizeBytes: number;
  /**
   * Appends `parts` in order, after any in-flight appends. The disk owns the buffers until `done` is called.
   * Short writes are retried.
   *
   * On failure the file is truncated to its size before this append, and all later in-flight appends fail
   * with `ECANCELED`. If the truncation also fails, `done` receives `ECUT` with the original error as its
   * cause, and the file is unusable.
   */
  append(parts: readonly Buffer[], done: DiskCallback): void;
  /**
   * Synchronously overwrites existing bytes (`position + data.length <= sizeBytes`). Used for indexes and
   * other small files.
   * @throws DiskError
   */
  write(position: number, data: Buffer): void;
  /**
   * Synchronously reads up to `lengthBytes` at `position` into `target`. Returns the number of bytes read, or
   * 0 at end of file.
   * @throws DiskError
   */
  read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number;
  /**
   * Like `Disk.nonBlocking`, for many reads within one window of this file. A `ColdRead` loads all of it. The
   * reads do not count toward `cacheMisses`, so the caller probes the window first.
   * @throws DiskError, ColdRead
   */
  readWindow(read: () => void, position: number, lengthBytes: number): void;
  /**
   * Probes the page cache for a leased range, and returns how many reads and probes of this handle missed it.
   * While the count stays the same, the range has not been reloaded from the device through this handle.
   * A probe counts as a miss if the system cannot tell.
   */
  cacheMisses(range: FileRange): number;
  /**
   * Reads the consecutive record batches in a range on a worker thread, and reports the concatenated headers
   * of the first ones that are complete, have magic 2 and match their CRC. It may stop anywhere, also after a
   * read error, so the caller must check the rest itself. The handle may be closed in the meantime.
   * Implementations without such threads omit the method or report no headers.
   */
  verifyBatches?(position: number, lengthBytes: number, done: (headers: Buffer | DiskError) => void): void;
  /**
   * Sets the file size. Before shrinking the file, revokes every lease taken through this handle that extends
   * past the new size. Growing fills with zeros. Must not be called with appends in flight. May zero removed
   * bytes that are still queued in a socket; see `evict`.
   * @throws DiskError
   */
  truncate(sizeBytes: number): void;
  /**
   * Extends the file on disk to `lengthBytes` with zeros. `sizeBytes` does not change, and appends continue
   * from there. The zeros are visible when the file is reopened, unless `truncate(sizeBytes)` or a failed
   * append has removed them. Must not be called with appends in flight.
   * @throws DiskError
   */
  preallocate(lengthBytes: number): void;
  /**
   * Waits for in-flight appends, then makes all previous writes durable (`fdatasync` on a worker thread). A
   * failed flush is never retried because the kernel may have dropped the dirty pages; every later flush of
   * this handle also fails.
   */
  flush(done: DiskCallback): void;
  /** Takes a lease on a range, which must be within `sizeBytes`. */
  lease(position: number, lengthBytes: number): FileRange;
  /** Whether `range` was leased through this handle. */
  isSourceOf(range: FileRange): boolean;
  /** Revokes every lease taken through this handle that extends past `position`, by default all of them. */
  revokeLeases(position?: number): void;
  /**
   * Tries to drop the bytes from `position` on from the page cache. Returns true if no socket can see later
   * changes to them. The kernel keeps pages that are dirty or queued in a socket, and all pages on tmpfs.
   */
  evict(position: number): boolean;
  /** Hints that no write is expected soon, so that the handle can free memory. Has no visible effect. */
  markIdle?(): void;
  /**
   * Renames the file within the same directory tree. This handle and its leases stay valid.
   * @throws DiskError
   */
  renameTo(path: string): void;
  /**
   * Unlinks the file and closes the handle. Existing leases stay readable.
   * @throws DiskError
   */
  unlink(): void;
  /** Closes the handle; leases stay readable until released. Must not be called with appends in flight. */
  close(): void;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly kind: 'file' | 'directory' | 'other';
  /** 0 unless the entry is a file. */
  readonly sizeBytes: number;
  /** Modification time in milliseconds since the Unix epoch. */
  readonly modifiedMs: number;
}

/**
 * Result of `Disk.listSubdirectories`. Returns the entries of the named subdirectory in byte order, or those
 * of the parent directory for the empty name. Returns null if the subdirectory was missing, unreadable or
 * omitted because the listing grew too large.
 */
export type SubdirectoryListing = (name: string) => DirectoryEntry[] | null;

/** An exclusive file lock, held until `release()` or process exit. */
export interface DiskLock {
  release(): void;
}

export interface AccessRestriction {
  /** The file that is closed last. If it is already closed, nothing is examined. */
  readonly marker: string;
  /** Whether an entry must not stay open. */
  readonly isData: (name: string) => boolean;
  /** Predicts the result and changes nothing. */
  readonly dryRun: boolean;
}

/** The broker's interface to the file system. All synchronous methods throw `DiskError`. */
export interface Disk {
  /**
   * Identifies the current OS boot. Written data, flushed or not, cannot have been lost while this value is
   * unchanged. Empty if the OS does not provide one.
   */
  readonly bootId: string;
  /**
   * Opens a file. If `listed`, its entry from a recent directory listing, is passed, the file may be opened
   * lazily. Open errors and a size mismatch (`ESTALE`) are then reported on first use.
   */
  open(path: string, mode: OpenMode, listed?: DirectoryEntry): DiskFile;
  /**
   * Keeps later flushes in this directory, and writes to files opened in it, from queuing behind I/O on other
   * files. Omitted by implementations that have no shared queue.
   */
  prioritize?(directory: string): void;
  /**
   * Sets the maximum number of threads per device that copy large appends to the page cache
   * (`num.io.threads`); initially 0. May be called at any time. Omitted by implementations that have no such
   * threads.
   */
  setThreads?(count: number): void;
  /** Whether a file or directory exists at the path. */
  exists(path: string): boolean;
  /** Lists a directory, sorted by name in byte order. Throws `ENOENT` if it does not exist. */
  list(path: string): DirectoryEntry[];
  /**
   * Lists a directory and its immediate subdirectories, on a worker thread if possible. The result reflects
   * some point in time after the call, so use it only while the directories are not being modified. Never
   * fails; directories that cannot be listed are omitted.
   */
  listSubdirectories(path: string, done: (listing: SubdirectoryListing) => void): void;
  /** Creates a directory and its parents. Succeeds if it already exists. */
  makeDirectory(path: string): void;
  /**
   * Creates a directory on a worker thread, because on a busy disk the kernel can take a long time to choose
   * its location. The parent must exist. Succeeds if the directory already exists.
   */
  makeDirectoryAsync(path: string, done: DiskCallback): void;
  /** Renames a file or directory. Affected open `DiskFile`s keep working, and their `path` is updated. */
  rename(from: string, to: string): void;
  /** Unlinks a file. The space of a large file may be freed later, on a worker thread. */
  remove(path: string): void;
  /** Recursively removes a directory if it exists. Leases on its files stay readable. */
  removeTree(path: string): void;
  /**
   * Removes a file or a directory tree, if it exists, on a worker thread. The name must not be reused for
   * data that is needed until `done` is called. Leases stay readable.
   */
  removeAsync(path: string, done: DiskCallback): void;
  /**
   * Reads up to `MAX_UNCACHED_READ_BYTES` on a worker thread, bypassing the page cache if the system can. The
   * result is short at the end of the file.
   */
  readUncached(path: string, position: number, lengthBytes: number, done: UncachedReadCallback): void;
  /**
   * Reads the start of a small file from its device, and calls `done` whatever the result. Needed only where
   * the network reads leased ranges itself, so that no call would reveal a hung device.
   */
  probe?(path: string, done: () => void): void;
  /** Reads a small file in full. */
  readFile(path: string): Buffer;
  /** Makes a directory's entries durable (`fsync` on a worker thread). */
  flushDirectory(path: string, done: DiskCallback): void;
  /**
   * Replaces a small file atomically and durably: writes `path + '.tmp'`, flushes it, renames it over `path`
   * and flushes the directory before calling `done`. Replacements of the same path run in submission order.
   * Only an error that names the directory can follow the rename.
   */
  replaceFile(path: string, content: Buffer, done: DiskCallback): void;
  /**
   * Takes the exclusive lock that Kafka takes on `{dir}/.lock` (`F_OFD_SETLK` on the whole file, which is
   * created if missing) and registers it within the process.
   * @throws DiskError with code `ELOCKED`; the message names the holder if it can be determined
   */
  lock(path: string): DiskLock;
  /**
   * Revokes the access of other users to the entries of a directory that Kafka or an earlier release wrote.
   * It changes only what this user owns. If data belongs to another user, it closes the directory itself.
   * @returns a path with data that is still open to other users, or null
   * @throws DiskError
   */
  restrictAccess(directory: string, restriction: AccessRestriction): string | null;
  /**
   * Runs `work` in a mode where `DiskFile.read` throws `ColdRead` instead of blocking, as far as the
   * implementation can detect page cache misses. The caller should retry once the data is loaded. Calls must
   * not be nested.
   */
  nonBlocking<T>(work: () => T): T;
  /** Bytes available to the current user on the file system that contains `path`. */
  freeBytes(path: string): number;
  /** Capacity of the file system that contains `path`. */
  totalBytes(path: string): number;
  /** Waits for all submitted appends and flushes, then closes all files. */
  close(done: () => void): void;
}
