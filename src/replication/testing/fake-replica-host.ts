import type { Follower } from '../follower.ts';
import type { IsrCheck, IsrProposal, ReplicaHost } from '../replica-host.ts';

/** A host with a manual clock and brokers 1 to 9, whose epochs are 11 to 19. */
export class FakeReplicaHost implements ReplicaHost {
  readonly maxLagMs = 1000;
  timeMs = 0;
  readonly epochs = new Map(Array.from({ length: 9 }, (_, i) => [i + 1, i + 11]));
  readonly proposals: IsrProposal[] = [];
  readonly followers: Follower[] = [];
  readonly isrChecks = new Set<IsrCheck>();
  readonly nowMs = (): number => this.timeMs;
  readonly eligibleEpoch = (id: number): number => this.epochs.get(id) ?? -1;
  readonly proposeIsr = (proposal: IsrProposal): void => {
    this.proposals.push(proposal);
  };
  readonly scheduleIsrCheck = (check: IsrCheck): void => {
    this.isrChecks.add(check);
  };
  readonly startFetching = (follower: Follower): void => {
    this.followers.push(follower);
  };

  /** Runs one period of the ISR checks. */
  checkIsrs(): void {
    for (const check of this.isrChecks) if (!check.checkIsr()) this.isrChecks.delete(check);
  }
}
