/** Compares the batches that a crash left without a gap digest with the leader's copies (ADR 50). */
import { DiskError } from '../../io/disk.ts';
import { BATCH_OVERHEAD_BYTES, BatchField, BatchView } from '../../records/batch.ts';
import { confirmedBatches } from '../append/confirmed-batches.ts';
import type { LogCore } from '../log-core.ts';
import type { ReadableLog } from '../read/readable-log.ts';
import { hasValidCrc, MIN_ENTRY_BYTES, offsetsOf } from '../repair/valid-batches.ts';

export class UnverifiedGaps {
  readonly #core: LogCore;
  readonly #log: ReadableLog;

  private constructor(core: LogCore, log: ReadableLog) {
    this.#core = core;
    this.#log = log;
  }

  /** Returns null if nothing is left to compare. */
  static of(core: LogCore, log: ReadableLog): UnverifiedGaps | null {
    if (core.gaps.unverifiedOffset === null) return null;
    const gaps = new UnverifiedGaps(core, log);
    return gaps.offset < gaps.#endOffset ? gaps : null;
  }

  /** The offset to fetch from the leader. */
  get offset(): number {
    const { gaps, offsets } = this.#core;
    return Math.max(gaps.unverifiedOffset ?? offsets.end, offsets.localStart);
  }

  /** An unconfirmed batch is fetched again anyway. */
  get #endOffset(): number {
    return this.#core.headers.unconfirmedOffset ?? this.#core.offsets.end;
  }

  /**
   * Advances `offset` past the local batches that equal the leader's `records`.
   * @returns false if the first batch differs, so that the log must be truncated to `offset`
   */
  compare(records: Buffer): boolean {
    const leader = confirmedBatches(records, true);
    if (leader.length < MIN_ENTRY_BYTES) return true;
    const local = this.#read(leader.length);
    const view = new BatchView();
    let verifiedOffset = -1;
    for (let position = 0; position + MIN_ENTRY_BYTES <= local.length; position += view.sizeBytes) {
      const end = position + view.moveTo(local, position).sizeBytes;
      if (view.sizeBytes < MIN_ENTRY_BYTES || end > local.length) break;
      if (!isSameBatch(local.subarray(position, end), leader.subarray(position, end))) break;
      verifiedOffset = offsetsOf(view).endOffset;
    }
    if (verifiedOffset >= this.#endOffset) this.#clear();
    else if (verifiedOffset > this.offset) this.#core.gaps.unverifiedOffset = verifiedOffset;
    else if (view.moveTo(leader, 0).sizeBytes <= leader.length) {
      if (hasValidCrc(this.#core.compute, view, view.sizeBytes)) {
        this.#warnIfMoved(local.subarray(0, view.sizeBytes), leader.subarray(0, view.sizeBytes));
        return false;
      }
      this.accept();
    }
    return true;
  }

  /** Compaction or a divergence explains any other difference. */
  #warnIfMoved(local: Buffer, leader: Buffer): void {
    if (!hasSameContent(local, leader)) return;
    this.#core.logger.warn('Fetching a batch with a corrupt base offset again; check the disk', {
      event: 'log.moved_batch_refetched',
      offset: this.offset,
    });
  }

  /** Keeps the batches as they are, because no other replica can vouch for them. */
  accept(): void {
    this.#core.logger.warn('Keeping batches whose offsets no other replica has verified since a crash', {
      event: 'log.unverified_gaps_accepted',
      offset: this.offset,
    });
    this.#clear();
  }

  #clear(): void {
    this.#core.gaps.unverifiedOffset = null;
    // The next flush retries a failed write.
    this.#core.saveGaps(() => {});
  }

  /** Unreadable batches equal nothing, so they are fetched again. */
  #read(maxBytes: number): Buffer {
    const options = { maxBytes, upperBoundOffset: this.#endOffset, minOneBatch: true };
    const { range, lengthBytes } = this.#log.read(this.offset, options);
    const bytes = Buffer.alloc(Math.min(lengthBytes, maxBytes));
    try {
      range?.read(bytes, 0, 0, bytes.length);
      return bytes;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return Buffer.alloc(0);
    } finally {
      range?.release();
    }
  }
}

/** Ignores the leader epoch, which may be corrupt on the leader. Every fetch checks it separately. */
function isSameBatch(a: Buffer, b: Buffer): boolean {
  return a.compare(b, 0, BATCH_OVERHEAD_BYTES, 0, BATCH_OVERHEAD_BYTES) === 0 && hasSameContent(a, b);
}

function hasSameContent(a: Buffer, b: Buffer): boolean {
  return a.subarray(BatchField.magic).equals(b.subarray(BatchField.magic));
}
