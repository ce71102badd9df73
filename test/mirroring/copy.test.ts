/** What a partition leader copies, and how a mirror topic behaves for local clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { alterConfigs, ConfigOperation } from '../../src/client/admin/configs.ts';
import { findRisks } from '../../src/client/admin/safety/change-risks.ts';
import { PRODUCE } from '../../src/client/apis.ts';
import { ShareConsumer } from '../../src/client/consumer/share/share-consumer.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { buildBatch, buildEmptyBatch } from '../../src/records/builder.ts';
import type { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { consume, leaderLog, MirrorFixture, produce, startCluster, startPair, T0 } from './mirror-fixture.ts';

const REPLICATED = { brokers: [11, 12, 13] };

test('records and transactions keep their offsets while leaders fail on both sides', async () => {
  const mirror = await startPair({ brokers: [1, 2, 3] }, REPLICATED);
  const { source, destination } = mirror;
  await source.createTopic('t', [[1, 2, 3]]);
  await mirror.create();
  const producer = source.producer({ transactionalId: 'tx' });
  for (const [cluster, outcome] of [
    [source, 'commit'],
    [destination, 'abort'],
    [destination, 'commit'],
  ] as const) {
    await source.wait(producer.begin());
    await produce(source, [outcome], producer);
    await mirror.catchUp();
    const { leader } = cluster.partition('t');
    cluster.node(leader).kill();
    await cluster.startNode(leader);
    await source.wait(producer[outcome]());
  }
  await source.runFor(1000);
  await mirror.catchUp();
  assert.deepEqual(await consume(destination), ['0:commit', '4:commit']);
  assert.deepEqual(await consume(destination, 'read_uncommitted'), ['0:commit', '2:abort', '4:commit']);
});

test('a source that starts inside a batch, beyond the range of a segment, reaches every replica', async () => {
  const mirror = await startPair({}, REPLICATED);
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]]);
  await produce(source, ['first']);
  for (let offset = 1; offset < 5e9; offset += 1e9) {
    const buffer = buildEmptyBatch(offset, offset + 1e9, 0, source.clientPorts.compute);
    const request = { buffer, start: 0, end: buffer.length, leaderEpoch: 0, produceVersion: 0, nowMs: 0 };
    await source.wait(
      new Promise((done) => leaderLog(source).append({ ...request, origin: 'replica' }, done)),
    );
  }
  const producer = source.producer();
  await source.wait(Promise.all(['a', 'b', 'c'].map((value) => producer.send({ ...T0, value }))));
  await source.wait(source.admin.deleteRecords([{ ...T0, offset: 5e9 + 2 }]));
  await mirror.create({ 'replication.factor': '3' });
  await mirror.catchUp();
  await destination.runFor(2000);
  for (const id of REPLICATED.brokers) {
    const log = destination.broker(id).partition('t', 0)?.log;
    assert.deepEqual([log?.logStartOffset, log?.logEndOffset], [5e9 + 2, 5e9 + 4]);
  }
  assert.deepEqual(await consume(destination), ['5000000002:b', '5000000003:c']);
});

test('a partition whose records have all expired continues at the offset of the source', async () => {
  const mirror = await startPair();
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]]);
  await produce(source, ['a', 'b']);
  await source.wait(source.admin.deleteRecords([{ ...T0, offset: 2 }]));
  await mirror.create();
  await mirror.catchUp();
  await mirror.cutOver('promote');
  await produce(destination, ['c']);
  assert.deepEqual(await consume(destination), ['2:c']);
});

test('compaction gaps are replicated without a warning', async () => {
  const mirror = await startPair({}, REPLICATED);
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]], { 'cleanup.policy': 'compact', 'internal.segment.bytes': '300' });
  await produce(source, ['a1', 'b1', 'c1', 'b2', 'b3', 'd1', 'b4', 'b5', 'e1']);
  await source.runFor(60_000);
  await mirror.create({ 'replication.factor': '3' });
  await mirror.catchUp();
  assert.deepEqual(await consume(destination), ['0:a1', '2:c1', '5:d1', '7:b5', '8:e1']);
  assert.deepEqual(
    destination.nodes
      .flatMap((node) => node.loggedEvents('warn'))
      .filter((event) => /^(log|replica)\./.test(String(event))),
    [],
  );
});

for (const [retention, expected] of [
  ['source', ['1:b']],
  ['local', ['0:a', '1:b']],
] as const)
  test(`with retention=${retention}, only that side deletes records`, async () => {
    const mirror = await startPair({}, { settings: { 'log.retention.check.interval.ms': '1000' } });
    const { source, destination } = mirror;
    await source.createTopic('t', [[1]]);
    await produce(source, ['a', 'b']);
    await mirror.create({ retention, 'topic.config.retention.ms': '30000' });
    await mirror.catchUp();
    await source.wait(source.admin.deleteRecords([{ ...T0, offset: 1 }]));
    await mirror.catchUp();
    assert.deepEqual(await consume(destination), expected);
    await source.runFor(40_000);
    assert.deepEqual(await consume(destination), retention === 'source' ? expected : []);
  });

test('clients cannot write or delete, and a transaction that tried to can abort', async () => {
  const mirror = await startPair({}, { features: { 'transaction.version': 1 } });
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]]);
  await destination.createTopic('local', [[11]]);
  await produce(source, ['a']);
  await mirror.create();
  await mirror.catchUp();
  await assert.rejects(produce(destination, ['x']), /POLICY_VIOLATION.*read-only until mirror m/);
  const [deletion] = await destination.wait(destination.admin.deleteRecords([{ ...T0, offset: 1 }]));
  assert.equal(deletion?.error?.errorCode, ErrorCode.POLICY_VIOLATION);
  const [risk] = await destination.wait(
    findRisks(destination.admin, { kind: 'delete-records', topics: ['t'] }),
  );
  assert.match(`${risk?.code} ${risk?.message}`, /^POLICY_VIOLATION Cannot trim t: a mirror topic/);
  const producer = destination.producer({ transactionalId: 'tx' });
  await destination.wait(producer.begin());
  await assert.rejects(produce(destination, ['y'], producer), /POLICY_VIOLATION/);
  await destination.wait(producer.abort());
  await destination.wait(producer.begin());
  await produce(destination, ['z'], producer, 'local');
  await produce(source, ['b']);
  await mirror.catchUp();
  assert.deepEqual(await consume(destination), ['0:a', '1:b']);
});

async function produceAsFirstProducer(cluster: VirtualBrokers) {
  const records = [{ key: null, value: Buffer.from('a'), timestampMs: cluster.clock.wallMs() }];
  const buffer = buildBatch(
    { records, producerId: 0, producerEpoch: 0, baseSequence: 0 },
    cluster.clientPorts.compute,
  );
  const topicId = cluster.image.topics.byName('t')?.id ?? assert.fail();
  const topicData = [{ topicId, partitionData: [{ index: 0, records: buffer }] }];
  await cluster.runFor(100);
  await cluster.wait(cluster.admin.request(PRODUCE, () => ({ acks: -1, timeoutMs: 1000, topicData })));
}

test('producers with the same ID in a chain of clusters lose nothing', async () => {
  const first = await startPair();
  const second = new MirrorFixture(first.destination, await startCluster(2, {}, first.source));
  await first.source.createTopic('t', [[1]]);
  for (const mirror of [first, second]) {
    await produceAsFirstProducer(mirror.source);
    await mirror.create();
    await mirror.catchUp();
    await mirror.cutOver('promote');
  }
  await produceAsFirstProducer(second.destination);
  assert.deepEqual(await consume(second.destination), ['0:a', '1:a', '2:a']);
  assert.equal(leaderLog(second.destination).producerCount, 3);
});

test('a failover aborts and reports the open transaction, and the lag grows until then', async () => {
  const mirror = await startPair({}, REPLICATED);
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]]);
  await produce(source, ['a']);
  const producer = source.producer({ transactionalId: 'tx' });
  await source.wait(producer.begin());
  await produce(source, ['open'], producer);
  await mirror.create({ 'replication.factor': '3' });
  await mirror.catchUp();
  assert.equal((await mirror.partition()).progress?.lagMs, 0);
  const sourceProducerId = [...leaderLog(source).producers()].at(-1)?.producerId;
  source.node(1).freeze();
  await source.runFor(20_000);
  assert.equal(Math.floor(((await mirror.partition()).progress?.lagMs ?? 0) / 2000), 10);
  await mirror.cutOver('failover');
  const { seal } = await mirror.partition();
  assert.deepEqual(
    [seal?.endOffset, seal?.sourceEndOffset, seal?.openTransactions],
    [2, 2, [{ sourceProducerId, firstOffset: 1 }]],
  );
  await produce(destination, ['b']);
  assert.deepEqual(await consume(destination), ['0:a', '3:b']);
});

test('the throttle limits the copy rate until it is removed', async () => {
  const mirror = await startPair();
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]]);
  await produce(
    source,
    Array.from({ length: 100 }, () => 'x'.repeat(930)),
  );
  await mirror.create({ 'throttle.bytes.per.second': '5000' });
  await source.runFor(10_000);
  const copied = leaderLog(destination).highWatermark;
  assert.ok(copied >= 35 && copied <= 55, `copied ${copied} records`);
  await mirror.change({ type: 'alter', mirror: 'm', settings: { 'throttle.bytes.per.second': null } });
  await source.runFor(2000);
  assert.equal(leaderLog(destination).highWatermark, 100);
});

test('a dead letter waits until its topic is promoted', async () => {
  const mirror = await startPair({}, { settings: { 'share.coordinator.state.topic.num.partitions': '1' } });
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]]);
  await source.createTopic('dlq.t', [[1]], { 'errors.deadletterqueue.group.enable': 'true' });
  await produce(source, ['a']);
  await mirror.create();
  await mirror.catchUp();
  const changes = Object.entries({
    'share.auto.offset.reset': 'earliest',
    'errors.deadletterqueue.topic.name': 'dlq.t',
    'errors.deadletterqueue.copy.record.enable': 'true',
  }).map(([name, value]) => ({ name, value, operation: ConfigOperation.SET }));
  await destination.wait(
    alterConfigs(destination.admin, [{ type: ConfigResourceType.GROUP, name: 'g' }], changes),
  );
  const consumer = new ShareConsumer(destination.clientPorts, {
    ...destination.clientOptions,
    groupId: 'g',
    topics: ['t'],
  });
  for (const record of await destination.wait(consumer.poll(30_000))) consumer.acknowledge(record, 'reject');
  await destination.wait(consumer.close());
  await mirror.cutOver('promote');
  await destination.runFor(3000);
  assert.deepEqual(await consume(destination, 'read_committed', 'dlq.t'), ['0:a']);
});

test('compaction keeps the schema ID gap of every failover', async () => {
  const first = await startPair();
  const second = new MirrorFixture(first.destination, await startCluster(2, {}, first.source));
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0' };
  await first.source.createTopic('_schemas', [[1]], configs);
  for (const mirror of [first, second]) {
    await mirror.create();
    await mirror.catchUp('_schemas');
    await mirror.cutOver('failover');
    await mirror.source.stop();
  }
  const { destination } = second;
  await produce(destination, ['x'], destination.producer(), '_schemas');
  await destination.runFor(35_000);
  assert.deepEqual(await consume(destination, 'read_committed', '_schemas'), [
    '0:{"count":100000}',
    '1:{"count":100000}',
    '2:x',
  ]);
});

test('batches that add up to more than a fetch, or exceed one, are copied intact', async () => {
  const mirror = await startPair();
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]], { 'max.message.bytes': '6000000' });
  const values = [1, 1, 1, 1, 5, 1].map((megabytes, i) => String(i).repeat(megabytes * 1e6));
  await produce(source, values);
  await mirror.create();
  await mirror.catchUp();
  const copied = await consume(destination);
  assert.deepEqual(
    copied.map((record, i) => record === `${i}:${values[i]}`),
    values.map(() => true),
  );
});
