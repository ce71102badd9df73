import { DurableOnMajority } from './durable-on-majority.ts';
import { ImagesAreEqual } from './images-are-equal.ts';
import type { ClusterState, Invariant } from './invariant.ts';
import { LeaderCompleteness } from './leader-completeness.ts';
import { LeaderNeverLoadsSnapshot } from './leader-never-loads-snapshot.ts';
import { LogsMatch } from './logs-match.ts';
import { MonotonicProgress } from './monotonic-progress.ts';
import { OneEntryPerOffset } from './one-entry-per-offset.ts';
import { OneLeaderPerEpoch } from './one-leader-per-epoch.ts';
import { OneVotePerEpoch } from './one-vote-per-epoch.ts';
import { OneVoterChangeAtATime } from './one-voter-change-at-a-time.ts';
import { OwnEpochCommits } from './own-epoch-commits.ts';
import { NoPreVoteWithLiveLeader } from './no-pre-vote-with-live-leader.ts';
import { SnapshotMatchesReplay } from './snapshot-matches-replay.ts';

/** Returns the invariants of a run, in the order in which they are checked for each event. */
export function allInvariants(cluster: ClusterState): readonly Invariant[] {
  return [
    new OwnEpochCommits(),
    new DurableOnMajority(cluster),
    new LogsMatch(cluster),
    new OneLeaderPerEpoch(),
    new OneEntryPerOffset(),
    new LeaderCompleteness(cluster),
    new MonotonicProgress(),
    new OneVotePerEpoch(),
    new NoPreVoteWithLiveLeader(cluster),
    new OneVoterChangeAtATime(cluster),
    new LeaderNeverLoadsSnapshot(),
    new SnapshotMatchesReplay(cluster),
    new ImagesAreEqual(cluster),
  ];
}
