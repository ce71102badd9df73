// Mirrors between Odradek clusters, and checks the result with librdkafka.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Produce } from '../../broker/helpers/apis.ts';
import { batchOf } from '../../broker/helpers/broker-harness.ts';
import { TestClient } from '../../broker/helpers/test-client.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import type { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { IS_FULL } from '../../harness/rounds.ts';
import { run } from '../../harness/run.ts';
import { odradek, produce, type Reachable, readTopic, startOdradek, WAIT } from './clusters.ts';
import { Guide } from './guide.ts';
import { assertGroupMoves, assertSameRecords, SourceLoad } from './source-load.ts';

test('a mirror of an Odradek cluster keeps every offset while brokers on both sides are killed', async (t) => {
  if (toolOrSkip(t, 'kcat') === null || toolOrSkip(t, 'python3') === null) return;
  const [source, destination] = await Promise.all([startOdradek(t, [1, 2, 3]), startOdradek(t, [1, 2, 3])]);
  const load = await SourceLoad.start(t, source);
  const guide = new Guide(t, { kafka: source.bootstrap, odradek: destination.bootstrap });
  await guide.follow('Trying it', ['check', 'create', 'status', 'verify']);
  await load.crashBrokers(destination, IS_FULL ? [1, 2, 3] : [1]);
  await load.stopAndCompare(destination);
  await guide.follow('Trying it', ['verify']);
  await assertGroupMoves(source, destination);
});

/** Writes a record as a new idempotent producer, and returns its ID. */
async function produceIdempotently({ bootstrap }: Reachable, topic: string, value: string): Promise<number> {
  const args = ['-b', bootstrap, '-P', '-t', topic, '-Xenable.idempotence=true', '-d', 'eos'];
  const { stderr } = await run('kcat', args, { ...WAIT, input: `${value}\n` });
  return Number(/Acquired PID\{Id:(\d+),Epoch:0\}/.exec(stderr)?.[1] ?? assert.fail(stderr));
}

/** A cluster assigns consecutive IDs from a random start. */
async function nextProducerId(cluster: Reachable): Promise<number> {
  await odradek(cluster, 'topics create probe -p 1');
  const id = await produceIdempotently(cluster, 'probe', 'x');
  await odradek(cluster, 'topics delete probe --yes');
  return id + 1;
}

/** Writes the first sequence number of a producer ID that another cluster is about to assign. */
async function produceAs(cluster: NodeCluster, producerId: number, value: string): Promise<void> {
  const { ports, close } = realPorts();
  const client = new TestClient(ports.network, { host: '127.0.0.1', port: cluster.node(1).process.port });
  try {
    await client.open();
    const records = batchOf([value], { producerId, producerEpoch: 0, baseSequence: 0 }, Date.now());
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }];
    const { responses } = await client.call(Produce, 9, { acks: -1, timeoutMs: WAIT.timeoutMs, topicData });
    assert.equal(responses[0]?.partitionResponses[0]?.errorCode, 0);
  } finally {
    client.close();
    await close();
  }
}

test('a producer with the ID of a mirrored one loses nothing, also after a mirror of a mirror', {
  skip: !IS_FULL,
}, async (t) => {
  if (toolOrSkip(t, 'kcat') === null) return;
  const [first, second, third] = await Promise.all([startOdradek(t), startOdradek(t), startOdradek(t)]);
  await odradek(first, 'topics create orders -p 1');
  const [secondId, thirdId] = await Promise.all([nextProducerId(second), nextProducerId(third)]);
  await produceAs(first, secondId, 'a');
  await produceAs(first, thirdId, 'b');
  const toSecond = new Guide(t, { kafka: first.bootstrap, odradek: second.bootstrap });
  const toThird = new Guide(t, { kafka: second.bootstrap, odradek: third.bootstrap, old: second.bootstrap });
  await toSecond.follow('Migrating', 1);
  await toThird.follow('Migrating', 1);
  await assert.rejects(produce(second, 'orders', ['too:early']), /Policy violation/);

  await toSecond.follow('Migrating', 4);
  assert.equal(await produceIdempotently(second, 'orders', 'c'), secondId);
  await produceAs(second, thirdId, 'd');
  await toSecond.follow('Migrating', 6);
  await toThird.follow('Migrating', 4);
  assert.equal(await produceIdempotently(third, 'orders', 'e'), thirdId);
  const records = (await readTopic(third, 'orders')).map(({ offset, payload }) => `${offset} ${payload}`);
  assert.deepEqual(records, ['0 a', '1 b', '2 c', '3 d', '4 e']);

  await t.test('and the topic fails back in place', async () => {
    await toThird.follow('The way back', ['create', 'status', 'promote']);
    await assertSameRecords(third, second, ['orders']);
    await produce(second, 'orders', ['back:again']);
    assert.equal((await readTopic(second, 'orders')).at(-1)?.offset, 5);
  });
});
