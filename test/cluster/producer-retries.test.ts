/** Sends requests as the Java producer does: five in flight, and a new one for every response. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../src/base/errors.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

const RECORDS = ['a', 'b', 'c'];

/** Sends one batch to each partition, and returns the result of the first. Both are counted in batches. */
async function send(client: TestClient, sequences: number[], timeoutMs = 30_000): Promise<number | string> {
  const partitionData = sequences.map((sequence, index) => ({
    index,
    records: batchOf(RECORDS, { producerId: 7, producerEpoch: 0, baseSequence: sequence * RECORDS.length }),
  }));
  const topicData = [{ name: 't', partitionData }];
  const response = await client.call(Produce, 12, { acks: -1, timeoutMs, topicData }).catch(() => null);
  if (response === null) return 'disconnected';
  const { errorCode, baseOffset } = response.responses[0]?.partitionResponses[0] ?? assert.fail();
  return errorCode === 0 ? baseOffset / RECORDS.length : errorName(errorCode);
}

function sendEach(client: TestClient, sequences: number[]): Promise<(number | string)[]> {
  return Promise.all(sequences.map((sequence) => send(client, [sequence])));
}

/** Broker 2 follows the first partition, and broker 3 the others. */
async function start(partitionCount = 2) {
  const cluster = await new VirtualBrokers({ brokers: [1, 2, 3], controllers: [4] }).startAll();
  const replicas = Array.from({ length: partitionCount }, (_, index) => [1, index === 0 ? 2 : 3]);
  await cluster.createTopic('t', replicas, { 'min.insync.replicas': '2' });
  const client = await cluster.connect(1);
  assert.equal(await cluster.wait(send(client, Array<number>(partitionCount).fill(0))), 0);
  return { cluster, client };
}

/** Broker 2 is frozen. Sequence 1 has timed out, and its four successors wait for replication. */
async function stall(partitionCount = 2) {
  const { cluster, client } = await start(partitionCount);
  cluster.node(2).freeze();
  const first = send(client, [1], 1_000);
  const successors = sendEach(client, [2, 3, 4, 5]);
  assert.equal(await cluster.wait(first), 'REQUEST_TIMED_OUT');
  return { cluster, client, successors };
}

for (const sequences of [[1], [1, 1]])
  test(`a retry to ${sequences.length} partitions is not rejected after its successors succeed`, async () => {
    const { cluster, client, successors } = await stall();
    await cluster.waitUntil('the ISR shrinks', () => cluster.partition('t').isr.length === 1);
    await cluster.runFor(1_000);
    cluster.node(3).freeze();
    const retry = send(client, sequences);
    await cluster.runFor(1_000);
    cluster.node(2).thaw();
    assert.deepEqual(await cluster.wait(successors), [2, 3, 4, 5]);
    const next = sendEach(client, [6, 7, 8, 9]);
    await cluster.runFor(200);
    cluster.node(3).thaw();
    assert.deepEqual(await cluster.wait(Promise.all([retry, next])), [1, [6, 7, 8, 9]]);
    await cluster.stop();
  });

test('a retry is not rejected by a broker that leads again when it responds', async () => {
  const { cluster, client } = await start();
  const admin = new Admin(cluster.clientPorts, { bootstrap: ['n1:9092'], requestTimeoutMs: 300 });
  const moveLeadership = async (replicas: number[]) => {
    await cluster.wait(alterReassignments(admin, [{ topic: 't', partition: 0, replicas }]));
    await cluster.wait(electLeaders(admin, 'preferred', [{ topic: 't', partition: 0 }]));
    await cluster.runFor(500);
    assert.equal(cluster.partition('t').leader, replicas[0]);
  };
  for (const id of [2, 3]) cluster.node(id).freeze();
  const first = send(client, [1], 1_000);
  const successors = Promise.all([2, 3, 4, 5].map((sequence) => send(client, [sequence, sequence - 1])));
  assert.equal(await cluster.wait(first), 'REQUEST_TIMED_OUT');
  cluster.node(2).thaw();
  await cluster.runFor(300);
  await moveLeadership([2, 1]);
  const retry = send(client, [1]);
  await cluster.runFor(100);
  await moveLeadership([1, 2]);
  cluster.node(3).thaw();
  assert.deepEqual(await cluster.wait(Promise.all([successors, retry])), [[2, 3, 4, 5], 1]);
  await moveLeadership([2, 1]);
  assert.equal(await cluster.wait(send(client, [5])), 'NOT_LEADER_OR_FOLLOWER');
  admin.close();
  await cluster.stop();
});

// A request with 40 partitions is submitted in steps.
for (const count of [2, 40])
  test(`a retry whose response waits for ${count - 1} other partitions stays a duplicate`, async () => {
    const { cluster, client, successors } = await stall(count);
    cluster.node(3).freeze();
    const retry = send(client, Array<number>(count).fill(1));
    await cluster.runFor(200);
    cluster.node(2).thaw();
    await cluster.wait(successors);
    void sendEach(client, [6, 7, 8, 9]);
    await cluster.runFor(2_000);
    client.close();
    assert.equal(await cluster.wait(retry), 'disconnected');
    assert.deepEqual(await cluster.wait(sendEach(await cluster.connect(1), [1, 6])), [1, 6]);
    cluster.node(3).thaw();
    await cluster.stop();
  });

test('a retry stays rejected if its batch is not committed, and holds no memory while it waits', async () => {
  const { cluster, client, successors } = await stall();
  await cluster.waitUntil('the ISR shrinks', () => cluster.partition('t').isr.length === 1);
  await cluster.runFor(1_000);
  const retry = send(client, [1]);
  await cluster.runFor(200);
  assert.match(await cluster.metrics(1), /^odradek_memory_used_bytes\{component="requests"\} 0$/m);
  assert.deepEqual(await cluster.wait(successors), Array<string>(4).fill('REQUEST_TIMED_OUT'));
  assert.equal(await cluster.wait(retry), 'NOT_ENOUGH_REPLICAS');
  assert.equal(await cluster.wait(send(client, [6])), 'NOT_ENOUGH_REPLICAS');
  cluster.node(2).thaw();
  await cluster.stop();
});
