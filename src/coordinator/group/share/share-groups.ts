import { ErrorCode } from '../../../base/errors.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { ShareGroupDescribeResponse } from '../../../protocol/messages/share-group-describe.ts';
import type { ShareGroupHeartbeatRequest } from '../../../protocol/messages/share-group-heartbeat.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, errorResult, responseResult } from '../../runtime/coordinator-result.ts';
import { ClassicGroup } from '../classic/classic-group.ts';
import type { GroupState } from '../group-state.ts';
import { topicPartitionsOf } from '../modern/partitions.ts';
import { Rejection } from '../modern/rejection.ts';
import { applyShareRecord } from './apply-share-record.ts';
import { draftOf, openShareGroup } from './open-share-group.ts';
import { ShareGroup } from './share-group.ts';
import { type HeartbeatOutcome, type ShareClient, ShareHeartbeat } from './share-heartbeat.ts';
import { SHARE_GROUP_RECORD_TYPES, storedTopicsRecord } from './share-records.ts';
import { type ChangedTopic, type StateChange, StateChanges } from './state-changes.ts';
import { type StoredTopic, withoutTopics } from './stored-topics.ts';

export type DescribedShareGroup = InputOf<typeof ShareGroupDescribeResponse>['groups'][number];

const RECORD_TYPES: ReadonlySet<unknown> = new Set(SHARE_GROUP_RECORD_TYPES);
const NOT_EMPTY = new Rejection(ErrorCode.NON_EMPTY_GROUP, 'The group is not empty.');
const BUSY = new Rejection(
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  "Another change to the group's partition state is in progress.",
);

/** Manages the share groups of a shard. Their delivery state is in the share coordinators. */
export class ShareGroups {
  readonly changes: StateChanges;
  readonly #state: GroupState;
  readonly #heartbeat: ShareHeartbeat;

  constructor(state: GroupState) {
    this.#state = state;
    this.changes = new StateChanges(state);
    this.#heartbeat = new ShareHeartbeat(state, this.changes);
  }

  /** The request must already have passed `validateShareHeartbeat`. */
  heartbeat(
    client: ShareClient,
    request: ShareGroupHeartbeatRequest,
  ): CoordinatorResult<HeartbeatOutcome | Rejection> {
    const result = this.#heartbeat.handle(client, request);
    return result instanceof Rejection ? rejected(result) : result;
  }

  describe(groupId: string): DescribedShareGroup | Rejection {
    const group = this.#state.context.committed(this.#state.groups).get(groupId);
    if (group === undefined)
      return new Rejection(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} not found.`);
    if (!(group instanceof ShareGroup)) return Rejection.groupNotFound(groupId, true, 'share');
    const { topics } = this.#state.metadata();
    const members = [...group.members.values()].map(({ assigned, subscribedTopicNames, ...member }) => {
      const { memberId, rackId, memberEpoch, clientId, clientHost } = member;
      const topicPartitions = topicPartitionsOf(assigned).flatMap((topic) => {
        const topicName = topics.byId(topic.topicId)?.name;
        return topicName === undefined ? [] : [{ ...topic, topicName }];
      });
      return {
        memberId,
        rackId,
        memberEpoch,
        clientId,
        clientHost,
        subscribedTopicNames,
        assignment: { topicPartitions },
      };
    });
    const { groupEpoch, assignmentEpoch, stateName: groupState } = group;
    return {
      errorCode: ErrorCode.NONE,
      groupId,
      groupState,
      groupEpoch,
      assignmentEpoch,
      assignorName: 'simple',
      members,
    };
  }

  /** Returns the committed, initialized partitions of a group. There are none if it is not a share group. */
  initializedTopics(groupId: string): StoredTopic[] {
    const group = this.#state.context.committed(this.#state.groups).get(groupId);
    return group instanceof ShareGroup ? [...group.data.storedTopics.initialized.values()] : [];
  }

  /** Starts setting the start offsets of an empty group, which is created if necessary. */
  alterOffsets(groupId: string, topics: readonly ChangedTopic[]): CoordinatorResult<StateChange | Rejection> {
    const group = this.#openIdle(groupId, true);
    if (group instanceof Rejection) return rejected(group);
    if (topics.length === 0)
      return responseResult({ kind: 'initialize', groupId, stateEpoch: group.groupEpoch, topics });
    const draft = draftOf(group);
    const change = this.changes.initialize(draft, topics, group.groupEpoch);
    return this.changes.result(draft, change, change);
  }

  /**
   * Starts deleting the state of an empty group. The change omits the topics that have none.
   * @param topicIds null for all topics
   */
  deleteOffsets(
    groupId: string,
    topicIds: ReadonlySet<Uuid> | null,
  ): CoordinatorResult<StateChange | Rejection> {
    const group = this.#openIdle(groupId, false);
    if (group instanceof Rejection) return rejected(group);
    const selected = storedTopicIds(group).filter((topicId) => topicIds?.has(topicId) ?? true);
    if (selected.length === 0)
      return responseResult({ kind: 'delete', groupId, stateEpoch: group.groupEpoch, topics: [] });
    const draft = draftOf(group);
    const change = this.changes.delete(draft, selected);
    return this.changes.result(draft, change, change);
  }

  #openIdle(groupId: string, create: boolean): ShareGroup | Rejection {
    if (!create && !this.#state.groups.has(groupId))
      return new Rejection(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} not found.`);
    const group = openShareGroup(this.#state, groupId, create);
    if (group instanceof Rejection) return group;
    if (!group.isEmpty) return NOT_EMPTY;
    return this.changes.isBusy(groupId) ? BUSY : group;
  }

  /** Returns the records that drop deleted topics from the groups. Share coordinators delete the state. */
  dropTopics(topicIds: ReadonlySet<Uuid>): CoordinatorRecord[] {
    const records: CoordinatorRecord[] = [];
    for (const group of this.all()) {
      if (!storedTopicIds(group).some((topicId) => topicIds.has(topicId))) continue;
      const { initializing, initialized, deleting } = group.data.storedTopics;
      records.push(
        storedTopicsRecord(group.groupId, {
          initializing: withoutTopics(initializing, topicIds),
          initialized: withoutTopics(initialized, topicIds),
          deleting: withoutTopics(deleting, topicIds),
        }),
      );
    }
    return records;
  }

  /** Replays a share group record. Returns false if the record is of another type. */
  replay(record: CoordinatorRecord): boolean {
    if (!RECORD_TYPES.has(record.type)) return false;
    const { groups } = this.#state;
    const { groupId } = record.key as { readonly groupId: string };
    const existing = groups.get(groupId);
    // A broker that does not know share groups skips their records, and may have let a client use the id.
    const isTaken = existing !== undefined && !(existing instanceof ClassicGroup && existing.isSimple);
    if (!(existing instanceof ShareGroup) && (record.value === null || isTaken)) return true;
    const group = existing instanceof ShareGroup ? existing : ShareGroup.empty(groupId);
    const next = applyShareRecord(group, record);
    if (next !== null) groups.set(groupId, next);
    else {
      groups.delete(groupId);
      this.changes.onGroupDeleted(group);
      this.#heartbeat.assigner.onGroupDeleted(groupId);
    }
    return true;
  }

  onLoaded(): void {
    for (const { groupId, members } of this.all())
      for (const memberId of members.keys()) this.#heartbeat.timeouts.resetSessionTimeout(groupId, memberId);
  }

  onTopicsChanged(): void {
    this.#heartbeat.onTopicsChanged();
  }

  *all(): IterableIterator<ShareGroup> {
    for (const group of this.#state.groups.view().values()) if (group instanceof ShareGroup) yield group;
  }

  checkInvariants(): void {
    for (const group of this.all()) group.checkInvariants();
  }
}

function storedTopicIds({ data: { storedTopics } }: ShareGroup): Uuid[] {
  const { initializing, initialized, deleting } = storedTopics;
  return [...new Set([...initialized.keys(), ...initializing.keys(), ...deleting.keys()])];
}

function rejected(rejection: Rejection): CoordinatorResult<Rejection> {
  return { ...errorResult(rejection.errorCode), response: rejection };
}
