import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClientFixture, MOCK_BOOTSTRAP, MOCK_PORT } from '../../test/harness/mocks/client-fixture.ts';
import { MockBroker } from '../../test/harness/mocks/mock-broker.ts';
import { ErrorCode } from '../base/errors.ts';
import { Admin } from './admin/admin.ts';
import { METADATA } from './apis.ts';
import type { ClientError } from './client-error.ts';
import { Cluster } from './cluster.ts';
import { OffsetSpec } from './list-offsets.ts';

test('rejects an invalid bootstrap address and names the expected format', () => {
  const { ports } = createClientFixture();
  for (const text of ['model', 'model:', ':9092', 'model:0', 'model:70000', '::1:9092']) {
    assert.throws(() => new Cluster(ports, { bootstrap: [text] }), /host:port/, text);
  }
  assert.throws(() => new Cluster(ports, { bootstrap: [] }), /at least one bootstrap address/);
  assert.ok(new Cluster(ports, { bootstrap: ['[::1]:9092', 'a.b-c:1'] }));
});

test('tries bootstrap addresses in order and reuses the established connection', async () => {
  const { ports, clock, network } = createClientFixture();
  const cluster = new Cluster(ports, { bootstrap: ['gone:1', 'gone:2', ...MOCK_BOOTSTRAP] });
  for (let i = 0; i < 5; i++) {
    const error = await clock.drive(
      new Promise((resolve) => {
        cluster.refresh([], false, resolve);
      }),
    );
    assert.equal(error, null);
  }
  assert.equal(network.connectionCount, 1);
  assert.deepEqual([...cluster.metadata.brokers.keys()], [1]);
  cluster.close();
});

test('skips an unresponsive address and retries it if no other address responds', async () => {
  const { ports, clock, network, broker } = createClientFixture();
  network.setHost(1, () => 'silence');
  const refresh = async (bootstrap: readonly string[], requestTimeoutMs = 30_000) => {
    const cluster = new Cluster(ports, { bootstrap, requestTimeoutMs });
    const startedMs = clock.monotonicMs();
    const error = await clock.drive(
      new Promise((resolve) => {
        cluster.refresh([], false, resolve);
      }),
    );
    cluster.close();
    return { error, elapsedMs: clock.monotonicMs() - startedMs };
  };
  const skipped = await refresh(['hangs:1', 'gone:2', ...MOCK_BOOTSTRAP]);
  assert.equal(skipped.error, null);
  assert.ok(skipped.elapsedMs < 1_100, `${skipped.elapsedMs} ms`);
  assert.equal((await refresh(['hangs:1', ...MOCK_BOOTSTRAP], 1_000)).error, null);

  // The unresponsive host restarts after 5 seconds. The request fails with CONNECTION_CLOSED, which shows
  // that it was waiting on that address again.
  clock.schedule(clock.monotonicMs() + 5_000, () => network.setHost(1, null));
  clock.schedule(clock.monotonicMs() + 5_000, () => network.setHost(1, broker.host));
  const retried = await refresh(['hangs:1', 'gone:2']);
  assert.equal(
    (retried.error as ClientError).reason,
    'CONNECTION_CLOSED',
    'the unresponsive address was the only one left',
  );
});

test('ignores a stale leader reported by a lagging broker', async () => {
  const { metadata } = new Cluster(createClientFixture().ports, { bootstrap: MOCK_BOOTSTRAP });
  const applyLeader = (leaderId: number, leaderEpoch: number, topicId = 'AAAAAAAAAAAAAAAAAAAAAQ'): number => {
    const partition = { errorCode: 0, partitionIndex: 0, replicaNodes: [1, 2], isrNodes: [1, 2] };
    const partitions = [{ ...partition, leaderId, leaderEpoch, offlineReplicas: [] }];
    const brokers = [1, 2].map((nodeId) => ({ nodeId, host: 'b', port: nodeId, rack: null }));
    const topic = { errorCode: 0, name: 't', topicId, isInternal: false, topicAuthorizedOperations: 0 };
    const response = { throttleTimeMs: 0, clusterId: 'c', controllerId: 1, clusterAuthorizedOperations: 0 };
    metadata.apply({ ...response, brokers, topics: [{ ...topic, partitions }], errorCode: 0 });
    return metadata.leader('t', 0);
  };
  assert.equal(applyLeader(1, 4), 1);
  assert.equal(applyLeader(2, 5), 2);
  assert.equal(applyLeader(1, 4), 2);
  assert.equal(applyLeader(1, 6), 1);
  assert.equal(applyLeader(2, 0, 'AAAAAAAAAAAAAAAAAAAAAg'), 2, 'a recreated topic starts with a new epoch');
});

test('the admin client lists offsets, including duplicate partitions, and waits for an unavailable broker', async () => {
  const { ports, clock, network, broker } = createClientFixture();
  broker.createTopic('t', 2);
  const admin = new Admin(ports, { bootstrap: MOCK_BOOTSTRAP, timeoutMs: 10_000 });
  network.setHost(MOCK_PORT, null);
  clock.schedule(3_000, () => network.setHost(MOCK_PORT, broker.host));
  const results = await clock.drive(
    admin.listOffsets([
      { topic: 't', partition: 1, timestampMs: OffsetSpec.EARLIEST },
      { topic: 't', partition: 1, timestampMs: OffsetSpec.LATEST },
      { topic: 't', partition: 0, timestampMs: OffsetSpec.LATEST },
    ]),
  );
  assert.deepEqual(
    results.map(({ partition, offset, error }) => [partition, offset, error]),
    [
      [1, 0, null],
      [1, 0, null],
      [0, 0, null],
    ],
  );
  const info = await clock.drive(admin.describeCluster());
  assert.deepEqual([info.clusterId, info.controllerId, info.brokers.length], ['model', 1, 1]);
  const [topic] = await clock.drive(admin.describeTopics(['t']));
  assert.equal(topic?.partitions.length, 2);
  admin.close();
});

test('the admin client fetches metadata before sending to a broker it does not know', async () => {
  const { ports, clock } = createClientFixture();
  const admin = new Admin(ports, { bootstrap: MOCK_BOOTSTRAP, timeoutMs: 3_000 });
  const request = () => ({ topics: [], allowAutoTopicCreation: false });
  assert.equal((await clock.drive(admin.request(METADATA, request, 1))).clusterId, 'model');
  await assert.rejects(clock.drive(admin.request(METADATA, request, 7)), /unknown broker 7/);
  admin.close();
});

test('reports non-retriable errors immediately and retriable ones after the timeout', async () => {
  const { ports, clock, network } = createClientFixture();
  const admin = new Admin(ports, { bootstrap: MOCK_BOOTSTRAP, timeoutMs: 3_000 });
  const [absent] = await clock.drive(admin.describeTopics(['absent']));
  assert.equal(absent?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  await assert.rejects(clock.drive(admin.createTopics([{ name: 'x' }])), { reason: 'VERSION_UNSUPPORTED' });
  network.setHost(MOCK_PORT, null);
  const startedMs = clock.monotonicMs();
  await assert.rejects(clock.drive(admin.describeCluster()), { reason: 'CONNECT_FAILED' });
  assert.ok(clock.monotonicMs() - startedMs > 2_500);
  admin.close();
  await assert.rejects(clock.drive(admin.describeCluster()), { reason: 'CLOSED' });
});

test('rejects an advertised address of another cluster, but follows a re-created cluster', async () => {
  const { ports, clock, network, broker } = createClientFixture();
  const other = new MockBroker({ port: MOCK_PORT, compute: ports.compute, clusterId: 'other' });
  const admin = new Admin(ports, { bootstrap: ['bootstrap:1'], timeoutMs: 3_000 });
  network.setHost(1, broker.host);
  network.setHost(MOCK_PORT, other.host);
  await clock.drive(admin.probe());
  const unsent = admin.request(METADATA, () => assert.fail('the request was sent'), 1);
  await assert.rejects(clock.drive(unsent), /model:9092 belongs to another cluster/);

  network.setHost(1, null);
  await assert.rejects(clock.drive(admin.describeCluster()), { reason: 'CONNECT_FAILED' });

  network.setHost(1, other.host);
  assert.equal(await clock.drive(admin.clusterIdAt(1, 0)), 'other');
  admin.close();
});

test('clusterIdAt waits for a slow connection until the request timeout', async () => {
  const { ports, clock, network, broker } = createClientFixture();
  const admin = new Admin(ports, { bootstrap: ['bootstrap:1'] });
  network.setHost(1, broker.host);
  network.setHost(MOCK_PORT, () => 'silence');
  await clock.drive(admin.probe());
  await assert.rejects(clock.drive(admin.clusterIdAt(1, 100)), { reason: 'REQUEST_TIMEOUT' });
  admin.close();
});
