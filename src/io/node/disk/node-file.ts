import { AssertionFailure, assert } from '../../../base/assert.ts';
import {
  ColdRead,
  type DirectoryEntry,
  type DiskCallback,
  DiskError,
  type DiskFile,
  type FileRange,
  type OpenMode,
} from '../../disk.ts';
import { FileWriter, totalBytes, type WriteTarget } from '../../file-writer.ts';
import { Lease, type LeasedFile, type LeaseTable } from '../../lease.ts';
import { type AppendCache, MAX_APPENDS_PER_READ, MAX_CACHED_BYTES, NOT_CACHED } from './append-cache.ts';
import { CachedDescriptor, type DescriptorCache } from './descriptor-cache.ts';
import { type DescriptorRange, type FileOperations, PRIORITY_QUEUE_ID } from './file-operations.ts';
import type { OpenPaths, PathNode } from './open-paths.ts';
import { LARGE_FILE_BYTES, type SpaceReclaimer } from './space-reclaimer.ts';
import { systemCode } from '../system-code.ts';

/** Number of bytes of a lease to load into the page cache after a miss. */
const WARM_WINDOW_BYTES = 1 << 20;
/** The queue ID of a file that is only known from a directory listing and has not been opened yet. */
const LISTED_ONLY = -2;

/** State and operations that a `NodeDisk` provides to its files. */
export interface NodeFileOwner {
  readonly operations: FileOperations;
  readonly descriptors: DescriptorCache;
  readonly leases: LeaseTable;
  readonly reclaimer: SpaceReclaimer;
  readonly appendCache: AppendCache;
  readonly paths: OpenPaths<NodeFile>;
  /** Returns the size of an open file and the queue of its device. */
  inspect(descriptor: number, path: string): { sizeBytes: number; queueId: number };
  queueIdOf(path: string): number;
  /**
   * Renames on disk and updates the paths of affected open files.
   * @throws DiskError
   */
  rename(from: string, to: string): void;
  /**
   * Unlinks on disk and detaches the affected open files.
   * @throws DiskError
   */
  remove(path: string): void;
  /** Whether reads must throw `ColdRead` instead of blocking. */
  readonly isNonBlocking: boolean;
  /** Runs `work` with `isNonBlocking` set, so that a read that misses the page cache throws `ColdRead`. */
  nonBlocking<T>(work: () => T): T;
  /** Called when the handle leaves `paths`. */
  onDetached(file: NodeFile): void;
  /** Called once the handle is closed and has nothing in flight. */
  unregister(file: NodeFile): void;
}

/** A lease on a `NodeFile`. It pins the file's descriptor, so the network can send directly from it. */
class NodeRange extends Lease implements DescriptorRange {
  /** Links of the file's list of leases. Only the file may modify them. */
  previous: NodeRange | null = null;
  next: NodeRange | null = null;

  acquireDescriptor(): number {
    return (this.file as NodeFile).pinnedDescriptor();
  }

  get queueId(): number {
    return (this.file as NodeFile).queueId;
  }

  copyIfCached(target: Buffer, targetStart: number): boolean {
    return !this.revoked && (this.file as NodeFile).copyIfCached(this, target, targetStart);
  }
}

/** A range on a system that can detect a page cache miss. */
class CacheAwareNodeRange extends NodeRange {
  readNonBlocking(target: Buffer, targetStart: number, offset: number, lengthBytes: number): void {
    const windowBytes = Math.min(Math.max(lengthBytes, WARM_WINDOW_BYTES), this.lengthBytes - offset);
    const read = (): void => this.read(target, targetStart, offset, lengthBytes);
    (this.file as NodeFile).readWindow(read, this.position + offset, windowBytes);
  }
}

/** A range on a system where any read may block. */
class AsyncNodeRange extends NodeRange {
  readAsync(target: Buffer, offset: number, done: DiskCallback): void {
    assert(offset >= 0 && offset + target.length <= this.lengthBytes, 'read past the end of a lease');
    // The extra reference keeps the descriptor open, and lets a truncation during the read revoke the lease.
    this.retain();
    (this.file as NodeFile).readLeasedAsync(target, this.position + offset, (code) => {
      const failure = this.revoked ? 'EREVOKED' : code;
      this.release();
      done(failure === null ? null : new DiskError(failure, this.path, 'read lease on'));
    });
  }
}

/**
 * An open file whose descriptor may be evicted and reopened. Leases and in-flight appends and flushes pin the
 * descriptor. An unlinked file cannot be reopened once its descriptor is closed.
 */
export class NodeFile extends CachedDescriptor implements DiskFile, LeasedFile, WriteTarget {
  /** Negative until the file is first opened. */
  #queueId = -1;
  /** Whether the current descriptor has been passed to the network, which disables read-ahead on it. */
  #isUsedForSend = false;
  readonly #owner: NodeFileOwner;
  readonly #pathNode: PathNode<NodeFile>;
  #mode: OpenMode;
  /** Exists only from the first append or flush until `markIdle`. */
  #writer: FileWriter | null = null;
  /** The size while there is no writer. */
  #idleSizeBytes: number;
  #lastLease: NodeRange | null = null;
  /** The ID of the file's last append in the `AppendCache`. */
  #cachedAppendId: number = NOT_CACHED;
  /** Number of further appends to cache. Leases renew it, so that a file without readers is not copied. */
  #appendsToCache = 0;
  #cacheMisses = 0;
  /** Set during `readWindow`, whose reads are not probed. */
  #isInWindow = false;
  /** Cached while there is a writer, and final once the file is unlinked. */
  #path: string | null;
  #pathVersion: number;
  #isOpen = true;
  #isLinked = true;
  /** Whether a lease kept the descriptor open after `close`. The file may since have been unlinked. */
  #hasOutlivedHandle = false;

  /**
   * @param listed directory entry of a file to open lazily
   * @throws DiskError if the file cannot be opened
   */
  constructor(owner: NodeFileOwner, path: string, mode: OpenMode, listed?: DirectoryEntry) {
    super();
    this.#owner = owner;
    this.#path = path;
    this.#pathVersion = owner.paths.version;
    this.#mode = mode;
    if (listed === undefined) {
      const descriptor = this.#acquire('open');
      // Reopening after an eviction must not create the file.
      this.#mode = mode === 'read' ? 'read' : 'read-write';
      const { sizeBytes, queueId } = owner.inspect(descriptor, path);
      this.#queueId = queueId;
      this.#idleSizeBytes = sizeBytes;
    } else {
      assert(
        mode === 'read' || mode === 'read-write',
        'a lazily opened file cannot use a mode that creates it',
      );
      this.#queueId = LISTED_ONLY;
      this.#idleSizeBytes = listed.sizeBytes;
    }
    this.#pathNode = owner.paths.add(path, this);
    this.#path = null;
  }

  get queueId(): number {
    assert(this.#queueId >= 0, 'file has not been opened yet');
    return this.#queueId;
  }

  get path(): string {
    const { paths } = this.#owner;
    if (this.#path !== null && (this.#pathVersion === paths.version || !this.#isLinked)) return this.#path;
    const path = paths.pathOf(this.#pathNode);
    this.#path = this.#writer === null ? null : path;
    this.#pathVersion = paths.version;
    return path;
  }

  get sizeBytes(): number {
    return this.#writer === null ? this.#idleSizeBytes : this.#writer.sizeBytes;
  }

  #getWriter(): FileWriter {
    return (this.#writer ??= new FileWriter(this, this.#idleSizeBytes));
  }

  markIdle(): void {
    if (this.#writer?.isReplaceable !== true) return;
    this.#idleSizeBytes = this.#writer.sizeBytes;
    this.#writer = null;
    if (this.#isLinked) this.#path = null;
  }

  append(parts: readonly Buffer[], done: DiskCallback): void {
    this.#assertUsable(true);
    this.#getWriter().append(parts, done);
  }

  write(position: number, data: Buffer): void {
    this.#assertUsable(true);
    assert(position >= 0 && position + data.length <= this.sizeBytes, 'write extends outside the file');
    this.#cachedAppendId = NOT_CACHED;
    this.#withDescriptor('write', (descriptor) =>
      this.#owner.operations.writeSync(descriptor, data, position),
    );
  }

  read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    this.#assertUsable(false);
    assert(targetStart + lengthBytes <= target.length, 'read does not fit in the target buffer');
    // Even a non-blocking read does not reveal every miss, because a fast device can complete it in time.
    if (!this.#isInWindow) this.#probe(position, Math.min(lengthBytes, this.sizeBytes - position));
    return this.#read(position, target, targetStart, lengthBytes);
  }

  cacheMisses({ position, lengthBytes }: FileRange): number {
    assert(this.pins > 0, 'a leased file must be pinned');
    const { operations, appendCache } = this.#owner;
    const isSentFromCopy =
      operations.name === 'addon' &&
      lengthBytes <= MAX_CACHED_BYTES &&
      appendCache.covers(this.#cachedAppendId, position);
    if (!isSentFromCopy) this.#probe(position, lengthBytes);
    return this.#cacheMisses;
  }

  verifyBatches(position: number, lengthBytes: number, done: (headers: Buffer) => void): void {
    this.#assertUsable(false);
    const { operations } = this.#owner;
    const skip = (): void => done(Buffer.alloc(0));
    if (operations.verifyBatches === undefined) return skip();
    const descriptor = this.#tryPin(skip);
    if (descriptor < 0) return;
    // The thread may reload the range from the device.
    this.#cacheMisses++;
    operations.verifyBatches(descriptor, position, lengthBytes, this.queueId, (headers) => {
      this.#unpin();
      done(headers);
    });
  }

  #probe(position: number, lengthBytes: number): void {
    if (this.#owner.operations.isCached?.(this.#acquire('read'), position, lengthBytes) !== true)
      this.#cacheMisses++;
  }

  truncate(sizeBytes: number): void {
    this.#assertUsable(true);
    assert(this.#writer?.appending !== true, 'cannot truncate a file with appends in flight');
    this.revokeLeases(sizeBytes);
    this.#cachedAppendId = NOT_CACHED;
    this.#withDescriptor('truncate', (descriptor) => this.#owner.operations.truncate(descriptor, sizeBytes));
    this.#getWriter().resetSize(sizeBytes);
  }

  preallocate(lengthBytes: number): void {
    this.#assertUsable(true);
    assert(this.#writer?.appending !== true, 'cannot preallocate a file with appends in flight');
    assert(lengthBytes >= this.sizeBytes, 'preallocation must not shrink the file');
    this.#withDescriptor('preallocate', (descriptor) =>
      this.#owner.operations.truncate(descriptor, lengthBytes),
    );
  }

  flush(done: DiskCallback): void {
    this.#assertUsable(false);
    this.#getWriter().flush(done);
  }

  lease(position: number, lengthBytes: number): NodeRange {
    this.#assertUsable(false);
    assert(position + lengthBytes <= this.sizeBytes, 'lease extends past the end of the file');
    // Open before pinning, because `#acquire` converts a failure to a `DiskError` and `pin` does not.
    this.#acquire('open');
    this.#owner.descriptors.pin(this);
    if (this.sizeBytes - position <= MAX_CACHED_BYTES) this.#appendsToCache = MAX_APPENDS_PER_READ;
    const Range = this.#owner.operations.readAsync === undefined ? CacheAwareNodeRange : AsyncNodeRange;
    const range = new Range(this.#owner.leases, this, position, lengthBytes);
    range.previous = this.#lastLease;
    if (range.previous !== null) range.previous.next = range;
    this.#lastLease = range;
    return range;
  }

  isSourceOf(range: FileRange): boolean {
    return range instanceof Lease && range.file === this;
  }

  revokeLeases(position = 0): void {
    this.#assertUsable(false);
    // A revoked lease may be released, which unlinks it.
    const leases: NodeRange[] = [];
    for (let lease = this.#lastLease; lease !== null; lease = lease.previous) leases.push(lease);
    for (const lease of leases.reverse())
      if (lease.position + lease.lengthBytes + lease.trailingZeroBytes > position) lease.revoke();
  }

  evict(position: number): boolean {
    this.#assertUsable(true);
    try {
      return this.#owner.operations.evict?.(this.#acquire('evict'), position, this.sizeBytes) ?? true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return false;
    }
  }

  renameTo(path: string): void {
    this.#assertUsable(false);
    this.#owner.rename(this.path, path);
  }

  unlink(): void {
    this.#assertUsable(false);
    if (this.#isLinked) this.#owner.remove(this.path);
    this.close();
  }

  close(): void {
    if (!this.#isOpen) return;
    assert(this.#writer?.appending !== true, 'cannot close a file with appends in flight');
    this.#isOpen = false;
    this.#hasOutlivedHandle = this.pins > 0;
    if (this.#isLinked) this.#owner.paths.remove(this.#pathNode, this);
    this.#owner.onDetached(this);
    this.onIdle(() => {
      this.#owner.unregister(this);
      this.#closeIfDone();
    });
  }

  /**
   * Called when the file is unlinked or replaced by a rename. It stays readable only until its descriptor is
   * closed, which a lease prevents.
   */
  markUnlinked(): void {
    // Resolve the path one last time; the getter stops following renames once the file is unlinked.
    this.#path = this.path;
    this.#isLinked = false;
    this.#owner.onDetached(this);
  }

  /** Calls `callback` once no append or flush is in flight. */
  onIdle(callback: () => void): void {
    if (this.#writer === null) callback();
    else this.#writer.onIdle(callback);
  }

  // --- Lease support ---

  /** Returns the descriptor to send from. The caller must hold a lease. */
  pinnedDescriptor(): number {
    assert(this.pins > 0, 'a leased file must be pinned');
    if (!this.#isUsedForSend) this.#owner.operations.disableReadAhead(this.descriptor);
    this.#isUsedForSend = true;
    return this.descriptor;
  }

  copyIfCached(range: NodeRange, target: Buffer, targetStart: number): boolean {
    if (range.lengthBytes > MAX_CACHED_BYTES) return false;
    return this.#owner.appendCache.copy(this.#cachedAppendId, range, target, targetStart);
  }

  readLeased(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    return this.#read(position, target, targetStart, lengthBytes);
  }

  /**
   * Fills `target` on a worker thread. The caller must hold a lease until `done` receives an error code or
   * null.
   */
  readLeasedAsync(target: Buffer, position: number, done: (code: string | null) => void): void {
    const { operations } = this.#owner;
    assert(operations.readAsync !== undefined && this.pins > 0, 'an asynchronous read requires a lease');
    operations.readAsync(this.descriptor, target, position, this.queueId, (code, readBytes) => {
      if (code !== null || readBytes === target.length) done(code);
      else if (readBytes === 0) done('ESHORT');
      else this.readLeasedAsync(target.subarray(readBytes), position + readBytes, done);
    });
  }

  /**
   * Runs `read` in non-blocking mode. On a page cache miss, throws a `ColdRead` that loads the whole window.
   */
  readWindow(read: () => void, position: number, lengthBytes: number): void {
    this.#isInWindow = true;
    try {
      this.#owner.nonBlocking(read);
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error;
      throw new ColdRead(this.path, (done) => this.#warm(position, lengthBytes, done));
    } finally {
      this.#isInWindow = false;
    }
  }

  leaseEnded(lease: NodeRange): void {
    const { previous, next } = lease;
    assert(next !== null || this.#lastLease === lease, 'lease ended more than once');
    if (previous !== null) previous.next = next;
    if (next === null) this.#lastLease = previous;
    else next.previous = previous;
    lease.previous = null;
    lease.next = null;
    this.#unpin();
  }

  // --- WriteTarget ---

  writeParts(
    parts: readonly Buffer[],
    position: number,
    done: (code: string | null, writtenBytes: number) => void,
  ): void {
    const retry = (): void => this.writeParts(parts, position, done);
    const descriptor = this.#admitIo(retry) ? this.#tryPin(done, retry) : -1;
    if (descriptor < 0) return;
    this.#owner.descriptors.beginIo(this.#queueId);
    this.#owner.operations.write(descriptor, parts, position, this.queueId, (code, writtenBytes) => {
      this.#unpin();
      this.#owner.descriptors.endIo(this.#queueId);
      if (code === null) this.#cacheAppend(parts, position, writtenBytes);
      done(code, writtenBytes);
    });
  }

  /** An append that is not cached invalidates the earlier ones, because a lookup needs them contiguous. */
  #cacheAppend(parts: readonly Buffer[], position: number, writtenBytes: number): void {
    if (this.#appendsToCache === 0 || writtenBytes > MAX_CACHED_BYTES || writtenBytes < totalBytes(parts)) {
      this.#cachedAppendId = NOT_CACHED;
      return;
    }
    this.#appendsToCache--;
    this.#cachedAppendId = this.#owner.appendCache.add(this.#cachedAppendId, position, parts, writtenBytes);
  }

  sync(done: (code: string | null) => void): void {
    const retry = (): void => this.sync(done);
    const descriptor = this.#admitIo(retry) ? this.#tryPin(done, retry) : -1;
    if (descriptor < 0) return;
    this.#owner.descriptors.beginIo(this.#queueId);
    this.#owner.operations.sync(descriptor, this.queueId, (code) => {
      this.#unpin();
      this.#owner.descriptors.endIo(this.#queueId);
      done(code);
    });
  }

  /** Prioritized files bypass the limit on in-flight I/O, so that they never wait for other files. */
  #admitIo(retry: () => void): boolean {
    const queueId = this.#queueId < 0 ? this.#owner.queueIdOf(this.path) : this.#queueId;
    return queueId === PRIORITY_QUEUE_ID || this.#owner.descriptors.admitIo(queueId, retry);
  }

  rollbackTo(sizeBytes: number): string | null {
    this.#cachedAppendId = NOT_CACHED;
    try {
      this.#owner.operations.truncate(this.#owner.descriptors.acquire(this), sizeBytes);
      return null;
    } catch (error) {
      return systemCode(error);
    }
  }

  // --- CachedDescriptor ---

  openDescriptor(): number {
    if (!this.#isLinked) throw new DiskError('ENOENT', this.path, 'reopen');
    const descriptor = this.#owner.operations.open(this.path, this.#mode);
    if (this.#queueId === LISTED_ONLY) this.#verifyListedSize(descriptor);
    return descriptor;
  }

  /**
   * Verifies on first open that the file still has the size from the directory listing.
   * @throws DiskError
   */
  #verifyListedSize(descriptor: number): void {
    const { sizeBytes, queueId } = this.#owner.inspect(descriptor, this.path);
    if (sizeBytes === this.sizeBytes) {
      this.#queueId = queueId;
      return;
    }
    this.#owner.operations.close(descriptor);
    throw new DiskError('ESTALE', this.path, 'open', {
      detail: `size changed from ${this.sizeBytes} to ${sizeBytes} bytes since the directory was listed`,
    });
  }

  closeDescriptor(descriptor: number): void {
    this.#isUsedForSend = false;
    const mayFreeFile = !this.#isLinked || this.#hasOutlivedHandle;
    if (mayFreeFile && this.sizeBytes >= LARGE_FILE_BYTES) this.#owner.reclaimer.close(descriptor);
    else this.#owner.operations.close(descriptor);
  }

  #read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    const descriptor = this.#acquire('read');
    const { operations, isNonBlocking } = this.#owner;
    try {
      if (!isNonBlocking) return operations.read(descriptor, target, targetStart, lengthBytes, position);
      const read = operations.readCached(descriptor, target, targetStart, lengthBytes, position);
      if (read >= 0) return read;
    } catch (error) {
      throw this.#diskError(error, 'read');
    }
    throw new ColdRead(this.path, (done) => this.#warm(position, lengthBytes, done));
  }

  /** Loads a range into the page cache on the device's thread. */
  #warm(position: number, lengthBytes: number, done: () => void): void {
    const descriptor = this.#tryPin(done);
    if (descriptor < 0) return;
    this.#owner.operations.warm(descriptor, position, lengthBytes, this.queueId, () => {
      this.#unpin();
      done();
    });
  }

  #withDescriptor(operation: string, action: (descriptor: number) => void): void {
    const descriptor = this.#acquire(operation);
    try {
      action(descriptor);
    } catch (error) {
      throw this.#diskError(error, operation);
    }
  }

  #acquire(operation: string): number {
    try {
      return this.#owner.descriptors.acquire(this);
    } catch (error) {
      throw this.#diskError(error, operation);
    }
  }

  /**
   * Pins and returns the descriptor. On failure, returns -1 and calls `onError`, unless descriptors ran out
   * and `retry` is provided, in which case `retry` is scheduled instead.
   */
  #tryPin(onError: (code: string, writtenBytes: number) => void, retry?: () => void): number {
    try {
      return this.#owner.descriptors.pin(this);
    } catch (error) {
      if (retry !== undefined && this.#owner.descriptors.retryOnShortage(error, retry)) return -1;
      onError(systemCode(error), 0);
      return -1;
    }
  }

  #unpin(): void {
    this.#owner.descriptors.unpin(this);
    this.#closeIfDone();
  }

  /** Releases the descriptor of a closed handle once it is unpinned and idle. */
  #closeIfDone(): void {
    if (!this.#isOpen && this.pins === 0 && this.#writer?.busy !== true) this.#owner.descriptors.drop(this);
  }

  #assertUsable(writing: boolean): void {
    // Not `assert`, whose message would be built on every call.
    if (!this.#isOpen) throw new AssertionFailure(`${this.path} is closed`);
    if (writing && this.#mode === 'read') throw new AssertionFailure(`${this.path} is open read-only`);
  }

  #diskError(error: unknown, operation: string): DiskError {
    if (error instanceof DiskError) return error;
    return new DiskError(systemCode(error), this.path, operation, { cause: error });
  }
}
