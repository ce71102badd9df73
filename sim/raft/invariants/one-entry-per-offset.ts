import { type Batch, describeBatch } from '../batch.ts';
import type { SimNode } from '../node.ts';
import { type Invariant, RaftViolation } from './invariant.ts';

/** Log matching (Raft, section 5.3): a leader always sends the same entry for a given epoch and offset. */
export class OneEntryPerOffset implements Invariant {
  readonly invariant = 'an epoch has at most one entry per offset';
  /** Keyed by epoch, then by base offset. */
  readonly #fetched = new Map<number, Map<number, Batch>>();

  onFetched(node: SimNode, batch: Batch): void {
    let epochBatches = this.#fetched.get(batch.epoch);
    if (epochBatches === undefined) {
      epochBatches = new Map();
      this.#fetched.set(batch.epoch, epochBatches);
    }
    const known = epochBatches.get(batch.baseOffset);
    if (known === undefined) epochBatches.set(batch.baseOffset, batch);
    else if (known !== batch) {
      const detail =
        `node ${node.id} received ${describeBatch(batch)}, but an earlier fetch returned ` +
        `${describeBatch(known)}`;
      throw new RaftViolation(this, detail, [node.id]);
    }
  }
}
