import { assert } from '../../src/base/assert.ts';
import { Random } from '../../src/base/random.ts';
import {
  type DirectoryEntry,
  type Disk,
  type DiskCallback,
  DiskError,
  type DiskLock,
  type SubdirectoryListing,
  type OpenMode,
  type UncachedReadCallback,
} from '../../src/io/disk.ts';
import type { Clock } from '../../src/io/clock.ts';
import { callThen, KeyedQueue } from '../../src/io/keyed-queue.ts';
import { LeaseTable } from '../../src/io/lease.ts';
import { VirtualClock } from './clock.ts';
import { DiskFaults, type DiskOperation } from './disk-faults.ts';
import { type FileOwner, VirtualFile } from './disk-file.ts';
import { type DirectoryNode, DirectoryTree, type FileNode, sortedNames, type TreeNode } from './disk-tree.ts';

/** Time to load a file into the page cache. */
const PREFETCH_MS = 1;

/** Time for a worker thread to list a directory and its subdirectories. */
const LIST_SUBDIRECTORIES_MS = 2;

/** Time for a worker thread to create a directory. */
const MAKE_DIRECTORY_MS = 0.1;

/** Time for a worker thread to remove a file or directory. */
const REMOVE_MS = 0.2;

/** An inclusive range in milliseconds. */
export type LatencyRange = readonly [number, number];

export interface DiskLatency {
  readonly appendMs: LatencyRange;
  readonly flushMs: LatencyRange;
  readonly flushDirectoryMs: LatencyRange;
  /** Probability that an append completes synchronously. */
  readonly inlineAppends: number;
}

/** Roughly a busy SSD behind a page cache. */
export const SSD_LATENCY: DiskLatency = {
  appendMs: [0.01, 0.4],
  flushMs: [0.3, 6],
  flushDirectoryMs: [0.2, 3],
  inlineAppends: 0.7,
};

export interface VirtualDiskOptions {
  /** Schedules I/O completions. Must outlive the processes on the machine. */
  readonly clock?: Clock;
  readonly random?: Random;
  /** With `inline`, the default, every operation completes synchronously. */
  readonly latency?: DiskLatency | 'inline';
  /** Total size limit for all files; unlimited by default. */
  readonly capacityBytes?: number;
  /** Probability of a short write; 0 by default. */
  readonly shortWrites?: number;
  /** Probability that a power loss undoes an unflushed directory change; 0.3 by default. */
  readonly entryLossProbability?: number;
  /** Age at which kernel writeback makes a change durable; never by default. */
  readonly writeBackMs?: number;
  /** Age at which a file lease expires; unlimited by default. */
  readonly maxLeaseAgeMs?: number;
}

/**
 * An in-memory disk with a simulated page cache. Writes are visible immediately, but a power loss drops some
 * of the unflushed data and directory changes, tearing writes at sector or page boundaries. Losses are
 * deterministic for a given seed and call sequence. The disk survives `crash()`, but its open handles do not.
 */
export class VirtualDisk implements Disk, FileOwner {
  readonly tree = new DirectoryTree();
  readonly faults: DiskFaults;
  readonly leases: LeaseTable;
  readonly clock: Clock;
  /** Total size limit for all files. May be changed at any time. */
  capacityBytes: number;
  /** Returns whether a path is on a full volume. Null if no volume is full. */
  isFull: ((path: string) => boolean) | null = null;
  /** Extra fsync latency per path; null for none. */
  flushDelayMs: ((path: string) => number) | null = null;
  /** Returns whether a call never completes; null if all do. */
  hangs: ((operation: DiskOperation, path: string) => boolean) | null = null;
  /** Files that are not in the page cache; see `evict`. */
  readonly #cold = new Set<FileNode>();
  #isNonBlocking = false;
  /** Number of reads that blocked on a file that was not in the page cache. */
  blockingReads = 0;
  /** Incremented on every crash. Callbacks from an earlier boot are dropped. */
  boot = 0;
  #powerLosses = 0;
  readonly #random: Random;
  readonly #options: VirtualDiskOptions;
  #files = new Set<VirtualFile>();
  #locks = new Map<TreeNode, DiskLock>();
  /** Serializes file replacements and directory flushes per path. */
  readonly #tasks = new KeyedQueue();

  constructor(options: VirtualDiskOptions = {}) {
    assert(
      options.latency === undefined || options.latency === 'inline' || options.clock,
      'simulated latency requires a clock',
    );
    this.#options = options;
    this.clock = options.clock ?? new VirtualClock();
    this.#random = options.random ?? new Random(1);
    this.faults = new DiskFaults(this.#random.fork());
    this.leases = new LeaseTable(this.clock, options.maxLeaseAgeMs ?? Number.POSITIVE_INFINITY);
    this.capacityBytes = options.capacityBytes ?? Number.MAX_SAFE_INTEGER;
  }

  /**
   * Simulates a crash and reboot. With `power`, unflushed changes are lost at random; with `process`, the
   * page cache survives. In both cases pending callbacks are dropped, locks are released, and handles and
   * leases become invalid.
   */
  crash(kind: 'power' | 'process' = 'power'): void {
    this.boot++;
    this.#files = new Set();
    this.#locks = new Map();
    this.#tasks.reset();
    if (kind === 'process') return;
    this.#powerLosses++;
    this.tree.crash(this.#random, this.#options.entryLossProbability ?? 0.3);
    for (const file of this.tree.files()) file.content.crash(this.#random);
  }

  // Changes only after a power loss, because a process crash does not reboot the machine.
  get bootId(): string {
    return `boot-${this.#powerLosses}`;
  }

  /**
   * Evicts files from the page cache, so that the next non-blocking read throws `ColdRead`. Files are
   * never evicted otherwise.
   */
  evict(files: Iterable<FileNode> = this.tree.files()): void {
    for (const file of files) this.#cold.add(file);
  }

  isCached(file: FileNode): boolean {
    return !this.#cold.has(file);
  }

  /**
   * Whether a read must throw `ColdRead`, because the file is not cached and the caller is inside
   * `nonBlocking`. Other reads of an uncached file are counted in `blockingReads`.
   */
  isCold(file: FileNode): boolean {
    if (!this.#cold.has(file)) return false;
    if (!this.#isNonBlocking) this.blockingReads++;
    return this.#isNonBlocking;
  }

  /** Loads a file into the page cache asynchronously. */
  prefetch(file: FileNode, done: () => void): void {
    const { boot } = this;
    this.clock.schedule(this.clock.monotonicMs() + PREFETCH_MS, () => {
      if (boot !== this.boot) return;
      this.#cold.delete(file);
      done();
    });
  }

  nonBlocking<T>(work: () => T): T {
    assert(!this.#isNonBlocking, 'nonBlocking calls must not be nested');
    this.#isNonBlocking = true;
    try {
      return work();
    } finally {
      this.#isNonBlocking = false;
    }
  }

  open(path: string, mode: OpenMode): VirtualFile {
    this.throwOnFault('open', path);
    const existing = this.tree.find(path);
    if (existing?.kind === 'directory') throw new DiskError('EISDIR', path, 'open');
    if (existing !== null && mode === 'create') throw new DiskError('EEXIST', path, 'create');
    if (existing === null && (mode === 'read' || mode === 'read-write'))
      throw new DiskError('ENOENT', path, 'open');
    const file = new VirtualFile(this, existing ?? this.tree.createFile(path, this.wallMs), mode !== 'read');
    this.#files.add(file);
    return file;
  }

  exists(path: string): boolean {
    return this.tree.find(path) !== null;
  }

  list(path: string): DirectoryEntry[] {
    this.throwOnFault('list', path);
    const directory = this.#find(path, 'list');
    if (directory.kind !== 'directory') throw new DiskError('ENOTDIR', path, 'list');
    return entriesOf(directory);
  }

  /**
   * Lists the directories as of the call, which is the stalest result that `Disk` allows. A directory that
   * matches a `list` fault is omitted, so that the fault triggers when the caller falls back to `list`.
   */
  listSubdirectories(path: string, done: (listing: SubdirectoryListing) => void): void {
    const listings = new Map<string, DirectoryEntry[]>();
    const add = (name: string, directoryPath: string): void => {
      const node = this.tree.find(directoryPath);
      if (node?.kind === 'directory' && !this.faults.hasMatchingFault('list', directoryPath))
        listings.set(name, entriesOf(node));
    };
    add('', path);
    for (const { name } of listings.get('') ?? []) add(name, `${path}/${name}`);
    const complete = (): void => done((name) => listings.get(name) ?? null);
    if ((this.#options.latency ?? 'inline') === 'inline') return complete();
    const { boot } = this;
    this.clock.schedule(this.nowMs + LIST_SUBDIRECTORIES_MS, () => {
      if (boot === this.boot) complete();
    });
  }

  makeDirectory(path: string): void {
    this.throwOnFault('makeDirectory', path);
    this.tree.createDirectories(path, this.wallMs);
  }

  makeDirectoryAsync(path: string, done: DiskCallback): void {
    const create = (): void => {
      const code = this.faults.trigger('makeDirectory', path);
      const parent = this.tree.find(path.slice(0, Math.max(1, path.lastIndexOf('/'))));
      if (code !== null || parent === null)
        return done(new DiskError(code ?? 'ENOENT', path, 'create directory'));
      this.tree.createDirectories(path, this.wallMs);
      return done(null);
    };
    if ((this.#options.latency ?? 'inline') === 'inline') return create();
    const { boot } = this;
    this.clock.schedule(this.nowMs + MAKE_DIRECTORY_MS, () => {
      if (boot === this.boot) create();
    });
  }

  rename(from: string, to: string): void {
    this.renameNode(this.#find(from, 'rename'), from, to);
  }

  remove(path: string): void {
    this.throwOnFault('remove', path);
    const node = this.#find(path, 'remove');
    if (node.kind === 'directory') throw new DiskError('EISDIR', path, 'remove');
    this.tree.remove(node);
  }

  removeTree(path: string): void {
    this.throwOnFault('remove', path);
    const node = this.tree.find(path);
    if (node !== null) this.tree.remove(node);
  }

  removeAsync(path: string, done: DiskCallback): void {
    const remove = (): void => {
      try {
        this.removeTree(path);
      } catch (error) {
        return done(asDiskError(error));
      }
      return done(null);
    };
    if ((this.#options.latency ?? 'inline') === 'inline') return remove();
    const { boot } = this;
    this.clock.schedule(this.nowMs + REMOVE_MS, () => {
      if (boot === this.boot) remove();
    });
  }

  readUncached(path: string, position: number, lengthBytes: number, done: UncachedReadCallback): void {
    const read = (): void => {
      const node = this.tree.find(path);
      if (node?.kind !== 'file') return done(new DiskError('ENOENT', path, 'read'));
      const code = this.faults.trigger('open', path) ?? this.faults.trigger('read', path);
      if (code !== null) return done(new DiskError(code, path, 'read'));
      const bytes = Buffer.alloc(lengthBytes);
      return done(bytes.subarray(0, node.content.read(position, bytes, 0, lengthBytes)));
    };
    if ((this.#options.latency ?? 'inline') === 'inline') return read();
    const { boot } = this;
    this.clock.schedule(this.nowMs + PREFETCH_MS, () => {
      if (boot === this.boot) read();
    });
  }

  readFile(path: string): Buffer {
    const file = this.open(path, 'read');
    try {
      const content = Buffer.alloc(file.sizeBytes);
      file.read(0, content, 0, content.length);
      return content;
    } finally {
      file.close();
    }
  }

  flushDirectory(path: string, done: DiskCallback): void {
    this.#tasks.run(path, (onFinished) => this.#flushDirectory(path, callThen(done, onFinished)));
  }

  replaceFile(path: string, content: Buffer, done: DiskCallback): void {
    this.#tasks.run(path, (onFinished) => this.#replace(path, content, callThen(done, onFinished)));
  }

  /** The virtual disk has no permissions. */
  restrictAccess(): null {
    return null;
  }

  lock(path: string): DiskLock {
    const node = this.tree.find(path) ?? this.tree.createFile(path, this.wallMs);
    if (this.#locks.has(node)) {
      throw new DiskError('ELOCKED', path, 'lock', {
        detail: 'locked by another broker on this virtual disk',
      });
    }
    const lock: DiskLock = {
      release: () => {
        if (this.#locks.get(node) === lock) this.#locks.delete(node);
      },
    };
    this.#locks.set(node, lock);
    return lock;
  }

  freeBytes(path: string): number {
    if (this.isFull?.(path) === true) return 0;
    if (this.capacityBytes === Number.MAX_SAFE_INTEGER) return this.capacityBytes;
    let usedBytes = 0;
    for (const file of this.tree.files()) usedBytes += file.content.sizeBytes;
    return Math.max(0, this.capacityBytes - usedBytes);
  }

  totalBytes(_path: string): number {
    return this.capacityBytes;
  }

  close(done: () => void): void {
    const files = [...this.#files];
    // One for each file, plus one for the task queue.
    let pending = files.length + 1;
    const onIdle = (): void => {
      if (--pending > 0) return;
      for (const file of files) file.close();
      this.leases.close();
      done();
    };
    for (const file of files) file.onIdle(onIdle);
    this.#tasks.onIdle(onIdle);
  }

  /** Number of handles that are open or still have leases, for leak checks in tests. */
  get openFiles(): number {
    return this.#files.size;
  }

  // `FileOwner` implementation.

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  get wallMs(): number {
    return this.clock.wallMs();
  }

  triggerFault(operation: DiskOperation, path: string): string | null {
    return this.faults.trigger(operation, path);
  }

  throwOnFault(operation: DiskOperation, path: string): void {
    const code = this.faults.trigger(operation, path);
    if (code !== null) throw new DiskError(code, path, operation);
  }

  requireSpace(growthBytes: number, path: string): void {
    if (growthBytes > 0 && growthBytes > this.freeBytes(path))
      throw new DiskError('ENOSPC', path, 'truncate');
  }

  renameNode(node: TreeNode, from: string, to: string): void {
    this.throwOnFault('rename', from);
    this.tree.rename(node, to);
  }

  acceptedBytes(lengthBytes: number): number {
    if (lengthBytes < 2 || !this.#random.chance(this.#options.shortWrites ?? 0)) return lengthBytes;
    return this.#random.between(1, lengthBytes - 1);
  }

  writeBack(node: FileNode): void {
    const { writeBackMs } = this.#options;
    if (writeBackMs !== undefined) node.content.writeBack(this.nowMs - writeBackMs);
  }

  afterLatency(operation: 'append' | 'flush' | 'flushDirectory', path: string, complete: () => void): void {
    if (this.hangs?.(operation, path) === true) return;
    const latency = this.#options.latency ?? 'inline';
    if (latency === 'inline' || (operation === 'append' && this.#random.chance(latency.inlineAppends))) {
      complete();
      return;
    }
    const [minMs, maxMs] = latency[`${operation}Ms`];
    const delayMs = minMs + this.#random.below(Math.round((maxMs - minMs) * 1000) + 1) / 1000;
    const { boot } = this;
    const extraMs = operation === 'append' ? 0 : (this.flushDelayMs?.(path) ?? 0);
    this.clock.schedule(this.nowMs + delayMs + extraMs, () => {
      if (boot === this.boot) complete();
    });
  }

  releaseFile(file: VirtualFile): void {
    this.#files.delete(file);
  }

  #flushDirectory(path: string, done: DiskCallback): void {
    const mark = this.tree.flushMark();
    const directory = this.tree.find(path);
    this.afterLatency('flushDirectory', path, () => {
      const code = directory === null ? 'ENOENT' : this.faults.trigger('flushDirectory', path);
      if (code !== null) return done(new DiskError(code, path, 'flush directory'));
      assert(directory?.kind === 'directory', 'the flushed path is not a directory');
      this.tree.completeFlush(directory, mark);
      done(null);
    });
  }

  #replace(path: string, content: Buffer, done: DiskCallback): void {
    const temporary = `${path}.tmp`;
    let file: VirtualFile;
    try {
      file = this.open(temporary, 'open-or-create');
      file.truncate(0);
    } catch (error) {
      done(asDiskError(error));
      return;
    }
    const fail = (error: DiskError): void => {
      file.close();
      done(error);
    };
    file.append([content], (appendError) => {
      if (appendError !== null) return fail(appendError);
      file.flush((flushError) => {
        if (flushError !== null) return fail(flushError);
        try {
          // Rename by path, as on a real machine, where the directory may have been renamed or removed in the
          // meantime.
          this.rename(temporary, path);
        } catch (error) {
          return fail(asDiskError(error));
        }
        file.close();
        this.#flushDirectory(path.slice(0, Math.max(1, path.lastIndexOf('/'))), done);
      });
    });
  }

  #find(path: string, operation: string): TreeNode {
    const node = this.tree.find(path);
    if (node === null) throw new DiskError('ENOENT', path, operation);
    return node;
  }
}

function entriesOf(directory: DirectoryNode): DirectoryEntry[] {
  return sortedNames(directory).map((name) => {
    const node = directory.entries.get(name) as TreeNode;
    const sizeBytes = node.kind === 'file' ? node.content.sizeBytes : 0;
    return { name, kind: node.kind, sizeBytes, modifiedMs: node.modifiedMs };
  });
}

function asDiskError(error: unknown): DiskError {
  if (error instanceof DiskError) return error;
  throw error;
}
