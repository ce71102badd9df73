/** Creates groups of every type, with members that hold an assignment but consume nothing. */
import assert from 'node:assert/strict';
import { GroupAdmin } from '../../../src/client/admin/group-admin.ts';
import { defineCall } from '../../../src/client/apis.ts';
import type { Call } from '../../../src/client/call.ts';
import { type ClientOptions, Cluster } from '../../../src/client/cluster.ts';
import { encodeAssignment, encodeSubscription } from '../../../src/client/consumer-protocol.ts';
import { CoordinatorClient, primaryErrorCode } from '../../../src/client/coordinator-client.ts';
import { JOIN_GROUP, LEAVE_GROUP, OFFSET_COMMIT, SYNC_GROUP } from '../../../src/client/group-apis.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../../src/client/share-apis.ts';
import { ErrorCode } from '../../../src/base/errors.ts';
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../src/protocol/messages/consumer-group-heartbeat.ts';
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../../src/protocol/messages/streams-group-heartbeat.ts';
import { realPorts } from '../clients/real-ports.ts';
import { eventually, retryUntilPasses } from '../wait.ts';

const CONSUMER_HEARTBEAT = defineCall(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse);
const STREAMS_HEARTBEAT = defineCall(StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse);
const WAIT = { timeoutMs: 15_000 };
const CLASSIC_SESSION_TIMEOUT_MS = 600_000;
const HEARTBEAT_INTERVAL_MS = 5_000;
const LEAVE_EPOCH = -1;

/** Makes the member leave its group. */
export type Leave = () => Promise<void>;

interface HeartbeatResult {
  readonly memberEpoch: number;
  readonly isAssigned: boolean;
}

export class GroupMembers {
  readonly admin: GroupAdmin;
  readonly #ports = realPorts();
  readonly #coordinators: CoordinatorClient;
  readonly #timers = new Set<NodeJS.Timeout>();

  constructor(bootstrap: string, security?: ClientOptions['security']) {
    const options = { bootstrap: bootstrap.split(','), clientId: 'member', ...(security && { security }) };
    this.admin = new GroupAdmin(this.#ports.ports, options);
    this.#coordinators = new CoordinatorClient(new Cluster(this.#ports.ports, options), 60_000);
  }

  /** Commits one offset for each partition, retrying until the coordinator knows the topic. */
  commit(groupId: string, topic: string, offsets: readonly number[], isShare = false): Promise<void> {
    const entries = offsets.map((offset, partition) => ({ topic, partition, offset }));
    return retryUntilPasses(async () => {
      const results = await (isShare
        ? this.admin.shareOffsets.alter(groupId, entries)
        : this.admin.commitOffsets(groupId, entries));
      for (const { error } of results) assert.ifError(error);
    });
  }

  /** Commits an offset for partition 0 on behalf of the member from `joinConsumer`. */
  async commitAsMember(groupId: string, topic: string, committedOffset: number): Promise<void> {
    const { memberId, epoch } = (await this.admin.describeGroups([groupId]))[0]?.members[0] ?? assert.fail();
    const topics = [
      { name: topic, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] },
    ];
    const response = await this.#coordinators.send(groupId, {
      call: OFFSET_COMMIT,
      buildRequest: () => ({ groupId, memberId, generationIdOrMemberEpoch: epoch ?? -1, topics }),
      errorCodeOf: (each) => primaryErrorCode(each.topics),
      maxVersion: 9,
    });
    assert.equal(primaryErrorCode(response.topics), ErrorCode.NONE);
  }

  joinClassicConsumer(groupId: string, topic: string, partitions: readonly number[]): Promise<Leave> {
    const assignment = encodeAssignment(partitions.map((partition) => ({ topic, partition })));
    return this.joinClassic(groupId, 'consumer', encodeSubscription([topic]), assignment);
  }

  async joinClassic(
    groupId: string,
    protocolType: string,
    metadata: Buffer,
    assignment: Buffer,
  ): Promise<Leave> {
    const request = {
      groupId,
      protocolType,
      protocols: [{ name: 'range', metadata }],
      sessionTimeoutMs: CLASSIC_SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: CLASSIC_SESSION_TIMEOUT_MS,
    };
    const { memberId } = await this.#send(
      JOIN_GROUP,
      { ...request, memberId: '' },
      ErrorCode.MEMBER_ID_REQUIRED,
    );
    const { generationId } = await this.#send(JOIN_GROUP, { ...request, memberId });
    const assignments = [{ memberId, assignment }];
    await this.#send(SYNC_GROUP, {
      groupId,
      memberId,
      generationId,
      protocolType,
      protocolName: 'range',
      assignments,
    });
    return async () => {
      await this.#send(LEAVE_GROUP, { groupId, memberId: '', members: [{ memberId }] });
    };
  }

  joinConsumer(groupId: string, topic: string): Promise<Leave> {
    const join = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: [topic], topicPartitions: [] };
    return this.#heartbeatUntilAssigned(async (memberEpoch) => {
      const request = { groupId, memberId: 'consumer-member', memberEpoch, ...(memberEpoch === 0 && join) };
      const response = await this.#send(CONSUMER_HEARTBEAT, request);
      return { ...response, isAssigned: (response.assignment?.topicPartitions.length ?? 0) > 0 };
    });
  }

  joinShare(groupId: string, topic: string): Promise<Leave> {
    return this.#heartbeatUntilAssigned(async (memberEpoch) => {
      const subscribedTopicNames = memberEpoch === 0 ? [topic] : null;
      const request = { groupId, memberId: 'share-member', memberEpoch, subscribedTopicNames };
      const response = await this.#send(SHARE_GROUP_HEARTBEAT, request);
      return { ...response, isAssigned: (response.assignment?.topicPartitions.length ?? 0) > 0 };
    });
  }

  joinStreams(groupId: string, topic: string): Promise<Leave> {
    const subtopology = {
      subtopologyId: '0',
      sourceTopics: [topic],
      sourceTopicRegex: [],
      stateChangelogTopics: [],
      repartitionSinkTopics: [],
      repartitionSourceTopics: [],
      copartitionGroups: [],
    };
    const join = {
      rebalanceTimeoutMs: 60_000,
      processId: 'process-1',
      activeTasks: [],
      standbyTasks: [],
      warmupTasks: [],
      topology: { epoch: 0, subtopologies: [subtopology] },
    };
    return this.#heartbeatUntilAssigned(async (memberEpoch) => {
      const identity = { groupId, memberId: 'streams-member', memberEpoch, endpointInformationEpoch: 0 };
      const response = await this.#send(STREAMS_HEARTBEAT, { ...identity, ...(memberEpoch === 0 && join) });
      return { ...response, isAssigned: (response.activeTasks?.length ?? 0) > 0 };
    });
  }

  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.admin.close();
    this.#coordinators.cluster.close();
    await this.#ports.close();
  }

  async #heartbeatUntilAssigned(send: (memberEpoch: number) => Promise<HeartbeatResult>): Promise<Leave> {
    let epoch = 0;
    const heartbeat = async (): Promise<boolean> => {
      const { memberEpoch, isAssigned } = await send(epoch);
      epoch = memberEpoch;
      return isAssigned;
    };
    await eventually('the member has an assignment', heartbeat, WAIT);
    // A heartbeat in flight fails when the member leaves or the client closes.
    const timer = setInterval(() => void heartbeat().catch(() => undefined), HEARTBEAT_INTERVAL_MS);
    this.#timers.add(timer);
    return async () => {
      clearInterval(timer);
      await send(LEAVE_EPOCH);
    };
  }

  async #send<
    Request extends { readonly groupId: string },
    Response extends { readonly errorCode: ErrorCode },
  >(
    call: Call<Request, Response>,
    request: NoInfer<Request>,
    expected: ErrorCode = ErrorCode.NONE,
  ): Promise<Response> {
    const errorCodeOf = ({ errorCode }: Response): ErrorCode => errorCode;
    const response = await this.#coordinators.send(request.groupId, {
      call,
      buildRequest: () => request,
      errorCodeOf,
    });
    assert.equal(response.errorCode, expected, `${call.name} for ${request.groupId}`);
    return response;
  }
}
