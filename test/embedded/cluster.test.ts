// In-process clusters whose nodes are stopped and killed.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { Kafka, logLevel } from 'kafkajs';
import '../harness/clients/kafkajs-stop.ts';
import {
  Broker,
  type BrokerError,
  type Cluster,
  type ClusterNode,
  type ClusterOptions,
} from '../../src/index.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { run } from '../harness/run.ts';
import { MIXED, sizedValue } from '../harness/data/sized-records.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const CLEAN_SHUTDOWN_FILE = '.kafka_cleanshutdown';

function generateValues(count: number, first = 0): Buffer[] {
  return Array.from({ length: count }, (_, i) => sizedValue(first + i, MIXED));
}

/** Returns a partition of the topic that the node leads. */
async function partitionLedBy(cluster: Cluster, topic: string, { nodeId }: ClusterNode): Promise<number> {
  const kafka = new Kafka({ brokers: cluster.bootstrapServers.split(','), logLevel: logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  const { topics } = await admin.fetchTopicMetadata({ topics: [topic] });
  await admin.disconnect();
  const partition = topics[0]?.partitions.find(({ leader }) => leader === nodeId);
  assert.ok(partition !== undefined, `node ${nodeId} leads a partition of ${topic}`);
  return partition.partitionId;
}

/** Writes values to one partition and returns all of the partition's values. */
async function writeAndRead(
  cluster: Cluster,
  partition: number,
  values: readonly Buffer[],
): Promise<Buffer[]> {
  await cluster.produce(
    'orders',
    values.map((value) => ({ value, partition })),
  );
  const records = await cluster.records('orders', { partition });
  return records.map(({ value }) => value as Buffer);
}

for (const io of ['addon', 'portable'])
  test(`acknowledged records survive a node kill, and the other nodes keep serving (${io})`, async () => {
    await using cluster = await Broker.startCluster({
      topics: { orders: { partitions: 6 } },
      settings: { 'odradek.io': io },
    });
    assert.equal(cluster.nodes.length, 3);
    assert.equal(cluster.bootstrapServers, cluster.nodes.map(({ port }) => `127.0.0.1:${port}`).join());
    for (const [i, node] of cluster.nodes.entries()) {
      // The addon run kills every node in turn; one kill suffices for the portable I/O.
      if (io === 'portable' && i > 0) break;
      const other = cluster.nodes[(i + 1) % 3] as ClusterNode;
      const ownPartition = await partitionLedBy(cluster, 'orders', node);
      const otherPartition = await partitionLedBy(cluster, 'orders', other);
      const before = await writeAndRead(cluster, ownPartition, generateValues(1_500, i * 10_000));
      await node.kill();
      assert.equal(node.isRunning, false);
      const existing = await cluster.records('orders', { partition: otherPartition });
      const values = generateValues(1_500, i * 10_000 + 5_000);
      const records = await writeAndRead(cluster, otherPartition, values);
      assert.ok(Buffer.concat(records.slice(existing.length)).equals(Buffer.concat(values)));
      await node.start();
      const after = await cluster.records('orders', { partition: ownPartition });
      assert.ok(Buffer.concat(after.map(({ value }) => value as Buffer)).equals(Buffer.concat(before)));
    }
  });

test('a node killed under load keeps every acknowledged record without duplicates', async () => {
  await using cluster = await Broker.startCluster({ topics: { orders: { partitions: 3 } } });
  for (const [round, node] of cluster.nodes.entries()) {
    const partition = await partitionLedBy(cluster, 'orders', node);
    let acknowledged = 0;
    const underLoad = Promise.withResolvers<void>();
    const writes = generateValues(2_000, round * 10_000).map(async (value) => {
      await cluster.produce('orders', { value, partition });
      if (++acknowledged === 200) underLoad.resolve();
      return value;
    });
    const settled = Promise.allSettled(writes);
    await underLoad.promise;
    await node.kill();
    const before = acknowledged;
    await node.start();
    const written = (await settled).flatMap((result) =>
      result.status === 'fulfilled' ? [result.value] : [],
    );
    const records = (await cluster.records('orders', { partition })).map(({ value }) => String(value));
    const distinct = new Set(records);
    assert.ok(before < 2_000, 'the node was killed while writes were in flight');
    assert.equal(distinct.size, records.length);
    assert.deepEqual(
      written.filter((value) => !distinct.has(String(value))),
      [],
    );
  }
});

test('kill closes connections immediately, and only a graceful stop writes the clean shutdown marker', async () => {
  await using cluster = await Broker.startCluster({ topics: ['orders'] });
  const [first, second, third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const socket = connect(second.port, '127.0.0.1');
  await new Promise((resolve) => socket.once('connect', resolve));
  const closed = new Promise((resolve) =>
    socket
      .once('close', resolve)
      .on('error', () => undefined)
      .resume(),
  );
  await second.kill();
  await closed;
  assert.equal(existsSync(join(second.dataDirectory, CLEAN_SHUTDOWN_FILE)), false);
  // The kill released the directory and port, so the node can start again.
  await second.start();
  await third.stop();
  assert.equal(existsSync(join(third.dataDirectory, CLEAN_SHUTDOWN_FILE)), true);
  await third.start();
  assert.equal(existsSync(join(third.dataDirectory, CLEAN_SHUTDOWN_FILE)), false);
  await Promise.all([first.stop(), first.stop()]);
  assert.deepEqual(
    cluster.nodes.map(({ isRunning }) => isRunning),
    [false, true, true],
  );
});

test('a node can be killed during startup and shutdown', async () => {
  await using cluster = await Broker.startCluster();
  const [, second] = cluster.nodes as [ClusterNode, ClusterNode];
  const stopped = assert.rejects(second.stop(), { code: 'KILLED' });
  await second.kill();
  await stopped;
  const started = assert.rejects(second.start(), { code: 'KILLED' });
  await second.kill();
  await started;
  await second.start();
  assert.equal(second.isRunning, true);
  const all = cluster.nodes.map((node) => node.kill());
  await Promise.all(all);
  // A lone node cannot reach a controller, but that must not block closing the cluster.
  const loneStart = assert.rejects(second.start(), { code: 'START_ABANDONED' });
  await eventually('the node starts', () => second.isRunning, { timeoutMs: 1_000 });
  await cluster.close();
  await loneStart;
});

test("a cluster's data directory can be reopened only with the same number of nodes", async (t) => {
  const directory = temporaryDirectory('cluster');
  t.after(directory.remove);
  const dataDirectory = join(directory.path, 'data');
  const first = await Broker.startCluster({ dataDirectory, topics: ['orders'] });
  const values = generateValues(2_000);
  await first.produce('orders', values);
  await assert.rejects(Broker.startCluster({ dataDirectory }), { code: 'DIRECTORY_LOCKED' });
  await first.close();
  await assert.rejects(Broker.startCluster({ dataDirectory, nodes: 5 }), /a cluster of 3 nodes, not 5/);
  await assert.rejects(Broker.start({ dataDirectory }), /contains a multi-node cluster/);
  await using second = await Broker.startCluster({ dataDirectory });
  const records = await second.records('orders');
  assert.equal(records.length, values.length);
});

test('an unclosed cluster lets the process exit and removes its directory', async (t) => {
  const directory = temporaryDirectory('forgotten-cluster');
  t.after(directory.remove);
  const entry = pathToFileURL(join(ROOT_DIRECTORY, 'dist/index.mjs')).href;
  const module = `import { Broker } from ${JSON.stringify(entry)};
    const cluster = await Broker.startCluster({ topics: ['orders'] });
    await cluster.produce('orders', 'one');
    await cluster.nodes[1].kill();
    console.log(cluster.dataDirectory);`;
  const { stdout } = await run(process.execPath, ['--input-type=module', '-e', module], {
    timeoutMs: 15_000,
    env: { TMPDIR: directory.path, NODE_TEST_CONTEXT: undefined },
  });
  assert.ok(stdout.startsWith(directory.path));
  assert.equal(existsSync(stdout.trimEnd()), false);
});

test('consumers read from the node in their rack', async () => {
  await using cluster = await Broker.startCluster({
    racks: ['a', 'b', 'c'],
    topics: { orders: { partitions: 3 } },
  });
  const values = generateValues(900);
  await cluster.produce('orders', values);
  // kafkajs logs each redirect to a preferred read replica.
  const redirects: string[] = [];
  const kafka = new Kafka({
    brokers: cluster.bootstrapServers.split(','),
    logLevel: logLevel.INFO,
    logCreator: () => (entry) => {
      if (entry.log.message.startsWith('Preferred read replica')) redirects.push(entry.log.message);
    },
  });
  const consumer = kafka.consumer({ groupId: 'nearby', rackId: 'b' });
  let bytes = 0;
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => {
      bytes += message.value?.length ?? 0;
    },
  });
  const expected = Buffer.concat(values).length;
  await eventually('all records are read', () => bytes >= expected, { timeoutMs: 20_000 });
  await consumer.disconnect();
  assert.equal(bytes, expected);
  assert.deepEqual(
    redirects,
    Array(2).fill('Preferred read replica is now 2'),
    'node 2 already leads the third partition',
  );
});

test('a fault counts requests to all nodes, survives a restart and spares replication', async () => {
  await using cluster = await Broker.startCluster();
  const fetches = cluster.failNext('Fetch', { disconnect: 'before' });
  await cluster.createTopic('orders');
  assert.deepEqual(await cluster.records('orders'), []);
  await cluster.produce('orders', 'replicated');
  assert.equal(fetches.struck, 0);

  const fault = cluster.failNext('ApiVersions', { delayMs: 1, times: 2, clientId: 'kafkajs' });
  await cluster.nodes[0]?.stop();
  await cluster.nodes[0]?.start();
  const counts: number[] = [];
  for (const node of cluster.nodes) {
    const admin = new Kafka({ brokers: [node.bootstrapServers], logLevel: logLevel.NOTHING }).admin();
    await admin.connect();
    await admin.disconnect();
    counts.push(fault.struck);
  }
  assert.deepEqual(counts, [1, 2, 2]);
});

test('internal requests do not use up a fault, and records waits for those in flight', async (t) => {
  await using cluster = await Broker.startCluster({
    topics: { orders: { partitions: 3 } },
    settings: { 'transaction.state.log.num.partitions': 1 },
    schemaRegistry: true,
  });
  const faults = ['Produce', 'WriteTxnMarkers'].map((api) => cluster.failNext(api, { delayMs: 1 }));
  const response = await fetch(`${cluster.schemaRegistryUrl}/subjects/a/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema: '"int"' }),
  });
  assert.equal(response.status, 200, await response.text());
  assert.equal(faults[0]?.struck, 0);

  const kafka = new Kafka({ brokers: cluster.bootstrapServers.split(','), logLevel: logLevel.NOTHING });
  const transactional = kafka.producer({ transactionalId: 'app' });
  const plain = kafka.producer();
  for (const producer of [transactional, plain]) {
    t.after(() => producer.disconnect());
    await producer.connect();
  }
  const batch = { topic: 'orders', messages: [0, 1, 2].map((partition) => ({ partition, value: 'x' })) };
  const slow = { delayMs: 200, times: Infinity, includeInternal: true };
  cluster.failNext('WriteTxnMarkers', slow);
  const transaction = await transactional.transaction();
  await transaction.send(batch);
  assert.equal((await cluster.records('orders')).length, 0);
  await transaction.commit();
  assert.equal((await cluster.records('orders')).length, 3);
  assert.equal(faults[1]?.struck, 0);

  cluster.failNext('Fetch', slow);
  await plain.send({ ...batch, acks: 1 });
  assert.equal((await cluster.records('orders')).length, 6);
});

const INVALID_OPTIONS: readonly (readonly [ClusterOptions, RegExp])[] = [
  [{ nodes: 0 }, /Invalid value 0 for nodes: expected an integer from 1 to 20/],
  [{ nodes: 2.5 }, /Invalid value 2\.5 for nodes/],
  [{ settings: { 'node.id': 4 } }, /node\.id = "4" .* assigned per node/],
  [{ settings: { 'num.partition': 4 } }, /did you mean num\.partitions\?/],
  [{ racks: ['a', 'b', 'c', 'd'] }, /there are 4 racks for 3 nodes/],
  [{ port: 65_535 }, /cannot assign ports to 3 nodes starting at listener port 65535/],
];
for (const [options, message] of INVALID_OPTIONS)
  test(`starting a cluster with ${JSON.stringify(options)} fails with a descriptive error`, async () => {
    await assert.rejects(Broker.startCluster(options), (error: BrokerError) => {
      assert.equal(error.code, 'CONFIG_INVALID');
      assert.match(error.message, message);
      return true;
    });
  });

test('a cluster whose nodes could not authorize each other is rejected, with a short uncaught error', async () => {
  const settings = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
  const source = `import { Broker } from 'odradek'; await Broker.startCluster(${JSON.stringify({ settings })});`;
  const options = { timeoutMs: 30_000, cwd: ROOT_DIRECTORY, expectCodes: [1] };
  const { stderr } = await run(process.execPath, ['--input-type=module', '--eval', source], options);
  assert.match(stderr, /super\.users must include the nodes' own principal, User:ANONYMOUS/);
  assert.ok(stderr.length < 4000, `${stderr.length} characters`);
});
