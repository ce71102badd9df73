import { describeBatch } from '../batch.ts';
import type { SimNode } from '../node.ts';
import { type ClusterState, type Invariant, RaftViolation } from './invariant.ts';

/**
 * A new leader has every entry that was committed in an earlier epoch (leader completeness; Raft, section
 * 5.4).
 */
export class LeaderCompleteness implements Invariant {
  readonly invariant = "committed records are in every later leader's log";
  readonly #cluster: ClusterState;

  constructor(cluster: ClusterState) {
    this.#cluster = cluster;
  }

  onBecameLeader(node: SimNode, epoch: number): void {
    const localLog = node.simProcess?.localLog;
    if (localLog === undefined) return;
    const { committed } = this.#cluster;
    const { log } = committed;
    for (const batch of log.batches.slice(log.indexAfter(localLog.startOffset))) {
      const leaderBatch = localLog.batchAt(batch.baseOffset);
      // The voters that elected this leader need not have seen entries committed in a later epoch.
      if (leaderBatch === batch || (committed.stateAt(batch.endOffset)?.commitEpoch ?? 0) >= epoch) continue;
      throw new RaftViolation(
        this,
        `node ${node.id} became leader of epoch ${epoch} with ${describeBatch(leaderBatch)} in place of ` +
          `committed batch ${describeBatch(batch)}`,
        [node.id],
      );
    }
  }
}
