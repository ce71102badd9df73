import type { SnapshotId } from './log-state.ts';
import type { Endpoint, ReplicaKey, VoterSet } from './voter-set.ts';
import type { VoteTally } from './vote-tally.ts';

/**
 * The state of each role. A node is in exactly one role at a time, and each role's behavior is in `roles/`.
 *
 *     from          to            when
 *     any           unattached    it learns of a higher epoch whose leader is unknown
 *     any           follower      it discovers the leader of the current epoch or of a higher one
 *     unattached    unattached    it grants a standard vote to another node
 *     unattached    prospective   the election timeout expires (voters only)
 *     prospective   candidate     a majority grants its pre-vote, or a voter does not support pre-votes
 *     prospective   unattached    a majority rejects it or the election timeout expires; no leader is known
 *     prospective   follower      as above, but a leader is known
 *     prospective   prospective   it grants a standard vote to another node
 *     candidate     leader        a majority votes for it (its own vote counts only once durable)
 *     candidate     prospective   the election timeout expires
 *     follower      prospective   the fetch timeout expires (voters only)
 *     leader        resigned      check-quorum or a write fails, it is removed as a voter, it shuts down,
 *                                 or the driver calls `resign`
 *     resigned      unattached    the election timeout expires; it moves to the next epoch
 *     resigned      candidate     as above, if it is the only voter
 *
 * "Voters" here means nodes that may start an election (`Quorum.canStartElection`). This includes a
 * non-voter that a candidate with a stale log still considers a voter. Any other node is unattached or a
 * follower, except for a leader that was removed from the voter set and has yet to finish resigning.
 *
 * At startup a node is resigned if it led the epoch, a candidate if it voted for itself in an epoch without
 * records, a follower if the leader's endpoints are known, and otherwise unattached. The epoch never
 * decreases, and a node votes at most once per epoch.
 */
export type RoleState =
  ResignedState | UnattachedState | ProspectiveState | CandidateState | LeaderState | FollowerState;

export type RoleName = RoleState['name'];

/** The former leader of this epoch, which is announcing its resignation. It accepts no appends. */
export interface ResignedState {
  readonly name: 'resigned';
  readonly electionDeadlineMs: number;
  /** Voters that have not acknowledged EndQuorumEpoch. */
  readonly unacknowledged: Set<number>;
  /** Sorted by log end offset, highest first. */
  readonly preferredSuccessors: readonly ReplicaKey[];
}

/**
 * Knows the epoch, but either does not know its leader or lacks the leader's endpoints. Tries to discover the
 * leader through the bootstrap servers.
 */
export interface UnattachedState {
  readonly name: 'unattached';
  /** Infinity if this node cannot start an election. */
  readonly electionDeadlineMs: number;
}

/** Collects pre-votes without incrementing the epoch (KIP-996). */
export interface ProspectiveState {
  readonly name: 'prospective';
  electionDeadlineMs: number;
  readonly votes: VoteTally;
  /** Endpoints of the last known leader, which this node follows again if the pre-vote fails. */
  readonly leaderEndpoints: readonly Endpoint[];
}

/** Has incremented the epoch and voted for itself, and is collecting votes. */
export interface CandidateState {
  readonly name: 'candidate';
  readonly electionDeadlineMs: number;
  /** Ticket of the write that persists its own vote. The vote is counted once that write is durable. */
  readonly voteTicket: number;
  readonly votes: VoteTally;
}

/** The leader's view of a replica's progress. Times are -1 if unknown. */
export interface ReplicaProgress {
  key: ReplicaKey;
  /** The replica's log end offset, or -1 if unknown. For a voter, all earlier records are durable. */
  endOffset: number;
  lastFetchMs: number;
  lastCaughtUpMs: number;
  /** The leader's log end offset at the time of the replica's last fetch. */
  lastFetchLeaderEndOffset: number;
}

/** An AddRaftVoter or RemoveRaftVoter request in progress. */
export type PendingVoterChange =
  | {
      readonly kind: 'add';
      readonly requestId: number;
      readonly voterKey: ReplicaKey;
      readonly endpoints: readonly Endpoint[];
      readonly ackWhenCommitted: boolean;
      readonly deadlineMs: number;
      /** Correlation ID of the ApiVersions request sent to the new voter. */
      readonly correlationId: number;
      /** Offset of the KRAFT_VOTERS record, or -1 until the ApiVersions response arrives. */
      recordOffset: number;
      hasResponded: boolean;
    }
  | {
      readonly kind: 'remove';
      readonly requestId: number;
      readonly deadlineMs: number;
      readonly recordOffset: number;
    };

/** A Fetch that is waiting for new records or a higher high watermark. */
export interface DelayedFetch {
  readonly requestId: number;
  readonly deadlineMs: number;
  readonly replica: ReplicaKey;
  readonly fetchOffset: number;
  readonly lastFetchedEpoch: number;
  readonly highWatermark: number;
  readonly maxBytes: number;
}

/** Accepts appends and serves fetches. */
export interface LeaderState {
  readonly name: 'leader';
  readonly epochStartOffset: number;
  /** Whether the high watermark has passed the epoch start offset. */
  hasHighWatermark: boolean;
  readonly grantingVoterIds: readonly number[];
  /** Keyed by node ID. */
  voters: Map<number, ReplicaProgress>;
  /** Keyed by `formatKey`. */
  readonly observers: Map<string, ReplicaProgress>;
  /** Voters that have fetched since the check-quorum timer was last reset. */
  readonly fetchedVoters: Set<number>;
  checkQuorumDeadlineMs: number;
  beginQuorumDeadlineMs: number;
  pendingVoterChange: PendingVoterChange | null;
  /**
   * With kraft.version 0, the voter details reported through UpdateRaftVoter, kept for the upgrade (KIP-853).
   */
  volatileVoters: VoterSet | null;
  delayedFetches: DelayedFetch[];
  resignRequested: boolean;
}

/** A snapshot being fetched from the leader. */
export interface SnapshotDownload {
  readonly id: SnapshotId;
  /** Bytes received so far. */
  position: number;
  /** Whether the download is complete and the driver is freezing it. */
  isFreezing: boolean;
  /** When to send the next keep-alive request to the leader while freezing. */
  nextKeepAliveMs: number;
}

/** Fetches from the leader of the epoch. */
export interface FollowerState {
  readonly name: 'follower';
  readonly leaderId: number;
  leaderEndpoints: readonly Endpoint[];
  fetchDeadlineMs: number;
  updateVoterDeadlineMs: number;
  /** Whether a fetch from this leader has succeeded. */
  hasFetched: boolean;
  /**
   * Whether a connection failure may end the fetch timeout early. Cleared after a failed pre-vote, until the
   * leader responds again.
   */
  canTimeOutEarly: boolean;
  /** With kraft.version 0, whether UpdateRaftVoter has been completed with this leader. */
  hasUpdatedLeader: boolean;
  download: SnapshotDownload | null;
}
