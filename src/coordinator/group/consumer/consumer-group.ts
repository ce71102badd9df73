import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey } from '../../../base/partition-key.ts';
import { PersistentMap } from '../../../base/timeline/persistent-map.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { Committer } from '../group.ts';
import type { OffsetAndMetadata } from '../offsets/offset-and-metadata.ts';
import { type ConsumerMember, isReconciledTo } from './consumer-member.ts';
import type { ConsumerGroupData } from './consumer-group-data.ts';
import { groupTombstones } from './records/group-tombstones.ts';
import { epochOf } from './partition-epochs.ts';
import type { ModernGroup } from '../modern/modern-group.ts';

/**
 * States of a consumer group, as clients see them; they are derived from its epochs and members.
 *
 *     Empty        no members
 *     Assigning    the target assignment belongs to an earlier epoch
 *     Reconciling  some members have not reached their target assignment
 *     Stable       all members have their target assignment
 */
export type ConsumerGroupState = 'Empty' | 'Assigning' | 'Reconciling' | 'Stable';

/** First OffsetCommit version that members using the consumer protocol may send. */
const FIRST_COMMIT_VERSION_WITH_MEMBER_EPOCH = 9;

/** An immutable consumer group (KIP-848). `applyConsumerRecord` derives the next state from a record. */
export class ConsumerGroup implements ModernGroup<ConsumerMember> {
  readonly type = 'consumer';
  readonly protocolTypeName = 'consumer';
  readonly data: ConsumerGroupData;
  #state: ConsumerGroupState | null = null;

  constructor(data: ConsumerGroupData) {
    this.data = data;
  }

  static empty(groupId: string): ConsumerGroup {
    return new ConsumerGroup({
      groupId,
      groupEpoch: 0,
      metadataHash: 0n,
      assignmentEpoch: 0,
      assignmentTimestampMs: 0,
      hasPartitionMetadataRecord: false,
      members: PersistentMap.empty(),
      targetAssignment: PersistentMap.empty(),
      resolvedRegexes: PersistentMap.empty(),
      staticMembers: PersistentMap.empty(),
      serverAssignors: PersistentMap.empty(),
      subscribedRegexes: PersistentMap.empty(),
      subscribedTopics: PersistentMap.empty(),
      topicSetToken: {},
      partitionEpochs: PersistentMap.empty(),
      classicMemberCount: 0,
      classicProtocols: PersistentMap.empty(),
    });
  }

  /** Returns a copy of the group with `changes` applied. */
  with(changes: Partial<ConsumerGroupData>): ConsumerGroup {
    return new ConsumerGroup({ ...this.data, ...changes });
  }

  get groupId(): string {
    return this.data.groupId;
  }

  get members(): PersistentMap<string, ConsumerMember> {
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

  /** Computed on demand: the group changes far more often than its state is read. */
  get state(): ConsumerGroupState {
    this.#state ??= this.#deriveState();
    return this.#state;
  }

  #deriveState(): ConsumerGroupState {
    const { members, groupEpoch, assignmentEpoch } = this.data;
    if (members.size === 0) return 'Empty';
    if (groupEpoch > assignmentEpoch) return 'Assigning';
    for (const member of members.values()) if (!isReconciledTo(member, assignmentEpoch)) return 'Reconciling';
    return 'Stable';
  }

  get stateName(): string {
    return this.state;
  }

  get isEmpty(): boolean {
    return this.data.members.size === 0;
  }

  staticMember(instanceId: string | null): ConsumerMember | undefined {
    if (instanceId === null) return undefined;
    const memberId = this.data.staticMembers.get(instanceId);
    return memberId === undefined ? undefined : this.data.members.get(memberId);
  }

  /** Returns the epoch of the partition's owner, or `NO_EPOCH` if it has none. */
  partitionEpoch(topicId: Uuid, partition: number): number {
    return epochOf(this.data.partitionEpochs, topicId, partition);
  }

  /**
   * Returns the assignor that most members prefer, or `fallback` if no member has a preference. A tie goes to
   * the name that sorts first.
   */
  preferredAssignor(fallback: string): string {
    let best: string | null = null;
    for (const name of [...this.data.serverAssignors.keys()].sort()) {
      const votes = this.data.serverAssignors.get(name) as number;
      if (best === null || votes > (this.data.serverAssignors.get(best) as number)) best = name;
    }
    return best ?? fallback;
  }

  /**
   * True if all members have the same subscription. A group that mixes regexes, or regexes and topic names,
   * is treated as heterogeneous even if its members end up with the same topics.
   */
  get isHomogeneous(): boolean {
    const { members, subscribedTopics, subscribedRegexes } = this.data;
    const regexSubscriberCount = subscribedRegexes.values().next().value;
    // Either all members use one regex and no topic names, or none uses a regex and all name every topic.
    if (regexSubscriberCount !== undefined && regexSubscriberCount !== members.size) return false;
    for (const { byName, byRegex } of subscribedTopics.values()) {
      if (regexSubscriberCount === undefined ? byName !== members.size : byRegex !== 1 || byName > 0)
        return false;
    }
    return true;
  }

  // Implementation of `Group`.

  validateOffsetCommit(committer: Committer): ErrorCode {
    const { memberId, groupInstanceId, generationIdOrMemberEpoch: epoch, transactional } = committer;
    // An admin client, or a consumer that does not use group management, may commit to an empty group.
    if (epoch < 0 && this.isEmpty) return ErrorCode.NONE;
    // Older TxnOffsetCommit versions have no member identity, so there is nothing to validate.
    if (transactional && epoch === -1 && memberId === '' && groupInstanceId === null) return ErrorCode.NONE;
    const member = this.data.members.get(memberId);
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
    const isVersionTooOld = committer.apiVersion < FIRST_COMMIT_VERSION_WITH_MEMBER_EPOCH;
    if (!transactional && member.classic === null && isVersionTooOld) return ErrorCode.UNSUPPORTED_VERSION;
    if (epoch < member.memberEpoch && ownedAllAt(member, epoch, committer.topics)) return ErrorCode.NONE;
    return validateMemberEpoch(member, epoch);
  }

  validateOffsetFetch(memberId: string | null, memberEpoch: number): ErrorCode {
    // Admin clients and older OffsetFetch versions send no member identity.
    if (memberId === null && memberEpoch < 0) return ErrorCode.NONE;
    const member = this.data.members.get(memberId ?? '');
    return member === undefined ? ErrorCode.UNKNOWN_MEMBER_ID : validateMemberEpoch(member, memberEpoch);
  }

  validateOffsetDelete(): ErrorCode {
    return ErrorCode.NONE;
  }

  validateDeleteGroup(): ErrorCode {
    return this.isEmpty ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP;
  }

  isSubscribedTo(topic: string): boolean {
    return this.data.subscribedTopics.has(topic);
  }

  unusedSinceMs(offset: OffsetAndMetadata): number | null {
    return offset.commitTimestampMs;
  }

  delete(records: CoordinatorRecord[]): void {
    for (const tombstone of groupTombstones(this.data)) records.push(tombstone);
  }

  checkInvariants(): void {
    const owners = new Set<string>();
    for (const [memberId, member] of this.data.members) {
      assert(member.memberId === memberId, 'member must be indexed by its id');
      assert(
        member.memberEpoch <= Math.max(this.data.groupEpoch, 0),
        'member epoch must not exceed the group epoch',
      );
      for (const owned of [member.assigned, member.pendingRevocation]) {
        for (const [topicId, partitions] of owned) {
          for (const partition of partitions) {
            const key = partitionKey(topicId, partition);
            assert(!owners.has(key), `${key} must have only one owner`);
            owners.add(key);
            assert(
              this.partitionEpoch(topicId, partition) === member.memberEpoch,
              `epoch of ${key} must match its owner's epoch`,
            );
          }
        }
      }
    }
    for (const memberId of this.data.staticMembers.values()) {
      assert(this.data.members.has(memberId), 'static member must be a group member');
    }
    const targets = new Set<string>();
    for (const target of this.data.targetAssignment.values()) {
      for (const [topicId, partitions] of target) {
        for (const partition of partitions) {
          const key = partitionKey(topicId, partition);
          assert(!targets.has(key), `${key} must be in only one target assignment`);
          targets.add(key);
        }
      }
    }
  }
}

function validateMemberEpoch(member: ConsumerMember, epoch: number): ErrorCode {
  if (epoch === member.memberEpoch) return ErrorCode.NONE;
  return member.classic === null ? ErrorCode.STALE_MEMBER_EPOCH : ErrorCode.ILLEGAL_GENERATION;
}

/** True if the member has owned all the partitions without interruption since `epoch` (KIP-1251). */
function ownedAllAt(member: ConsumerMember, epoch: number, topics: Committer['topics']): boolean {
  return topics.every(({ topicId, partitions }) => {
    const epochs = member.assignmentEpochs.get(topicId);
    return partitions.every(({ partitionIndex }) => (epochs?.get(partitionIndex) ?? Infinity) <= epoch);
  });
}
