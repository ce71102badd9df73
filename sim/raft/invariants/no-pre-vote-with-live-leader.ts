import type { CastVote, SimNode } from '../node.ts';
import { type ClusterState, type Invariant, RaftViolation } from './invariant.ts';

/**
 * A leader never grants a pre-vote. Nor does a follower whose leader still leads that epoch and has contacted
 * it within the fetch timeout (KIP-996).
 */
export class NoPreVoteWithLiveLeader implements Invariant {
  readonly invariant = 'no pre-vote is granted while the leader is alive';
  readonly #cluster: ClusterState;

  constructor(cluster: ClusterState) {
    this.#cluster = cluster;
  }

  voted(node: SimNode, vote: CastVote): void {
    const { member } = node;
    if (!vote.preVote || member === null) return;
    const { role, epoch, leaderId } = member.machine;
    const leader = this.#cluster.nodes.get(leaderId)?.member;
    const hasLiveLeader =
      leader?.isLeading === true &&
      leader.machine.epoch === epoch &&
      member.leaderContact.epoch === epoch &&
      member.localMs - member.leaderContact.atMs < member.options.timeouts.fetchTimeoutMs;
    const mustReject = role === 'leader' || (role === 'follower' && hasLiveLeader);
    if (!mustReject) return;
    throw new RaftViolation(
      this,
      `node ${node.id} granted a pre-vote to ${vote.candidateId} as ${role} in epoch ${epoch}`,
      [node.id, vote.candidateId],
    );
  }
}
