import type { Follower } from '../follower.ts';
import type { IsrProposal, ReplicaHost } from '../replica-host.ts';

/** A host with a manual clock and brokers 1 to 9, whose epochs are 11 to 19. */
export class FakeReplicaHost implements ReplicaHost {
  readonly maxLagMs = 1000;
  timeMs = 0;
  readonly epochs = new Map(Array.from({ length: 9 }, (_, i) => [i + 1, i + 11]));
  readonly proposals: IsrProposal[] = [];
  readonly followers: Follower[] = [];
  readonly nowMs = (): number => this.timeMs;
  readonly eligibleEpoch = (id: number): number => this.epochs.get(id) ?? -1;
  readonly proposeIsr = (proposal: IsrProposal): void => {
    this.proposals.push(proposal);
  };
  readonly startFetching = (follower: Follower): void => {
    this.followers.push(follower);
  };
}
