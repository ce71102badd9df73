import {
  ColdRead,
  type DirectoryEntry,
  type Disk,
  type DiskCallback,
  type DiskFile,
  type FileRange,
  type OpenMode,
} from '../../io/disk.ts';
import { totalBytes } from '../../io/file-writer.ts';
import { type DiskCall, ForwardingDisk, ForwardingFile } from '../../io/forwarding-disk.ts';
import { METADATA_LOG_DIRECTORY } from '../directory/file-names.ts';
import type { DiskLane, DiskWatchdog } from './disk-watchdog.ts';

interface Lane extends DiskLane {
  /** The lane covers this path and everything below it. */
  readonly root: string;
}

/** The disk as a node's logs use it: asynchronous calls in the log directories have a deadline. */
export class MonitoredDisk extends ForwardingDisk {
  readonly #watchdog: DiskWatchdog;
  /** Longest root first, because directories may be nested. */
  readonly #lanes: readonly Lane[];

  constructor(disk: Disk, watchdog: DiskWatchdog, directories: readonly string[]) {
    super(disk);
    this.#watchdog = watchdog;
    this.#lanes = directories
      .flatMap((directory) => [
        { directory, root: directory, isMetadata: false },
        { directory, root: `${directory}/${METADATA_LOG_DIRECTORY}`, isMetadata: true },
      ])
      .sort((a, b) => b.root.length - a.root.length);
  }

  open(path: string, mode: OpenMode, listed?: DirectoryEntry): DiskFile {
    const lane = this.#laneOf(path);
    const file = this.disk.open(path, mode, listed);
    return lane === undefined ? file : new MonitoredFile(file, this.#watchdog, lane);
  }

  protected run(call: DiskCall, done: DiskCallback): void {
    const lane = this.#laneOf(call.path);
    // Listing all partitions at startup takes as long as the directory is large, and shows no progress.
    if (lane === undefined || call.kind === 'list') call.start(done);
    else this.#watchdog.run(lane, call, done);
  }

  #laneOf(path: string): Lane | undefined {
    return this.#lanes.find(({ root }) => path.startsWith(root) && (path[root.length] ?? '/') === '/');
  }
}

class MonitoredFile extends ForwardingFile {
  readonly #watchdog: DiskWatchdog;
  readonly #lane: Lane;
  /** An upper bound. After a process crash, all of an existing file may still be dirty. */
  #unflushedBytes: number;

  constructor(file: DiskFile, watchdog: DiskWatchdog, lane: Lane) {
    super(file);
    this.#watchdog = watchdog;
    this.#lane = lane;
    this.#unflushedBytes = file.sizeBytes;
  }

  override append(parts: readonly Buffer[], done: DiskCallback): void {
    this.#unflushedBytes += totalBytes(parts);
    super.append(parts, done);
  }

  override flush(done: DiskCallback): void {
    const sizeBytes = this.#unflushedBytes;
    this.#unflushedBytes = 0;
    this.run({ kind: 'flush', path: this.path, sizeBytes, start: (end) => this.file.flush(end) }, done);
  }

  override read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    try {
      return super.read(position, target, targetStart, lengthBytes);
    } catch (error) {
      // After repeated page cache misses, the caller would fall back to a blocking read of the hung disk.
      throw error instanceof ColdRead ? (this.#watchdog.timeoutOf(this.#lane.directory) ?? error) : error;
    }
  }

  override lease(position: number, lengthBytes: number): FileRange {
    const range = this.file.lease(position, lengthBytes);
    if (range.readAsync !== undefined) this.#monitorReads(range, range.readAsync.bind(range));
    return range;
  }

  /** The range cannot be wrapped, because the network depends on its concrete type. */
  #monitorReads(range: FileRange, read: NonNullable<FileRange['readAsync']>): void {
    range.readAsync = (target, offset, done) => {
      const start = (end: DiskCallback): void => read(target, offset, end);
      // The watchdog would fail the read synchronously, which `readAsync` does not allow.
      if (this.#watchdog.timeoutOf(this.#lane.directory) !== undefined) start(done);
      else this.run({ kind: 'read', path: range.path, ownsBuffer: true, start }, done);
    };
  }

  protected run(call: DiskCall, done: DiskCallback): void {
    this.#watchdog.run(this.#lane, call, done);
  }
}
