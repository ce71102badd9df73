import fs from 'node:fs';
import { dirname } from 'node:path';
import { assert } from '../../../base/assert.ts';
import type { Clock } from '../../clock.ts';
import {
  type AccessRestriction,
  type DirectoryEntry,
  type Disk,
  type DiskCallback,
  DiskError,
  type DiskLock,
  type SubdirectoryListing,
  type OpenMode,
  type UncachedReadCallback,
} from '../../disk.ts';
import { callThen, KeyedQueue } from '../../keyed-queue.ts';
import { LeaseTable } from '../../lease.ts';
import { AppendCache } from './append-cache.ts';
import { DescriptorCache } from './descriptor-cache.ts';
import { type FileLock, type FileOperations, PRIORITY_QUEUE_ID } from './file-operations.ts';
import { describeLockHolder } from './lock-holder.ts';
import { NodeFile, type NodeFileOwner } from './node-file.ts';
import { OpenPaths } from './open-paths.ts';
import { DIRECTORY_MODE, FILE_MODE, restrictAccess } from './permissions.ts';
import { processLocks } from './process-locks.ts';
import type { StartJob } from './job-queue.ts';
import { poolThreads, SharedJobQueue } from './shared-job-queue.ts';
import { SpaceReclaimer } from './space-reclaimer.ts';
import { UncachedReader } from './uncached-reader.ts';
import { systemCode } from '../system-code.ts';
import { processDescriptorBudget } from '../descriptor-budget.ts';

const IS_WINDOWS = process.platform === 'win32';

/** A lease this old is assumed to belong to a stuck reader and is revoked. */
const DEFAULT_MAX_LEASE_AGE_MS = 10 * 60_000;

export interface NodeDiskOptions {
  readonly clock: Clock;
  readonly operations: FileOperations;
  /** Replaces the disk's share of the `DescriptorBudget`. Pinned files may exceed it. */
  readonly maxDescriptors?: number;
  readonly maxLeaseAgeMs?: number;
}

/** `Disk` implementation on top of either `FileOperations` backend. */
export class NodeDisk implements Disk, NodeFileOwner {
  readonly operations: FileOperations;
  readonly descriptors: DescriptorCache;
  readonly leases: LeaseTable;
  readonly reclaimer: SpaceReclaimer;
  readonly appendCache = new AppendCache();
  readonly paths = new OpenPaths<NodeFile>();
  isNonBlocking = false;
  readonly bootId = readBootId();
  #uncachedReader: UncachedReader | null = null;
  /** The handles that are not in `paths`: unlinked ones, and closed ones with calls in flight. */
  readonly #detachedFiles = new Set<NodeFile>();
  /** I/O queue of each device, assigned in order of first use. */
  readonly #queueIds = new Map<number, number>();
  readonly #prioritized = new Set<string>();
  /** Serializes file replacements and directory flushes per path. */
  readonly #tasks = new KeyedQueue();
  readonly #pool: SharedJobQueue;
  /** The descriptors of pending probes. */
  readonly #probes = new Set<number>();
  /** Callbacks waiting for a directory flush that has not started yet; they all share that flush. */
  readonly #directoryFlushes = new Map<string, DiskCallback[]>();

  constructor(options: NodeDiskOptions) {
    this.operations = options.operations;
    this.#pool = options.operations.pool ?? new SharedJobQueue(poolThreads(), Math.max(1, poolThreads() - 1));
    this.reclaimer = new SpaceReclaimer(options.operations, (device, start, done) =>
      this.#pool.run(this.#queueIdOfDevice(device), start, done),
    );
    this.descriptors = new DescriptorCache(processDescriptorBudget(), options.maxDescriptors);
    this.operations.reserveDescriptors(this.descriptors.maxDescriptors);
    this.leases = new LeaseTable(options.clock, options.maxLeaseAgeMs ?? DEFAULT_MAX_LEASE_AGE_MS);
  }

  open(path: string, mode: OpenMode, listed?: DirectoryEntry): NodeFile {
    return new NodeFile(this, path, mode, listed);
  }

  setThreads(count: number): void {
    this.operations.setThreads?.(count);
  }

  prioritize(directory: string): void {
    this.#prioritized.add(directory);
  }

  exists(path: string): boolean {
    return fs.existsSync(path);
  }

  list(path: string): DirectoryEntry[] {
    return this.#withDescriptor(path, 'list', () => sortByName(this.operations.list(path)));
  }

  listSubdirectories(path: string, done: (listing: SubdirectoryListing) => void): void {
    this.operations.listSubdirectories(path, (listing) =>
      done((name) => {
        const entries = listing(name);
        return entries === null ? null : sortByName(entries);
      }),
    );
  }

  makeDirectory(path: string): void {
    wrapErrors(path, 'make directory', () => fs.mkdirSync(path, { recursive: true, mode: DIRECTORY_MODE }));
  }

  makeDirectoryAsync(path: string, done: DiskCallback): void {
    const start: StartJob = (onFinished) =>
      fs.mkdir(path, DIRECTORY_MODE, (error) => onFinished(error === null ? null : systemCode(error)));
    this.#pool.run(this.#deviceQueueIdOf(dirname(path)), start, (code) =>
      done(code === null || code === 'EEXIST' ? null : new DiskError(code, path, 'make directory')),
    );
  }

  rename(from: string, to: string): void {
    // Windows cannot rename a directory that contains an open file, or replace an open file.
    if (IS_WINDOWS) this.descriptors.closeUnpinned();
    wrapErrors(from, 'rename', () => this.reclaimer.deferFreeing(to, () => fs.renameSync(from, to)));
    for (const file of this.paths.rename(from, to)) file.markUnlinked();
  }

  remove(path: string): void {
    wrapErrors(path, 'remove', () => this.reclaimer.deferFreeing(path, () => fs.unlinkSync(path)));
    for (const file of this.paths.detach(path)) file.markUnlinked();
  }

  removeTree(path: string): void {
    if (fs.existsSync(path))
      this.#withDescriptor(path, 'remove tree', () => removeTree(path, this.reclaimer));
    for (const file of this.paths.detach(path)) file.markUnlinked();
  }

  removeAsync(path: string, done: DiskCallback): void {
    for (const file of this.paths.detach(path)) file.markUnlinked();
    this.reclaimer.remove(path, (code) => done(code === null ? null : new DiskError(code, path, 'remove')));
  }

  readUncached(path: string, position: number, lengthBytes: number, done: UncachedReadCallback): void {
    this.#uncachedReader ??= new UncachedReader((file, start, finish) =>
      this.#pool.run(this.#deviceQueueIdOf(file), start, finish),
    );
    this.#uncachedReader.read(path, position, lengthBytes, done);
  }

  probe(path: string, done: () => void): void {
    const { operations } = this;
    if (operations.probe === undefined) return done();
    let descriptor: number;
    try {
      descriptor = operations.open(path, 'read');
    } catch {
      return done();
    }
    this.#probes.add(descriptor);
    operations.probe(descriptor, this.#deviceQueueIdOf(path), () => {
      if (this.#probes.delete(descriptor)) operations.close(descriptor);
      done();
    });
  }

  readFile(path: string): Buffer {
    return this.#withDescriptor(path, 'read', () => fs.readFileSync(path));
  }

  flushDirectory(path: string, done: DiskCallback): void {
    const waiting = this.#directoryFlushes.get(path);
    if (waiting !== undefined) {
      waiting.push(done);
      return;
    }
    this.#directoryFlushes.set(path, [done]);
    this.#tasks.run(path, (onFinished) => {
      const callbacks = this.#directoryFlushes.get(path) ?? [];
      this.#directoryFlushes.delete(path);
      this.#syncPath(path, 'flush directory', (error) => {
        for (const callback of callbacks) callback(error);
        onFinished();
      });
    });
  }

  replaceFile(path: string, content: Buffer, done: DiskCallback): void {
    this.#tasks.run(path, (onFinished) => this.#replace(path, content, callThen(done, onFinished)));
  }

  lock(path: string): DiskLock {
    const registry = processLocks();
    // Check the registry before opening the file: closing any descriptor for it would drop this process's
    // record lock.
    const existing = fs.statSync(path, { bigint: true, throwIfNoEntry: false });
    if (existing !== undefined && registry.has(`${existing.dev}:${existing.ino}`)) {
      throw new DiskError('ELOCKED', path, 'lock', { detail: `held by this process (PID ${process.pid})` });
    }
    const lock = this.#withDescriptor(path, 'lock', () => this.operations.lock(path));
    if (lock === null) {
      const holder = describeLockHolder(path);
      throw new DiskError('ELOCKED', path, 'lock', { detail: `held by ${holder ?? 'another process'}` });
    }
    const { dev, ino } = fs.statSync(path, { bigint: true });
    return registerLock(registry, `${dev}:${ino}`, lock);
  }

  restrictAccess(directory: string, restriction: AccessRestriction): string | null {
    return this.#withDescriptor(directory, 'restrict access to', () =>
      restrictAccess(directory, restriction),
    );
  }

  nonBlocking<T>(work: () => T): T {
    assert(!this.isNonBlocking, 'nonBlocking calls must not be nested');
    this.isNonBlocking = true;
    try {
      return work();
    } finally {
      this.isNonBlocking = false;
    }
  }

  freeBytes(path: string): number {
    return wrapErrors(path, 'statfs', () => {
      const { bavail, bsize } = fs.statfsSync(path);
      return bavail * bsize;
    });
  }

  totalBytes(path: string): number {
    return wrapErrors(path, 'statfs', () => {
      const { blocks, bsize } = fs.statfsSync(path);
      return blocks * bsize;
    });
  }

  close(done: () => void): void {
    const files = this.#allFiles();
    // Wait for every file and for the task queue.
    let waiting = files.length + 1;
    const onIdle = (): void => {
      if (--waiting > 0) return;
      for (const file of files) file.close();
      this.leases.close();
      this.operations.shutdown();
      for (const descriptor of this.#probes) this.operations.close(descriptor);
      this.#probes.clear();
      this.reclaimer.onIdle(done);
    };
    for (const file of files) file.onIdle(onIdle);
    this.#tasks.onIdle(onIdle);
  }

  /** Number of handles that are open or have calls in flight. Used by tests to detect leaks. */
  get openFiles(): number {
    return this.#allFiles().length;
  }

  #allFiles(): NodeFile[] {
    return [...this.paths.files(), ...this.#detachedFiles];
  }

  // --- NodeFileOwner ---

  inspect(descriptor: number, path: string): { sizeBytes: number; queueId: number } {
    const { size, dev } = fs.fstatSync(descriptor);
    const queueId = this.#isPrioritized(path) ? PRIORITY_QUEUE_ID : this.#queueIdOfDevice(dev);
    return { sizeBytes: size, queueId };
  }

  queueIdOf(path: string): number {
    return this.#isPrioritized(path) ? PRIORITY_QUEUE_ID : this.#deviceQueueIdOf(path);
  }

  #deviceQueueIdOf(path: string): number {
    try {
      return this.#queueIdOfDevice(fs.statSync(path).dev);
    } catch {
      // The call itself reports what is wrong with the path.
      return dirname(path) === path ? PRIORITY_QUEUE_ID + 1 : this.#deviceQueueIdOf(dirname(path));
    }
  }

  #queueIdOfDevice(device: number): number {
    let queueId = this.#queueIds.get(device);
    if (queueId === undefined)
      this.#queueIds.set(device, (queueId = PRIORITY_QUEUE_ID + 1 + this.#queueIds.size));
    return queueId;
  }

  onDetached(file: NodeFile): void {
    this.#detachedFiles.add(file);
  }

  unregister(file: NodeFile): void {
    this.#detachedFiles.delete(file);
  }

  #isPrioritized(path: string): boolean {
    return this.#prioritized.has(path) || this.#prioritized.has(dirname(path));
  }

  /** Runs a call that briefly needs a descriptor, evicting cached files if necessary. */
  #withDescriptor<T>(path: string, operation: string, action: () => T): T {
    return wrapErrors(path, operation, () => this.descriptors.openWithEviction(action));
  }

  #replace(path: string, content: Buffer, done: DiskCallback): void {
    const temporary = `${path}.tmp`;
    try {
      this.descriptors.openWithEviction(() => fs.writeFileSync(temporary, content, { mode: FILE_MODE }));
    } catch (error) {
      if (this.descriptors.retryOnShortage(error, () => this.#replace(path, content, done))) return;
      try {
        fs.unlinkSync(temporary);
      } catch {
        // The file was never created, or the next replacement will overwrite it.
      }
      done(new DiskError(systemCode(error), path, 'replace', { cause: error }));
      return;
    }
    this.#syncPath(temporary, 'replace', (error) => {
      if (error !== null) return done(error);
      try {
        this.rename(temporary, path);
      } catch (renameError) {
        return done(renameError as DiskError);
      }
      this.#syncPath(dirname(path), 'replace', done);
    });
  }

  /** Syncs a file or directory through a temporary descriptor. */
  #syncPath(path: string, operation: string, done: DiskCallback): void {
    // As in Kafka, directories are not synced on Windows, which cannot do that.
    if (IS_WINDOWS && fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) {
      setImmediate(done, null);
      return;
    }
    const retry = (): void => this.#syncPath(path, operation, done);
    const queueId = this.queueIdOf(path);
    if (queueId !== PRIORITY_QUEUE_ID && !this.descriptors.admitIo(queueId, retry)) return;
    let descriptor: number;
    try {
      descriptor = this.descriptors.openWithEviction(() => this.operations.open(path, 'read'));
    } catch (error) {
      if (this.descriptors.retryOnShortage(error, retry)) return;
      done(new DiskError(systemCode(error), path, operation, { cause: error }));
      return;
    }
    this.descriptors.beginIo(queueId);
    this.operations.sync(descriptor, queueId, (code) => {
      this.operations.close(descriptor);
      this.descriptors.endIo(queueId);
      done(code === null ? null : new DiskError(code, path, operation));
    });
  }
}

/** Returns an empty string on systems other than Linux. */
function readBootId(): string {
  try {
    return fs.readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();
  } catch {
    return '';
  }
}

function registerLock(registry: Map<string, object>, key: string, lock: FileLock): DiskLock {
  registry.set(key, lock);
  let released = false;
  return {
    release: () => {
      if (released) return;
      released = true;
      registry.delete(key);
      lock.release();
    },
  };
}

/** Avoids `fs.rmSync`, which throws an error without a `code` when there are too many open files. */
function removeTree(path: string, reclaimer: SpaceReclaimer): void {
  for (const entry of fs.readdirSync(path, { withFileTypes: true })) {
    const childPath = `${path}/${entry.name}`;
    if (entry.isDirectory()) removeTree(childPath, reclaimer);
    else reclaimer.deferFreeing(childPath, () => fs.unlinkSync(childPath));
  }
  fs.rmdirSync(path);
}

function sortByName(entries: DirectoryEntry[]): DirectoryEntry[] {
  // UTF-16 code unit order matches UTF-8 byte order, except for surrogates.
  if (entries.some(({ name }) => SURROGATE.test(name)))
    return entries.sort((a, b) => Buffer.compare(Buffer.from(a.name), Buffer.from(b.name)));
  return entries.sort(({ name: a }, { name: b }) => (a < b ? -1 : a > b ? 1 : 0));
}

const SURROGATE = /[\ud800-\udfff]/;

function wrapErrors<T>(path: string, operation: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw new DiskError(systemCode(error), path, operation, { cause: error });
  }
}
