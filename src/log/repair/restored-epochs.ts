import { assert } from '../../base/assert.ts';
import { type BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import type { EpochEnd } from '../read/read-types.ts';

/**
 * Restores the leader epochs that start in lost or corrupt batches, which recovery cannot see. The leader's
 * epoch cache must confirm each one: no CRC covers a batch's epoch, and the cache omits the higher epochs of
 * imported batches on purpose.
 */
export class RestoredEpochs {
  readonly #core: LogCore;
  /** The leader's end offset for each epoch that has been looked up. No record precedes epoch 0. */
  readonly #endOffsets = new Map([[-1, 0]]);
  #epochToConfirm: number | null = null;

  constructor(core: LogCore) {
    this.#core = core;
  }

  /** The epoch whose end offset on the leader must be passed to `processEpochEnd`, or null. */
  get epochToConfirm(): number | null {
    return this.#epochToConfirm;
  }

  processEpochEnd({ endOffset }: EpochEnd): void {
    assert(this.#epochToConfirm !== null, 'an epoch end offset must have been requested');
    // The leader has no end offset for an epoch that has not begun.
    this.#endOffsets.set(this.#epochToConfirm, endOffset < 0 ? Infinity : endOffset);
    this.#epochToConfirm = null;
  }

  /** Records the epoch of a leader's batch if it starts there. Returns false if it needs a lookup first. */
  tryRestore(batch: BatchView): boolean {
    if (batch.magic !== CURRENT_MAGIC) return true;
    const core = this.#core;
    const epoch = batch.partitionLeaderEpoch;
    // An epoch that starts below the log start offset would lower that offset at the next startup.
    const offset = Math.max(batch.baseOffset, core.offsets.start);
    if (epoch <= core.epochs.epochOf(offset)) return true;
    const startOffset = this.#endOffsets.get(epoch - 1);
    if (startOffset === undefined) {
      this.#epochToConfirm = epoch - 1;
      return false;
    }
    if (startOffset < batch.endOffset && core.epochs.restore(epoch, offset)) core.resetHeaderEvidence();
    return true;
  }
}
