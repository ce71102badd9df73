/** The `ACL_CASES` for share groups and streams groups. */
import { ApiKey } from '../../../src/protocol/api-keys.ts';

type Names = { readonly topic: string; readonly topicId: string; readonly group: string };
type Case = (names: Names) => readonly [apiKey: number, version: number, body: Record<string, unknown>];

/** These members never join, so that the responses do not depend on timing. */
const MEMBER = { memberId: 'm', memberEpoch: 1 };

function stateCase(apiKey: number, fields: object): Case {
  return ({ group: groupId, topicId }) => [
    apiKey,
    0,
    { groupId, topics: [{ topicId, partitions: [{ partition: -1, ...fields }] }] },
  ];
}

export const MODERN_GROUP_CASES: Readonly<Record<string, Case>> = {
  ShareGroupHeartbeat: ({ group: groupId, topic }) => [
    ApiKey.SHARE_GROUP_HEARTBEAT,
    1,
    { groupId, ...MEMBER, subscribedTopicNames: [topic] },
  ],
  ShareGroupDescribe: ({ group }) => [
    ApiKey.SHARE_GROUP_DESCRIBE,
    1,
    { groupIds: [group], includeAuthorizedOperations: true },
  ],
  ShareFetch: ({ group: groupId }) => [
    ApiKey.SHARE_FETCH,
    2,
    {
      groupId,
      memberId: 'm',
      shareSessionEpoch: 1,
      maxWaitMs: 0,
      minBytes: 0,
      maxRecords: 1,
      batchSize: 1,
      topics: [],
      forgottenTopicsData: [],
    },
  ],
  ShareAcknowledge: ({ group: groupId }) => [
    ApiKey.SHARE_ACKNOWLEDGE,
    2,
    { groupId, memberId: 'm', shareSessionEpoch: 1, topics: [] },
  ],
  DescribeShareGroupOffsets: ({ group: groupId }) => [
    ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS,
    1,
    { groups: [{ groupId, topics: null }] },
  ],
  AlterShareGroupOffsets: ({ group: groupId }) => [
    ApiKey.ALTER_SHARE_GROUP_OFFSETS,
    0,
    { groupId, topics: [] },
  ],
  DeleteShareGroupOffsets: ({ group: groupId, topic: topicName }) => [
    ApiKey.DELETE_SHARE_GROUP_OFFSETS,
    0,
    { groupId, topics: [{ topicName }] },
  ],
  InitializeShareGroupState: stateCase(ApiKey.INITIALIZE_SHARE_GROUP_STATE, {
    stateEpoch: 0,
    startOffset: 0,
  }),
  ReadShareGroupState: stateCase(ApiKey.READ_SHARE_GROUP_STATE, { leaderEpoch: 0 }),
  WriteShareGroupState: stateCase(ApiKey.WRITE_SHARE_GROUP_STATE, {
    stateEpoch: 0,
    leaderEpoch: 0,
    startOffset: 0,
    stateBatches: [],
  }),
  DeleteShareGroupState: stateCase(ApiKey.DELETE_SHARE_GROUP_STATE, {}),
  ReadShareGroupStateSummary: stateCase(ApiKey.READ_SHARE_GROUP_STATE_SUMMARY, { leaderEpoch: 0 }),
  StreamsGroupHeartbeat: ({ group: groupId }) => [
    ApiKey.STREAMS_GROUP_HEARTBEAT,
    1,
    { groupId, ...MEMBER, endpointInformationEpoch: 0 },
  ],
  StreamsGroupDescribe: ({ group }) => [
    ApiKey.STREAMS_GROUP_DESCRIBE,
    1,
    { groupIds: [group], includeAuthorizedOperations: true },
  ],
  StreamsGroupTopologyDescriptionUpdate: ({ group: groupId }) => [
    ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE,
    0,
    {
      groupId,
      memberId: 'm',
      topologyEpoch: 0,
      topologyDescription: { subtopologies: [], globalStores: [] },
    },
  ],
};
