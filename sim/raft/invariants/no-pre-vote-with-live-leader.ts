import type { CastVote, SimNode } from '../node.ts';
import { type ClusterState, type Invariant, RaftViolation } from './invariant.ts';

/**
 * A leader never grants a pre-vote. Nor does a follower whose leader still leads that epoch and has responded
 * to one of its fetches within the fetch timeout (KIP-996).
 */
export class NoPreVoteWithLiveLeader implements Invariant {
  readonly invariant = 'no pre-vote is granted while the leader is alive';
  readonly #cluster: ClusterState;

  constructor(cluster: ClusterState) {
    this.#cluster = cluster;
  }

  onVote(node: SimNode, vote: CastVote): void {
    const { simProcess } = node;
    if (!vote.preVote || simProcess === null) return;
    const { role, epoch, leaderId } = simProcess.machine;
    const leader = this.#cluster.nodes.get(leaderId)?.simProcess;
    const hasLiveLeader =
      leader?.isLeader === true &&
      leader.machine.epoch === epoch &&
      simProcess.leaderContact.epoch === epoch &&
      simProcess.localMs - simProcess.leaderContact.atMs < simProcess.options.timeouts.fetchTimeoutMs;
    const mustReject = role === 'leader' || (role === 'follower' && hasLiveLeader);
    if (!mustReject) return;
    throw new RaftViolation(
      this,
      `node ${node.id} granted a pre-vote to ${vote.candidateId} as ${role} in epoch ${epoch}`,
      [node.id, vote.candidateId],
    );
  }
}
