import { assert } from '../base/assert.ts';
import type { Clock, TimerHandle } from './clock.ts';
import { DiskError, type FileRange } from './disk.ts';

/** The file operations that a lease needs. Each disk provides an implementation. */
export interface LeasedFile {
  readonly path: string;
  /**
   * Positional read that works even after the file is unlinked or its handle is closed. Returns the number of
   * bytes read, or 0 at end of file.
   * @throws DiskError
   */
  readLeased(position: number, target: Buffer, targetStart: number, lengthBytes: number): number;
  /** Called when the last reference to `lease` is released. */
  leaseEnded(lease: Lease): void;
}

/**
 * The `FileRange` implementation shared by all disks. Handles reference counting, revocation and expiration.
 *
 *     live ── truncate / max age ──> revoked ── last release ──> ended
 *       └──────────────────────── last release ─────────────────────┘
 */
export class Lease implements FileRange {
  readonly position: number;
  readonly lengthBytes: number;
  readonly file: LeasedFile;
  trailingZeroBytes = 0;
  /** Links in the `LeaseTable` list, which is ordered by age. Only the table may modify them. */
  older: Lease | null = null;
  newer: Lease | null = null;
  expiresMs = 0;
  readonly #table: LeaseTable;
  #references = 1;
  #revoked = false;
  #callback: (() => void) | null = null;

  constructor(table: LeaseTable, file: LeasedFile, position: number, lengthBytes: number) {
    assert(position >= 0 && lengthBytes > 0, 'a lease must cover at least one byte');
    this.position = position;
    this.lengthBytes = lengthBytes;
    this.file = file;
    this.#table = table;
    table.add(this);
  }

  get path(): string {
    return this.file.path;
  }

  get revoked(): boolean {
    return this.#revoked;
  }

  get released(): boolean {
    return this.#references === 0;
  }

  retain(): void {
    assert(this.#references > 0, 'cannot retain a released lease');
    this.#references++;
  }

  release(): void {
    assert(this.#references > 0, 'lease released more often than retained');
    if (--this.#references > 0) return;
    this.#callback = null;
    this.#table.remove(this);
    this.file.leaseEnded(this);
  }

  onRevoked(callback: (() => void) | null): void {
    if (callback !== null && this.#revoked) {
      callback();
      return;
    }
    this.#callback = callback;
  }

  read(target: Buffer, targetStart: number, offset: number, lengthBytes: number): void {
    assert(this.#references > 0, 'cannot read a released lease');
    assert(
      offset >= 0 && lengthBytes >= 0 && offset + lengthBytes <= this.lengthBytes,
      'read past the end of a lease',
    );
    let copiedBytes = 0;
    while (copiedBytes < lengthBytes) {
      if (this.#revoked) throw new DiskError('EREVOKED', this.path, 'read lease on');
      const position = this.position + offset + copiedBytes;
      const read = this.file.readLeased(
        position,
        target,
        targetStart + copiedBytes,
        lengthBytes - copiedBytes,
      );
      if (read === 0) throw new DiskError('ESHORT', this.path, 'read lease on');
      copiedBytes += read;
    }
  }

  /** Marks the bytes as no longer safe to send. The disk calls this before modifying them. */
  revoke(): void {
    if (this.#revoked) return;
    this.#revoked = true;
    this.#table.remove(this);
    const callback = this.#callback;
    this.#callback = null;
    callback?.();
  }
}

/** Tracks a disk's live leases in order of age. A single timer revokes those that exceed the maximum age. */
export class LeaseTable {
  readonly #clock: Clock;
  readonly #maxAgeMs: number;
  #oldest: Lease | null = null;
  #newest: Lease | null = null;
  #timer: TimerHandle | null = null;
  #count = 0;

  /** @param maxAgeMs maximum lease lifetime; Infinity disables expiration and the timer */
  constructor(clock: Clock, maxAgeMs: number) {
    this.#clock = clock;
    this.#maxAgeMs = maxAgeMs;
  }

  /** Number of leases that are neither released nor revoked. */
  get count(): number {
    return this.#count;
  }

  /** Called once by the `Lease` constructor. */
  add(lease: Lease): void {
    lease.expiresMs = this.#clock.monotonicMs() + this.#maxAgeMs;
    lease.older = this.#newest;
    if (this.#newest === null) this.#oldest = lease;
    else this.#newest.newer = lease;
    this.#newest = lease;
    this.#count++;
    if (this.#timer === null) this.#arm();
  }

  /** Called when a lease is revoked or released. Idempotent. */
  remove(lease: Lease): void {
    // Already removed: a revoked lease gets here again on its last release.
    if (lease.older === null && this.#oldest !== lease) return;
    if (lease.older === null) this.#oldest = lease.newer;
    else lease.older.newer = lease.newer;
    if (lease.newer === null) this.#newest = lease.older;
    else lease.newer.older = lease.older;
    lease.older = null;
    lease.newer = null;
    this.#count--;
  }

  /** Cancels the expiration timer. Called when the disk closes. */
  close(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
  }

  #arm(): void {
    if (this.#oldest === null || this.#maxAgeMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#clock.schedule(this.#oldest.expiresMs, () => {
      this.#timer = null;
      const nowMs = this.#clock.monotonicMs();
      while (this.#oldest !== null && this.#oldest.expiresMs <= nowMs) this.#oldest.revoke();
      this.#arm();
    });
  }
}
