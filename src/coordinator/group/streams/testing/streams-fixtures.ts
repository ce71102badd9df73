import type { StreamsGroupHeartbeatRequest } from '../../../../protocol/messages/streams-group-heartbeat.ts';
import type { StreamsHeartbeatResponse } from '../requests/streams-heartbeat.ts';
import { NO_TASKS, taskListsOf, type Tasks, tasksFrom } from '../tasks.ts';
import type { InternalTopic, Subtopology } from '../topology/topology.ts';

export type HeartbeatFields = Partial<StreamsGroupHeartbeatRequest>;
export type TopologyFields = NonNullable<StreamsGroupHeartbeatRequest['topology']>;

export function internalTopic(name: string, fields: Partial<InternalTopic> = {}): InternalTopic {
  return { name, partitions: 0, replicationFactor: 0, topicConfigs: [], ...fields };
}

/** Builds a topology whose subtopology ids are their positions. */
export function topologyOf(...subtopologies: Partial<Subtopology>[]): TopologyFields {
  return {
    epoch: 0,
    subtopologies: subtopologies.map((fields, i) => ({
      subtopologyId: String(i),
      sourceTopics: [],
      sourceTopicRegex: [],
      stateChangelogTopics: [],
      repartitionSinkTopics: [],
      repartitionSourceTopics: [],
      copartitionGroups: [],
      ...fields,
    })),
  };
}

/** A stateless subtopology that repartitions `input`, and a stateful one that aggregates the result. */
export function countingTopology(repartition = 'repartition', changelog = 'changelog'): TopologyFields {
  const topicConfigs = [{ key: 'cleanup.policy', value: 'compact' }];
  return topologyOf(
    { sourceTopics: ['input'], repartitionSinkTopics: [repartition] },
    {
      repartitionSourceTopics: [internalTopic(repartition)],
      stateChangelogTopics: [internalTopic(changelog, { topicConfigs })],
    },
  );
}

/** The client side of the protocol. It adopts each assignment that it receives immediately. */
export class StreamThread {
  readonly groupId: string;
  readonly memberId: string;
  /** Sent when joining. */
  readonly identity: HeartbeatFields;
  memberEpoch = 0;
  endpointEpoch = 0;
  owned: Tasks = NO_TASKS;

  constructor(groupId: string, memberId: string, identity: HeartbeatFields = {}) {
    this.groupId = groupId;
    this.memberId = memberId;
    this.identity = identity;
  }

  /** Returns the next heartbeat, which joins the group if the member epoch is 0. */
  request(fields: HeartbeatFields = {}): StreamsGroupHeartbeatRequest {
    const { groupId, memberId } = this;
    const memberEpoch = fields.memberEpoch ?? this.memberEpoch;
    const join = {
      ...taskListsOf(NO_TASKS),
      rebalanceTimeoutMs: 300_000,
      topology: countingTopology(),
      processId: `process ${memberId}`,
      clientTags: [],
      ...this.identity,
    };
    return {
      groupId,
      memberId,
      memberEpoch,
      endpointInformationEpoch: this.endpointEpoch,
      instanceId: this.identity.instanceId ?? null,
      rackId: null,
      rebalanceTimeoutMs: -1,
      topology: null,
      processId: null,
      userEndpoint: null,
      clientTags: null,
      taskOffsets: null,
      taskEndOffsets: null,
      shutdownApplication: false,
      ...taskListsOf(this.owned),
      ...(memberEpoch === 0 ? join : null),
      ...fields,
    };
  }

  /** Applies a successful response. */
  accept(response: Omit<StreamsHeartbeatResponse, 'status'>): void {
    if (response.memberEpoch < 0) return this.reset();
    this.memberEpoch = response.memberEpoch;
    this.endpointEpoch = response.endpointInformationEpoch;
    const { activeTasks, standbyTasks, warmupTasks } = response;
    if (activeTasks && standbyTasks && warmupTasks)
      this.owned = tasksFrom({ activeTasks, standbyTasks, warmupTasks });
  }

  /** Drops all tasks, as a member does when it leaves or is fenced. */
  reset(): void {
    this.memberEpoch = 0;
    this.owned = NO_TASKS;
  }
}
