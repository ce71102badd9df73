/**
 * Records how much of the metadata log a voter has flushed, and may therefore have acknowledged. A log that
 * is shorter at startup has lost records that a commit may depend on, which a torn write never does.
 */
import { type Disk, DiskError, type DiskFile } from '../io/disk.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { formatNumberFile, readNumberFile } from './number-file.ts';

export const FLUSH_CHECKPOINT_FILE = 'flushed-offset';
/** The file has a fixed size, so that it can be overwritten in place. */
const OFFSET_DIGITS = 20;

/**
 * Returns 0 if the offset is unknown.
 * @throws DiskError
 */
export function readFlushedOffset(disk: Disk, logPath: string): number {
  return readNumberFile(disk, `${logPath}/${FLUSH_CHECKPOINT_FILE}`) ?? 0;
}

/**
 * Returns the offset after the last flushed change of the voter set, or 0 if it is unknown.
 * @throws DiskError
 */
export function readVotersEndOffset(disk: Disk, logPath: string): number {
  return readNumberFile(disk, `${logPath}/${FLUSH_CHECKPOINT_FILE}`, 1) ?? 0;
}

/**
 * Lowers the checkpoint before startup replaces the log with a snapshot, unless it proves a loss.
 * @throws DiskError
 */
export function lowerForSnapshot(disk: Disk, log: PartitionLog, endOffset: number, done: () => void): void {
  if (readFlushedOffset(disk, log.path) > log.logEndOffset) return done();
  const voter = { hasPeers: () => true, votersEndOffset: () => 0 };
  return new FlushCheckpoint(disk, log.path, voter).lower(endOffset, done);
}

export interface FlushingVoter {
  /** No checkpoint is needed otherwise. */
  hasPeers(): boolean;
  votersEndOffset(): number;
}

/** Ignores write errors. The next update retries, and the log's own writes report a failing disk. */
export class FlushCheckpoint {
  readonly #disk: Disk;
  readonly #logPath: string;
  readonly #voter: FlushingVoter;
  #offset: number;
  /** Open while an fsync is in flight. */
  #file: DiskFile | null = null;
  #isDirty = false;
  readonly #waiters: (() => void)[] = [];

  /** @throws DiskError */
  constructor(disk: Disk, logPath: string, voter: FlushingVoter) {
    this.#disk = disk;
    this.#logPath = logPath;
    this.#voter = voter;
    this.#offset = readFlushedOffset(disk, logPath);
  }

  /** The offset survives a process crash immediately. Its fsync runs in the background. */
  advance(offset: number): void {
    if (offset > this.#offset && this.#voter.hasPeers()) this.#write(offset);
  }

  /** Calls `done`, possibly inline, once the log may be truncated to `offset`. */
  lower(offset: number, done: () => void): void {
    if (offset >= this.#offset) return done();
    this.#write(offset);
    return this.#file === null ? done() : void this.#waiters.push(done);
  }

  /** Starts no further fsync, and drops the callbacks. */
  close(): void {
    this.#isDirty = false;
    this.#waiters.length = 0;
  }

  #write(offset: number): void {
    const offsets = [offset, Math.min(this.#voter.votersEndOffset(), offset)];
    const bytes = Buffer.from(offsets.map((each) => formatNumberFile(each, OFFSET_DIGITS)).join(''));
    const isFlushing = this.#file !== null;
    this.#offset = offset;
    try {
      this.#file ??= this.#disk.open(`${this.#logPath}/${FLUSH_CHECKPOINT_FILE}`, 'open-or-create');
      if (this.#file.sizeBytes !== bytes.length) {
        this.#file.truncate(bytes.length);
        this.#disk.flushDirectory(this.#logPath, () => undefined);
      }
      this.#file.write(0, bytes);
      this.#isDirty = true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
    if (!isFlushing) this.#flush();
  }

  #flush(): void {
    if (this.#isDirty) {
      this.#isDirty = false;
      this.#file?.flush(() => this.#flush());
      return;
    }
    this.#file?.close();
    this.#file = null;
    for (const done of this.#waiters.splice(0)) done();
  }
}
