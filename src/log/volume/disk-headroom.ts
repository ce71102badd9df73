/**
 * Keeps the end of a log directory's volume free for the writes that a cluster needs to recover (ADR 55).
 * Each class of writes stops at its share of the headroom. The metadata log, checkpoints and renames are
 * never rejected, and take space from a reserve file if something else has filled the volume.
 */
import type { Logger } from '../../base/logger.ts';
import { runSteps } from '../../base/steps.ts';
import type { Clock } from '../../io/clock.ts';
import { type Disk, DiskError } from '../../io/disk.ts';
import { ReserveFile } from './reserve-file.ts';

/** The fraction of the headroom that each class of writes must leave free. */
const HEADROOM_SHARES = {
  produce: 1,
  move: 1,
  /** A follower on an equally full volume must be able to copy what its leader accepted. */
  replication: 1 / 2,
  compaction: 1 / 2,
  /** Internal topics and transaction markers. */
  internal: 1 / 4,
} as const;

export type WriteClass = keyof typeof HEADROOM_SHARES;

const MIB = 1 << 20;
/** The default headroom and the reserve are fractions of the volume, up to a maximum. */
const HEADROOM_FRACTION = 1 / 100;
const MAX_HEADROOM_BYTES = 256 * MIB;
const RESERVE_FRACTION = 1 / 32;
const MAX_RESERVE_BYTES = 32 * MIB;
/** The reserve is released in steps, because the program that filled the volume may take each of them. */
const RESERVE_STEPS = 64;
const MIN_STEP_BYTES = 16 * 1024;
/** With this much free space, a short-lived node is spared writing the reserve. */
const AMPLE_BYTES = 1024 * MIB;
const RESERVE_DELAY_MS = 30_000;
/** Maximum bytes written between two measurements of the free space. */
const MAX_CREDIT_BYTES = 64 * MIB;

export interface DiskHeadroomOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The log directory. It must be locked before the first write. */
  readonly path: string;
  /** `odradek.disk.headroom.bytes`. */
  readonly configuredBytes: number;
  /** The number of workers that write to the volume, each unaware of the others' writes. 1 by default. */
  readonly workerCount?: number;
}

export class DiskHeadroom {
  /** Whether produce requests are being rejected. */
  isFull = false;
  headroomBytes = 0;
  rejectedWrites = 0;
  readonly #options: DiskHeadroomOptions;
  readonly #reserve: ReserveFile;
  readonly #createdMs: number;
  readonly #fullListeners = new Set<() => void>();
  /** Null until the volume has been measured. */
  #reserveTargetBytes: number | null = null;
  /** Bytes that any class may write without another measurement. */
  #creditBytes = 0;
  #lastRejectedBytes = 0;
  #isUsingReserve = false;
  #closed = false;

  constructor(options: DiskHeadroomOptions) {
    this.#options = options;
    this.#reserve = new ReserveFile(options.disk, options.path);
    this.#createdMs = options.clock.monotonicMs();
  }

  get reserveBytes(): number {
    return this.#reserve.sizeBytes;
  }

  /** Whether `bytes` fit for every class, judged without a system call. */
  hasCredit(bytes: number): boolean {
    return bytes <= this.#creditBytes;
  }

  /** Whether `bytes` leave the headroom free. Unlike `admit`, does not count as a rejected write. */
  fits(bytes: number): boolean {
    return this.hasCredit(bytes) || this.#measure() - bytes >= this.headroomBytes;
  }

  /** Returns null if the write may proceed, and otherwise `ENOSPC`. */
  admit(writeClass: WriteClass, bytes: number): DiskError | null {
    if (this.hasCredit(bytes)) return null;
    const availableBytes = this.#measure();
    if (availableBytes - bytes >= this.headroomBytes * HEADROOM_SHARES[writeClass]) return null;
    this.rejectedWrites++;
    this.#lastRejectedBytes = bytes;
    this.#setFull(true, availableBytes);
    const detail = 'the remaining space is reserved; see odradek.disk.headroom.bytes';
    return new DiskError('ENOSPC', this.#options.path, 'append to', { detail });
  }

  /** Accounts for an append to any file in the directory. */
  onAppend(bytes: number): void {
    this.#creditBytes -= bytes;
  }

  /** Called before a write that must succeed. Shrinks the reserve if the write may not fit. */
  makeSpace(bytes: number): void {
    // Free space is reported as 0 while a privileged program has overdrawn it, so one step may not suffice.
    while (this.#freeBytes() < bytes + this.#stepBytes / 2) if (!this.releaseReserve()) return;
  }

  /** Frees one step of the reserve. Returns false if none is left. */
  releaseReserve(): boolean {
    if (this.#closed || unlessDiskFails(() => this.#reserve.shrink(this.#stepBytes)) !== true) return false;
    this.#creditBytes = 0;
    if (!this.#isUsingReserve)
      this.#options.logger.warn('Disk is full; using the space reserved for metadata', {
        event: 'log_dir.reserve_in_use',
        path: this.#options.path,
        reserveBytes: this.reserveBytes,
      });
    this.#isUsingReserve = true;
    return true;
  }

  /** Calls `listener` whenever the directory becomes full. Returns a function that removes it. */
  onFull(listener: () => void): () => void {
    this.#fullListeners.add(listener);
    return () => void this.#fullListeners.delete(listener);
  }

  /** Called periodically, to notice other programs and a resized volume, and to refill the reserve. */
  check(): void {
    const { clock } = this.#options;
    this.#measureVolume();
    const availableBytes = this.#measure();
    const excessBytes = -this.#missingReserveBytes;
    if (excessBytes >= 0) this.#isUsingReserve = false;
    if (excessBytes > 0) unlessDiskFails(() => this.#reserve.shrink(excessBytes));
    const isUrgent =
      availableBytes < AMPLE_BYTES || clock.monotonicMs() - this.#createdMs >= RESERVE_DELAY_MS;
    if (excessBytes >= 0 || !isUrgent) return;
    const wantedBytes = (): number =>
      this.#closed ? 0 : Math.min(this.#missingReserveBytes, this.#freeBytes() - 2 * this.#stepBytes);
    runSteps(clock, this.#reserve.grow(wantedBytes), (error) => {
      // The next check retries.
      if (error !== null && !(error instanceof DiskError)) throw error;
    });
  }

  close(): void {
    this.#closed = true;
  }

  get #missingReserveBytes(): number {
    return (this.#reserveTargetBytes ?? 0) - this.reserveBytes;
  }

  get #stepBytes(): number {
    return Math.max(MIN_STEP_BYTES, Math.floor((this.#reserveTargetBytes ?? 0) / RESERVE_STEPS));
  }

  #measureVolume(): void {
    const { disk, path, configuredBytes } = this.#options;
    unlessDiskFails(() => {
      const totalBytes = disk.totalBytes(path);
      // Some network and FUSE file systems do not report a size.
      const isEnabled = configuredBytes !== 0 && totalBytes > 0 && totalBytes < Number.MAX_SAFE_INTEGER;
      const defaultBytes = Math.min(Math.ceil(totalBytes * HEADROOM_FRACTION), MAX_HEADROOM_BYTES);
      const headroomBytes = configuredBytes < 0 ? defaultBytes : configuredBytes;
      this.headroomBytes = isEnabled ? headroomBytes : 0;
      this.#reserveTargetBytes = isEnabled
        ? Math.min(Math.floor(totalBytes * RESERVE_FRACTION), MAX_RESERVE_BYTES)
        : 0;
      this.#reserve.measure();
    });
  }

  /** Infinity if there is no headroom to enforce or the free space is unknown. */
  #freeBytes(): number {
    const { disk, path } = this.#options;
    if (this.#reserveTargetBytes === null) this.#measureVolume();
    if (this.headroomBytes === 0 || this.#closed) return Number.POSITIVE_INFINITY;
    return unlessDiskFails(() => disk.freeBytes(path)) ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the free space that the reserve has no claim on. */
  #measure(): number {
    const availableBytes = this.#freeBytes() - Math.max(0, this.#missingReserveBytes);
    const surplusBytes = availableBytes - this.headroomBytes;
    // Half, because block rounding and other directories on the volume use space too.
    const nodeCreditBytes = Math.min(surplusBytes / 2, MAX_CREDIT_BYTES);
    this.#creditBytes = Math.floor(nodeCreditBytes / (this.#options.workerCount ?? 1));
    if (surplusBytes < 0) this.#setFull(true, availableBytes);
    else if (surplusBytes >= Math.max(this.#stepBytes, Math.min(this.#lastRejectedBytes, MIB)))
      this.#setFull(false, availableBytes);
    return availableBytes;
  }

  #setFull(isFull: boolean, availableBytes: number): void {
    if (isFull === this.isFull) return;
    this.isFull = isFull;
    const { logger, path } = this.#options;
    if (!isFull)
      return logger.info('Log directory has free space again', {
        event: 'log_dir.space_restored',
        path,
        availableBytes,
      });
    logger.warn('Log directory is full; rejecting produce requests until disk space is freed', {
      event: 'log_dir.full',
      path,
      availableBytes: Math.max(0, availableBytes),
      headroomBytes: this.headroomBytes,
    });
    for (const listener of this.#fullListeners) listener();
  }
}

/** A failing disk is reported by the writes themselves, and by the node's storage watch. */
function unlessDiskFails<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}
