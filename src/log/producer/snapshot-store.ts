import { type Disk, DiskError } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import { CheckpointFormatError } from '../directory/checkpoint-file.ts';
import { offsetFileName, SNAPSHOT_COPY_SUFFIX, SNAPSHOT_SUFFIX } from '../directory/file-names.ts';
import type { LogTasks } from '../log-tasks.ts';
import type { LogLocation } from '../directory/log-location.ts';
import type { EntryFilter, ProducerEntry } from './producer-entry.ts';
import { decodeInSteps, encodeInSteps } from './producer-snapshot.ts';
import type { ProducerStateManager } from './producer-state-manager.ts';
import { runSteps, type Steps } from '../../base/steps.ts';

interface StoredSnapshot {
  readonly offset: number;
  readonly bytes: Buffer;
  readonly entries: ProducerEntry[];
}

/** Lists, writes and deletes the producer snapshot files of one log. */
export class SnapshotStore {
  /** Null while the log is being loaded. */
  owner: { readonly tasks: LogTasks } | null = null;
  readonly #disk: Disk;
  readonly #compute: Compute;
  readonly #location: LogLocation;
  /** Offsets of the existing snapshots, ascending. */
  #offsets: readonly number[];
  /** The offsets that `preserve` has written a copy for. */
  #copies: Set<number> | null = null;
  /** Snapshots being written, by offset. The value is false if the snapshot must be deleted once written. */
  #writing: Map<number, boolean> | null = null;

  constructor(disk: Disk, compute: Compute, location: LogLocation, offsets: readonly number[]) {
    this.#disk = disk;
    this.#compute = compute;
    this.#location = location;
    this.#offsets = offsets.toSorted((a, b) => a - b);
  }

  addCopies(offsets: readonly number[]): this {
    for (const offset of offsets) {
      (this.#copies ??= new Set()).add(offset);
      this.#insert(offset);
    }
    return this;
  }

  lacksCopy(offset: number): boolean {
    return this.#offsets.includes(offset) && this.#copies?.has(offset) !== true;
  }

  /** Whether no snapshot exists or is being written. */
  get isEmpty(): boolean {
    return this.#offsets.length === 0 && this.#writing === null;
  }

  get offsets(): readonly number[] {
    return this.#offsets;
  }

  /**
   * Durably writes the current producer state as the snapshot for `offset`, encoding it incrementally. If
   * that snapshot is already being written, calls `done` immediately, without waiting for it.
   */
  write(
    offset: number,
    producers: ProducerStateManager<unknown>,
    clock: Clock,
    done: (error: DiskError | null) => void,
  ): void {
    const writing = (this.#writing ??= new Map<number, boolean>());
    if (writing.has(offset)) return done(null);
    writing.set(offset, true);
    const encode = encodeInSteps(producers.freeze(), this.#compute);
    return runSteps(clock, this.owner?.tasks.guard('producer-snapshot', encode) ?? encode, (error, bytes) => {
      producers.unfreeze();
      if (error !== null) throw error;
      if (bytes !== undefined) return this.#replace(offset, bytes, writing, done);
      writing.delete(offset);
      return done(new DiskError('EIO', this.#pathOf(offset), 'write', { detail: 'the task is quarantined' }));
    });
  }

  /**
   * Durably stores a snapshot that cannot be rebuilt, because the earlier records are remote. It is stored
   * twice: without it, recovery would not abort the remote records of the transactions that are open there.
   * @throws DiskError
   */
  *preserve(offset: number, bytes: Buffer): Steps<void> {
    const write = (suffix: string): Steps<void> =>
      completeDisk((done) => this.#disk.replaceFile(this.#pathOf(offset, suffix), bytes, done));
    if (!this.#offsets.includes(offset)) yield* write(SNAPSHOT_SUFFIX);
    this.#insert(offset);
    this.addCopies([offset]);
    yield* write(SNAPSHOT_COPY_SUFFIX);
  }

  /**
   * Returns the snapshot for `offset`, or null if it is missing or corrupt.
   * @throws DiskError
   */
  at(offset: number, filter?: EntryFilter): Steps<StoredSnapshot | null> {
    return this.newest(offset, offset, filter);
  }

  #replace(
    offset: number,
    bytes: Buffer,
    writing: Map<number, boolean>,
    done: (error: DiskError | null) => void,
  ): void {
    this.#disk.replaceFile(this.#pathOf(offset), bytes, (error) => {
      const isStillNeeded = writing.get(offset);
      writing.delete(offset);
      if (writing.size === 0) this.#writing = null;
      if (error === null && isStillNeeded === false) this.#removeFile(offset);
      else if (error === null) this.#insert(offset);
      done(error);
    });
  }

  /**
   * Returns the newest valid snapshot in `[minOffset, maxOffset]`, or null. Deletes the corrupt snapshots
   * that it finds.
   * @throws DiskError
   */
  *newest(minOffset: number, maxOffset: number, filter?: EntryFilter): Steps<StoredSnapshot | null> {
    for (const candidate of this.#offsets.toReversed()) {
      if (candidate < minOffset || candidate > maxOffset) continue;
      for (const path of this.#existingPaths(candidate)) {
        try {
          const bytes = this.#disk.readFile(path);
          return { offset: candidate, bytes, entries: yield* decodeInSteps(bytes, this.#compute, filter) };
        } catch (error) {
          if (!(error instanceof CheckpointFormatError)) throw error;
        }
      }
      this.#delete(candidate);
    }
    return null;
  }

  /**
   * Removes the snapshots above `offset`.
   * @throws DiskError
   */
  removeAbove(offset: number): void {
    this.#cancel((snapshotOffset) => snapshotOffset > offset);
    for (const obsolete of this.#offsets.filter((snapshotOffset) => snapshotOffset > offset))
      this.#delete(obsolete);
  }

  /**
   * Removes the snapshots below `offset`, one per step.
   * @throws DiskError
   */
  *removeBelow(offset: number): Steps<void> {
    this.#cancel((snapshotOffset) => snapshotOffset < offset);
    for (let first = this.#offsets[0]; first !== undefined && first < offset; first = this.#offsets[0]) {
      this.#delete(first);
      yield;
    }
  }

  /**
   * Removes the snapshots left by earlier shutdowns: all but the newest and those at segment base offsets.
   * @throws DiskError
   */
  removeStrays(segmentBaseOffsets: ReadonlySet<number>): void {
    const newest = this.#offsets.at(-1);
    for (const obsolete of this.#offsets.filter(
      (snapshotOffset) => snapshotOffset !== newest && !segmentBaseOffsets.has(snapshotOffset),
    )) {
      this.#delete(obsolete);
    }
  }

  /** Marks matching in-flight snapshots for deletion once they are written. */
  #cancel(isObsolete: (offset: number) => boolean): void {
    if (this.#writing === null) return;
    for (const offset of this.#writing.keys()) if (isObsolete(offset)) this.#writing.set(offset, false);
  }

  #delete(offset: number): void {
    this.#offsets = this.#offsets.filter((snapshotOffset) => snapshotOffset !== offset);
    this.#removeFile(offset);
  }

  #removeFile(offset: number): void {
    for (const path of this.#existingPaths(offset)) this.#disk.remove(path);
    this.#copies?.delete(offset);
  }

  #existingPaths(offset: number): string[] {
    const copy = this.#copies?.has(offset) === true ? [this.#pathOf(offset, SNAPSHOT_COPY_SUFFIX)] : [];
    return [this.#pathOf(offset), ...copy].filter((path) => this.#disk.exists(path));
  }

  #insert(offset: number): void {
    if (this.#offsets.includes(offset)) return;
    this.#offsets = [...this.#offsets, offset].sort((a, b) => a - b);
  }

  #pathOf(offset: number, suffix = SNAPSHOT_SUFFIX): string {
    return `${this.#location.path}/${offsetFileName(offset, suffix)}`;
  }
}
