import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { PersistentMap } from '../../../base/timeline/persistent-map.ts';
import type { StreamsGroupMetadataValue } from '../../../protocol/records/streams-group-metadata.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { Committer } from '../group.ts';
import type { ModernGroup } from '../modern/modern-group.ts';
import type { OffsetAndMetadata } from '../offsets/offset-and-metadata.ts';
import { isReconciledTo, type StreamsMember } from './streams-member.ts';
import { groupTombstones } from './streams-records.ts';
import type { BlockId } from './task-set.ts';
import type { TaskRole, Tasks } from './tasks.ts';
import type { Topology } from './topology/topology.ts';

/**
 * States of a streams group, as clients see them; they are derived from its epochs and members.
 *
 *     Empty        no members
 *     NotReady     topics of the topology are missing or incorrectly partitioned
 *     Assigning    the target assignment belongs to an earlier epoch
 *     Reconciling  some members have not reached their target assignment
 *     Stable       all members have their target assignment
 */
export type StreamsGroupState = 'Empty' | 'NotReady' | 'Assigning' | 'Reconciling' | 'Stable';

/** A member that has tasks of a block assigned or has yet to revoke them. */
export interface TaskOwner {
  readonly memberId: string;
  readonly processId: string;
  readonly role: TaskRole;
  /** The tasks, as in `TaskSet.blocks`. */
  readonly mask: number;
}

export interface StreamsGroupData {
  readonly groupId: string;
  /** Only Kafka's topology description plugins set the description epochs; updates carry them over. */
  readonly metadata: Readonly<StreamsGroupMetadataValue>;
  /** Null until its record has been replayed. */
  readonly topology: Topology | null;
  readonly assignmentEpoch: number;
  readonly assignmentTimestampMs: number;
  readonly members: PersistentMap<string, StreamsMember>;
  /** Member ids by instance id. */
  readonly staticMembers: PersistentMap<string, string>;
  readonly targetAssignment: PersistentMap<string, Tasks>;
  readonly taskOwners: PersistentMap<BlockId, readonly TaskOwner[]>;
}

/**
 * A new group starts with the empty assignment of this epoch, so a member never has epoch 0 after joining.
 */
export const INITIAL_EPOCH = 1;
/** A topology or description epoch that has not been set. */
export const NO_TOPOLOGY_EPOCH = -1;
/** First OffsetCommit version that members may send. */
const FIRST_COMMIT_VERSION_WITH_MEMBER_EPOCH = 9;

const INITIAL_METADATA: StreamsGroupData['metadata'] = {
  epoch: INITIAL_EPOCH,
  metadataHash: 0n,
  validatedTopologyEpoch: NO_TOPOLOGY_EPOCH,
  lastAssignmentConfigs: [],
  storedDescriptionTopologyEpoch: NO_TOPOLOGY_EPOCH,
  failedDescriptionTopologyEpoch: NO_TOPOLOGY_EPOCH,
};

/** An immutable streams group (KIP-1071). `applyStreamsRecord` derives the next state from a record. */
export class StreamsGroup implements ModernGroup<StreamsMember> {
  readonly type = 'streams';
  readonly protocolTypeName = 'streams';
  readonly data: StreamsGroupData;
  #state: StreamsGroupState | null = null;

  constructor(data: StreamsGroupData) {
    this.data = data;
  }

  static empty(groupId: string): StreamsGroup {
    return new StreamsGroup({
      groupId,
      metadata: INITIAL_METADATA,
      topology: null,
      assignmentEpoch: INITIAL_EPOCH,
      assignmentTimestampMs: 0,
      members: PersistentMap.empty(),
      staticMembers: PersistentMap.empty(),
      targetAssignment: PersistentMap.empty(),
      taskOwners: PersistentMap.empty(),
    });
  }

  /** Returns a copy of the group with `changes` applied. */
  with(changes: Partial<StreamsGroupData>): StreamsGroup {
    return new StreamsGroup({ ...this.data, ...changes });
  }

  get groupId(): string {
    return this.data.groupId;
  }

  get members(): PersistentMap<string, StreamsMember> {
    return this.data.members;
  }

  get groupEpoch(): number {
    return this.data.metadata.epoch;
  }

  /** The assignment epoch is ahead only if compaction has exposed the record of an abandoned group. */
  get nextGroupEpoch(): number {
    return Math.max(this.groupEpoch, this.assignmentEpoch) + 1;
  }

  get assignmentEpoch(): number {
    return this.data.assignmentEpoch;
  }

  get assignmentTimestampMs(): number {
    return this.data.assignmentTimestampMs;
  }

  get stateName(): StreamsGroupState {
    this.#state ??= this.#deriveState();
    return this.#state;
  }

  #deriveState(): StreamsGroupState {
    const { members, topology, metadata, assignmentEpoch } = this.data;
    if (members.size === 0) return 'Empty';
    if (topology?.epoch !== metadata.validatedTopologyEpoch) return 'NotReady';
    if (metadata.epoch > assignmentEpoch) return 'Assigning';
    for (const member of members.values()) if (!isReconciledTo(member, assignmentEpoch)) return 'Reconciling';
    return 'Stable';
  }

  get isEmpty(): boolean {
    return this.data.members.size === 0;
  }

  /** False if every record that was replayed for the group has been deleted by a tombstone. */
  get hasRecords(): boolean {
    const { metadata, topology, assignmentEpoch, targetAssignment } = this.data;
    const hasAssignment = assignmentEpoch !== INITIAL_EPOCH || targetAssignment.size > 0;
    return metadata !== INITIAL_METADATA || topology !== null || hasAssignment || !this.isEmpty;
  }

  staticMember(instanceId: string | null): StreamsMember | undefined {
    const memberId = instanceId === null ? undefined : this.data.staticMembers.get(instanceId);
    return memberId === undefined ? undefined : this.data.members.get(memberId);
  }

  validateOffsetCommit(committer: Committer): ErrorCode {
    const { memberId, groupInstanceId, generationIdOrMemberEpoch: epoch, transactional } = committer;
    // An admin client may commit to an empty group.
    if (epoch < 0 && this.isEmpty) return ErrorCode.NONE;
    // Older TxnOffsetCommit versions have no member identity, so there is nothing to validate.
    if (transactional && epoch === -1 && memberId === '' && groupInstanceId === null) return ErrorCode.NONE;
    const member = this.data.members.get(memberId);
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
    if (!transactional && committer.apiVersion < FIRST_COMMIT_VERSION_WITH_MEMBER_EPOCH)
      return ErrorCode.UNSUPPORTED_VERSION;
    if (epoch === member.memberEpoch) return ErrorCode.NONE;
    const isValid = epoch < member.memberEpoch && this.#ownedAllAt(member, epoch, committer.topics);
    return isValid ? ErrorCode.NONE : ErrorCode.STALE_MEMBER_EPOCH;
  }

  /** True if the member has owned the partitions' active tasks without interruption since `epoch`. */
  #ownedAllAt({ assignmentEpochs }: StreamsMember, epoch: number, topics: Committer['topics']): boolean {
    return topics.every(({ name, partitions }) => {
      const subtopologyId = this.data.topology?.subtopologyIdByInput.get(name);
      return partitions.every(
        ({ partitionIndex }) =>
          subtopologyId !== undefined &&
          (assignmentEpochs.get(subtopologyId)?.get(partitionIndex) ?? Infinity) <= epoch,
      );
    });
  }

  validateOffsetFetch(memberId: string | null, memberEpoch: number): ErrorCode {
    // Admin clients and older OffsetFetch versions send no member identity.
    if (memberId === null && memberEpoch < 0) return ErrorCode.NONE;
    const member = this.data.members.get(memberId ?? '');
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
    return memberEpoch === member.memberEpoch ? ErrorCode.NONE : ErrorCode.STALE_MEMBER_EPOCH;
  }

  validateOffsetDelete(): ErrorCode {
    return ErrorCode.NONE;
  }

  validateDeleteGroup(): ErrorCode {
    return this.isEmpty ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP;
  }

  isSubscribedTo(topic: string): boolean {
    return !this.isEmpty && this.data.topology?.subtopologyIdByInput.has(topic) === true;
  }

  unusedSinceMs(offset: OffsetAndMetadata): number {
    return offset.commitTimestampMs;
  }

  delete(records: CoordinatorRecord[]): void {
    records.push(...groupTombstones(this.groupId));
  }

  checkInvariants(): void {
    const { members, staticMembers, targetAssignment, taskOwners } = this.data;
    for (const [memberId, member] of members)
      assert(member.memberId === memberId, 'member must be indexed by its id');
    for (const [instanceId, memberId] of staticMembers)
      assert(members.get(memberId)?.metadata.instanceId === instanceId, 'static member must be a member');
    for (const memberId of targetAssignment.keys())
      assert(members.has(memberId), 'only a member may have a target assignment');
    for (const [block, owners] of taskOwners) {
      for (const { memberId, role, mask } of owners) {
        const member = members.get(memberId);
        assert(
          member !== undefined &&
            (member.assigned[role].maskOf(block) | member.pendingRevocation[role].maskOf(block)) === mask,
          'task owner must have the task',
        );
      }
    }
  }
}
