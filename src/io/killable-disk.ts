import {
  ColdRead,
  type DirectoryEntry,
  type Disk,
  type DiskCallback,
  type DiskFile,
  type DiskLock,
  type FileRange,
  type ListedDirectories,
  type OpenMode,
} from './disk.ts';

/** Tracks whether a node has been killed. */
export class Pulse {
  isAlive = true;

  /** Wraps a callback so that it does nothing after the node is killed. */
  guard<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      if (this.isAlive) callback(...args);
    };
  }
}

/** The disk of `KillablePorts`. Killing the node suppresses further writes and callbacks. */
export class KillableDisk implements Disk {
  readonly #disk: Disk;
  readonly #pulse: Pulse;
  readonly #locks = new Set<DiskLock>();

  constructor(disk: Disk, pulse: Pulse) {
    this.#disk = disk;
    this.#pulse = pulse;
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
    return new KillableFile(this.#disk.open(path, mode, listed), this.#pulse);
  }

  prioritize(directory: string): void {
    this.#disk.prioritize?.(directory);
  }

  exists(path: string): boolean {
    return this.#disk.exists(path);
  }

  list(path: string): DirectoryEntry[] {
    return this.#disk.list(path);
  }

  listInside(path: string, done: (found: ListedDirectories) => void): void {
    this.#disk.listInside(path, this.#pulse.guard(done));
  }

  makeDirectory(path: string): void {
    this.#disk.makeDirectory(path);
  }

  makeDirectoryLater(path: string, done: DiskCallback): void {
    this.#disk.makeDirectoryLater(path, this.#pulse.guard(done));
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
    this.#disk.flushDirectory(path, this.#pulse.guard(done));
  }

  replaceFile(path: string, content: Buffer, done: DiskCallback): void {
    if (this.#pulse.isAlive) this.#disk.replaceFile(path, content, this.#pulse.guard(done));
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

  withoutWaiting<T>(work: () => T): T {
    return this.#disk.withoutWaiting(work);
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
  readonly #pulse: Pulse;

  constructor(file: DiskFile, pulse: Pulse) {
    this.#file = file;
    this.#pulse = pulse;
  }

  get path(): string {
    return this.#file.path;
  }

  get sizeBytes(): number {
    return this.#file.sizeBytes;
  }

  append(parts: readonly Buffer[], done: DiskCallback): void {
    if (this.#pulse.isAlive) this.#file.append(parts, this.#pulse.guard(done));
  }

  write(position: number, data: Buffer): void {
    this.#file.write(position, data);
  }

  read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    try {
      return this.#file.read(position, target, targetStart, lengthBytes);
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error;
      throw new ColdRead(this.path, (done) => error.warm(this.#pulse.guard(done)));
    }
  }

  truncate(sizeBytes: number): void {
    this.#file.truncate(sizeBytes);
  }

  preallocate(lengthBytes: number): void {
    this.#file.preallocate(lengthBytes);
  }

  flush(done: DiskCallback): void {
    if (this.#pulse.isAlive) this.#file.flush(this.#pulse.guard(done));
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
