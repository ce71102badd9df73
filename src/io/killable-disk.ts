import {
  ColdRead,
  type DirectoryEntry,
  type Disk,
  type DiskCallback,
  type DiskFile,
  type DiskLock,
  type FileRange,
  type SubdirectoryListing,
  type OpenMode,
} from './disk.ts';

/** Tracks whether a node has been killed. */
export class Liveness {
  isAlive = true;

  /** Wraps a callback so that it does nothing after the node is killed. */
  guard<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      if (this.isAlive) callback(...args);
    };
  }
}

/**
 * The disk of `KillablePorts`. Once the node is killed, appends, file flushes and file replacements are
 * dropped and their callbacks, like those of other operations in flight, are never called. Synchronous calls
 * and `close` are passed through.
 */
export class KillableDisk implements Disk {
  readonly #disk: Disk;
  readonly #liveness: Liveness;
  readonly #locks = new Set<DiskLock>();

  constructor(disk: Disk, liveness: Liveness) {
    this.#disk = disk;
    this.#liveness = liveness;
  }

  /** Releases the locks held by the killed node. */
  releaseLocks(): void {
    for (const lock of this.#locks) lock.release();
    this.#locks.clear();
  }

  get bootId(): string {
    return this.#disk.bootId;
  }

  open(path: string, mode: OpenMode, listed?: DirectoryEntry): DiskFile {
    return new KillableFile(this.#disk.open(path, mode, listed), this.#liveness);
  }

  prioritize(directory: string): void {
    this.#disk.prioritize?.(directory);
  }

  setThreads(count: number): void {
    this.#disk.setThreads?.(count);
  }

  exists(path: string): boolean {
    return this.#disk.exists(path);
  }

  list(path: string): DirectoryEntry[] {
    return this.#disk.list(path);
  }

  listSubdirectories(path: string, done: (listing: SubdirectoryListing) => void): void {
    this.#disk.listSubdirectories(path, this.#liveness.guard(done));
  }

  makeDirectory(path: string): void {
    this.#disk.makeDirectory(path);
  }

  makeDirectoryAsync(path: string, done: DiskCallback): void {
    this.#disk.makeDirectoryAsync(path, this.#liveness.guard(done));
  }

  rename(from: string, to: string): void {
    this.#disk.rename(from, to);
  }

  remove(path: string): void {
    this.#disk.remove(path);
  }

  removeTree(path: string): void {
    this.#disk.removeTree(path);
  }

  readFile(path: string): Buffer {
    return this.#disk.readFile(path);
  }

  flushDirectory(path: string, done: DiskCallback): void {
    this.#disk.flushDirectory(path, this.#liveness.guard(done));
  }

  replaceFile(path: string, content: Buffer, done: DiskCallback): void {
    if (this.#liveness.isAlive) this.#disk.replaceFile(path, content, this.#liveness.guard(done));
  }

  lock(path: string): DiskLock {
    const lock = this.#disk.lock(path);
    this.#locks.add(lock);
    return {
      release: () => {
        if (this.#locks.delete(lock)) lock.release();
      },
    };
  }

  nonBlocking<T>(work: () => T): T {
    return this.#disk.nonBlocking(work);
  }

  freeBytes(path: string): number {
    return this.#disk.freeBytes(path);
  }

  totalBytes(path: string): number {
    return this.#disk.totalBytes(path);
  }

  close(done: () => void): void {
    this.#disk.close(done);
  }
}

class KillableFile implements DiskFile {
  readonly #file: DiskFile;
  readonly #liveness: Liveness;

  constructor(file: DiskFile, liveness: Liveness) {
    this.#file = file;
    this.#liveness = liveness;
  }

  get path(): string {
    return this.#file.path;
  }

  get sizeBytes(): number {
    return this.#file.sizeBytes;
  }

  append(parts: readonly Buffer[], done: DiskCallback): void {
    if (this.#liveness.isAlive) this.#file.append(parts, this.#liveness.guard(done));
  }

  write(position: number, data: Buffer): void {
    this.#file.write(position, data);
  }

  read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    try {
      return this.#file.read(position, target, targetStart, lengthBytes);
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error;
      throw new ColdRead(this.path, (done) => error.warm(this.#liveness.guard(done)));
    }
  }

  truncate(sizeBytes: number): void {
    this.#file.truncate(sizeBytes);
  }

  preallocate(lengthBytes: number): void {
    this.#file.preallocate(lengthBytes);
  }

  flush(done: DiskCallback): void {
    if (this.#liveness.isAlive) this.#file.flush(this.#liveness.guard(done));
  }

  lease(position: number, lengthBytes: number): FileRange {
    return this.#file.lease(position, lengthBytes);
  }

  renameTo(path: string): void {
    this.#file.renameTo(path);
  }

  unlink(): void {
    this.#file.unlink();
  }

  close(): void {
    this.#file.close();
  }
}
