import { assert } from '../base/assert.ts';
import type { VoterSet } from './voter-set.ts';

/** The votes in one election or pre-vote round. */
export class VoteTally {
  readonly #voters: VoterSet;
  readonly #votes = new Map<number, boolean>();

  constructor(voters: VoterSet) {
    this.#voters = voters;
  }

  /** Records a vote. Votes from non-voters and repeated responses from the same voter are ignored. */
  record(voterId: number, granted: boolean): void {
    if (this.#voters.get(voterId) === null || this.#votes.has(voterId)) return;
    this.#votes.set(voterId, granted);
  }

  /** Clears a voter's rejection so that its vote is requested again. */
  clearRejection(voterId: number): void {
    if (this.#votes.get(voterId) === false) this.#votes.delete(voterId);
  }

  get isWon(): boolean {
    return this.grantingVoterIds.length >= this.#voters.majority;
  }

  /** Whether a majority is impossible even if all remaining voters grant their votes. */
  get isLost(): boolean {
    const rejections = [...this.#votes.values()].filter((granted) => !granted).length;
    return this.#voters.size - rejections < this.#voters.majority;
  }

  /** In ascending order. */
  get grantingVoterIds(): readonly number[] {
    return this.#voters.ids.filter((id) => this.#votes.get(id) === true);
  }

  /** Voters that have not responded, in ascending order. */
  get pendingVoterIds(): readonly number[] {
    return this.#voters.ids.filter((id) => !this.#votes.has(id));
  }

  checkInvariants(): void {
    assert(!(this.isWon && this.isLost), 'an election cannot be both won and lost');
  }
}
