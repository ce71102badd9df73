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
import { CLEANED_SUFFIX, LOG_SUFFIX, METADATA_LOG_DIRECTORY } from '../directory/file-names.ts';
import { isOutOfSpace } from '../disk-errors.ts';
import type { DiskHeadroom } from './disk-headroom.ts';
import type { DiskLane, DiskWatchdog } from './disk-watchdog.ts';

interface Lane extends DiskLane {
  /** The lane covers this path and everything below it. */
  readonly root: string;
  readonly headroom: DiskHeadroom;
}

/**
 * The disk as a node's logs use it. In the log directories, asynchronous calls have a deadline, appends count
 * against the headroom, and essential writes may use the reserve.
 */
export class MonitoredDisk extends ForwardingDisk {
  readonly #watchdog: DiskWatchdog;
  /** Longest root first, because directories may be nested. */
  readonly #lanes: readonly Lane[];

  constructor(disk: Disk, watchdog: DiskWatchdog, headrooms: ReadonlyMap<string, DiskHeadroom>) {
    super(disk);
    this.#watchdog = watchdog;
    this.#lanes = [...headrooms]
      .flatMap(([directory, headroom]) => [
        { directory, headroom, root: directory, isMetadata: false },
        { directory, headroom, root: `${directory}/${METADATA_LOG_DIRECTORY}`, isMetadata: true },
      ])
      .sort((a, b) => b.root.length - a.root.length);
  }

  open(path: string, mode: OpenMode, listed?: DirectoryEntry): DiskFile {
    const lane = this.#laneOf(path);
    if (lane?.isMetadata === true && mode.endsWith('create')) lane.headroom.makeSpace(0);
    const file = this.disk.open(path, mode, listed);
    return lane === undefined ? file : new MonitoredFile(file, this.#watchdog, lane);
  }

  /** See `LogEnvironment.headroomOf`. */
  headroomOf(path: string): DiskHeadroom | undefined {
    const lane = this.#laneOf(path);
    return lane?.isMetadata === false ? lane.headroom : undefined;
  }

  /** Deleting a partition starts with a rename, which may need another directory block. */
  override rename(from: string, to: string): void {
    this.#laneOf(to)?.headroom.makeSpace(0);
    super.rename(from, to);
  }

  override replaceFile(path: string, content: Buffer, done: DiskCallback): void {
    const lane = this.#laneOf(path);
    // The quorum state and the checkpoints are essential, but the files of a partition are not.
    const isEssential = lane !== undefined && path.lastIndexOf('/') === lane.root.length;
    super.replaceFile(path, content, isEssential ? withReserve(lane, content.length, done) : done);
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
    const lane = this.#lane;
    const bytes = totalBytes(parts);
    if (!lane.headroom.hasCredit(bytes) && this.path.endsWith(LOG_SUFFIX + CLEANED_SUFFIX)) {
      // A rewritten segment has one append in flight, so there are no later ones to cancel.
      const error = lane.headroom.admit('compaction', bytes);
      if (error !== null) return done(error);
    }
    lane.headroom.onAppend(bytes);
    this.#unflushedBytes += bytes;
    super.append(parts, lane.isMetadata ? withReserve(lane, bytes, done) : done);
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

/** Makes space for an essential write, and returns the callback to pass to it. */
function withReserve({ headroom }: Lane, bytes: number, done: DiskCallback): DiskCallback {
  headroom.makeSpace(bytes);
  return (error) => {
    // The reported free space does not reflect a quota. The caller's retry gets the released space.
    if (error !== null && isOutOfSpace(error)) headroom.releaseReserve();
    done(error);
  };
}
