// Wire-level tests of KIP-848 consumer groups: their two APIs, and how the other group APIs treat them.
import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
} from '../../src/protocol/messages/consumer-group-describe.ts';
import { CreateTopicsRequest, CreateTopicsResponse } from '../../src/protocol/messages/create-topics.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../src/protocol/messages/delete-groups.ts';
import {
  DescribeGroupsRequest,
  DescribeGroupsResponse,
} from '../../src/protocol/messages/describe-groups.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../src/protocol/messages/incremental-alter-configs.ts';
import { JoinGroupRequest, JoinGroupResponse } from '../../src/protocol/messages/join-group.ts';
import { ListGroupsRequest, ListGroupsResponse } from '../../src/protocol/messages/list-groups.ts';
import { SyncGroupRequest, SyncGroupResponse } from '../../src/protocol/messages/sync-group.ts';
import {
  ConsumerGroupHeartbeat as HEARTBEAT,
  FindCoordinator as FIND,
  OffsetCommit as COMMIT,
  OffsetFetch as FETCH,
} from './helpers/apis.ts';
import { KeyType } from './helpers/protocol-constants.ts';
import type { TestClient } from './helpers/test-client.ts';
import { type TestEnv, testInEnvs } from './helpers/test-env.ts';

const CREATE_TOPICS = { request: CreateTopicsRequest, response: CreateTopicsResponse };
const DESCRIBE = { request: ConsumerGroupDescribeRequest, response: ConsumerGroupDescribeResponse };
const DESCRIBE_CLASSIC = { request: DescribeGroupsRequest, response: DescribeGroupsResponse };
const JOIN = { request: JoinGroupRequest, response: JoinGroupResponse };
const SYNC = { request: SyncGroupRequest, response: SyncGroupResponse };
const LIST = { request: ListGroupsRequest, response: ListGroupsResponse };
const DELETE = { request: DeleteGroupsRequest, response: DeleteGroupsResponse };
const ALTER = { request: IncrementalAlterConfigsRequest, response: IncrementalAlterConfigsResponse };

const GROUP_RESOURCE = 32;
const SETTINGS = { 'offsets.topic.num.partitions': '4', 'group.initial.rebalance.delay.ms': '0' };

async function createTopic(env: TestEnv, client: TestClient, name: string): Promise<string> {
  const topics = [{ name, numPartitions: 4, replicationFactor: 1, assignments: [], configs: [] }];
  const created = await env.wait(
    client.call(CREATE_TOPICS, 7, { topics, timeoutMs: 10_000, validateOnly: false }),
  );
  return created.topics[0]?.topicId ?? '';
}

async function start(env: TestEnv) {
  const broker = await env.start(SETTINGS);
  const client = await env.connect(broker);
  const topicId = await createTopic(env, client, 't');
  await env.wait(client.call(FIND, 4, { keyType: KeyType.GROUP, coordinatorKeys: ['g'] }));
  return { broker, client, topicId };
}

function join(client: TestClient, memberId: string, apiVersion = 1, fields: object = {}) {
  return client.call(HEARTBEAT, apiVersion, {
    groupId: 'g',
    memberId,
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: ['t'],
    topicPartitions: [],
    ...fields,
  });
}

/** Sends a heartbeat. A `memberEpoch` of -1 leaves the group. */
function heartbeat(client: TestClient, memberId: string, memberEpoch: number, fields: object = {}) {
  return client.call(HEARTBEAT, 1, { groupId: 'g', memberId, memberEpoch, ...fields });
}

testInEnvs(
  'members join, receive assignments, commit with their epoch, and survive a restart',
  async (env) => {
    const { broker, client, topicId } = await start(env);
    const joined = await env.wait(join(client, 'a'));
    assert.equal(joined.errorCode, ErrorCode.NONE);
    assert.equal(joined.memberEpoch, 1);
    assert.deepEqual(joined.assignment?.topicPartitions, [{ topicId, partitions: [0, 1, 2, 3] }]);
    const withoutId = await env.wait(join(client, '', 0, { rackId: 'r' }));
    assert.match(
      withoutId.memberId ?? '',
      /^[A-Za-z0-9_-]{22}$/,
      'the coordinator generates a missing member ID',
    );
    const leaveResponse = await env.wait(heartbeat(client, withoutId.memberId ?? '', -1));
    assert.equal(leaveResponse.memberEpoch, -1);
    const topics = [
      {
        topicId,
        partitions: [
          { partitionIndex: 0, committedOffset: 7, committedLeaderEpoch: -1, committedMetadata: '' },
        ],
      },
    ];
    const response = await env.wait(
      heartbeat(client, 'a', 1, { topicPartitions: [{ topicId, partitions: [0, 1, 2, 3] }] }),
    );
    const commit = (epoch: number) =>
      client.call(COMMIT, 10, { groupId: 'g', memberId: 'a', generationIdOrMemberEpoch: epoch, topics });
    const stale = await env.wait(commit(99));
    assert.equal(stale.topics[0]?.partitions[0]?.errorCode, ErrorCode.STALE_MEMBER_EPOCH);
    const committed = await env.wait(commit(response.memberEpoch));
    assert.equal(committed.topics[0]?.partitions[0]?.errorCode, ErrorCode.NONE);
    await env.wait(broker.close());

    const restarted = await env.start(SETTINGS);
    const other = await env.connect(restarted);
    let resumed = await env.wait(heartbeat(other, 'a', response.memberEpoch));
    while (resumed.errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) {
      await env.advance(10);
      resumed = await env.wait(heartbeat(other, 'a', response.memberEpoch));
    }
    assert.equal(resumed.errorCode, ErrorCode.NONE);
    const fetched = await env.wait(
      other.call(FETCH, 9, {
        groups: [{ groupId: 'g', memberId: 'a', memberEpoch: resumed.memberEpoch, topics: null }],
      }),
    );
    assert.equal(fetched.groups[0]?.topics[0]?.partitions[0]?.committedOffset, 7);
    const fenced = await env.wait(
      other.call(FETCH, 9, { groups: [{ groupId: 'g', memberId: 'a', memberEpoch: 99, topics: null }] }),
    );
    assert.equal(fenced.groups[0]?.errorCode, ErrorCode.STALE_MEMBER_EPOCH);
  },
);

testInEnvs(
  'a consumer group can be listed, described and deleted, and is not reported as a classic group',
  async (env) => {
    const { client } = await start(env);
    await env.wait(join(client, 'a', 1, { instanceId: 'i', subscribedTopicRegex: 't.*' }));
    await env.advance(50);
    const { groups } = await env.wait(
      client.call(DESCRIBE, 1, { groupIds: ['g', 'nobody', ''], includeAuthorizedOperations: false }),
    );
    assert.deepEqual(
      groups.map(({ groupId, errorCode }) => [groupId, errorCode]),
      [
        ['g', ErrorCode.NONE],
        ['nobody', ErrorCode.GROUP_ID_NOT_FOUND],
        ['', ErrorCode.INVALID_GROUP_ID],
      ],
    );
    const [member] = groups[0]?.members ?? [];
    assert.equal(member?.instanceId, 'i');
    assert.equal(member?.subscribedTopicRegex, 't.*');
    // Member type 1 is a member that uses the consumer protocol.
    assert.equal(member?.memberType, 1);
    assert.deepEqual(member?.assignment.topicPartitions[0]?.partitions, [0, 1, 2, 3]);
    const listed = await env.wait(client.call(LIST, 5, { typesFilter: ['consumer'] }));
    assert.deepEqual(
      listed.groups.map(({ groupId, groupType, protocolType }) => [groupId, groupType, protocolType]),
      [['g', 'consumer', 'consumer']],
    );
    const classic = await env.wait(client.call(DESCRIBE_CLASSIC, 6, { groups: ['g'] }));
    assert.equal(classic.groups[0]?.errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
    assert.equal(classic.groups[0]?.errorMessage, 'Group g is not a classic group.');
    const rejected = await env.wait(client.call(DELETE, 2, { groupsNames: ['g'] }));
    assert.equal(rejected.results[0]?.errorCode, ErrorCode.NON_EMPTY_GROUP);
    await env.wait(heartbeat(client, 'a', -1, { instanceId: 'i' }));
    const deleted = await env.wait(client.call(DELETE, 2, { groupsNames: ['g'] }));
    assert.equal(deleted.results[0]?.errorCode, ErrorCode.NONE);
  },
);

testInEnvs(
  'upgrading a classic group to the consumer protocol fails if its assignment has user data or is malformed',
  async (env) => {
    const { client } = await start(env);
    // A version 1 ConsumerProtocolSubscription to topic `t`.
    const metadata = Buffer.from('0001000000010001740000000000000000', 'hex');
    const joinClassic = (memberId: string) =>
      client.call(JOIN, 9, {
        groupId: 'g',
        sessionTimeoutMs: 10_000,
        rebalanceTimeoutMs: 20_000,
        memberId,
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata }],
      });
    const { memberId } = await env.wait(joinClassic(''));
    // The first assignment has partition t-0 and the user data "abc". The second is truncated.
    for (const [assignment, reason] of [
      [
        '0000000000010001740000000100000000' + '00000003616263',
        'an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before re-attempting the upgrade.',
      ],
      ['0000000000010001', 'the embedded consumer protocol is malformed.'],
    ] as const) {
      const { generationId } = await env.wait(joinClassic(memberId));
      const assignments = [{ memberId, assignment: Buffer.from(assignment, 'hex') }];
      const synced = await env.wait(
        client.call(SYNC, 3, { groupId: 'g', generationId, memberId, assignments }),
      );
      assert.equal(synced.errorCode, ErrorCode.NONE);
      const rejected = await env.wait(join(client, 'modern'));
      assert.equal(rejected.errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
      assert.equal(
        rejected.errorMessage,
        `Cannot upgrade classic group g to consumer group because ${reason}`,
      );
    }
  },
);

testInEnvs('group configs override the heartbeat interval and session timeout', async (env) => {
  const { client } = await start(env);
  const joined = await env.wait(join(client, 'a'));
  assert.equal(joined.heartbeatIntervalMs, 5_000);
  const configs = [
    { name: 'consumer.heartbeat.interval.ms', configOperation: ConfigOperationType.SET, value: '7000' },
    { name: 'consumer.session.timeout.ms', configOperation: ConfigOperationType.SET, value: '50000' },
  ];
  const altered = await env.wait(
    client.call(ALTER, 1, {
      resources: [{ resourceType: GROUP_RESOURCE, resourceName: 'g', configs }],
      validateOnly: false,
    }),
  );
  assert.equal(altered.responses[0]?.errorCode, ErrorCode.NONE, altered.responses[0]?.errorMessage ?? '');
  await env.advance(50);
  const response = await env.wait(heartbeat(client, 'a', 1));
  assert.equal(response.heartbeatIntervalMs, 7_000);
  // The rest waits for the session timeout, which takes too long in real time.
  if (env.name !== 'virtual') return;
  // Longer than the default session timeout of 45 s, but within the group's 50 s.
  await env.advance(47_000);
  assert.equal((await env.wait(heartbeat(client, 'a', 1))).errorCode, ErrorCode.NONE);
  await env.advance(51_000);
  assert.equal((await env.wait(heartbeat(client, 'a', 1))).errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
});

testInEnvs('a newly created topic is assigned on the next heartbeat', async (env) => {
  const { client, topicId } = await start(env);
  await env.wait(join(client, 'a', 1, { subscribedTopicNames: ['t', 'u'] }));
  const other = await createTopic(env, client, 'u');
  await env.advance(50);
  const response = await env.wait(heartbeat(client, 'a', 1));
  assert.equal(response.memberEpoch, 2);
  const topics = new Map(
    response.assignment?.topicPartitions.map((topic) => [topic.topicId, topic.partitions.length]),
  );
  assert.deepEqual([topics.get(topicId), topics.get(other)], [4, 4]);
});

testInEnvs(
  'a new topic that matches a regex subscription is assigned within 30 seconds',
  async (env) => {
    const { client, topicId } = await start(env);
    const fields = { subscribedTopicNames: [], subscribedTopicRegex: 't.*' };
    let epoch = (await env.wait(join(client, 'a', 1, fields))).memberEpoch;
    const assignedTopicIds = new Set<string>();
    /** Heartbeats every five seconds until the member is assigned `count` topics, for at most 30 seconds. */
    const heartbeatUntilAssigned = async (count: number): Promise<void> => {
      for (let i = 0; i < 6 && assignedTopicIds.size < count; i++) {
        await env.advance(5_000);
        const response = await env.wait(heartbeat(client, 'a', epoch));
        assert.equal(response.errorCode, ErrorCode.NONE);
        epoch = response.memberEpoch;
        for (const topic of response.assignment?.topicPartitions ?? []) assignedTopicIds.add(topic.topicId);
      }
    };
    await heartbeatUntilAssigned(1);
    assert.deepEqual([...assignedTopicIds], [topicId]);
    const newTopicId = await createTopic(env, client, 'tt');
    await heartbeatUntilAssigned(2);
    assert.deepEqual([...assignedTopicIds], [topicId, newTopicId]);
  },
  ['virtual'],
);

testInEnvs(
  'the consumer protocol is rejected if group.coordinator.rebalance.protocols omits it',
  async (env) => {
    const broker = await env.start({ 'group.coordinator.rebalance.protocols': 'classic' });
    const client = await env.connect(broker);
    assert.equal((await env.wait(join(client, 'a'))).errorCode, ErrorCode.UNSUPPORTED_VERSION);
    const described = await env.wait(
      client.call(DESCRIBE, 1, { groupIds: ['g'], includeAuthorizedOperations: false }),
    );
    assert.equal(described.groups[0]?.errorCode, ErrorCode.UNSUPPORTED_VERSION);
  },
);

testInEnvs('invalid heartbeats are rejected with specific errors', async (env) => {
  const { client } = await start(env);
  const rejected = await env.wait(join(client, 'a', 1, { rebalanceTimeoutMs: -1 }));
  assert.equal(rejected.errorCode, ErrorCode.INVALID_REQUEST);
  assert.match(rejected.errorMessage ?? '', /RebalanceTimeoutMs/);
  const pattern = await env.wait(join(client, 'a', 1, { subscribedTopicRegex: '(' }));
  assert.equal(pattern.errorCode, ErrorCode.INVALID_REGULAR_EXPRESSION);
  const assignor = await env.wait(join(client, 'a', 1, { serverAssignor: 'mine' }));
  assert.equal(assignor.errorCode, ErrorCode.UNSUPPORTED_ASSIGNOR);
  assert.equal((await env.wait(heartbeat(client, 'a', 3))).errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
});
