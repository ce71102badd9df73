/**
 * Records how much of a controller's metadata log is committed and flushed. No crash or election shortens the
 * log below that offset, so startup can tell corruption from a torn write. The checkpoint may lag.
 */
import type { Clock, TimerHandle } from '../io/clock.ts';
import type { Disk } from '../io/disk.ts';
import { formatNumberFile, readNumberFile } from './number-file.ts';
import { parseSnapshotFileName } from './snapshots/snapshot-store.ts';

export const COMMIT_CHECKPOINT_FILE = 'committed-offset';
const INTERVAL_MS = 5000;

/**
 * Returns the offset that the log must reach, or 0 if it is unknown or a snapshot covers it.
 * @throws DiskError
 */
export function readRequiredEndOffset(disk: Disk, logPath: string): number {
  return unlessInSnapshot(disk, logPath, readNumberFile(disk, `${logPath}/${COMMIT_CHECKPOINT_FILE}`) ?? 0);
}

/**
 * Returns `offset`, or 0 if a snapshot covers the log up to it.
 * @throws DiskError
 */
export function unlessInSnapshot(disk: Disk, logPath: string, offset: number): number {
  const isCovered = disk
    .list(logPath)
    .some(({ name }) => (parseSnapshotFileName(name)?.endOffset ?? 0) >= offset);
  return isCovered ? 0 : offset;
}

export class CommitCheckpoint {
  readonly #clock: Clock;
  readonly #disk: Disk;
  readonly #path: string;
  #offset: number;
  #writtenOffset: number;
  /** Stays set until the write completes. */
  #timer: TimerHandle | null = null;
  #closed = false;

  /** @param offset from `readRequiredEndOffset` */
  constructor(clock: Clock, disk: Disk, logPath: string, offset: number) {
    this.#clock = clock;
    this.#disk = disk;
    this.#path = `${logPath}/${COMMIT_CHECKPOINT_FILE}`;
    this.#offset = offset;
    this.#writtenOffset = this.#offset;
  }

  advance(offset: number): void {
    this.#offset = Math.max(this.#offset, offset);
    if (this.#closed || this.#timer !== null || this.#offset === this.#writtenOffset) return;
    this.#timer = this.#clock.schedule(this.#clock.monotonicMs() + INTERVAL_MS, () => this.#write());
  }

  close(): void {
    this.#closed = true;
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
  }

  /** A failed write is only retried. The log's own writes report a failing disk. */
  #write(): void {
    const offset = this.#offset;
    this.#disk.replaceFile(this.#path, Buffer.from(formatNumberFile(offset)), (error) => {
      if (error === null) this.#writtenOffset = offset;
      this.#timer = null;
      this.advance(offset);
    });
  }
}
