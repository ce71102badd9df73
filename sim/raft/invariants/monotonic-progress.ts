import type { Uuid } from '../../../src/base/uuid.ts';
import type { SimNode, SimProcess } from '../node.ts';
import { type Invariant, RaftViolation } from './invariant.ts';

/**
 * The epoch and high watermark of a process never decrease, and an epoch sent to another node survives
 * restarts and power failures.
 */
export class MonotonicProgress implements Invariant {
  readonly invariant = 'epoch and high watermark never decrease';
  readonly #last = new WeakMap<SimProcess, { epoch: number; highWatermark: number }>();
  readonly #sentEpochs = new Map<Uuid, number>();

  onStarted(node: SimNode): void {
    const sentEpoch = this.#sentEpochs.get(node.disk.directoryId) ?? 0;
    const epoch = node.simProcess?.machine.epoch ?? 0;
    if (epoch < sentEpoch)
      throw new RaftViolation(
        this,
        `node ${node.id} sent epoch ${sentEpoch} but restarted in epoch ${epoch}`,
        [node.id],
      );
  }

  onEpochSent(node: SimNode, epoch: number): void {
    const { directoryId } = node.disk;
    if (epoch > (this.#sentEpochs.get(directoryId) ?? 0)) this.#sentEpochs.set(directoryId, epoch);
  }

  /**
   * After a failed write, a follower's high watermark may drop to the end of the records it actually wrote.
   */
  onWriteFailed({ simProcess }: SimNode, endOffset: number): void {
    const last = simProcess && this.#last.get(simProcess);
    if (last && simProcess.machine.role !== 'leader')
      last.highWatermark = Math.min(last.highWatermark, endOffset);
  }

  afterEvent(node: SimNode): void {
    const { simProcess } = node;
    if (simProcess === null) return;
    const { epoch, highWatermark } = simProcess.machine;
    const last = this.#last.get(simProcess);
    if (last === undefined) {
      this.#last.set(simProcess, { epoch, highWatermark });
      return;
    }
    if (epoch < last.epoch)
      throw new RaftViolation(this, `epoch of node ${node.id} decreased from ${last.epoch} to ${epoch}`, [
        node.id,
      ]);
    if (highWatermark < last.highWatermark) {
      throw new RaftViolation(
        this,
        `high watermark of node ${node.id} decreased from ${last.highWatermark} to ${highWatermark}`,
        [node.id],
      );
    }
    last.epoch = epoch;
    last.highWatermark = highWatermark;
  }
}
