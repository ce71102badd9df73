import { describeBatch } from '../batch.ts';
import type { SimNode } from '../node.ts';
import { type Invariant, RaftViolation } from './invariant.ts';

/**
 * A leader commits by counting replicas only for entries from its current epoch. Earlier entries are
 * committed indirectly (Raft, section 5.4.2).
 */
export class OwnEpochCommits implements Invariant {
  readonly invariant = 'a leader commits earlier epochs only through an entry of its current epoch';

  onCommitted(node: SimNode, offset: number): void {
    const { simProcess } = node;
    if (simProcess === null || !simProcess.isLeader) return;
    const last = simProcess.localLog.batchAt(offset - 1);
    const { epoch } = simProcess.machine;
    if (last === null || last.epoch === epoch) return;
    throw new RaftViolation(
      this,
      `node ${node.id}, leader of epoch ${epoch}, committed ${describeBatch(last)} by counting replicas`,
      [node.id],
    );
  }
}
