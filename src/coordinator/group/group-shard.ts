import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import type { Steps } from '../../base/steps.ts';
import type { GroupMetadataKey, GroupMetadataValue } from '../../protocol/records/group-metadata.ts';
import type { StoredOffsetValue } from '../../protocol/extensions/mirrored-offset.ts';
import type { CopiedGroup, OffsetConflict } from '../../protocol/mirrors/offset-copy.ts';
import type { OffsetCommitKey } from '../../protocol/records/offset-commit.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { ConsumerGroupHeartbeatRequest } from '../../protocol/messages/consumer-group-heartbeat.ts';
import type { HeartbeatRequest } from '../../protocol/messages/heartbeat.ts';
import type { JoinGroupRequest } from '../../protocol/messages/join-group.ts';
import type { LeaveGroupRequest } from '../../protocol/messages/leave-group.ts';
import type { ListGroupsRequest } from '../../protocol/messages/list-groups.ts';
import type { OffsetCommitRequest } from '../../protocol/messages/offset-commit.ts';
import type { OffsetDeleteRequest } from '../../protocol/messages/offset-delete.ts';
import type { StreamsGroupHeartbeatRequest } from '../../protocol/messages/streams-group-heartbeat.ts';
import type { SyncGroupRequest } from '../../protocol/messages/sync-group.ts';
import type { CoordinatorRecord } from '../runtime/coordinator-record.ts';
import {
  type ResponseCallback,
  type CoordinatorResult,
  EMPTY_RESULT,
  errorResult,
  type TransactionalProducer,
  writeResult,
} from '../runtime/coordinator-result.ts';
import type { Coordinator, ShardContext } from '../runtime/coordinator.ts';
import { ClassicGroups } from './classic/classic-groups.ts';
import type { ClientInfo } from './classic/classic-join.ts';
import { type HeartbeatResponseData, handleHeartbeat } from './classic/classic-heartbeat.ts';
import type { LeaveGroupResponseData } from './classic/classic-leave.ts';
import type { JoinGroupResponseData, SyncGroupResponseData } from './classic/classic-member.ts';
import { type ClassicResult, joinErrorResponse } from './classic/classic-rebalance.ts';
import { type DescribedConsumerGroup, describeConsumerGroup } from './consumer/requests/consumer-describe.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import { ConsumerGroups } from './consumer/consumer-groups.ts';
import type {
  HeartbeatClientInfo,
  ConsumerHeartbeatResponseData,
} from './consumer/requests/consumer-heartbeat.ts';
import { type DescribedGroup, describeGroup, type ListedGroup, listGroups } from './group-administration.ts';
import type { GroupConfig } from './group-config.ts';
import { type DeletionProgress, GroupDeletion } from './group-deletion.ts';
import {
  GROUP_METADATA,
  LEGACY_OFFSET_COMMIT,
  OFFSET_COMMIT,
  offsetFromRecord,
  offsetTombstone,
} from './group-records.ts';
import { type GroupState, createGroupState } from './group-state.ts';
import { commitOffsets, type OffsetCommitResponseData } from './offsets/offset-commit.ts';
import { DeletedTopicCleaner, type DeletedTopics } from './offsets/deleted-topic-cleaner.ts';
import { deleteOffsets, type OffsetDeleteResponseData } from './offsets/offset-delete.ts';
import type { MirroredOffsets } from './offsets/mirrored-offsets.ts';
import { OffsetExpiry } from './offsets/offset-expiry.ts';
import {
  type OffsetFetchGroupRequest,
  type OffsetFetchGroupResponse,
  fetchCommittedOffsets,
  fetchStableOffsets,
  type OffsetFetchOutcome,
} from './offsets/offset-fetch.ts';
import { TopicIdBackfill } from './offsets/topic-id-backfill.ts';
import { ShareGroups } from './share/share-groups.ts';
import type { Rejection } from './modern/rejection.ts';
import type { StreamsClient } from './streams/requests/membership.ts';
import type { StreamsHeartbeatOutcome } from './streams/requests/streams-heartbeat.ts';
import { StreamsGroups } from './streams/streams-groups.ts';
import { GroupMemory } from './group-memory.ts';
import { hasMemoryForMember, GROUP_MEMORY_FULL } from './group-admission.ts';

const NO_PRODUCER = -1;
/** A key that no group ever commits. */
const UNUSED_OFFSET_KEY = { groupId: '', topic: '', partition: -1 };

/**
 * The group coordinator for one partition of `__consumer_offsets`. Routes each request and each replayed
 * record to the component that handles it.
 */
export class GroupShard implements Coordinator {
  readonly state: GroupState;
  readonly share: ShareGroups;
  readonly streams: StreamsGroups;
  readonly #classic: ClassicGroups;
  readonly #consumer: ConsumerGroups;
  readonly #expiry: OffsetExpiry;
  readonly #deletedTopicCleaner: DeletedTopicCleaner;
  readonly #backfill: TopicIdBackfill;
  readonly #deletion: GroupDeletion;
  readonly #memory: GroupMemory;

  /** @param metadata returns the latest metadata image */
  constructor(context: ShardContext, config: GroupConfig, metadata: () => MetadataImage) {
    this.state = createGroupState(context, config, metadata);
    this.#classic = new ClassicGroups(this.state);
    this.#consumer = new ConsumerGroups(this.state, this.#classic);
    this.share = new ShareGroups(this.state);
    this.streams = new StreamsGroups(this.state);
    this.#expiry = new OffsetExpiry(this.state);
    this.#deletedTopicCleaner = new DeletedTopicCleaner(this.state, this.share);
    this.#backfill = new TopicIdBackfill(this.state);
    this.#deletion = new GroupDeletion(this.state);
    this.#memory = new GroupMemory(this.state);
  }

  get memoryBytes(): number {
    return this.#memory.usedBytes;
  }

  get transientBytes(): number {
    return this.#memory.memberBytes;
  }

  // Records.

  replay(record: CoordinatorRecord, offset: number, producerId: number): void {
    const { type, key, value } = record;
    if (type === OFFSET_COMMIT || type === LEGACY_OFFSET_COMMIT) {
      this.#replayOffset(key as OffsetCommitKey, value as StoredOffsetValue | null, offset, producerId);
      return;
    }
    this.#memory.onRecord(record);
    if (type === GROUP_METADATA) {
      this.#classic.replay(key as GroupMetadataKey, value as GroupMetadataValue | null);
    } else {
      assert(
        this.#consumer.replay(record) || this.share.replay(record) || this.streams.replay(record),
        'every record type must have a replay handler',
      );
    }
  }

  onApplied(record: CoordinatorRecord): void {
    this.#memory.onRecord(record);
  }

  #replayOffset(
    { group: groupId, topic, partition }: OffsetCommitKey,
    value: StoredOffsetValue | null,
    offset: number,
    producerId: number,
  ): void {
    const key = { groupId, topic, partition };
    if (value === null) {
      this.state.offsets.remove(key);
      return;
    }
    // A commit from a client that is not a group member creates a simple group.
    if (!this.state.groups.has(groupId)) this.#classic.create(groupId);
    // Each decoded record has its own copy of the topic id, which the offset must not retain.
    const topicId = this.state.metadata().topics.byId(value.topicId)?.id ?? value.topicId;
    const committed = offsetFromRecord(value, offset, topicId);
    if (committed.topicId === ZERO_UUID) this.#backfill.onOffsetWithoutId();
    if (producerId === NO_PRODUCER) this.state.offsets.put(key, committed);
    else this.state.offsets.putPending(producerId, key, committed);
  }

  replayTransactionEnd(producerId: number, committed: boolean): void {
    this.state.offsets.endTransaction(producerId, committed);
  }

  onLoaded(): void {
    this.#classic.onLoaded();
    this.#consumer.onLoaded();
    this.share.onLoaded();
    this.streams.onLoaded();
    this.#expiry.start();
    this.#deletedTopicCleaner.resume();
    this.#backfill.onLoaded();
  }

  onUnloaded(): void {
    this.#classic.onUnloaded();
  }

  // Offsets.

  /** @param producer the transactional producer, or null for a non-transactional commit */
  commitOffsets(
    request: OffsetCommitRequest,
    apiVersion: number,
    producer: TransactionalProducer | null = null,
  ): CoordinatorResult<OffsetCommitResponseData> {
    if (this.#deletion.isLocked(request.groupId)) return errorResult(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    return commitOffsets(this.state, request, apiVersion, producer);
  }

  copyOffsets(offsets: MirroredOffsets, group: CopiedGroup): CoordinatorResult<OffsetConflict[]> {
    if (this.#deletion.isLocked(group.groupId)) return errorResult(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    return offsets.copy(this.state, group);
  }

  fetchCommittedOffsets(request: OffsetFetchGroupRequest): OffsetFetchOutcome {
    return fetchCommittedOffsets(this.state, request, this.#backfill.deletedNames);
  }

  fetchStableOffsets(request: OffsetFetchGroupRequest): CoordinatorResult<Steps<OffsetFetchGroupResponse>> {
    return fetchStableOffsets(this.state, request, this.#backfill.deletedNames);
  }

  /** Writes a no-op record. Committing it proves that this broker is still the coordinator. */
  writeNoOp(): CoordinatorResult<null> {
    return writeResult([offsetTombstone(UNUSED_OFFSET_KEY)], null);
  }

  deleteOffsets(request: OffsetDeleteRequest): CoordinatorResult<OffsetDeleteResponseData> {
    return deleteOffsets(this.state, request);
  }

  /** Removes deleted topics from all groups. A shard that is loading does so once it has loaded. */
  onTopicsDeleted(topics: DeletedTopics): void {
    this.#backfill.onTopicsDeleted(topics);
    this.#deletedTopicCleaner.add(topics);
  }

  /** @param createdVersion the metadata image version if topics were created, otherwise null */
  onTopicsChanged(createdVersion: number | null): void {
    this.#consumer.onTopicsChanged(createdVersion);
    this.share.onTopicsChanged();
  }

  // Consumer protocol.

  /** The request must already have passed `validateHeartbeat`. */
  consumerHeartbeat(
    client: HeartbeatClientInfo,
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<ConsumerHeartbeatResponseData> {
    if (this.#deletion.isLocked(request.groupId)) return errorResult(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    if (request.memberEpoch === 0 && !hasMemoryForMember(this.state, request.groupId, request.memberId)) {
      const { errorCode, message: errorMessage } = GROUP_MEMORY_FULL;
      return {
        ...errorResult(errorCode),
        response: { throttleTimeMs: 0, errorCode, errorMessage, memberEpoch: 0, heartbeatIntervalMs: 0 },
      };
    }
    return this.#consumer.heartbeat(client, request);
  }

  // Streams protocol.

  /** The request must already have passed `validateStreamsHeartbeat`. */
  streamsHeartbeat(
    client: StreamsClient,
    request: StreamsGroupHeartbeatRequest,
  ): CoordinatorResult<StreamsHeartbeatOutcome | Rejection> {
    if (this.#deletion.isLocked(request.groupId)) return errorResult(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    return this.streams.heartbeat(client, request);
  }

  // Classic protocol.

  join(
    client: ClientInfo,
    request: JoinGroupRequest,
    respond: ResponseCallback<JoinGroupResponseData>,
  ): ClassicResult {
    if (this.#deletion.isLocked(request.groupId) || !this.#memory.admitJoin(request)) {
      respond(joinErrorResponse(request.memberId, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS));
      return EMPTY_RESULT;
    }
    const group = this.#consumerGroup(request.groupId);
    // A classic member joins a consumer group that has members, but replaces an empty one with a classic
    // group.
    if (group?.isEmpty === false) return this.#consumer.classicMembers.join(group, client, request, respond);
    return this.#classic.join(client, request, respond);
  }

  sync(request: SyncGroupRequest, respond: ResponseCallback<SyncGroupResponseData>): ClassicResult {
    const group = this.#consumerGroup(request.groupId);
    if (group !== null) return this.#consumer.classicMembers.sync(group, request, respond);
    return this.#classic.sync(request, respond);
  }

  heartbeat(request: HeartbeatRequest): CoordinatorResult<HeartbeatResponseData> {
    const group = this.#consumerGroup(request.groupId);
    if (group !== null) return this.#consumer.classicMembers.heartbeat(group, request);
    return handleHeartbeat(this.state, request);
  }

  leave(request: Pick<LeaveGroupRequest, 'groupId' | 'members'>): CoordinatorResult<LeaveGroupResponseData> {
    const group = this.#consumerGroup(request.groupId);
    if (group !== null) return this.#consumer.classicMembers.leave(group, request);
    return this.#classic.leave(request);
  }

  #consumerGroup(groupId: string): ConsumerGroup | null {
    const group = this.state.groups.get(groupId);
    return group instanceof ConsumerGroup ? group : null;
  }

  // Administration.

  /** Lists the groups as committed at the time of the call, however long the steps take to run. */
  list(filters: Pick<ListGroupsRequest, 'statesFilter' | 'typesFilter'>): Steps<ListedGroup[]> {
    return listGroups(this.state, filters);
  }

  describe(groupId: string, apiVersion: number): DescribedGroup {
    return describeGroup(this.state, groupId, apiVersion);
  }

  describeConsumer(groupId: string): DescribedConsumerGroup {
    return describeConsumerGroup(this.state, groupId);
  }

  delete(groupIds: readonly string[]): CoordinatorResult<DeletionProgress> {
    return this.#deletion.delete(groupIds);
  }

  checkInvariants(): void {
    this.state.offsets.checkInvariants();
    for (const group of this.state.groups.view().values()) {
      assert(this.state.groups.get(group.groupId) === group, 'group must be indexed by its id');
    }
    this.#classic.checkInvariants();
    this.#consumer.checkInvariants();
    this.share.checkInvariants();
    this.streams.checkInvariants();
  }
}
