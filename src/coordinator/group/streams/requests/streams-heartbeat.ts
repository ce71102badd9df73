import { ErrorCode } from '../../../../base/errors.ts';
import { CallbackTimer } from '../../../../base/timer-wheel.ts';
import type { GroupSettings } from '../../../../config/group-settings.ts';
import type {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../../../protocol/messages/streams-group-heartbeat.ts';
import type { InputOf } from '../../../../protocol/schema.ts';
import type { CoordinatorRecord } from '../../../runtime/coordinator-record.ts';
import { type CoordinatorResult, EMPTY_RESULT, writeResult } from '../../../runtime/coordinator-result.ts';
import { GROUP_LIMITS } from '../../group-config.ts';
import { type GroupState, settingsOf } from '../../group-state.ts';
import type { Draft } from '../../modern/draft.ts';
import { LEAVE_GROUP_STATIC_EPOCH, validateGroupSize } from '../../modern/member-epochs.ts';
import { MemberTimeouts } from '../../modern/member-timeouts.ts';
import { Rejection } from '../../modern/rejection.ts';
import { TargetAssigner } from '../../modern/target-assigner.ts';
import { draftOf } from '../apply-streams-record.ts';
import { streamsAssignmentPolicy } from '../assignment/assignment-policy.ts';
import { reconcile } from '../assignment/reconcile.ts';
import { type Status, StatusCode } from '../status.ts';
import { StreamsGroup } from '../streams-group.ts';
import { MemberState, sameEndpoint, type StreamsMember } from '../streams-member.ts';
import { currentAssignmentRecord } from '../streams-records.ts';
import { sameTasks, type TaskOffset, taskListsOf, type Tasks, tasksFrom } from '../tasks.ts';
import { type ConfiguredTopology, configureTopology } from '../topology/configure-topology.ts';
import type { InternalTopic, Topology } from '../topology/topology.ts';
import type { TransientStates } from '../transient-state.ts';
import { partitionsByEndpoint } from './endpoints.ts';
import { ownedTaskLists, validateReportedTasks } from './heartbeat-validation.ts';
import {
  admitMember,
  adoptTopology,
  findMember,
  maybeBumpGroupEpoch,
  removalRecords,
  type StreamsClient,
  temporaryLeaveRecord,
  updateMetadata,
} from './membership.ts';
import { hasMemoryForMember, GROUP_MEMORY_FULL } from '../../group-admission.ts';

type Request = StreamsGroupHeartbeatRequest;
export type StreamsHeartbeatResponse = Omit<InputOf<typeof StreamsGroupHeartbeatResponse>, 'status'> & {
  readonly status: readonly Status[];
};

export interface StreamsHeartbeatOutcome {
  readonly response: StreamsHeartbeatResponse;
  /** The caller creates these with the client's permissions. */
  readonly missingInternalTopics: readonly InternalTopic[];
  /** True if the heartbeat of a remaining member bumped the group epoch. */
  readonly startedRebalance: boolean;
}

/** A heartbeat that has passed validation. Its changes are in `draft`. */
interface Heartbeat {
  readonly client: StreamsClient;
  readonly request: Request;
  readonly owned: Tasks | null;
  readonly settings: GroupSettings;
  readonly draft: Draft<StreamsGroup>;
  readonly topology: Topology;
  readonly configured: ConfiguredTopology;
  /** The member before the heartbeat. */
  readonly before: StreamsMember;
  readonly hasMemberChanged: boolean;
}

const FIRST_VERSION_WITH_MISSING_CLIENT_TAGS = 1;

/** The fields of a response that carries no member state. */
export const EMPTY_RESPONSE: StreamsHeartbeatResponse = {
  throttleTimeMs: 0,
  errorCode: ErrorCode.NONE,
  memberId: '',
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
  taskOffsetIntervalMs: 0,
  endpointInformationEpoch: 0,
  status: [],
};

/** Handles StreamsGroupHeartbeat, which members send to join a group, stay in it and leave it. */
export class StreamsHeartbeat {
  readonly timeouts: MemberTimeouts<StreamsGroup, StreamsMember>;
  readonly assigner: TargetAssigner<StreamsGroup, Tasks>;
  readonly #state: GroupState;
  readonly #transient: TransientStates;

  constructor(state: GroupState, transient: TransientStates) {
    this.#state = state;
    this.#transient = transient;
    this.assigner = new TargetAssigner(state, streamsAssignmentPolicy(state, transient));
    this.timeouts = new MemberTimeouts(state, 'streams', (group, member) =>
      this.#remove(group, member, null),
    );
  }

  /** The request must already have passed `validateStreamsHeartbeat`. */
  handle(client: StreamsClient, request: Request): CoordinatorResult<StreamsHeartbeatOutcome> | Rejection {
    if (request.memberEpoch === 0 && !hasMemoryForMember(this.#state, request.groupId, request.memberId))
      return GROUP_MEMORY_FULL;
    const group = this.#openGroup(request);
    if (group instanceof Rejection) return group;
    if (request.memberEpoch < 0) return this.#leave(group, request);
    const heartbeat = this.#validate(group, client, request);
    if (heartbeat instanceof Rejection) return heartbeat;
    const { groupId, memberId } = request;
    const { draft, configured, settings } = heartbeat;

    const predecessor = request.memberEpoch === 0 ? group.staticMember(request.instanceId) : undefined;
    // A static member that returns under the same member id may have lost its local state.
    if (predecessor !== undefined) this.#transient.of(groupId).offsetsByMember.delete(memberId);
    this.#storeTaskOffsets(heartbeat);
    const startedRebalance = maybeBumpGroupEpoch(draft, configured, heartbeat);
    if (group.isEmpty) this.#startInitialDelay(groupId, settings);
    const delay = this.#assignOrDelay(draft);
    const member = this.#reconcile(heartbeat);
    if (member instanceof Rejection) return member;
    this.timeouts.resetSessionTimeout(groupId, memberId);
    this.#updateShutdownRequest(group, request);

    const response = this.#respond(heartbeat, member, delay);
    const { missingInternalTopics } = configured;
    // An empty classic group is replaced. Its offsets are kept.
    const records: CoordinatorRecord[] = [];
    const existing = this.#state.groups.get(groupId);
    if (existing?.type === 'classic') existing.delete(records);
    const predecessorId = predecessor?.memberId ?? memberId;
    return {
      ...writeResult(records.concat(draft.records), { response, missingInternalTopics, startedRebalance }),
      // A failed write may have rolled back the member or the group.
      onSettled: () => {
        for (const id of [memberId, predecessorId]) this.#transient.prune(groupId, id);
      },
    };
  }

  /** Starts the timeout within which the member must revoke its tasks, if it has any to revoke. */
  scheduleRebalanceTimeout(groupId: string, { memberId, memberEpoch, state, metadata }: StreamsMember): void {
    if (state !== MemberState.UNREVOKED_TASKS || memberEpoch === LEAVE_GROUP_STATIC_EPOCH) return;
    this.timeouts.schedule(groupId, memberId, {
      kind: 'rebalance',
      delayMs: Math.max(metadata.rebalanceTimeoutMs, 0),
      stillApplies: (current) => current.state === state && current.memberEpoch === memberEpoch,
    });
  }

  /** A new group exists only once a record has been written for it. */
  #openGroup({ groupId, memberEpoch }: Request): StreamsGroup | Rejection {
    const { groups } = this.#state;
    const group = groups.get(groupId);
    if (group instanceof StreamsGroup) return group;
    if (group !== undefined) {
      const isReplaced = memberEpoch === 0 && group.type === 'classic' && group.isEmpty;
      return isReplaced ? StreamsGroup.empty(groupId) : Rejection.groupNotFound(groupId, true, 'streams');
    }
    if (memberEpoch < 0) return new Rejection(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} not found.`);
    if (memberEpoch > 0) return Rejection.groupNotFound(groupId, false, 'streams');
    if (groups.size < GROUP_LIMITS.groupsPerShard) return StreamsGroup.empty(groupId);
    return new Rejection(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'There are too many groups.');
  }

  #leave(group: StreamsGroup, request: Request): CoordinatorResult<StreamsHeartbeatOutcome> | Rejection {
    const { groupId, memberId, memberEpoch } = request;
    const member = findMember(group, request);
    if (member instanceof Rejection) return member;
    this.#updateShutdownRequest(group, request);
    const response = { ...EMPTY_RESPONSE, memberId, memberEpoch };
    const outcome = { response, missingInternalTopics: [], startedRebalance: false };
    return memberEpoch === LEAVE_GROUP_STATIC_EPOCH
      ? writeResult([temporaryLeaveRecord(groupId, member)], outcome)
      : this.#remove(group, member, outcome);
  }

  #remove<R>(group: StreamsGroup, member: StreamsMember, response: R): CoordinatorResult<R> {
    const { groupId } = group;
    // The remaining members must stop routing queries to it, even if their own tasks do not change.
    if (member.metadata.userEndpoint !== null) this.#transient.of(groupId).endpointEpoch++;
    return {
      ...writeResult(removalRecords(group, member), response),
      onSettled: () => this.#transient.prune(groupId, member.memberId),
    };
  }

  /**
   * A request ends once all members have stopped. Static members stay in the group after they stop, so
   * waiting for an empty group would shut down each of their successors too.
   */
  #updateShutdownRequest(group: StreamsGroup, request: Request): void {
    const transient = this.#transient.of(group.groupId);
    if (request.memberEpoch === 0 && transient.shutdownRequestedBy !== null && hasStopped(group))
      transient.shutdownRequestedBy = null;
    if (request.shutdownApplication) transient.shutdownRequestedBy ??= request.memberId;
  }

  #validate(group: StreamsGroup, client: StreamsClient, request: Request): Heartbeat | Rejection {
    if (request.memberEpoch === 0) {
      const maxSize = this.#state.config.broker().get('group.streams.max.size');
      const rejection = validateGroupSize(
        group,
        request.memberId,
        maxSize,
        group.staticMember(request.instanceId),
      );
      if (rejection !== null) return rejection;
    }
    const draft = draftOf(group);
    const lists = ownedTaskLists(request);
    const owned = lists === null ? null : tasksFrom(lists);
    const before = admitMember(draft, request, owned);
    if (before instanceof Rejection) return before;
    const hasMemberChanged = updateMetadata(draft, before, client, request);
    const topology = adoptTopology(draft, request);
    if (topology instanceof Rejection) return topology;
    const configured = configureTopology(topology, this.#state.metadata());
    if (configured instanceof Rejection) return configured;
    const rejection = validateReportedTasks(request, configured);
    if (rejection !== null) return rejection;
    const settings = settingsOf(this.#state, group.groupId);
    return { client, request, owned, settings, draft, topology, configured, before, hasMemberChanged };
  }

  /** Ignores offsets of unknown subtopologies, which a state directory may retain from an older topology. */
  #storeTaskOffsets({ request, topology }: Heartbeat): void {
    const { groupId, memberId, taskOffsets, taskEndOffsets } = request;
    if (taskOffsets === null && taskEndOffsets === null) return;
    const isKnown = ({ subtopologyId }: TaskOffset): boolean => topology.subtopologies.has(subtopologyId);
    const previous = this.#transient.offsetsOf(groupId, memberId);
    this.#transient.of(groupId).offsetsByMember.set(memberId, {
      taskOffsets: taskOffsets?.filter(isKnown) ?? previous.taskOffsets,
      taskEndOffsets: taskEndOffsets?.filter(isKnown) ?? previous.taskEndOffsets,
    });
  }

  /** Gives the other instances of a starting application time to join, so that tasks are placed once. */
  #startInitialDelay(groupId: string, settings: GroupSettings): void {
    const delayMs = settings.get('streams.initial.rebalance.delay.ms');
    if (delayMs === 0) return;
    const { context, groups } = this.#state;
    const transient = this.#transient.of(groupId);
    transient.initialDelay ??= new CallbackTimer(() =>
      context.perform(() => {
        const group = groups.get(groupId);
        if (!(group instanceof StreamsGroup) || group.isEmpty) return EMPTY_RESULT;
        const draft = draftOf(group);
        this.assigner.assign(draft);
        return writeResult(draft.records, null);
      }),
    );
    context.schedule(transient.initialDelay, delayMs);
  }

  /** Updates the target assignment if it is stale. Returns a status if that has to wait. */
  #assignOrDelay(draft: Draft<StreamsGroup>): Status | null {
    const { group } = draft;
    const delayedBy = (cause: string): Status => ({
      statusCode: StatusCode.ASSIGNMENT_DELAYED,
      statusDetail: `Assignment delayed due to the configured ${cause}.`,
    });
    if (this.#transient.of(group.groupId).initialDelay?.scheduled === true)
      return delayedBy('initial rebalance delay');
    if (group.groupEpoch <= group.assignmentEpoch) return null;
    if (this.assigner.isDelayed(group)) return delayedBy('assignment interval');
    this.assigner.assign(draft);
    return null;
  }

  #reconcile({ draft, request, owned }: Heartbeat): StreamsMember | Rejection {
    const { groupId, memberId } = request;
    const member = draft.group.members.get(memberId) as StreamsMember;
    const next = reconcile(draft.group, member, owned);
    if (next === null) {
      return new Rejection(
        ErrorCode.FENCED_MEMBER_EPOCH,
        'The streams group member is in a unknown state. The member must abandon all its tasks and rejoin.',
      );
    }
    if (next === member) return member;
    draft.push(currentAssignmentRecord(groupId, next));
    this.scheduleRebalanceTimeout(groupId, next);
    return next;
  }

  #respond(heartbeat: Heartbeat, member: StreamsMember, delay: Status | null): StreamsHeartbeatResponse {
    const { request, owned, settings, before, draft } = heartbeat;
    const { groupId } = request;
    const transient = this.#transient.of(groupId);
    const haveTasksChanged = !sameTasks(before.assigned, member.assigned);
    // After an error a client reports its tasks. If they differ, it may have missed a response.
    const includesTasks =
      request.memberEpoch === 0 || haveTasksChanged || (owned !== null && !sameTasks(owned, member.assigned));
    const haveEndpointsChanged =
      !sameEndpoint(before.metadata, member.metadata) ||
      (haveTasksChanged && member.metadata.userEndpoint !== null);
    // A new group starts at endpoint epoch 0.
    if (haveEndpointsChanged && this.#state.groups.has(groupId)) transient.endpointEpoch++;
    const includesEndpoints =
      haveEndpointsChanged || request.endpointInformationEpoch !== transient.endpointEpoch;
    return {
      ...EMPTY_RESPONSE,
      ...(includesTasks ? taskListsOf(member.assigned) : null),
      memberId: member.memberId,
      memberEpoch: member.memberEpoch,
      heartbeatIntervalMs: settings.get('streams.heartbeat.interval.ms'),
      taskOffsetIntervalMs: settings.get('streams.task.offset.interval.ms'),
      acceptableRecoveryLag: settings.get('streams.acceptable.recovery.lag'),
      endpointInformationEpoch: transient.endpointEpoch,
      partitionsByUserEndpoint: includesEndpoints
        ? partitionsByEndpoint(draft.group, this.#state.metadata().topics)
        : null,
      status: [
        staleTopologyStatus(heartbeat, member),
        delay,
        heartbeat.configured.status,
        shutdownStatus(transient.shutdownRequestedBy),
        missingTagsStatus(heartbeat, member),
      ].filter((status) => status !== null),
    };
  }
}

function hasStopped({ members }: StreamsGroup): boolean {
  for (const { memberEpoch } of members.values()) if (memberEpoch !== LEAVE_GROUP_STATIC_EPOCH) return false;
  return true;
}

function staleTopologyStatus({ topology }: Heartbeat, { metadata }: StreamsMember): Status | null {
  if (metadata.topologyEpoch >= topology.epoch) return null;
  return {
    statusCode: StatusCode.STALE_TOPOLOGY,
    statusDetail: `The member's topology epoch ${metadata.topologyEpoch} is behind the group's topology epoch ${topology.epoch}.`,
  };
}

function shutdownStatus(requestedBy: string | null): Status | null {
  if (requestedBy === null) return null;
  return {
    statusCode: StatusCode.SHUTDOWN_APPLICATION,
    statusDetail: `Streams group member ${requestedBy} encountered a fatal error and requested a shutdown for the entire application.`,
  };
}

function missingTagsStatus({ client, settings }: Heartbeat, { metadata }: StreamsMember): Status | null {
  if (client.apiVersion < FIRST_VERSION_WITH_MISSING_CLIENT_TAGS) return null;
  const missing = settings
    .get('streams.rack.aware.assignment.tags')
    .filter((tag) => !metadata.clientTags.some(({ key }) => key === tag));
  if (missing.length === 0) return null;
  return {
    statusCode: StatusCode.MISSING_CLIENT_TAGS,
    statusDetail: `Missing required client tags for rack-aware standby assignment: [${missing.join(', ')}]. Configure them via 'client.tag.<tagKey>' in your Streams config.`,
  };
}
