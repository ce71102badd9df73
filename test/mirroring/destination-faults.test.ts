/** Copying while the destination lacks replicas, memory or disk space. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { mirrorEntries, parsePartitionState } from '../../src/metadata/mirrors/mirror-records.ts';
import { buildBatch } from '../../src/records/builder.ts';
import type { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { consume, leaderLog, produce, startPair, T0 } from './mirror-fixture.ts';

/** Writes a batch at each offset, each from another producer. */
async function appendAt(cluster: VirtualBrokers, offsets: readonly number[]) {
  const records = [{ key: null, value: Buffer.from('x'), timestampMs: cluster.clock.wallMs() }];
  const header = { records, partitionLeaderEpoch: 0, producerEpoch: 0, baseSequence: 0 };
  const buffer = Buffer.concat(
    offsets.map((baseOffset) =>
      buildBatch({ ...header, baseOffset, producerId: baseOffset }, cluster.clientPorts.compute),
    ),
  );
  const request = { buffer, start: 0, end: buffer.length, leaderEpoch: 0, produceVersion: 0, nowMs: 0 };
  await cluster.wait(
    new Promise((done) => leaderLog(cluster).append({ ...request, origin: 'replica' }, done)),
  );
}

test('a replica that has truncated the batch after an uncommitted gap can lead', async () => {
  const brokers = [11, 12, 13];
  const mirror = await startPair({}, { brokers, settings: { 'min.insync.replicas': '2' } });
  const { source, destination } = mirror;
  const { internet, admin } = destination;
  const endOf = (id: number) => destination.broker(id).partition('t', 0)?.log?.logEndOffset;
  const elect = async (leader: number) => {
    const replicas = [leader, ...brokers.filter((id) => id !== leader)];
    await destination.wait(alterReassignments(admin, [{ ...T0, replicas }]));
    await destination.wait(electLeaders(admin, 'preferred', [T0]));
    await destination.runFor(1500);
    assert.equal(destination.partition('t').leader, leader);
  };
  await source.createTopic('t', [[1]]);
  await produce(source, ['a']);
  await mirror.create({ 'replication.factor': '3' });
  await mirror.catchUp();
  await elect(11);
  internet.block('n11', 'n12');
  internet.block('n11', 'n13');
  await appendAt(source, [10]);
  await destination.waitUntil('11 has the batch', () => endOf(11) === 11);
  await elect(12);
  // As a follower, 13 saw the epoch of 12 begin after the gap.
  await elect(13);
  internet.heal('n11', 'n13');
  await destination.waitUntil('11 has truncated', () => endOf(11) !== 11);
  destination.node(13).kill();
  await elect(11);
  internet.heal();
  await mirror.catchUp();
  assert.deepEqual(await consume(destination), ['0:a', '10:x']);
});

test('a partition with too few in-sync replicas downloads nothing', async () => {
  const mirror = await startPair({}, { brokers: [11, 12], settings: { 'min.insync.replicas': '2' } });
  const { source, destination } = mirror;
  const bytesOut = () => source.broker(1).partition('t', 0)?.topicTraffic.bytesOut ?? assert.fail();
  await source.createTopic('t', [[1]]);
  await mirror.create({ 'replication.factor': '2' });
  await mirror.catchUp();
  await destination.stopNode(12);
  await produce(source, ['a']);
  await source.runFor(2000);
  const before = bytesOut();
  await source.runFor(5000);
  assert.equal(bytesOut(), before);
  assert.match((await mirror.partition()).progress?.problem ?? '', /min.insync.replicas/);
  await destination.startNode(12);
  await mirror.catchUp();
});

test('new producers are copied only as fast as their state expires once its memory is full', async () => {
  const settings = {
    'producer.id.expiration.ms': '10000',
    'producer.id.expiration.check.interval.ms': '1000',
  };
  const memoryLimits = { heapBytes: () => 500_000, usedHeapBytes: () => 0 };
  const mirror = await startPair({}, { settings, memoryLimits });
  const { source, destination } = mirror;
  const known = source.producer();
  await source.createTopic('t', [[1]]);
  await produce(source, ['a'], known);
  await appendAt(
    source,
    Array.from({ length: 999 }, (_, i) => i + 1),
  );
  await mirror.create();
  await mirror.catchUp();
  await produce(source, ['b'], known);
  await mirror.catchUp();
  await appendAt(source, [1001]);
  await source.runFor(1000);
  assert.equal(leaderLog(destination).producerCount, 1000);
  assert.match((await mirror.partition()).progress?.problem ?? '', /memory for producer state/);
  await mirror.catchUp();
});

test("a failover's markers do not count as copied on a leader that knows more transactions", async () => {
  const mirror = await startPair({}, { brokers: [11, 12] });
  const { source, destination } = mirror;
  const logOf = (id: number) => destination.broker(id).partition('t', 0)?.log;
  await source.createTopic('t', [[1]]);
  for (const transactionalId of ['x', 'y']) {
    const producer = source.producer({ transactionalId });
    await source.wait(producer.begin());
    await produce(source, ['open'], producer);
  }
  await mirror.create();
  await mirror.catchUp();
  await source.wait(source.admin.deleteRecords([{ ...T0, offset: 1 }]));
  await source.runFor(2000);
  const original = destination.partition('t').leader;
  const added = original === 11 ? 12 : 11;
  await destination.wait(alterReassignments(destination.admin, [{ ...T0, replicas: [added, original] }]));
  await destination.runFor(2000);
  await destination.wait(electLeaders(destination.admin, 'preferred', [T0]));
  await mirror.catchUp();
  assert.deepEqual([logOf(added)?.openTransactionCount, logOf(original)?.openTransactionCount], [1, 2]);
  const killOnceReplicated = () => {
    if (logOf(original)?.logEndOffset === 3) destination.node(added).kill();
    else destination.clock.schedule(destination.nowMs + 0.1, killOnceReplicated);
  };
  destination.internet.block('n11', 'n12');
  await mirror.requestCutover('failover');
  destination.internet.heal();
  killOnceReplicated();
  await destination.runFor(20_000);
  await mirror.waitUntil('it is writable', ({ topics }) => topics[0]?.phase === 'failed-over');
  assert.deepEqual([(await mirror.partition()).seal?.endOffset, logOf(original)?.lastStableOffset], [2, 4]);
});

test('a failover reports the copied batches that an election has brought back', async () => {
  const settings = { 'min.insync.replicas': '1', 'replica.lag.time.max.ms': '5000' };
  const mirror = await startPair({}, { brokers: [11, 12], settings });
  const { source, destination } = mirror;
  const { internet, admin } = destination;
  const storedSeal = () =>
    parsePartitionState(mirrorEntries(destination.image.configs, 'm', 't').get('0')).seal;
  await source.createTopic('t', [[1]]);
  await produce(source, ['a']);
  await mirror.create({ 'replication.factor': '2' });
  await mirror.catchUp();
  const first = destination.partition('t').leader;
  const second = first === 11 ? 12 : 11;
  internet.block('n11', 'n12');
  await produce(source, ['b']);
  await destination.waitUntil('the leader has it', () => leaderLog(destination).logEndOffset === 2);
  // The failover waits a while for the group offsets of a silent source.
  source.node(1).freeze();
  await destination.wait(alterReassignments(admin, [{ ...T0, replicas: [second, first] }]));
  await destination.wait(electLeaders(admin, 'preferred', [T0]));
  await destination.waitUntil('one is in sync', () => destination.partition('t').isr.length === 1);
  await mirror.requestCutover('failover');
  await destination.waitUntil('it is sealed', () => storedSeal()?.endOffset === 1);
  await destination.stopNode(second);
  await destination.wait(electLeaders(admin, 'unclean', [T0]));
  await mirror.waitUntil('it is writable', ({ topics }) => topics[0]?.phase === 'failed-over');
  assert.deepEqual(await consume(destination), ['0:a', '1:b']);
  assert.equal(storedSeal()?.endOffset, 2);
});

test("a failover keeps its schema ID gap if the copy has not reached the source's start", async () => {
  const mirror = await startPair({}, { brokers: [11, 12], settings: { 'min.insync.replicas': '2' } });
  const { source, destination } = mirror;
  await source.createTopic('_schemas', [[1]]);
  await produce(source, ['a', 'b', 'c'], undefined, '_schemas');
  await source.wait(source.admin.deleteRecords([{ topic: '_schemas', partition: 0, offset: 2 }]));
  await destination.stopNode(12);
  await mirror.create({ 'replication.factor': '2' });
  await mirror.waitUntil('it has begun', ({ topics }) => topics[0]?.partitions[0]?.startOffset === 2);
  await mirror.pause();
  await destination.startNode(12);
  await mirror.cutOver('failover');
  assert.deepEqual(await consume(destination, 'read_committed', '_schemas'), ['0:{"count":100000}']);
});

test('downloads that a full disk makes futile are limited to 8 MiB per second', async () => {
  expectErrors('log.append_failed');
  const mirror = await startPair();
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]], { 'max.message.bytes': '20000000' });
  await mirror.create();
  await mirror.catchUp();
  destination.disk(11).isFull = (path) => path.includes('/t-0/');
  await produce(source, ['x'.repeat(12 << 20)]);
  await source.runFor(2200);
  const bytesOut = source.broker(1).partition('t', 0)?.topicTraffic.bytesOut ?? assert.fail();
  assert.equal(Math.round(bytesOut / (12 << 20)), 2);
  destination.disk(11).isFull = null;
  await mirror.catchUp();
});
