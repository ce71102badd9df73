import { assert } from '../../base/assert.ts';
import {
  ColdRead,
  type DirectoryEntry,
  type DiskCallback,
  DiskError,
  type DiskFile,
  type OpenMode,
} from '../disk.ts';
import { FileWriter, type WriteTarget } from '../file-writer.ts';
import { Lease, type LeasedFile, type LeaseTable } from '../lease.ts';
import { CachedDescriptor, type DescriptorCache } from './descriptor-cache.ts';
import { type DescriptorRange, type FileOperations, PRIORITY_LANE } from './file-operations.ts';
import type { OpenPaths, PathNode } from './open-paths.ts';
import { systemCode } from './system-code.ts';

/** Number of bytes of a lease to load into the page cache after a miss. */
const WARM_WINDOW_BYTES = 1 << 20;

/** State and operations that a `NodeDisk` provides to its files. */
export interface NodeFileOwner {
  readonly operations: FileOperations;
  readonly descriptors: DescriptorCache;
  readonly leases: LeaseTable;
  readonly paths: OpenPaths<NodeFile>;
  /** Returns the size of an open file and the lane of its device. */
  inspect(descriptor: number, path: string): { sizeBytes: number; lane: number };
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
  readonly waitless: boolean;
  /** See `Disk.nonBlocking`. */
  withoutWaiting<T>(work: () => T): T;
  /** Called once the handle is closed and has nothing in flight. */
  forget(file: NodeFile): void;
}

/** A lease on a `NodeFile`. It pins the file's descriptor, so the network can send directly from it. */
class NodeRange extends Lease implements DescriptorRange {
  /** Index in the file's lease array. Only the file may modify it. */
  place = 0;

  acquireDescriptor(): number {
    return (this.file as NodeFile).pinnedDescriptor();
  }

  get lane(): number {
    return (this.file as NodeFile).lane;
  }
}

/** A range on a system that can detect a page cache miss. */
class CacheAwareRange extends NodeRange {
  readWithoutWaiting(target: Buffer, targetStart: number, offset: number, lengthBytes: number): void {
    const windowBytes = Math.min(Math.max(lengthBytes, WARM_WINDOW_BYTES), this.lengthBytes - offset);
    const read = (): void => this.read(target, targetStart, offset, lengthBytes);
    (this.file as NodeFile).readWindow(read, this.position + offset, windowBytes);
  }
}

/** A range on a system where any read may block. */
class AsyncRange extends NodeRange {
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
  /** -1 until the file is first opened. */
  #lane = -1;
  /** Whether the current descriptor has been passed to the network, which disables read-ahead on it. */
  #isSentFrom = false;
  /** Whether the file is only known from a directory listing and has not been opened yet. */
  #unopened = false;
  readonly #owner: NodeFileOwner;
  readonly #place: PathNode<NodeFile>;
  #mode: OpenMode;
  readonly #writer: FileWriter;
  /**
   * Unordered. A Set that is filled and emptied for every fetch would leave a chain of old hash tables that
   * survives minor GCs.
   */
  readonly #leases: NodeRange[] = [];
  #path: string;
  #pathAt: number;
  #open = true;
  #named = true;

  /**
   * @param listed directory entry of a file to open lazily
   * @throws DiskError if the file cannot be opened
   */
  constructor(owner: NodeFileOwner, path: string, mode: OpenMode, listed?: DirectoryEntry) {
    super();
    this.#owner = owner;
    this.#path = path;
    this.#pathAt = owner.paths.renames;
    this.#mode = mode;
    if (listed === undefined) {
      const descriptor = this.#acquire('open');
      // Reopening after an eviction must not create the file.
      this.#mode = mode === 'read' ? 'read' : 'read-write';
      const { sizeBytes, lane } = owner.inspect(descriptor, path);
      this.#lane = lane;
      this.#writer = new FileWriter(this, sizeBytes);
    } else {
      assert(
        mode === 'read' || mode === 'read-write',
        'a lazily opened file cannot use a mode that creates it',
      );
      this.#unopened = true;
      this.#writer = new FileWriter(this, listed.sizeBytes);
    }
    this.#place = owner.paths.add(path, this);
  }

  get lane(): number {
    assert(this.#lane >= 0, 'file has not been opened yet');
    return this.#lane;
  }

  get path(): string {
    const { paths } = this.#owner;
    if (this.#named && this.#pathAt !== paths.renames) {
      this.#path = paths.pathOf(this.#place);
      this.#pathAt = paths.renames;
    }
    return this.#path;
  }

  get sizeBytes(): number {
    return this.#writer.sizeBytes;
  }

  append(parts: readonly Buffer[], done: DiskCallback): void {
    this.#check(true);
    this.#writer.append(parts, done);
  }

  write(position: number, data: Buffer): void {
    this.#check(true);
    assert(position >= 0 && position + data.length <= this.sizeBytes, 'write extends outside the file');
    this.#call('write', (descriptor) => this.#owner.operations.writeNow(descriptor, data, position));
  }

  read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    this.#check(false);
    assert(targetStart + lengthBytes <= target.length, 'read does not fit in the target buffer');
    return this.#read(position, target, targetStart, lengthBytes);
  }

  truncate(sizeBytes: number): void {
    this.#check(true);
    assert(!this.#writer.appending, 'cannot truncate a file with appends in flight');
    const cut = this.#leases.filter(
      ({ position, lengthBytes, zerosBehind }) => position + lengthBytes + zerosBehind > sizeBytes,
    );
    for (const lease of cut) lease.revoke();
    this.#call('truncate', (descriptor) => this.#owner.operations.truncate(descriptor, sizeBytes));
    this.#writer.resized(sizeBytes);
  }

  preallocate(lengthBytes: number): void {
    this.#check(true);
    assert(!this.#writer.appending, 'cannot preallocate a file with appends in flight');
    assert(lengthBytes >= this.sizeBytes, 'preallocation must not shrink the file');
    this.#call('preallocate', (descriptor) => this.#owner.operations.truncate(descriptor, lengthBytes));
  }

  flush(done: DiskCallback): void {
    this.#check(false);
    this.#writer.flush(done);
  }

  lease(position: number, lengthBytes: number): NodeRange {
    this.#check(false);
    assert(position + lengthBytes <= this.sizeBytes, 'lease extends past the end of the file');
    this.#acquire('open');
    this.#owner.descriptors.pin(this);
    const Range = this.#owner.operations.readAsync === undefined ? CacheAwareRange : AsyncRange;
    const range = new Range(this.#owner.leases, this, position, lengthBytes);
    range.place = this.#leases.push(range) - 1;
    return range;
  }

  renameTo(path: string): void {
    this.#check(false);
    this.#owner.rename(this.path, path);
  }

  unlink(): void {
    this.#check(false);
    if (this.#named) this.#owner.remove(this.path);
    this.close();
  }

  close(): void {
    if (!this.#open) return;
    assert(!this.#writer.appending, 'cannot close a file with appends in flight');
    this.#open = false;
    if (this.#named) this.#owner.paths.remove(this.#place, this);
    this.#writer.whenIdle(() => {
      this.#owner.forget(this);
      this.#closeIfDone();
    });
  }

  /**
   * Called when the file is unlinked or replaced by a rename. From then on it is only readable while pinned.
   */
  lostName(): void {
    this.#path = this.path;
    this.#named = false;
  }

  /** Calls `callback` once no append or flush is in flight. */
  whenIdle(callback: () => void): void {
    this.#writer.whenIdle(callback);
  }

  // --- Lease support ---

  /** Returns the descriptor to send from. The caller must hold a lease. */
  pinnedDescriptor(): number {
    assert(this.pins > 0, 'a leased file must be pinned');
    if (!this.#isSentFrom) this.#owner.operations.noReadAhead(this.descriptor);
    this.#isSentFrom = true;
    return this.descriptor;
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
    operations.readAsync(this.descriptor, target, position, (code, readBytes) => {
      if (code !== null || readBytes === target.length) done(code);
      else if (readBytes === 0) done('ESHORT');
      else this.readLeasedAsync(target.subarray(readBytes), position + readBytes, done);
    });
  }

  /**
   * Runs `read` in non-blocking mode. On a page cache miss, throws a `ColdRead` that loads the whole window.
   */
  readWindow(read: () => void, position: number, lengthBytes: number): void {
    try {
      this.#owner.withoutWaiting(read);
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error;
      throw new ColdRead(this.path, (done) => this.#warm(position, lengthBytes, done));
    }
  }

  leaseEnded(lease: NodeRange): void {
    assert(this.#leases[lease.place] === lease, 'lease ended more than once');
    const last = this.#leases.pop() as NodeRange;
    if (last !== lease) {
      this.#leases[lease.place] = last;
      last.place = lease.place;
    }
    this.#unpin();
  }

  // --- WriteTarget ---

  writeParts(
    parts: readonly Buffer[],
    position: number,
    done: (code: string | null, writtenBytes: number) => void,
  ): void {
    const again = (): void => this.writeParts(parts, position, done);
    const descriptor = this.#mayWork(again) ? this.#tryPin(done, again) : -1;
    if (descriptor < 0) return;
    this.#owner.descriptors.beginWork();
    this.#owner.operations.write(descriptor, parts, position, this.lane, (code, writtenBytes) => {
      this.#unpin();
      this.#owner.descriptors.endWork();
      done(code, writtenBytes);
    });
  }

  sync(done: (code: string | null) => void): void {
    const again = (): void => this.sync(done);
    const descriptor = this.#mayWork(again) ? this.#tryPin(done, again) : -1;
    if (descriptor < 0) return;
    this.#owner.descriptors.beginWork();
    this.#owner.operations.sync(descriptor, this.lane, (code) => {
      this.#unpin();
      this.#owner.descriptors.endWork();
      done(code);
    });
  }

  #mayWork(again: () => void): boolean {
    return this.#lane === PRIORITY_LANE || this.#owner.descriptors.mayWork(again);
  }

  cut(sizeBytes: number): string | null {
    try {
      this.#owner.operations.truncate(this.#owner.descriptors.acquire(this), sizeBytes);
      return null;
    } catch (error) {
      return systemCode(error);
    }
  }

  // --- CachedDescriptor ---

  openDescriptor(): number {
    if (!this.#named) throw new DiskError('ENOENT', this.path, 'reopen');
    const descriptor = this.#owner.operations.open(this.path, this.#mode);
    if (this.#unopened) this.#checkListed(descriptor);
    return descriptor;
  }

  /**
   * Verifies on first open that the file still has the size from the directory listing.
   * @throws DiskError
   */
  #checkListed(descriptor: number): void {
    const { sizeBytes, lane } = this.#owner.inspect(descriptor, this.path);
    if (sizeBytes === this.sizeBytes) {
      this.#lane = lane;
      this.#unopened = false;
      return;
    }
    this.#owner.operations.close(descriptor);
    throw new DiskError('ESTALE', this.path, 'open', {
      detail: `size changed from ${this.sizeBytes} to ${sizeBytes} bytes since the directory was listed`,
    });
  }

  closeDescriptor(descriptor: number): void {
    this.#isSentFrom = false;
    this.#owner.operations.close(descriptor);
  }

  #read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    const descriptor = this.#acquire('read');
    const { operations, waitless } = this.#owner;
    try {
      if (!waitless) return operations.read(descriptor, target, targetStart, lengthBytes, position);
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
    this.#owner.operations.warm(descriptor, position, lengthBytes, this.lane, () => {
      this.#unpin();
      done();
    });
  }

  #call(operation: string, call: (descriptor: number) => void): void {
    const descriptor = this.#acquire(operation);
    try {
      call(descriptor);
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
   * Pins the descriptor, or returns -1 and calls `onError`. If `retry` is provided and descriptors ran out,
   * schedules it instead of failing.
   */
  #tryPin(failed: (code: string, writtenBytes: number) => void, again?: () => void): number {
    try {
      return this.#owner.descriptors.pin(this);
    } catch (error) {
      if (again !== undefined && this.#owner.descriptors.delay(error, again)) return -1;
      failed(systemCode(error), 0);
      return -1;
    }
  }

  #unpin(): void {
    this.#owner.descriptors.unpin(this);
    this.#closeIfDone();
  }

  /** Releases the descriptor of a closed handle once it is unpinned and idle. */
  #closeIfDone(): void {
    if (!this.#open && this.pins === 0 && !this.#writer.busy) this.#owner.descriptors.drop(this);
  }

  #check(writing: boolean): void {
    assert(this.#open, `${this.#path} is closed`);
    assert(!writing || this.#mode !== 'read', `${this.#path} is open read-only`);
  }

  #diskError(error: unknown, operation: string): DiskError {
    if (error instanceof DiskError) return error;
    return new DiskError(systemCode(error), this.path, operation, { cause: error });
  }
}
