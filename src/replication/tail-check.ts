import { confirmedBatches } from '../log/append/confirmed-batches.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { MIN_ENTRY_BYTES, offsetsOf } from '../log/repair/valid-batches.ts';
import { BatchView } from '../records/batch.ts';

/**
 * A leader that copied a compacted log starts each epoch at its first remaining batch, so it cannot detect a
 * divergence in the gap before that batch. A follower therefore fetches its uncommitted tail again, and drops
 * the batches after the last one that the leader has. They have either diverged or been compacted.
 */
export class TailCheck {
  /** The offset to fetch. The batches below it are kept. */
  offset: number;
  readonly #logEndOffset: number;

  private constructor(offset: number, logEndOffset: number) {
    this.offset = offset;
    this.#logEndOffset = logEndOffset;
  }

  /** Returns null if nothing is in doubt. The leader must have accepted the log's latest epoch. */
  static of(log: PartitionLog, leaderStartOffset: number): TailCheck | null {
    // In a tiered log, the tail may be in remote storage on the leader.
    if (!log.expectsGaps || log.config.tiering !== null) return null;
    const epochStartOffset = log.endOffsetForEpoch(log.latestEpoch - 1)?.endOffset ?? 0;
    const offset = Math.max(log.highWatermark, epochStartOffset, leaderStartOffset);
    return offset < log.logEndOffset ? new TailCheck(offset, log.logEndOffset) : null;
  }

  /** Advances `offset` past the leader's `records`. Returns true once the log should end there. */
  advance(records: Buffer): boolean {
    if (records.length === 0) return false;
    const batches = confirmedBatches(records, true);
    const view = new BatchView();
    const fetchOffset = this.offset;
    for (let position = 0; position + MIN_ENTRY_BYTES <= batches.length; position += view.sizeBytes) {
      const { sizeBytes } = view.moveTo(batches, position);
      if (sizeBytes < MIN_ENTRY_BYTES || position + sizeBytes > batches.length) break;
      const { baseOffset, endOffset } = offsetsOf(view);
      // The leader has checked only a gap at the fetch offset.
      if (baseOffset >= this.#logEndOffset && position === 0) return true;
      if (baseOffset >= this.#logEndOffset) break;
      this.offset = Math.max(this.offset, Math.min(endOffset, this.#logEndOffset));
    }
    // The leader's batch is malformed, so the local ones may be the only intact copies.
    if (!(this.offset > fetchOffset)) this.offset = this.#logEndOffset;
    return this.offset === this.#logEndOffset;
  }
}
