import type { SimNode } from '../node.ts';
import { type Invariant, RaftViolation } from './invariant.ts';

/** At most one node becomes leader of an epoch (election safety; Raft, section 5.2). */
export class OneLeaderPerEpoch implements Invariant {
  readonly invariant = 'an epoch has at most one leader';
  readonly #leaders = new Map<number, number>();

  onBecameLeader(node: SimNode, epoch: number): void {
    const other = this.#leaders.get(epoch);
    // The same node may win an epoch twice: if it crashes before persisting its victory, no other node has
    // seen the first win. `OneEntryPerOffset` checks that this is safe.
    if (other !== undefined && other !== node.id)
      throw new RaftViolation(this, `nodes ${other} and ${node.id} both became leader of epoch ${epoch}`, [
        other,
        node.id,
      ]);
    this.#leaders.set(epoch, node.id);
  }

  afterEvent(node: SimNode): void {
    const machine = node.simProcess?.machine;
    if (machine?.role !== 'leader' || this.#leaders.get(machine.epoch) === node.id) return;
    throw new RaftViolation(
      this,
      `node ${node.id} has the leader role in epoch ${machine.epoch} but never announced its leadership`,
      [node.id],
    );
  }
}
