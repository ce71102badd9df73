import type { DirectoryEntry, SubdirectoryListing, OpenMode } from '../../disk.ts';
import type { SharedJobQueue } from './shared-job-queue.ts';

/** I/O queue for the directories passed to `Disk.prioritize`. Devices use the higher queue numbers. */
export const PRIORITY_QUEUE_ID = 0;

/**
 * The system calls that `NodeDisk` is built on, implemented with either `node:fs` or the addon. Synchronous
 * calls throw an `Error` whose `code` is the errno name, such as `ENOSPC`; callbacks receive that name or
 * null. Each callback is called exactly once, synchronously or asynchronously.
 *
 * `NodeDisk` guarantees at most one write and one sync in flight per file (they may overlap), and never
 * closes a descriptor that has a call in flight. Each device has an I/O queue, identified by `queueId`. Calls
 * may block others in the same queue, but never those in another queue.
 */
export interface FileOperations {
  readonly name: 'addon' | 'portable';

  /** Admits jobs to libuv's pool, if the prioritized queue depends on a free thread there. */
  readonly pool?: SharedJobQueue;

  /**
   * Opens read-write, or read-only for mode `read`, with close-on-exec and `FILE_MODE` minus the umask.
   */
  open(path: string, mode: OpenMode): number;

  /** Errors are ignored. */
  close(descriptor: number): void;

  /**
   * Writes the parts consecutively at `position`. A successful write may be short but is never empty. The
   * implementation chooses between writing inline (the usual case) and using the queue's thread. The parts
   * must not be modified until `done` is called.
   */
  write(
    descriptor: number,
    parts: readonly Buffer[],
    position: number,
    queueId: number,
    done: (code: string | null, writtenBytes: number) => void,
  ): void;

  /** See `Disk.setThreads`. */
  setThreads?(count: number): void;

  /** Synchronously writes all of `data` at `position`. */
  writeSync(descriptor: number, data: Buffer, position: number): void;

  /** Returns the number of bytes read, or 0 at end of file. */
  read(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number;

  /** Like `read`, but returns -1 instead of blocking if a page cache miss can be detected. */
  readCached(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number;

  /**
   * Reads into `target` on a worker thread; `readBytes` is 0 at end of file. Only provided if `readCached`
   * cannot detect page cache misses. `done` is always called asynchronously.
   */
  readAsync?(
    descriptor: number,
    target: Buffer,
    position: number,
    queueId: number,
    done: (code: string | null, readBytes: number) => void,
  ): void;

  /** Whether a range is known to be in the page cache. Only provided if misses can be detected. */
  isCached?(descriptor: number, position: number, lengthBytes: number): boolean;

  /** See `DiskFile.evict`. Only provided if sockets can reference the page cache. */
  evict?(descriptor: number, position: number, sizeBytes: number): boolean;

  /** Loads a range into the page cache on a worker thread. Calls `done` even on failure. */
  warm(descriptor: number, position: number, lengthBytes: number, queueId: number, done: () => void): void;
  /** See `DiskFile.verifyBatches`. */
  verifyBatches?(
    descriptor: number,
    position: number,
    lengthBytes: number,
    queueId: number,
    done: (headers: Buffer) => void,
  ): void;
  /** See `Disk.probe`. */
  probe?(descriptor: number, queueId: number, done: () => void): void;

  /** Lists a directory in unspecified order. */
  list(path: string): DirectoryEntry[];

  /** Like `Disk.listSubdirectories`, but entries are in unspecified order. */
  listSubdirectories(path: string, done: (listing: SubdirectoryListing) => void): void;

  /** Grows the descriptor table to `count` entries in the background, on systems where growing it is slow. */
  reserveDescriptors(count: number): void;

  /**
   * Disables kernel read-ahead, which would run on the reading thread. `warm` and the network's threads load
   * the data instead.
   */
  disableReadAhead(descriptor: number): void;

  truncate(descriptor: number, sizeBytes: number): void;

  /** Runs `fdatasync` on a worker thread. */
  sync(descriptor: number, queueId: number, done: (code: string | null) => void): void;

  /**
   * Takes an exclusive whole-file lock that conflicts with Apache Kafka's `fcntl` record lock. Creates the
   * file if it is missing and never modifies it. Returns null if another process holds the lock. The disk
   * tracks locks within this process, so this is never called twice for one file.
   */
  lock(path: string): FileLock | null;

  /** Stops any worker threads. No call may be in flight. */
  shutdown(): void;
}

export interface FileLock {
  release(): void;
}

/**
 * Additional members of `NodeDisk`'s file ranges, which let a network send from the descriptor instead of
 * calling `read`.
 */
export interface DescriptorRange {
  /**
   * Returns an open descriptor that is valid until the range's last release. The caller must not close it.
   */
  acquireDescriptor(): number;
  /** I/O queue of the file's device, for reads that may block. */
  readonly queueId: number;
}
