import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { PersistentMap } from '../../../base/timeline/persistent-map.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { ModernGroup } from '../modern/modern-group.ts';
import type { Partitions } from '../modern/partitions.ts';
import type { SubscribedTopicsState } from '../modern/subscription-counts.ts';
import type { ShareMember } from './share-member.ts';
import { groupTombstones } from './share-records.ts';
import { NO_STORED_TOPICS, type StoredTopics } from './stored-topics.ts';

export interface ShareGroupData extends SubscribedTopicsState {
  readonly groupId: string;
  readonly groupEpoch: number;
  /** The `groupHash` of the subscribed topics when the group epoch was last bumped. */
  readonly metadataHash: bigint;
  readonly assignmentEpoch: number;
  readonly assignmentTimestampMs: number;
  readonly members: PersistentMap<string, ShareMember>;
  readonly targetAssignment: PersistentMap<string, Partitions>;
  readonly storedTopics: StoredTopics;
}

/**
 * A new group starts with the empty assignment of this epoch, so a member never has epoch 0 after joining.
 */
const INITIAL_EPOCH = 1;

/** An immutable share group (KIP-932). `applyShareRecord` derives the next state from a record. */
export class ShareGroup implements ModernGroup<ShareMember> {
  readonly type = 'share';
  readonly protocolTypeName = 'share';
  readonly data: ShareGroupData;

  constructor(data: ShareGroupData) {
    this.data = data;
  }

  static empty(groupId: string): ShareGroup {
    return new ShareGroup({
      groupId,
      groupEpoch: INITIAL_EPOCH,
      metadataHash: 0n,
      assignmentEpoch: INITIAL_EPOCH,
      assignmentTimestampMs: 0,
      members: PersistentMap.empty(),
      targetAssignment: PersistentMap.empty(),
      subscribedTopics: PersistentMap.empty(),
      topicSetToken: {},
      storedTopics: NO_STORED_TOPICS,
    });
  }

  /** Returns a copy of the group with `changes` applied. */
  with(changes: Partial<ShareGroupData>): ShareGroup {
    return new ShareGroup({ ...this.data, ...changes });
  }

  get groupId(): string {
    return this.data.groupId;
  }

  get members(): PersistentMap<string, ShareMember> {
    return this.data.members;
  }

  get groupEpoch(): number {
    return this.data.groupEpoch;
  }

  get assignmentEpoch(): number {
    return this.data.assignmentEpoch;
  }

  get assignmentTimestampMs(): number {
    return this.data.assignmentTimestampMs;
  }

  get stateName(): string {
    return this.isEmpty ? 'Empty' : 'Stable';
  }

  get isEmpty(): boolean {
    return this.data.members.size === 0;
  }

  validateOffsetCommit(): ErrorCode {
    return ErrorCode.GROUP_ID_NOT_FOUND;
  }

  /** A share group has no committed offsets, which OffsetFetch reports as it does for an unknown group. */
  validateOffsetFetch(): ErrorCode {
    return ErrorCode.NONE;
  }

  validateOffsetDelete(): ErrorCode {
    return ErrorCode.GROUP_ID_NOT_FOUND;
  }

  /** The partitions' state is deleted first. If the group has been used since, the client must start over. */
  validateDeleteGroup(): ErrorCode {
    if (!this.isEmpty) return ErrorCode.NON_EMPTY_GROUP;
    const { initializing, initialized, deleting } = this.data.storedTopics;
    const hasState = initializing.size + initialized.size + deleting.size > 0;
    return hasState ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : ErrorCode.NONE;
  }

  isSubscribedTo(topic: string): boolean {
    return this.data.subscribedTopics.has(topic);
  }

  unusedSinceMs(): null {
    return null;
  }

  delete(records: CoordinatorRecord[]): void {
    records.push(...groupTombstones(this.groupId));
  }

  checkInvariants(): void {
    for (const [memberId, member] of this.members) {
      assert(member.memberId === memberId, 'member must be indexed by its id');
      assert(member.memberEpoch <= this.groupEpoch, 'member epoch must not exceed the group epoch');
    }
    for (const memberId of this.data.targetAssignment.keys())
      assert(this.members.has(memberId), 'only a member may have a target assignment');
  }
}
