import type { ErrorCode } from '../../base/errors.ts';
import type { CoordinatorRecord } from '../runtime/coordinator-record.ts';
import type { OffsetAndMetadata } from './offsets/offset-and-metadata.ts';
import type { Uuid } from '../../base/uuid.ts';

/** Group types as reported by ListGroups. */
export type GroupType = 'classic' | 'consumer' | 'share' | 'streams';

/** The client that is committing offsets. */
export interface Committer {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  /** Generation or member epoch; negative for a consumer that does not use group management. */
  readonly generationIdOrMemberEpoch: number;
  readonly apiVersion: number;
  readonly transactional: boolean;
  /** The partitions whose offsets are committed. */
  readonly topics: readonly {
    readonly name: string;
    readonly topicId: Uuid;
    readonly partitions: readonly { readonly partitionIndex: number }[];
  }[];
}

/**
 * What offset management and the admin APIs need from a group. Each group type implements this interface,
 * stores its groups in `GroupState.groups`, and has its own records, operations and timers.
 */
export interface Group {
  readonly groupId: string;
  readonly type: GroupType;
  readonly members: { has(memberId: string): boolean };
  /** The members' protocol type; empty for a simple group. */
  readonly protocolTypeName: string;
  /** The state as reported to clients, such as `Stable`. */
  readonly stateName: string;
  /** True if the group has no members and may be deleted. */
  readonly isEmpty: boolean;
  /**
   * Returns the error that fails the entire commit, or `NONE`. For some group types a valid commit also
   * restarts the member's session timeout.
   */
  validateOffsetCommit(committer: Committer): ErrorCode;
  /** Returns the error for a member's OffsetFetch, or `NONE`. */
  validateOffsetFetch(memberId: string | null, memberEpoch: number): ErrorCode;
  /** Returns the error that fails the entire OffsetDelete, or `NONE`. */
  validateOffsetDelete(): ErrorCode;
  /** Returns the error that prevents deleting the group, or `NONE`. */
  validateDeleteGroup(): ErrorCode;
  /** True if the group's offsets for the topic are in use. */
  isSubscribedTo(topic: string): boolean;
  /**
   * Returns the wall-clock time from which the offset's retention is measured, or null if the group's offsets
   * cannot currently expire.
   */
  unusedSinceMs(offset: OffsetAndMetadata): number | null;
  /** Appends the group's tombstones to `records` and cancels its timers. */
  delete(records: CoordinatorRecord[]): void;
}
