/** Comparison cases for topics, records and groups. */
import { DELETE_RECORDS, DELETE_TOPICS, LIST_OFFSETS, METADATA } from '../../../src/client/apis.ts';
import { DELETE_GROUPS, OFFSET_COMMIT, OFFSET_DELETE } from '../../../src/client/group-apis.ts';
import {
  ALTER_REPLICA_LOG_DIRS,
  ELECT_LEADERS,
  DESCRIBE_LOG_DIRS,
  OFFSET_FOR_LEADER_EPOCH,
  TOPIC,
  type AdminCase,
  type Step,
  NO_ID,
  newTopic,
  createTopics,
  deleteTopics,
  createPartitions,
  describe,
  produce,
  batch,
  fetchRequest,
  fetchPartition,
  listOffsetsPartition,
  epochPartition,
  commitPartition,
} from './admin-requests.ts';

// Election types.
const PREFERRED = 0;
const UNCLEAN = 1;

/** Independent cases, which may run concurrently. */
export const TOPIC_CASES: Readonly<Record<string, AdminCase>> = {
  'CreateTopics: duplicate name': ({ a }) => [
    createTopics([newTopic(`${a}x`), newTopic(`${a}x`), newTopic(`${a}y`)]),
  ],
  'CreateTopics: the same name three times': ({ a }) => [
    createTopics([newTopic(`${a}x`), newTopic(`${a}x`), newTopic(`${a}x`)]),
  ],
  'CreateTopics: duplicate name of an existing topic': ({ a }) => [createTopics([newTopic(a), newTopic(a)])],
  'CreateTopics: an empty name': () => [createTopics([newTopic('')])],
  'CreateTopics: malformed names': () => [
    createTopics([newTopic('a b'), newTopic('..'), newTopic('x'.repeat(250))]),
  ],
  'CreateTopics: the metadata topic': () => [createTopics([newTopic('__cluster_metadata')])],
  'CreateTopics: duplicate config': ({ a }) => [
    createTopics([
      newTopic(`${a}x`, {
        configs: [
          { name: 'retention.ms', value: '1' },
          { name: 'retention.ms', value: '2' },
        ],
      }),
    ]),
    describe(TOPIC, `${a}x`, ['retention.ms']),
  ],
  'CreateTopics: a config without a value': ({ a }) => [
    createTopics([newTopic(`${a}x`, { configs: [{ name: 'retention.ms', value: null }] })]),
  ],
  'CreateTopics: an unknown config': ({ a }) => [
    createTopics([newTopic(`${a}x`, { configs: [{ name: 'no.such', value: '1' }] })]),
  ],
  'CreateTopics: internal.segment.bytes is returned when set': ({ a }) => [
    createTopics([newTopic(`${a}x`, { configs: [{ name: 'internal.segment.bytes', value: '4096' }] })]),
    describe(TOPIC, `${a}x`, ['internal.segment.bytes']),
  ],
  'CreateTopics: configs in the response': ({ a }) => [
    createTopics([
      newTopic(`${a}x`, {
        configs: [
          { name: 'cleanup.policy', value: 'compact' },
          { name: 'retention.ms', value: '007' },
        ],
      }),
    ]),
  ],
  'CreateTopics: a partition assigned twice': ({ a }) => [
    createTopics([
      newTopic(`${a}x`, {
        numPartitions: -1,
        replicationFactor: -1,
        assignments: [
          { partitionIndex: 0, brokerIds: [1] },
          { partitionIndex: 0, brokerIds: [1] },
        ],
      }),
    ]),
  ],
  'CreateTopics: duplicate broker in an assignment': ({ a }) => [
    createTopics([
      newTopic(`${a}x`, {
        numPartitions: -1,
        replicationFactor: -1,
        assignments: [{ partitionIndex: 0, brokerIds: [1, 1] }],
      }),
    ]),
  ],
  'DeleteTopics: duplicate name': ({ a, b }) => [
    deleteTopics([
      { name: a, topicId: NO_ID },
      { name: a, topicId: NO_ID },
      { name: b, topicId: NO_ID },
    ]),
  ],
  'DeleteTopics: the same name three times': ({ a }) => [
    deleteTopics([
      { name: a, topicId: NO_ID },
      { name: a, topicId: NO_ID },
      { name: a, topicId: NO_ID },
    ]),
  ],
  'DeleteTopics v5: duplicate name': ({ a, b }) => [
    [DELETE_TOPICS, 5, { topics: [], topicNames: [a, a, b], timeoutMs: 10_000 }],
  ],
  'DeleteTopics: duplicate ID': ({ a, b, idOf }) => [
    deleteTopics([
      { name: null, topicId: idOf(a) },
      { name: null, topicId: idOf(a) },
      { name: null, topicId: idOf(b) },
    ]),
  ],
  'DeleteTopics: the same topic by name and by ID': ({ a, b, idOf }) => [
    deleteTopics([
      { name: a, topicId: NO_ID },
      { name: null, topicId: idOf(a) },
      { name: b, topicId: NO_ID },
    ]),
  ],
  'DeleteTopics: twice by ID and once by name': ({ a, idOf }) => [
    deleteTopics([
      { name: null, topicId: idOf(a) },
      { name: null, topicId: idOf(a) },
      { name: a, topicId: NO_ID },
    ]),
  ],
  'DeleteTopics: twice by name and once by ID': ({ a, idOf }) => [
    deleteTopics([
      { name: a, topicId: NO_ID },
      { name: a, topicId: NO_ID },
      { name: null, topicId: idOf(a) },
    ]),
  ],
  'DeleteTopics: entries with both or neither of name and ID': ({ a, idOf }) => [
    deleteTopics([
      { name: a, topicId: idOf(a) },
      { name: null, topicId: NO_ID },
    ]),
  ],
  'DeleteTopics: unknown topics': () => [
    deleteTopics([
      { name: 'no-such', topicId: NO_ID },
      { name: null, topicId: 'BBBBBBBBBBBBBBBBBBBBBA' },
    ]),
  ],
  'DeleteTopics: duplicate unknown topic': () => [
    deleteTopics([
      { name: 'no-such', topicId: NO_ID },
      { name: 'no-such', topicId: NO_ID },
    ]),
  ],
  'DeleteTopics: malformed names': () => [
    deleteTopics([
      { name: 'a b', topicId: NO_ID },
      { name: '', topicId: NO_ID },
    ]),
  ],
  'CreatePartitions: duplicate topic': ({ a, b }) => [
    createPartitions([
      { name: a, count: 3, assignments: null },
      { name: a, count: 4, assignments: null },
      { name: b, count: 3, assignments: null },
    ]),
  ],
  'CreatePartitions: invalid counts': ({ a, b }) => [
    createPartitions([
      { name: a, count: 2, assignments: null },
      { name: b, count: -1, assignments: null },
      { name: '', count: 3, assignments: null },
    ]),
  ],
  'CreatePartitions: validate only': ({ a }) => [
    createPartitions([{ name: a, count: 3, assignments: null }], true),
  ],
  'ListOffsets: duplicate partition': ({ a }) => [
    [
      LIST_OFFSETS,
      10,
      {
        replicaId: -1,
        isolationLevel: 0,
        timeoutMs: 1_000,
        topics: [
          {
            name: a,
            partitions: [listOffsetsPartition(0), listOffsetsPartition(0), listOffsetsPartition(1)],
          },
        ],
      },
    ],
    [
      LIST_OFFSETS,
      10,
      {
        replicaId: -1,
        isolationLevel: 0,
        timeoutMs: 1_000,
        topics: [
          { name: a, partitions: [listOffsetsPartition(0)] },
          { name: a, partitions: [listOffsetsPartition(0), listOffsetsPartition(1)] },
        ],
      },
    ],
  ],
  'OffsetForLeaderEpoch: duplicate partition': ({ a }) => [
    [
      OFFSET_FOR_LEADER_EPOCH,
      4,
      {
        replicaId: -1,
        topics: [
          { topic: a, partitions: [epochPartition(0), epochPartition(0)] },
          { topic: a, partitions: [epochPartition(0)] },
        ],
      },
    ],
  ],
  'DeleteRecords: duplicate partition': ({ a }) => [
    [
      DELETE_RECORDS,
      2,
      {
        timeoutMs: 1_000,
        topics: [
          {
            name: a,
            partitions: [
              { partitionIndex: 0, offset: 0 },
              { partitionIndex: 0, offset: 5 },
            ],
          },
        ],
      },
    ],
    [
      DELETE_RECORDS,
      2,
      {
        timeoutMs: 1_000,
        topics: [
          { name: a, partitions: [{ partitionIndex: 0, offset: 5 }] },
          { name: a, partitions: [{ partitionIndex: 0, offset: 0 }] },
        ],
      },
    ],
  ],
  'AlterReplicaLogDirs: duplicate partition': ({ a, dir }) => [
    [
      ALTER_REPLICA_LOG_DIRS,
      2,
      {
        dirs: [
          {
            path: dir,
            topics: [
              { name: a, partitions: [0, 0] },
              { name: a, partitions: [0] },
            ],
          },
        ],
      },
    ],
    [
      ALTER_REPLICA_LOG_DIRS,
      2,
      {
        dirs: [
          { path: dir, topics: [{ name: a, partitions: [0] }] },
          { path: '/no/such', topics: [{ name: a, partitions: [0] }] },
        ],
      },
    ],
    [
      ALTER_REPLICA_LOG_DIRS,
      2,
      {
        dirs: [
          { path: '/no/such', topics: [{ name: a, partitions: [0] }] },
          { path: dir, topics: [{ name: a, partitions: [0] }] },
        ],
      },
    ],
  ],
  'DescribeLogDirs: duplicate partition': ({ a }) => [
    [
      DESCRIBE_LOG_DIRS,
      4,
      {
        topics: [
          { topic: a, partitions: [0, 0] },
          { topic: a, partitions: [0] },
        ],
      },
    ],
  ],
  'Produce: one partition twice': ({ a }) => [
    produce([{ name: a, partitionData: [batch(0, 1), batch(0, 2)] }]),
    produce([
      { name: a, partitionData: [batch(1, 1)] },
      { name: a, partitionData: [batch(1, 2)] },
    ]),
    [
      LIST_OFFSETS,
      10,
      {
        replicaId: -1,
        isolationLevel: 0,
        timeoutMs: 1_000,
        topics: [{ name: a, partitions: [listOffsetsPartition(0), listOffsetsPartition(1)] }],
      },
    ],
  ],
  'Fetch: one partition twice': ({ a, idOf }) => [
    produce([{ name: a, partitionData: [batch(0, 3)] }]),
    fetchRequest([{ topicId: idOf(a), partitions: [fetchPartition(0, 0), fetchPartition(0, 99)] }]),
    fetchRequest([{ topicId: idOf(a), partitions: [fetchPartition(0, 99), fetchPartition(0, 0)] }]),
    fetchRequest([
      { topicId: idOf(a), partitions: [fetchPartition(0, 99)] },
      { topicId: idOf(a), partitions: [fetchPartition(0, 0)] },
    ]),
  ],
  'ElectLeaders: preferred election that is not needed, unknown partitions': ({ a }) => [
    elect(PREFERRED, { [a]: [0, 1, 7], [`${a}x`]: [0] }),
    elect(PREFERRED, { [a]: [0, 0] }),
    elect(PREFERRED, { [a]: [] }),
    elect(PREFERRED, {}),
  ],
  'ElectLeaders: unclean election that is not needed, unknown partitions': ({ a }) => [
    elect(UNCLEAN, { [a]: [0, 1, 7], [`${a}x`]: [0] }),
    elect(UNCLEAN, { [a]: [0, 0] }),
  ],
  'ElectLeaders: an unknown type': ({ a }) => [elect(2, { [a]: [0] }), elect(-1, { [a]: [0] })],
  'ElectLeaders: older versions': ({ a }) => [
    elect(PREFERRED, { [a]: [0, 7] }, 0),
    elect(PREFERRED, { [a]: [0, 7] }, 1),
    elect(UNCLEAN, { [a]: [0, 7] }, 1),
    elect(5, { [a]: [0, 7] }, 1),
  ],
  'Metadata: duplicate topic': ({ a }) => [
    [METADATA, 4, { topics: [{ name: a }, { name: a }], allowAutoTopicCreation: false }],
  ],
  'OffsetCommit, OffsetDelete and DeleteGroups: duplicate entries': ({ a, b }) => [
    [
      OFFSET_COMMIT,
      8,
      {
        groupId: a,
        generationIdOrMemberEpoch: -1,
        memberId: '',
        groupInstanceId: null,
        topics: [
          { name: a, partitions: [commitPartition(0, 1), commitPartition(0, 2)] },
          { name: b, partitions: [commitPartition(0, 3)] },
        ],
      },
    ],
    [
      OFFSET_DELETE,
      0,
      { groupId: a, topics: [{ name: a, partitions: [{ partitionIndex: 0 }, { partitionIndex: 0 }] }] },
    ],
    [
      OFFSET_DELETE,
      0,
      {
        groupId: a,
        topics: [
          { name: b, partitions: [{ partitionIndex: 0 }] },
          { name: b, partitions: [{ partitionIndex: 0 }, { partitionIndex: 9 }] },
        ],
      },
    ],
    [DELETE_GROUPS, 2, { groupsNames: [a, a, 'no-such', 'no-such'] }],
  ],
};

function elect(
  electionType: number,
  partitionsByTopic: Readonly<Record<string, number[]>>,
  version = 2,
): Step {
  const topicPartitions = Object.entries(partitionsByTopic).map(([topic, partitions]) => ({
    topic,
    partitions,
  }));
  const type = version === 0 ? {} : { electionType };
  return [ELECT_LEADERS, version, { ...type, topicPartitions, timeoutMs: 5_000 }];
}
