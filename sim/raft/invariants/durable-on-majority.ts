import { ZERO_UUID } from '../../../src/base/uuid.ts';
import type { Voter } from '../../../src/raft/voter-set.ts';
import { type Batch, describeBatch } from '../batch.ts';
import { directoryIdOf } from '../fixtures.ts';
import type { SimNode } from '../node.ts';
import { type ClusterState, type Invariant, RaftViolation } from './invariant.ts';

/** An entry that a leader commits is durable on a majority of its voters (Raft, section 5.4.2). */
export class DurableOnMajority implements Invariant {
  readonly invariant = 'committed records are durable on a majority';
  readonly #cluster: ClusterState;

  constructor(cluster: ClusterState) {
    this.#cluster = cluster;
  }

  onCommitted(node: SimNode, offset: number): void {
    const { simProcess } = node;
    if (simProcess === null || !simProcess.isLeader) return;
    const lastCommittedBatch = simProcess.localLog.batchAt(offset - 1);
    if (lastCommittedBatch === null) return;
    const { voters } = simProcess.machine;
    const durableVoters =
      voters?.voters.filter((voter) => this.#isDurableOn(voter, lastCommittedBatch)) ?? [];
    if (durableVoters.length >= (voters?.majority ?? 0)) return;
    const detail =
      `node ${node.id} committed ${describeBatch(lastCommittedBatch)}, which is durable only on ` +
      `${durableVoters.map(({ voterId }) => voterId).join(', ')} of ${voters?.toString()}`;
    throw new RaftViolation(this, detail, [node.id, ...(voters?.ids ?? [])]);
  }

  #isDurableOn(voter: Voter, batch: Batch): boolean {
    const { disks } = this.#cluster;
    if (voter.voterDirectoryId !== ZERO_UUID)
      return disks.get(voter.voterDirectoryId)?.isDurable(batch) === true;
    // A static voter has no directory ID, and may have lost its disk since it acknowledged the batch.
    for (let index = 0; ; index++) {
      const disk = disks.get(directoryIdOf(voter.voterId, index));
      if (disk === undefined) return false;
      if (disk.isDurable(batch)) return true;
    }
  }
}
