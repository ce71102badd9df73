import type { Snapshot } from '../batch.ts';
import type { SimNode } from '../node.ts';
import { type Invariant, RaftViolation } from './invariant.ts';

/** Only a follower may replace its log with a snapshot. */
export class LeaderNeverLoadsSnapshot implements Invariant {
  readonly invariant = 'a leader never loads a snapshot';

  onInstallingSnapshot(node: SimNode, { id }: Snapshot): void {
    const { simProcess } = node;
    if (simProcess === null) return;
    const { role } = simProcess.machine;
    if (role === 'follower' && !simProcess.isLeader) return;
    throw new RaftViolation(
      this,
      `node ${node.id} loaded snapshot ${id.endOffset}-${id.epoch} in role ${role}`,
      [node.id],
    );
  }
}
