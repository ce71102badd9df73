import { assert } from '../../base/assert.ts';
import type { Random } from '../../base/random.ts';
import { type Disk, type DiskCallback, DiskError, type DiskFile } from '../../io/disk.ts';
import { DELETED_SUFFIX } from '../../log/directory/file-names.ts';

/**
 * Snapshot files of the metadata log. They are stored in the same directory as its segments:
 *
 *     {end offset, 20 digits}-{epoch, 10 digits}.checkpoint    complete
 *     {end offset}-{epoch}-{random}.checkpoint.part            being written
 *     {end offset}-{epoch}.checkpoint.deleted                  pending deletion
 */

/** Identifies a snapshot by its exclusive end offset and the epoch of its last record. */
export interface SnapshotId {
  readonly endOffset: number;
  readonly epoch: number;
}

const SUFFIX = '.checkpoint';
const PART_SUFFIX = `${SUFFIX}.part`;
const OFFSET_DIGITS = 20;
const EPOCH_DIGITS = 10;
const FILE_NAME_PATTERN = /^(\d{20})-(\d{10})\.checkpoint$/;

export function snapshotFileName(id: SnapshotId): string {
  return `${fileStem(id)}${SUFFIX}`;
}

/** Returns null if `name` is not a snapshot file name. */
export function parseSnapshotFileName(name: string): SnapshotId | null {
  const match = FILE_NAME_PATTERN.exec(name);
  if (match === null) return null;
  const id = { endOffset: Number(match[1]), epoch: Number(match[2]) };
  // An epoch is an int32.
  return Number.isSafeInteger(id.endOffset) && id.epoch <= 0x7fffffff ? id : null;
}

/** Orders by end offset, then epoch. */
export function compareSnapshotIds(a: SnapshotId, b: SnapshotId): number {
  return a.endOffset - b.endOffset || a.epoch - b.epoch;
}

/** Writes a new snapshot, which is not visible in the store until it is frozen. */
export interface SnapshotWriter {
  readonly id: SnapshotId;
  /** Bytes appended so far, including writes in flight. */
  readonly sizeBytes: number;
  /** The writer owns `bytes` until `done` is called. After an error, only `abort` may be called. */
  append(bytes: Buffer, done: DiskCallback): void;
  /**
   * Flushes and renames the file and adds it to the store. The file is deleted if it cannot be flushed or
   * renamed. No append may be in flight.
   */
  freeze(done: DiskCallback): void;
  /** Closes and deletes the file. No operation may be in flight. */
  abort(): void;
}

/** An open snapshot. It remains readable after the snapshot is removed from the store. */
export interface SnapshotReader {
  readonly id: SnapshotId;
  readonly sizeBytes: number;
  /**
   * Reads up to `lengthBytes` at `position` into `target`. Returns the number of bytes read, or 0 at end of
   * file.
   * @throws DiskError
   */
  read(position: number, target: Buffer, lengthBytes: number): number;
  close(): void;
}

/** Lists, reads, writes and deletes the snapshot files of a metadata log. */
export class MetadataSnapshotStore {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #random: Random;
  #ids: SnapshotId[];

  private constructor(disk: Disk, directory: string, random: Random, ids: SnapshotId[]) {
    this.#disk = disk;
    this.#directory = directory;
    this.#random = random;
    this.#ids = ids;
  }

  /**
   * Scans the log directory for snapshots, and removes files left by interrupted writes and deletions.
   * @throws DiskError
   */
  static open(disk: Disk, directory: string, random: Random): MetadataSnapshotStore {
    const ids: SnapshotId[] = [];
    for (const { name, kind } of disk.list(directory)) {
      if (kind !== 'file') continue;
      const id = parseSnapshotFileName(name);
      if (id !== null) ids.push(id);
      else if (name.endsWith(PART_SUFFIX) || name.endsWith(SUFFIX + DELETED_SUFFIX))
        disk.remove(`${directory}/${name}`);
    }
    return new MetadataSnapshotStore(disk, directory, random, ids.sort(compareSnapshotIds));
  }

  /**
   * All complete snapshots, oldest first, including the bootstrap snapshot (0-0) of a formatted directory.
   */
  get ids(): readonly SnapshotId[] {
    return this.#ids;
  }

  get latest(): SnapshotId | null {
    return this.#ids.at(-1) ?? null;
  }

  has(id: SnapshotId): boolean {
    return this.#ids.some((existing) => compareSnapshotIds(existing, id) === 0);
  }

  pathOf(id: SnapshotId): string {
    return `${this.#directory}/${snapshotFileName(id)}`;
  }

  /** @throws DiskError */
  sizeOf(id: SnapshotId): number {
    const reader = this.openReader(id);
    reader.close();
    return reader.sizeBytes;
  }

  /** @throws DiskError */
  openReader(id: SnapshotId): SnapshotReader {
    const file = this.#disk.open(this.pathOf(id), 'read');
    return {
      id,
      sizeBytes: file.sizeBytes,
      read: (position, target, lengthBytes) => file.read(position, target, 0, lengthBytes),
      close: () => file.close(),
    };
  }

  /** @throws DiskError */
  createWriter(id: SnapshotId): SnapshotWriter {
    const randomSuffix = this.#random.bytes(8).toString('hex');
    const path = `${this.#directory}/${fileStem(id)}-${randomSuffix}${PART_SUFFIX}`;
    return new PartFileWriter(this.#disk.open(path, 'create'), id, (file, done) =>
      this.#freeze(file, id, done),
    );
  }

  #freeze(file: DiskFile, id: SnapshotId, done: DiskCallback): void {
    file.flush((error) => {
      const failure = error ?? tryDiskOperation(() => file.renameTo(this.pathOf(id)));
      if (failure !== null) {
        tryDiskOperation(() => file.unlink());
        return done(failure);
      }
      file.close();
      return this.#disk.flushDirectory(this.#directory, (flushError) => {
        if (flushError === null && !this.has(id)) this.#ids = [...this.#ids, id].sort(compareSnapshotIds);
        done(flushError);
      });
    });
  }

  /**
   * Removes a snapshot from the store, even if its file cannot be unlinked. Works on a full disk.
   * @throws DiskError
   */
  delete(id: SnapshotId): void {
    this.#ids = this.#ids.filter((existing) => compareSnapshotIds(existing, id) !== 0);
    this.#disk.remove(this.pathOf(id));
  }

  /**
   * Removes a snapshot from the store and adds the `.deleted` suffix to its file. Returns a function that
   * unlinks the file.
   * @throws DiskError
   */
  markForDeletion(id: SnapshotId): () => void {
    assert(this.has(id), 'the snapshot to delete must be in the store');
    const path = this.pathOf(id);
    this.#disk.rename(path, path + DELETED_SUFFIX);
    this.#ids = this.#ids.filter((existing) => compareSnapshotIds(existing, id) !== 0);
    return () => {
      if (this.#disk.exists(path + DELETED_SUFFIX)) this.#disk.remove(path + DELETED_SUFFIX);
    };
  }
}

class PartFileWriter implements SnapshotWriter {
  readonly id: SnapshotId;
  sizeBytes = 0;
  readonly #file: DiskFile;
  readonly #finish: (file: DiskFile, done: DiskCallback) => void;

  constructor(file: DiskFile, id: SnapshotId, finish: (file: DiskFile, done: DiskCallback) => void) {
    this.#file = file;
    this.id = id;
    this.#finish = finish;
  }

  append(bytes: Buffer, done: DiskCallback): void {
    this.sizeBytes += bytes.length;
    this.#file.append([bytes], done);
  }

  freeze(done: DiskCallback): void {
    this.#finish(this.#file, done);
  }

  abort(): void {
    tryDiskOperation(() => this.#file.unlink());
  }
}

/**
 * Runs a disk operation and returns its error instead of throwing. A `.part` file that a failure leaves
 * behind is removed at the next startup.
 */
function tryDiskOperation(operation: () => void): DiskError | null {
  try {
    operation();
    return null;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return error;
  }
}

function fileStem(id: SnapshotId): string {
  return `${String(id.endOffset).padStart(OFFSET_DIGITS, '0')}-${String(id.epoch).padStart(EPOCH_DIGITS, '0')}`;
}
