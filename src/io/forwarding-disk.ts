/** Base classes for wrappers of the disk port. Every asynchronous call goes through `run`. */
import {
  type AccessRestriction,
  ColdRead,
  type DirectoryEntry,
  type Disk,
  type DiskCallback,
  DiskError,
  type DiskFile,
  type DiskLock,
  type FileRange,
  type SubdirectoryListing,
  type OpenMode,
  type UncachedReadCallback,
} from './disk.ts';

/** An asynchronous call that has not started yet. */
export interface DiskCall {
  /** Calls of one kind may queue behind each other. */
  readonly kind: 'write' | 'flush' | 'read' | 'list' | 'make directory' | 'remove';
  readonly path: string;
  /** The number of bytes that the call may have to transfer, if that can be large. */
  readonly sizeBytes?: number;
  /** Whether the call uses a buffer that its caller may reuse after the callback. */
  readonly ownsBuffer?: boolean;
  readonly start: (done: DiskCallback) => void;
}

export abstract class ForwardingDisk implements Disk {
  protected readonly disk: Disk;

  constructor(disk: Disk) {
    this.disk = disk;
  }

  protected abstract run(call: DiskCall, done: DiskCallback): void;

  abstract open(path: string, mode: OpenMode, listed?: DirectoryEntry): DiskFile;

  get bootId(): string {
    return this.disk.bootId;
  }

  prioritize(directory: string): void {
    this.disk.prioritize?.(directory);
  }

  setThreads(count: number): void {
    this.disk.setThreads?.(count);
  }

  exists(path: string): boolean {
    return this.disk.exists(path);
  }

  list(path: string): DirectoryEntry[] {
    return this.disk.list(path);
  }

  listSubdirectories(path: string, done: (listing: SubdirectoryListing) => void): void {
    let result: SubdirectoryListing = () => null;
    const start = (end: DiskCallback): void =>
      this.disk.listSubdirectories(path, (listing) => {
        result = listing;
        end(null);
      });
    this.run({ kind: 'list', path, start }, () => done(result));
  }

  makeDirectory(path: string): void {
    this.disk.makeDirectory(path);
  }

  makeDirectoryAsync(path: string, done: DiskCallback): void {
    this.run({ kind: 'make directory', path, start: (end) => this.disk.makeDirectoryAsync(path, end) }, done);
  }

  rename(from: string, to: string): void {
    this.disk.rename(from, to);
  }

  remove(path: string): void {
    this.disk.remove(path);
  }

  removeTree(path: string): void {
    this.disk.removeTree(path);
  }

  removeAsync(path: string, done: DiskCallback): void {
    this.run({ kind: 'remove', path, start: (end) => this.disk.removeAsync(path, end) }, done);
  }

  readUncached(path: string, position: number, lengthBytes: number, done: UncachedReadCallback): void {
    let bytes: Buffer;
    const start = (end: DiskCallback): void =>
      this.disk.readUncached(path, position, lengthBytes, (result) => {
        if (result instanceof DiskError) return end(result);
        bytes = result;
        end(null);
      });
    this.run({ kind: 'read', path, start }, (error) => done(error ?? bytes));
  }

  probe(path: string, done: () => void): void {
    if (this.disk.probe === undefined) done();
    else this.run({ kind: 'read', path, start: (end) => this.disk.probe?.(path, () => end(null)) }, done);
  }

  readFile(path: string): Buffer {
    return this.disk.readFile(path);
  }

  flushDirectory(path: string, done: DiskCallback): void {
    this.run({ kind: 'flush', path, start: (end) => this.disk.flushDirectory(path, end) }, done);
  }

  replaceFile(path: string, content: Buffer, done: DiskCallback): void {
    this.run({ kind: 'flush', path, start: (end) => this.disk.replaceFile(path, content, end) }, done);
  }

  lock(path: string): DiskLock {
    return this.disk.lock(path);
  }

  restrictAccess(directory: string, restriction: AccessRestriction): string | null {
    return this.disk.restrictAccess(directory, restriction);
  }

  nonBlocking<T>(work: () => T): T {
    return this.disk.nonBlocking(work);
  }

  freeBytes(path: string): number {
    return this.disk.freeBytes(path);
  }

  totalBytes(path: string): number {
    return this.disk.totalBytes(path);
  }

  close(done: () => void): void {
    this.disk.close(done);
  }
}

export abstract class ForwardingFile implements DiskFile {
  protected readonly file: DiskFile;

  constructor(file: DiskFile) {
    this.file = file;
  }

  protected abstract run(call: DiskCall, done: DiskCallback): void;

  get path(): string {
    return this.file.path;
  }

  get sizeBytes(): number {
    return this.file.sizeBytes;
  }

  append(parts: readonly Buffer[], done: DiskCallback): void {
    const start = (end: DiskCallback): void => this.file.append(parts, end);
    this.run({ kind: 'write', path: this.path, ownsBuffer: true, start }, done);
  }

  write(position: number, data: Buffer): void {
    this.file.write(position, data);
  }

  read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    try {
      return this.file.read(position, target, targetStart, lengthBytes);
    } catch (error) {
      throw this.#forwardColdRead(error);
    }
  }

  readWindow(read: () => void, position: number, lengthBytes: number): void {
    try {
      this.file.readWindow(read, position, lengthBytes);
    } catch (error) {
      throw this.#forwardColdRead(error);
    }
  }

  cacheMisses(range: FileRange): number {
    return this.file.cacheMisses(range);
  }

  verifyBatches(position: number, lengthBytes: number, done: (headers: Buffer | DiskError) => void): void {
    let headers: Buffer | DiskError = Buffer.alloc(0);
    if (this.file.verifyBatches === undefined) return done(headers);
    const start = (end: DiskCallback): void =>
      this.file.verifyBatches?.(position, lengthBytes, (result) => {
        headers = result;
        end(null);
      });
    this.run({ kind: 'read', path: this.path, start }, (error) => done(error ?? headers));
  }

  #forwardColdRead(error: unknown): unknown {
    if (!(error instanceof ColdRead)) return error;
    const start = (end: DiskCallback): void => error.warm(() => end(null));
    return new ColdRead(this.path, (done) =>
      this.run({ kind: 'read', path: this.path, start }, () => done()),
    );
  }

  truncate(sizeBytes: number): void {
    this.file.truncate(sizeBytes);
  }

  preallocate(lengthBytes: number): void {
    this.file.preallocate(lengthBytes);
  }

  flush(done: DiskCallback): void {
    this.run({ kind: 'flush', path: this.path, start: (end) => this.file.flush(end) }, done);
  }

  lease(position: number, lengthBytes: number): FileRange {
    return this.file.lease(position, lengthBytes);
  }

  isSourceOf(range: FileRange): boolean {
    return this.file.isSourceOf(range);
  }

  markIdle(): void {
    this.file.markIdle?.();
  }

  evict(position: number): boolean {
    return this.file.evict(position);
  }

  revokeLeases(position?: number): void {
    this.file.revokeLeases(position);
  }

  renameTo(path: string): void {
    this.file.renameTo(path);
  }

  unlink(): void {
    this.file.unlink();
  }

  close(): void {
    this.file.close();
  }
}
