import type { Uuid } from '../../../src/base/uuid.ts';
import type { CastVote, SimNode } from '../node.ts';
import { type Invariant, RaftViolation } from './invariant.ts';

/**
 * A voter, identified by its directory ID, votes for at most one candidate per epoch, and a vote that it has
 * sent is still on disk after a restart.
 */
export class OneVotePerEpoch implements Invariant {
  readonly invariant = 'a vote is cast once per epoch and survives a restart';
  readonly #last = new Map<Uuid, CastVote>();

  onVote(node: SimNode, vote: CastVote): void {
    // Pre-votes are not binding and are not persisted.
    if (vote.preVote) return;
    const { directoryId } = node.disk;
    const last = this.#last.get(directoryId);
    if (last !== undefined && last.epoch === vote.epoch && last.candidateId !== vote.candidateId) {
      const detail =
        `node ${node.id} voted for ${vote.candidateId} in epoch ${vote.epoch} after voting for ` +
        `${last.candidateId}`;
      throw new RaftViolation(this, detail, [node.id, vote.candidateId, last.candidateId]);
    }
    if (last === undefined || vote.epoch > last.epoch) this.#last.set(directoryId, vote);
  }

  onStarted(node: SimNode): void {
    const last = this.#last.get(node.disk.directoryId);
    const { election } = node.disk;
    if (last === undefined) return;
    const isPersisted =
      election !== null &&
      (election.epoch > last.epoch ||
        (election.epoch === last.epoch && election.votedId === last.candidateId));
    if (isPersisted) return;
    const detail =
      `node ${node.id} voted for ${last.candidateId} in epoch ${last.epoch}, but its disk records a vote ` +
      `for ${election?.votedId} in epoch ${election?.epoch}`;
    throw new RaftViolation(this, detail, [node.id, last.candidateId]);
  }
}
