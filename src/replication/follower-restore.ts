import type { Steps } from '../base/steps.ts';
import type { EpochEnd } from '../log/read/read-types.ts';
import type { LogPrefix } from '../log/tier/log-prefix.ts';
import type { Follower } from './follower.ts';

/** The leader's log, for a follower that has received OFFSET_MOVED_TO_TIERED_STORAGE. */
export interface TieredLeader {
  readonly logStartOffset: number;
  readonly localStartOffset: number;
  /** Sends OffsetForLeaderEpoch. Returns null if the request fails. */
  endOffsetForEpoch(epoch: number): Steps<EpochEnd | null>;
}

/**
 * Prepares a follower to skip the records that its leader has only in remote storage. Returns the prefix that
 * replaces its log, null if it only had to delete a segment under repair, or the reason for a failure.
 */
export type RestoreFollower = (follower: Follower, leader: TieredLeader) => Steps<LogPrefix | null | Error>;
