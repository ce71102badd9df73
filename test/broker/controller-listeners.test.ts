import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { defineCall } from '../../src/client/apis.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { FetchSnapshotRequest, FetchSnapshotResponse } from '../../src/protocol/messages/fetch-snapshot.ts';
import { encodeAddress, encodePrincipal } from '../../src/protocol/principal-bytes.ts';
import { EndpointType } from '../../src/server/api/admin/describe-cluster.ts';
import { DispatchTable } from '../../src/server/dispatch-table.ts';
import {
  ApiVersions,
  CreateTopics,
  DescribeCluster,
  Envelope,
  Metadata,
  UpdateFeatures,
} from './helpers/apis.ts';
import { UpgradeType } from './helpers/protocol-constants.ts';
import { createRealEnv, testInEnvs } from './helpers/test-env.ts';

const SOFTWARE = { clientSoftwareName: 'test', clientSoftwareVersion: '1.0' };
const FETCH_SNAPSHOT = { request: FetchSnapshotRequest, response: FetchSnapshotResponse };
const LISTENERS = { listeners: 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0' };

testInEnvs(
  'a controller listener serves the controller APIs and describes the controller endpoints',
  async (env) => {
    const broker = await env.start(LISTENERS);
    const client = await env.connect(broker, 'CONTROLLER');
    const { apiKeys, errorCode } = await env.wait(client.call(ApiVersions, 4, SOFTWARE));
    assert.equal(errorCode, ErrorCode.NONE);
    const served = new Set(apiKeys.map(({ apiKey }) => apiKey));
    for (const apiKey of [
      ApiKey.FETCH,
      ApiKey.API_VERSIONS,
      ApiKey.CREATE_TOPICS,
      ApiKey.DELETE_TOPICS,
      ApiKey.ALTER_CONFIGS,
      ApiKey.CREATE_PARTITIONS,
      ApiKey.ELECT_LEADERS,
      ApiKey.INCREMENTAL_ALTER_CONFIGS,
      ApiKey.VOTE,
      ApiKey.BEGIN_QUORUM_EPOCH,
      ApiKey.END_QUORUM_EPOCH,
      ApiKey.DESCRIBE_QUORUM,
      ApiKey.ALTER_PARTITION,
      ApiKey.UPDATE_FEATURES,
      ApiKey.ENVELOPE,
      ApiKey.FETCH_SNAPSHOT,
      ApiKey.DESCRIBE_CLUSTER,
      ApiKey.BROKER_REGISTRATION,
      ApiKey.BROKER_HEARTBEAT,
      ApiKey.UNREGISTER_BROKER,
      ApiKey.UNREGISTER_CONTROLLER,
      ApiKey.ALLOCATE_PRODUCER_IDS,
      ApiKey.CONTROLLER_REGISTRATION,
      ApiKey.ASSIGN_REPLICAS_TO_DIRS,
      ApiKey.ADD_RAFT_VOTER,
      ApiKey.REMOVE_RAFT_VOTER,
      ApiKey.UPDATE_RAFT_VOTER,
    ])
      assert.ok(served.has(apiKey), `API ${apiKey} is served`);
    for (const apiKey of [ApiKey.PRODUCE, ApiKey.METADATA, ApiKey.OFFSET_COMMIT])
      assert.ok(!served.has(apiKey), `API ${apiKey} is not served`);
    const [address] = broker.controllerAddresses;
    await env.advance(50);
    const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false };
    const cluster = await env.wait(
      client.call(DescribeCluster, 2, { ...request, endpointType: EndpointType.CONTROLLER }),
    );
    assert.equal(cluster.errorCode, ErrorCode.NONE);
    assert.equal(cluster.endpointType, EndpointType.CONTROLLER);
    assert.equal(cluster.controllerId, broker.nodeId);
    assert.deepEqual(
      cluster.brokers.map(({ brokerId, host, port }) => [brokerId, host, port]),
      [[broker.nodeId, '127.0.0.1', address?.port]],
    );
    const mismatched = await env.wait(
      client.call(DescribeCluster, 2, { ...request, endpointType: EndpointType.BROKER }),
    );
    assert.equal(mismatched.errorCode, ErrorCode.MISMATCHED_ENDPOINT_TYPE);
  },
);

testInEnvs('FetchSnapshot includes node endpoints only from v1', async (env) => {
  const client = await env.connect(await env.start(LISTENERS), 'CONTROLLER');
  const snapshotId = { endOffset: 7, epoch: 1 };
  const partitions = [{ partition: 0, currentLeaderEpoch: 1, snapshotId, position: 0 }];
  const topics = [{ name: '__cluster_metadata', partitions }];
  for (const version of [0, 1]) {
    const response = await env.wait(
      client.call(FETCH_SNAPSHOT, version, { replicaId: 5, maxBytes: 1, topics }),
    );
    assert.equal(response.topics[0]?.partitions[0]?.errorCode, ErrorCode.SNAPSHOT_NOT_FOUND);
    assert.equal(response.nodeEndpoints.length, version);
  }
});

testInEnvs('Metadata responses do not expose the controller listener', async (env) => {
  const broker = await env.start(LISTENERS);
  const client = await env.connect(broker);
  const metadata = await env.wait(client.call(Metadata, 12, { topics: [], allowAutoTopicCreation: false }));
  assert.deepEqual(
    metadata.brokers.map(({ port }) => port),
    broker.addresses.map(({ port }) => port),
  );
});

testInEnvs(
  'a controller registers on every startup and rejects an unsupported feature level',
  async (env) => {
    for (let startCount = 1; startCount <= 2; startCount++) {
      const broker = await env.start(LISTENERS);
      const client = await env.connect(broker, 'CONTROLLER');
      await env.advance(50);
      const upgrade = { feature: 'group.version', maxVersionLevel: 99, upgradeType: UpgradeType.UPGRADE };
      const rejected = await env.wait(
        client.call(UpdateFeatures, 2, { timeoutMs: 1_000, featureUpdates: [upgrade], validateOnly: false }),
      );
      assert.notEqual(rejected.errorCode, ErrorCode.NONE);
      await env.wait(broker.close());
      const log = env.segmentBytes('__cluster_metadata-0');
      // Each registration record contains the listener name, followed by the length-prefixed host.
      assert.equal(countOccurrences(log, Buffer.from('CONTROLLER\x0a127.0.0.1')), startCount);
    }
  },
);

testInEnvs(
  'an enveloped request is handled on behalf of its client, and an invalid envelope is rejected',
  async (env) => {
    const broker = await env.start(LISTENERS);
    const client = await env.connect(broker, 'CONTROLLER');
    const call = defineCall(CreateTopics.request, CreateTopics.response);
    const encodeCreateTopics = (names: readonly string[]) => {
      const topics = names.map((name) => ({
        name,
        numPartitions: 1,
        replicationFactor: 1,
        assignments: [],
        // The value is not a number, so every topic fails with INVALID_CONFIG.
        configs: [{ name: 'segment.bytes', value: 'x'.repeat(names.length) }],
      }));
      const body = { topics, timeoutMs: 5_000, validateOnly: true };
      return Buffer.concat(call.encode(7, 77, 'anna', body) as Buffer[]).subarray(4);
    };
    const send = (requestData: Buffer, overrides: object = {}) =>
      env.wait(
        client.call(Envelope, 0, {
          requestData,
          requestPrincipal: encodePrincipal('User:anna'),
          clientHostAddress: encodeAddress('127.0.0.1'),
          ...overrides,
        }),
      );
    for (const count of [1, 2_000]) {
      const names = Array.from({ length: count }, (_, i) => `topic-${i}`);
      const { errorCode, responseData } = await send(encodeCreateTopics(names));
      assert.equal(errorCode, ErrorCode.NONE);
      assert.ok(responseData);
      assert.equal(responseData.readInt32BE(0), 77);
      const response = call.decode(7, responseData, 0, responseData.length);
      assert.deepEqual(
        response.topics.map((topic) => [topic.name, topic.errorCode]),
        names.map((name) => [name, ErrorCode.INVALID_CONFIG]),
      );
    }
    const valid = encodeCreateTopics(['a']);
    const produce = Buffer.from(valid);
    produce.writeInt16BE(ApiKey.PRODUCE, 0);
    const futureVersion = Buffer.from(valid);
    futureVersion.writeInt16BE(99, 2);
    for (const [requestData, overrides, expected] of [
      [valid, { requestPrincipal: null }, ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE],
      [valid, { clientHostAddress: Buffer.alloc(3) }, ErrorCode.INVALID_REQUEST],
      [produce, {}, ErrorCode.INVALID_REQUEST],
      [Buffer.alloc(0), {}, ErrorCode.INVALID_REQUEST],
      [futureVersion, {}, ErrorCode.UNSUPPORTED_VERSION],
      [valid.subarray(0, valid.length - 3), {}, ErrorCode.UNSUPPORTED_VERSION],
    ] as const)
      assert.deepEqual(await send(requestData, overrides), { responseData: null, errorCode: expected });
  },
);

function countOccurrences(bytes: Buffer, part: Buffer): number {
  let count = 0;
  for (let index = bytes.indexOf(part); index >= 0; index = bytes.indexOf(part, index + 1)) count++;
  return count;
}

test('a request on a controller listener overtakes client requests that arrived in the same wakeup', async (t) => {
  const env = createRealEnv('addon');
  t.after(() => env.end());
  const broker = await env.start(LISTENERS);
  const controller = await env.connect(broker, 'CONTROLLER');
  const clients = [await env.connect(broker), await env.connect(broker), controller];
  const callAll = () => Promise.all(clients.map((client) => client.call(ApiVersions, 4, SOFTWARE)));
  // Ensure that every connection has been accepted.
  await callAll();
  const { mock } = t.mock.method(DispatchTable.prototype, 'handle');
  await controller.call(ApiVersions, 4, SOFTWARE);
  const controllerTable = mock.calls[0]?.this;
  mock.resetCalls();
  // The clients share the broker's event loop, so all requests are written before it reads any.
  await callAll();
  assert.deepEqual(
    mock.calls.map((call) => call.this === controllerTable),
    [true, false, false],
  );
});
