import { type Batch, describeBatch } from '../batch.ts';
import type { SimNode, SimProcess } from '../node.ts';
import { type ClusterState, type Invariant, RaftViolation } from './invariant.ts';

/**
 * Log matching and state machine safety: all nodes agree on every committed batch. This invariant builds the
 * reference log, so it must run before the invariants that read that log.
 */
export class LogsMatch implements Invariant {
  readonly invariant = 'logs match up to the smaller high watermark';
  readonly #cluster: ClusterState;
  /** The offset below which each process's log has been compared with the reference log. */
  readonly #verifiedOffsets = new WeakMap<SimProcess, number>();

  constructor(cluster: ClusterState) {
    this.#cluster = cluster;
  }

  onStarted(node: SimNode): void {
    const { simProcess } = node;
    if (simProcess !== null) this.#check(node, simProcess, simProcess.machine.highWatermark);
  }

  onCommitted(node: SimNode, offset: number): void {
    const { simProcess } = node;
    if (simProcess !== null) this.#check(node, simProcess, offset);
  }

  onFetched(node: SimNode, batch: Batch): void {
    const endOffset = node.simProcess?.localLog.endOffset ?? 0;
    if (batch.baseOffset === endOffset) return;
    const detail = `node ${node.id} appended ${describeBatch(batch)} to a log that ends at ${endOffset}`;
    throw new RaftViolation(this, detail, [node.id]);
  }

  /** A follower drops committed records that it could not write. They are checked again when refetched. */
  onWriteFailed({ simProcess }: SimNode, endOffset: number): void {
    if (simProcess !== null)
      this.#verifiedOffsets.set(simProcess, Math.min(this.#verifiedOffsets.get(simProcess) ?? 0, endOffset));
  }

  onTruncating(node: SimNode, endOffset: number): void {
    const { simProcess } = node;
    const verifiedOffset = (simProcess && this.#verifiedOffsets.get(simProcess)) ?? 0;
    if (endOffset >= verifiedOffset) return;
    throw new RaftViolation(
      this,
      `node ${node.id} truncated to ${endOffset}, below its committed offset ${verifiedOffset}`,
      [node.id],
    );
  }

  #check(node: SimNode, simProcess: SimProcess, offset: number): void {
    const { localLog } = simProcess;
    const { committed } = this.#cluster;
    const from = Math.max(this.#verifiedOffsets.get(simProcess) ?? 0, localLog.startOffset);
    for (let i = localLog.indexAfter(from); i < localLog.batches.length; i++) {
      const batch = localLog.batches[i] as Batch;
      if (batch.endOffset > offset) break;
      // The first node to commit a batch extends the reference log.
      if (batch.baseOffset === committed.endOffset) committed.add(batch, simProcess.machine.epoch);
      const expected = committed.log.batchAt(batch.baseOffset);
      if (expected === batch) continue;
      const detail =
        `node ${node.id} considers ${describeBatch(batch)} committed, but the committed batch is ` +
        `${describeBatch(expected)}`;
      throw new RaftViolation(this, detail, [node.id]);
    }
    this.#verifiedOffsets.set(simProcess, Math.max(offset, from));
  }
}
