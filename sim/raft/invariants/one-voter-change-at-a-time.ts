import { VoterSet } from '../../../src/raft/voter-set.ts';
import type { Batch } from '../batch.ts';
import type { SimNode } from '../node.ts';
import { type ClusterState, type Invariant, RaftViolation } from './invariant.ts';

/**
 * Each voter set differs from the previous one by at most one voter, and is appended only after the previous
 * one is committed (KIP-853).
 */
export class OneVoterChangeAtATime implements Invariant {
  readonly invariant = 'the voter set changes by one voter at a time';
  readonly #cluster: ClusterState;

  constructor(cluster: ClusterState) {
    this.#cluster = cluster;
  }

  onAppended(node: SimNode, batch: Batch): void {
    const { simProcess } = node;
    const entry = batch.controlRecords.find(({ record }) => record.type === 'KRAFT_VOTERS');
    if (simProcess === null || entry?.record.type !== 'KRAFT_VOTERS') return;
    const next = new VoterSet(entry.record.voters);
    const { voters, baseOffset } = this.#previousVoterSet(simProcess.localLog.batches, batch);
    if (voters === null || sameMembers(voters, next)) return;
    const change = `${voters.toString()} to ${next.toString()}`;
    if (!voters.hasOverlappingMajority(next))
      throw new RaftViolation(this, `node ${node.id} changed the voter set from ${change}`, [node.id]);
    // Read the high watermark from the machine, because a commit in this same event has not been reported
    // yet.
    const highWatermark = simProcess.machine.highWatermark;
    if (baseOffset < highWatermark) return;
    throw new RaftViolation(
      this,
      `node ${node.id} changed the voter set from ${change} before the previous set at offset ` +
        `${baseOffset} was committed`,
      [node.id],
    );
  }

  #previousVoterSet(
    batches: readonly Batch[],
    batch: Batch,
  ): { voters: VoterSet | null; baseOffset: number } {
    for (let i = batches.length - 1; i >= 0; i--) {
      const candidate = batches[i] as Batch;
      if (candidate === batch) continue;
      const record = candidate.controlRecords.findLast(
        (entry) => entry.record.type === 'KRAFT_VOTERS',
      )?.record;
      if (record?.type === 'KRAFT_VOTERS')
        return { voters: new VoterSet(record.voters), baseOffset: candidate.baseOffset };
    }
    // The log has no voter set, so use the committed one at the log start. Offset -1 marks it as committed.
    const start = batches[0]?.baseOffset ?? 0;
    return { voters: this.#cluster.committed.stateAt(start)?.quorumInfo.voters ?? null, baseOffset: -1 };
  }
}

function sameMembers(a: VoterSet, b: VoterSet): boolean {
  return a.size === b.size && a.voters.every((voter) => b.has(voter));
}
