import type { Uuid } from '../base/uuid.ts';
import type { Follower } from './follower.ts';
import type { IsrMember, ReplicaRules } from './leader-state.ts';
import type { RemoteReads } from './remote-reads.ts';

/** The controller's response to an ISR proposal: the new ISR and partition epoch, or a rejection. */
export type IsrProposalResult =
  | { readonly kind: 'changed'; readonly isr: readonly number[]; readonly partitionEpoch: number }
  | { readonly kind: 'rejected' };

/** An ISR change that a leader requests with AlterPartition. */
export interface IsrProposal {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  readonly isr: readonly IsrMember[];
  /**
   * Called at most once. Not called if the partition may have changed in the meantime, because a metadata
   * update will then supersede the proposal.
   */
  readonly onResult: (result: IsrProposalResult) => void;
}

/** A partition whose followers may have to be removed from the ISR. */
export interface IsrCheck {
  /** Returns whether the partition must be checked again in the next period. */
  checkIsr(): boolean;
}

/** The broker services that partitions use to reach the controller and other brokers. */
export interface ReplicaHost extends ReplicaRules {
  /** Sends the proposal to the controller. */
  readonly proposeIsr: (proposal: IsrProposal) => void;
  /** Runs `check` periodically until it returns false. */
  readonly scheduleIsrCheck: (check: IsrCheck) => void;
  /** Fetches from the leader on behalf of `follower` until it ends. */
  readonly startFetching: (follower: Follower) => void;
  /** Absent if tiered storage is disabled. */
  readonly remoteReads?: RemoteReads | undefined;
  /** Whether `__remote_log_metadata` exists. If not, nothing has been uploaded. */
  readonly hasRemoteMetadata?: (() => boolean) | undefined;
}
