import { assert } from '../../src/base/assert.ts';
import { ColdRead, type DiskCallback, type FileRange, type DiskFile } from '../../src/io/disk.ts';
import { FileWriter, type WriteTarget } from '../../src/io/file-writer.ts';
import { Lease, type LeasedFile, type LeaseTable } from '../../src/io/lease.ts';
import type { DiskOperation } from './disk-faults.ts';
import { type DirectoryTree, type FileNode, pathOf, type TreeNode } from './disk-tree.ts';
import { MachineDown } from './machine-down.ts';

/** The disk services that a `VirtualFile` depends on. */
export interface FileOwner {
  /** Incremented on every crash. */
  readonly boot: number;
  readonly nowMs: number;
  readonly wallMs: number;
  readonly leases: LeaseTable;
  readonly tree: DirectoryTree;
  /** Returns the injected error code for this call, or null if it succeeds. */
  triggerFault(operation: DiskOperation, path: string): string | null;
  /** @throws DiskError if an injected fault fails this call */
  throwOnFault(operation: DiskOperation, path: string): void;
  /** Runs `complete` after the operation's latency, unless the machine crashes first. */
  afterLatency(operation: 'append' | 'flush', path: string, complete: () => void): void;
  freeBytes(path: string): number;
  /** @throws DiskError `ENOSPC` if `growthBytes` exceeds the free space */
  requireSpace(growthBytes: number, path: string): void;
  /** Returns how many of `lengthBytes` a single write accepts, simulating short writes. */
  acceptedBytes(lengthBytes: number): number;
  renameNode(node: TreeNode, from: string, to: string): void;
  /** Simulates kernel writeback of the file's older changes. */
  writeBack(node: FileNode): void;
  /**
   * Whether a read must throw `ColdRead`, because the file is not cached and the caller is inside
   * `nonBlocking`.
   */
  isCold(node: FileNode): boolean;
  isCached(node: FileNode): boolean;
  nonBlocking(work: () => void): void;
  prefetch(node: FileNode, done: () => void): void;
  /** Called once a handle is closed and has no leases or pending operations. */
  releaseFile(file: VirtualFile): void;
}

/**
 * An open file on a `VirtualDisk`. A crash invalidates it: further I/O calls throw and pending callbacks are
 * dropped.
 */
export class VirtualFile implements DiskFile, LeasedFile, WriteTarget {
  readonly node: FileNode;
  readonly #disk: FileOwner;
  readonly #boot: number;
  readonly #writable: boolean;
  readonly #writer: FileWriter;
  #open = true;
  #cacheMisses = 0;
  #leasedEnd = 0;
  #lastPath: string;
  readonly #leases = new Set<Lease>();

  constructor(disk: FileOwner, node: FileNode, writable: boolean) {
    this.node = node;
    this.#disk = disk;
    this.#boot = disk.boot;
    this.#writable = writable;
    this.#writer = new FileWriter(this, node.content.sizeBytes);
    this.#lastPath = pathOf(node);
  }

  get path(): string {
    if (this.node.parent !== null) this.#lastPath = pathOf(this.node);
    return this.#lastPath;
  }

  get sizeBytes(): number {
    return this.#writer.sizeBytes;
  }

  append(parts: readonly Buffer[], done: DiskCallback): void {
    this.#checkUsable(true);
    this.#writer.append(parts, done);
  }

  write(position: number, data: Buffer): void {
    this.#checkUsable(true);
    assert(position >= 0 && position + data.length <= this.sizeBytes, 'write extends outside the file');
    this.#throwOnFault('write');
    this.node.content.write(position, data, this.#disk.nowMs);
    this.#touch();
  }

  read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    this.#checkUsable(false);
    assert(targetStart + lengthBytes <= target.length, 'read does not fit in the target buffer');
    if (!this.#disk.isCached(this.node)) this.#cacheMisses++;
    if (this.#disk.isCold(this.node))
      throw new ColdRead(this.path, (done) => this.#disk.prefetch(this.node, done));
    this.#throwOnFault('read');
    return this.node.content.read(position, target, targetStart, lengthBytes);
  }

  /** A prefetch always loads the whole file. */
  readWindow(read: () => void): void {
    this.#disk.nonBlocking(read);
  }

  cacheMisses(): number {
    return this.#disk.isCached(this.node) ? this.#cacheMisses : ++this.#cacheMisses;
  }

  truncate(sizeBytes: number): void {
    this.#checkUsable(true);
    assert(!this.#writer.appending, 'cannot truncate a file with appends in flight');
    this.revokeLeases(sizeBytes);
    this.#throwOnFault('truncate');
    this.#disk.requireSpace(sizeBytes - this.node.content.sizeBytes, this.path);
    this.node.content.truncate(sizeBytes, this.#disk.nowMs);
    this.#writer.resetSize(sizeBytes);
    this.#touch();
  }

  preallocate(lengthBytes: number): void {
    this.#checkUsable(true);
    assert(!this.#writer.appending, 'cannot preallocate a file with appends in flight');
    assert(lengthBytes >= this.sizeBytes, 'preallocation must not shrink the file');
    this.#throwOnFault('truncate');
    this.#disk.requireSpace(lengthBytes - this.node.content.sizeBytes, this.path);
    this.node.content.truncate(lengthBytes, this.#disk.nowMs);
    this.#touch();
  }

  flush(done: DiskCallback): void {
    this.#checkUsable(false);
    this.#writer.flush(done);
  }

  lease(position: number, lengthBytes: number): Lease {
    this.#checkUsable(false);
    assert(position + lengthBytes <= this.sizeBytes, 'lease extends past the end of the file');
    const lease = new Lease(this.#disk.leases, this, position, lengthBytes);
    this.#leases.add(lease);
    this.#leasedEnd = Math.max(this.#leasedEnd, position + lengthBytes);
    return lease;
  }

  isSourceOf(range: FileRange): boolean {
    return range instanceof Lease && range.file === this;
  }

  revokeLeases(position = 0): void {
    this.#checkUsable(false);
    for (const lease of this.#leases) if (lease.position + lease.lengthBytes > position) lease.revoke();
  }

  /** Assumes that a socket still references every byte that was leased through this handle. */
  evict(position: number): boolean {
    this.#checkUsable(true);
    return position >= this.#leasedEnd;
  }

  renameTo(path: string): void {
    this.#checkUsable(false);
    this.#disk.renameNode(this.node, this.path, path);
    this.#lastPath = path;
  }

  unlink(): void {
    this.#checkUsable(false);
    this.#disk.throwOnFault('remove', this.path);
    if (this.node.parent !== null) this.#disk.tree.remove(this.node);
    this.close();
  }

  close(): void {
    if (!this.#open) return;
    assert(!this.#writer.appending, 'cannot close a file with appends in flight');
    this.#open = false;
    this.#writer.onIdle(() => this.#releaseIfUnused());
  }

  /** Calls back once no append or flush on this handle is in flight. */
  onIdle(callback: () => void): void {
    this.#writer.onIdle(callback);
  }

  // `LeasedFile` and `WriteTarget` implementation.

  readLeased(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    assert(this.#boot === this.#disk.boot, 'cannot read a lease after a crash');
    this.#throwOnFault('read');
    return this.node.content.read(position, target, targetStart, lengthBytes);
  }

  leaseEnded(lease: Lease): void {
    this.#leases.delete(lease);
    this.#releaseIfUnused();
  }

  writeParts(
    parts: readonly Buffer[],
    position: number,
    done: (code: string | null, writtenBytes: number) => void,
  ): void {
    this.#disk.afterLatency('append', this.path, () => {
      const code = this.#disk.triggerFault('append', this.path);
      if (code !== null) return done(code, 0);
      const data = Buffer.concat(parts);
      const freeBytes = this.#disk.freeBytes(this.path);
      if (freeBytes === 0) return done('ENOSPC', 0);
      const written = data.subarray(0, Math.min(freeBytes, this.#disk.acceptedBytes(data.length)));
      this.node.content.write(position, written, this.#disk.nowMs);
      this.#touch();
      done(null, written.length);
    });
  }

  sync(done: (code: string | null) => void): void {
    const mark = this.node.content.flushMark();
    this.#disk.afterLatency('flush', this.path, () => {
      const code = this.#disk.triggerFault('flush', this.path);
      if (code === null) this.node.content.completeFlush(mark);
      done(code);
    });
  }

  rollbackTo(sizeBytes: number): string | null {
    const code = this.#disk.triggerFault('rollback', this.path);
    if (code === null) this.node.content.truncate(sizeBytes, this.#disk.nowMs);
    return code;
  }

  #throwOnFault(operation: DiskOperation): void {
    this.#disk.throwOnFault(operation, this.path);
  }

  #touch(): void {
    this.node.modifiedMs = this.#disk.wallMs;
    this.#disk.writeBack(this.node);
  }

  #releaseIfUnused(): void {
    if (!this.#open && this.#leases.size === 0 && !this.#writer.busy) this.#disk.releaseFile(this);
  }

  #checkUsable(writing: boolean): void {
    if (this.#boot !== this.#disk.boot)
      throw new MachineDown(`${this.#lastPath} was opened before the crash`);
    assert(this.#open, `${this.#lastPath} is closed`);
    assert(!writing || this.#writable, `${this.#lastPath} is open read-only`);
  }
}
