import { ErrorCode } from '../../../base/errors.ts';
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../../protocol/messages/share-group-heartbeat.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type CoordinatorResult, writeResult } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import type { Draft } from '../modern/draft.ts';
import { LEAVE_GROUP_EPOCH, validateGroupSize, validateMemberEpoch } from '../modern/member-epochs.ts';
import { MemberTimeouts } from '../modern/member-timeouts.ts';
import { NO_PARTITIONS, type Partitions, samePartitions, topicPartitionsOf } from '../modern/partitions.ts';
import { Rejection } from '../modern/rejection.ts';
import { hasName, sameNames, sortedNames } from '../modern/sorted-names.ts';
import { TargetAssigner } from '../modern/target-assigner.ts';
import { groupHash } from '../modern/topic-hash.ts';
import { draftOf, openShareGroup } from './open-share-group.ts';
import { hasUnassignedPartitions, shareAssignmentPolicy } from './share-assignment.ts';
import type { ShareGroup } from './share-group.ts';
import { createShareMember, type ShareMember } from './share-member.ts';
import {
  currentAssignmentRecord,
  groupEpochRecord,
  memberRecord,
  memberTombstones,
  targetEpochRecord,
} from './share-records.ts';
import type { StateChange, StateChanges } from './state-changes.ts';
import { hasMemoryForMember, GROUP_MEMORY_FULL } from '../group-admission.ts';

export interface HeartbeatOutcome {
  readonly response: InputOf<typeof ShareGroupHeartbeatResponse>;
  /** Partitions whose state must be initialized before they can be assigned. */
  readonly change: StateChange | null;
}

export interface ShareClient {
  readonly clientId: string;
  readonly clientHost: string;
}

/** Returns a rejection if the request is malformed regardless of the group's state. */
export function validateShareHeartbeat(request: ShareGroupHeartbeatRequest): Rejection | null {
  const invalid = (message: string): Rejection => new Rejection(ErrorCode.INVALID_REQUEST, message);
  if (request.memberId.trim() === '') return invalid("MemberId can't be empty.");
  if (request.groupId.trim() === '') return invalid("GroupId can't be empty.");
  if (request.rackId?.trim() === '') return invalid("RackId can't be empty.");
  if (request.memberEpoch === 0 && (request.subscribedTopicNames ?? []).length === 0)
    return invalid('SubscribedTopicNames must be set in first request.');
  return request.memberEpoch < LEAVE_GROUP_EPOCH ? invalid('MemberEpoch is invalid.') : null;
}

/** Handles ShareGroupHeartbeat, which members send to join a group, stay in it and leave it. */
export class ShareHeartbeat {
  readonly timeouts: MemberTimeouts<ShareGroup, ShareMember>;
  readonly assigner: TargetAssigner<ShareGroup, Partitions>;
  readonly #state: GroupState;
  readonly #changes: StateChanges;
  /** Group states that needed no new epoch and no initialization when last checked against the topics. */
  #settled = new WeakSet<ShareGroup>();

  constructor(state: GroupState, changes: StateChanges) {
    this.#state = state;
    this.#changes = changes;
    this.assigner = new TargetAssigner(state, shareAssignmentPolicy(state));
    this.timeouts = new MemberTimeouts(state, 'share', (group, { memberId }) =>
      writeResult(this.#remove(group, memberId).records, null),
    );
  }

  onTopicsChanged(): void {
    this.#settled = new WeakSet();
  }

  /** The request must already have passed `validateShareHeartbeat`. */
  handle(
    client: ShareClient,
    request: ShareGroupHeartbeatRequest,
  ): CoordinatorResult<HeartbeatOutcome> | Rejection {
    const { groupId, memberId, memberEpoch } = request;
    const isJoining = memberEpoch === 0;
    if (isJoining && !hasMemoryForMember(this.#state, groupId, memberId)) return GROUP_MEMORY_FULL;
    const group = openShareGroup(this.#state, groupId, isJoining);
    if (group instanceof Rejection) return group;
    const member = group.members.get(memberId) ?? (isJoining ? createShareMember(memberId) : null);
    if (member === null) return Rejection.unknownMember(groupId, memberId);
    const response = {
      errorCode: ErrorCode.NONE,
      memberId,
      memberEpoch,
      heartbeatIntervalMs: 0,
      throttleTimeMs: 0,
    };
    if (memberEpoch === LEAVE_GROUP_EPOCH)
      return writeResult(this.#remove(group, memberId).records, { response, change: null });
    const rejection =
      validateGroupSize(group, memberId, this.#state.config.broker().get('group.share.max.size')) ??
      validateMemberEpoch('share', member, memberEpoch, () => true);
    if (rejection !== null) return rejection;

    const draft = draftOf(group);
    const hasNewTopics = updateSubscription(draft, member, client, request);
    const change = this.#updateGroup(draft, hasNewTopics);
    this.assigner.assign(draft);
    const reconciled = this.#reconcile(draft, memberId, hasNewTopics);
    this.timeouts.resetSessionTimeout(groupId, memberId);
    // After an error a client sends all fields. It may have missed a response, so it gets the assignment
    // again.
    const includesAssignment =
      request.subscribedTopicNames !== null ||
      memberEpoch !== member.memberEpoch ||
      !samePartitions(member.assigned, reconciled.assigned);
    return this.#changes.result(draft, change, {
      change,
      response: {
        ...response,
        memberEpoch: reconciled.memberEpoch,
        heartbeatIntervalMs: this.timeouts.heartbeatIntervalMs(groupId),
        assignment: includesAssignment ? { topicPartitions: topicPartitionsOf(reconciled.assigned) } : null,
      },
    });
  }

  /** Bumps the group epoch if a new assignment is needed, and starts initializing new partitions. */
  #updateGroup(draft: Draft<ShareGroup>, hasNewTopics: boolean): StateChange | null {
    const { group } = draft;
    if (this.#settled.has(group)) return null;
    const { groupId, groupEpoch, metadataHash } = group.data;
    const image = this.#state.metadata();
    const hash = groupHash(image, group.data);
    const isAssigned = group.assignmentEpoch >= groupEpoch;
    if (hasNewTopics || hash !== metadataHash || (isAssigned && hasUnassignedPartitions(group, image.topics)))
      draft.push(groupEpochRecord(groupId, groupEpoch + 1, hash));
    const missing = this.#changes.uninitialized(group);
    if (missing.length > 0)
      return this.#changes.isBusy(groupId) ? null : this.#changes.initialize(draft, missing, groupEpoch);
    if (draft.group === group && isAssigned) this.#settled.add(group);
    return null;
  }

  /** Moves a member straight to its target assignment. Nothing needs to be revoked first. */
  #reconcile(draft: Draft<ShareGroup>, memberId: string, hasNewTopics: boolean): ShareMember {
    const { group } = draft;
    const member = group.members.get(memberId) as ShareMember;
    const isCurrent = member.memberEpoch === group.assignmentEpoch;
    if (isCurrent && !hasNewTopics) return member;
    const { topics } = this.#state.metadata();
    const target = group.data.targetAssignment.get(memberId) ?? NO_PARTITIONS;
    const assigned = new Map(
      [...target].filter(([topicId]) =>
        hasName(member.subscribedTopicNames, topics.byId(topicId)?.name ?? ''),
      ),
    );
    const previousMemberEpoch = isCurrent ? member.previousMemberEpoch : member.memberEpoch;
    const next = { ...member, assigned, previousMemberEpoch, memberEpoch: group.assignmentEpoch };
    draft.push(currentAssignmentRecord(group.groupId, next));
    return next;
  }

  #remove(group: ShareGroup, memberId: string): Draft<ShareGroup> {
    const { groupId, groupEpoch } = group;
    const draft = draftOf(group);
    draft.push(...memberTombstones(groupId, memberId));
    draft.push(
      groupEpochRecord(groupId, groupEpoch + 1, groupHash(this.#state.metadata(), draft.group.data)),
    );
    // The next member to join is assigned without waiting for the assignment interval.
    if (draft.group.isEmpty) draft.push(targetEpochRecord(groupId, groupEpoch + 1, 0));
    return draft;
  }
}

/** Writes the member's metadata if it has changed. Returns true if its topics have. */
function updateSubscription(
  draft: Draft<ShareGroup>,
  member: ShareMember,
  client: ShareClient,
  request: ShareGroupHeartbeatRequest,
): boolean {
  const subscribedTopicNames = sortedNames(request.subscribedTopicNames ?? member.subscribedTopicNames);
  const rackId = request.rackId ?? member.rackId;
  const { clientId } = client;
  const clientHost = `/${client.clientHost}`;
  const hasNewTopics = !sameNames(subscribedTopicNames, member.subscribedTopicNames);
  if (
    hasNewTopics ||
    rackId !== member.rackId ||
    clientId !== member.clientId ||
    clientHost !== member.clientHost
  )
    draft.push(
      memberRecord(draft.group.groupId, { ...member, subscribedTopicNames, rackId, clientId, clientHost }),
    );
  return hasNewTopics;
}
