import type { Steps } from '../base/steps.ts';
import type { EpochEnd } from '../log/read/read-types.ts';
import type { Restoration } from './fetched-records.ts';
import type { Follower } from './follower.ts';

/** The leader's log, for a follower that has received OFFSET_MOVED_TO_TIERED_STORAGE. */
export interface TieredLeader {
  readonly logStartOffset: number;
  readonly localStartOffset: number;
  /** Sends OffsetForLeaderEpoch. Returns null if the request fails. */
  endOffsetForEpoch(epoch: number): Steps<EpochEnd | null>;
}

/** Lets a follower continue although its leader has the records at its offset only in remote storage. */
export type RestoreFollower = (follower: Follower, leader: TieredLeader) => Steps<Restoration | Error>;
