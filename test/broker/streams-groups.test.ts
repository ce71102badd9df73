// Streams groups in virtual time. The coordinator is not the controller, so topic creation is forwarded.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { StatusCode } from '../../src/coordinator/group/streams/status.ts';
import {
  countingTopology,
  type HeartbeatFields,
  internalTopic,
  StreamThread,
  topologyOf,
} from '../../src/coordinator/group/streams/testing/streams-fixtures.ts';
import { PatternType } from '../../src/metadata/acls/acl-index.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import type { StreamsGroupDescribeResponse } from '../../src/protocol/messages/streams-group-describe.ts';
import type { StreamsGroupHeartbeatResponse } from '../../src/protocol/messages/streams-group-heartbeat.ts';
import { AclOperation, ResourceType } from '../../src/security/authorizer.ts';
import { ClusterFixture } from '../requests/cluster-fixture.ts';
import { errorsIn, fill, type Values } from '../requests/schema-values.ts';
import { apiByName, BROKER_NODE, AclCluster } from '../requests/acl-cluster.ts';
import { PermissionType, UpgradeType } from './helpers/protocol-constants.ts';
import type { TestClient } from './helpers/test-client.ts';

const PROPAGATION_MS = 1_000;
const BACKOFF_MS = 10_000;

/** Sends the requests of group `g` over one connection. */
class Application {
  readonly fixture: ClusterFixture;
  readonly #client: TestClient;

  private constructor(fixture: ClusterFixture, client: TestClient) {
    this.fixture = fixture;
    this.#client = client;
  }

  static async open(t: TestContext, user: 'admin' | 'nobody'): Promise<Application> {
    const fixture = await ClusterFixture.open(1, BROKER_NODE);
    t.after(() => fixture.cluster.stop());
    const input = { name: 'input', numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] };
    await fixture.send('CreateTopics', input);
    await fixture.cluster.runFor(PROPAGATION_MS);
    return new Application(fixture, await fixture.cluster.connectAs(BROKER_NODE, user));
  }

  async heartbeat(
    member: StreamThread,
    fields: HeartbeatFields = {},
  ): Promise<StreamsGroupHeartbeatResponse> {
    const { cluster } = this.fixture;
    const request = member.request(fields);
    const response = (await cluster.call(
      this.#client,
      'StreamsGroupHeartbeat',
      1,
      request,
    )) as StreamsGroupHeartbeatResponse;
    if (response.errorCode === ErrorCode.NONE) member.accept(response);
    await cluster.runFor(PROPAGATION_MS);
    return response;
  }

  async describe(): Promise<StreamsGroupDescribeResponse['groups'][number]> {
    const request = { groupIds: ['g'], includeAuthorizedOperations: true, includeTopologyDescription: true };
    const response = await this.fixture.cluster.call(this.#client, 'StreamsGroupDescribe', 1, request);
    return (response as StreamsGroupDescribeResponse).groups[0] ?? assert.fail();
  }

  /** Sends a request built from `values` and returns the errors in its response. */
  async errorsOf(api: string, version: number, values: Values = {}): Promise<string[]> {
    const { cluster, defaults } = this.fixture;
    const body = fill(apiByName(api).request.fields(), version, { ...defaults, '#groupId': 'g', ...values });
    return errorsIn(await cluster.call(this.#client, api, version, body));
  }

  async allow(operation: number, resourceType: number, resourceName: string): Promise<void> {
    const entry = { principal: 'User:nobody', host: '*', operation, permissionType: PermissionType.ALLOW };
    const resource = { resourceType, resourceName, resourcePatternType: PatternType.LITERAL };
    await this.fixture.send('CreateAcls', { ...entry, ...resource });
    await this.fixture.cluster.runFor(PROPAGATION_MS);
  }
}

test('an application needs ACLs for its group and topics, and creates internal topics as itself', async (t) => {
  const [app, a] = [await Application.open(t, 'nobody'), new StreamThread('g', 'a')];
  const { cluster } = app.fixture;
  assert.equal((await app.heartbeat(a)).errorCode, ErrorCode.GROUP_AUTHORIZATION_FAILED);
  assert.equal((await app.describe()).errorCode, ErrorCode.GROUP_AUTHORIZATION_FAILED);
  await app.allow(AclOperation.READ, ResourceType.GROUP, 'g');
  await app.allow(AclOperation.READ, ResourceType.TOPIC, 'input');
  assert.equal((await app.heartbeat(a)).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  await app.allow(AclOperation.DESCRIBE, ResourceType.TOPIC, '*');
  await app.allow(AclOperation.CREATE, ResourceType.TOPIC, 'repartition');
  assert.deepEqual((await app.heartbeat(a)).status, [
    {
      statusCode: StatusCode.MISSING_INTERNAL_TOPICS,
      statusDetail:
        'Internal topics are missing: changelog, repartition; Unauthorized to CREATE on topics changelog.',
    },
  ]);
  assert.equal(cluster.image.topics.byName('repartition'), undefined);

  await app.allow(AclOperation.CREATE, ResourceType.TOPIC, 'changelog');
  await app.heartbeat(a);
  assert.deepEqual((await app.heartbeat(a)).status, []);
  assert.equal(a.owned.active.size, 4);
  assert.equal(cluster.image.topics.byName('changelog')?.partitionCount, 2);
  assert.equal(
    cluster.image.configs.of(ConfigResourceType.TOPIC, 'changelog').get('cleanup.policy'),
    'compact',
  );
  assert.partialDeepStrictEqual(await app.describe(), {
    groupState: 'Stable',
    assignorName: 'sticky',
    topologyDescriptionStatus: 1,
    authorizedOperations: (1 << AclOperation.READ) | (1 << AclOperation.DESCRIBE),
  });

  const filter = { resourceTypeFilter: ResourceType.TOPIC, resourceNameFilter: '*' };
  const anyone = { principalFilter: null, hostFilter: null, operation: AclOperation.DESCRIBE };
  await app.fixture.send('DeleteAcls', { ...filter, ...anyone, permissionType: PermissionType.ALLOW });
  await cluster.runFor(PROPAGATION_MS);
  assert.partialDeepStrictEqual(await app.describe(), {
    errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    topology: null,
  });
});

test('a failed topic creation is reported to members and retried after a backoff', async (t) => {
  const app = await Application.open(t, 'admin');
  const stateChangelogTopics = [internalTopic('changelog', { replicationFactor: 3 })];
  const a = new StreamThread('g', 'a', {
    topology: topologyOf({ sourceTopics: ['input'], stateChangelogTopics }),
  });
  const { cluster } = app.fixture;
  const attempts = (): number =>
    cluster.nodes
      .flatMap(({ log }) => log)
      .filter(({ event }) => event === 'streams.internal_topic_creation_failed').length;
  await app.heartbeat(a);
  for (let i = 0; i < 3; i++) {
    const { status } = await app.heartbeat(a);
    assert.match(
      status?.[0]?.statusDetail ?? '',
      /changelog; Creation failed: changelog \(.*replication factor/,
    );
  }
  assert.equal(attempts(), 1);
  await cluster.runFor(BACKOFF_MS);
  assert.equal((await app.heartbeat(a)).status?.[0]?.statusDetail, 'Internal topics are missing: changelog');
  assert.match((await app.heartbeat(a)).status?.[0]?.statusDetail ?? '', /Creation failed/);
});

test('group configs apply, and a task offset of Long.MAX_VALUE is described exactly', async (t) => {
  const [app, a, b] = [
    await Application.open(t, 'admin'),
    new StreamThread('g', 'a'),
    new StreamThread('g', 'b'),
  ];
  const config = { resourceType: ConfigResourceType.GROUP, resourceName: 'g' };
  await app.fixture.send('IncrementalAlterConfigs', {
    ...config,
    name: 'streams.num.standby.replicas',
    value: '1',
  });
  for (let round = 0; round < 5; round++) for (const member of [a, b]) await app.heartbeat(member);
  assert.equal(a.owned.standby.size + b.owned.standby.size, 2);
  const taskEndOffsets = [{ subtopologyId: '1', partition: 0, offset: 2n ** 63n - 1n }];
  assert.equal((await app.heartbeat(a, { taskEndOffsets })).errorCode, ErrorCode.NONE);
  const { members } = await app.describe();
  assert.deepEqual(
    members.flatMap((member) => member.taskEndOffsets),
    taskEndOffsets,
  );
});

test('other protocols cannot use a streams group until it is empty, when a classic member replaces it', async (t) => {
  const [app, a] = [await Application.open(t, 'admin'), new StreamThread('g', 'a')];
  await app.heartbeat(a);
  const join = { groupInstanceId: 'static', protocolType: 'test', name: 'range' };
  const consumer = { memberId: 'c', '#topicName': 'input', topicPartitions: [] };
  assert.deepEqual(await app.errorsOf('JoinGroup', 9, join), ['INCONSISTENT_GROUP_PROTOCOL']);
  for (const api of ['SyncGroup', 'Heartbeat', 'LeaveGroup'])
    assert.deepEqual(await app.errorsOf(api, 4, { memberId: 'a' }), ['UNKNOWN_MEMBER_ID']);
  assert.deepEqual(await app.errorsOf('DescribeGroups', 6), ['GROUP_ID_NOT_FOUND']);
  assert.deepEqual(await app.errorsOf('ConsumerGroupHeartbeat', 1, consumer), ['GROUP_ID_NOT_FOUND']);
  assert.deepEqual(await app.errorsOf('DeleteGroups', 2), ['NON_EMPTY_GROUP']);
  await app.heartbeat(a, { memberEpoch: -1 });
  assert.deepEqual(await app.errorsOf('JoinGroup', 9, join), []);
  assert.equal((await app.heartbeat(a)).errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
  assert.deepEqual(await app.errorsOf('LeaveGroup', 4, join), []);
  assert.equal((await app.heartbeat(a)).errorCode, ErrorCode.NONE);
  await app.heartbeat(a, { memberEpoch: -1 });
  assert.deepEqual(await app.errorsOf('DeleteGroups', 2), []);
  assert.equal((await app.describe()).errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
});

test('internal and invalid topic names are rejected, and so is everything once streams.version is 0', async (t) => {
  const [app, a] = [await Application.open(t, 'admin'), new StreamThread('g', 'a')];
  for (const name of ['__consumer_offsets', 'a b']) {
    const response = await app.heartbeat(a, { topology: countingTopology(name) });
    assert.equal(response.errorCode, ErrorCode.STREAMS_INVALID_TOPOLOGY);
  }
  const downgrade = {
    feature: 'streams.version',
    maxVersionLevel: 0,
    upgradeType: UpgradeType.SAFE_DOWNGRADE,
  };
  await app.fixture.send('UpdateFeatures', downgrade);
  await app.fixture.cluster.runFor(PROPAGATION_MS);
  assert.equal((await app.heartbeat(a)).errorCode, ErrorCode.UNSUPPORTED_VERSION);
  assert.equal((await app.describe()).errorCode, ErrorCode.UNSUPPORTED_VERSION);
});

test('group.coordinator.rebalance.protocols can disable streams groups', async (t) => {
  const cluster = await AclCluster.start({
    'group.coordinator.rebalance.protocols': 'classic,consumer',
  });
  t.after(() => cluster.stop());
  const client = await cluster.connectAs(BROKER_NODE, 'admin');
  const response = await cluster.call(
    client,
    'StreamsGroupHeartbeat',
    0,
    new StreamThread('g', 'a').request(),
  );
  assert.deepEqual(errorsIn(response), ['UNSUPPORTED_VERSION']);
});
