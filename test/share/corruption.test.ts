// Share groups, and the broker's other readers, that run into a corrupt batch.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { BatchField, BatchView } from '../../src/records/batch.ts';
import { AlterReplicaLogDirs, Fetch, ListOffsets } from '../broker/helpers/apis.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { isEvent } from '../harness/logged-events.ts';
import { ShareCluster } from './share-cluster.ts';

expectErrors('replica.corrupt', 'replica.unrepairable', 'log.records_missing_in_segment');
const LOG_DIRS = ['/data', '/more'];
const cluster = await ShareCluster.start({ 'log.dirs': LOG_DIRS.join() });
const { brokers } = cluster;
const RECORD_POSITION = 70;

const logDirOf = (topic: string): string | undefined =>
  LOG_DIRS.find((path) => brokers.disk(1).exists(`${path}/${topic}-0`));

/** Modifies the second batch on broker 1. */
function modifyBatch(topic: string, modify: (second: Buffer, first: Buffer) => void): void {
  const path = `${logDirOf(topic)}/${topic}-0/${'0'.repeat(20)}.log`;
  const bytes = Buffer.from(brokers.disk(1).readFile(path));
  modify(bytes.subarray(new BatchView().moveTo(bytes, 0).sizeBytes), bytes);
  const file = brokers.disk(1).open(path, 'read-write');
  file.write(0, bytes);
  file.close();
}

function flipBit(topic: string): void {
  modifyBatch(topic, (batch) => batch.writeUInt8(batch.readUInt8(RECORD_POSITION) ^ 1, RECORD_POSITION));
}

const hasLogged = (event: 'replica.corrupt' | 'replica.repaired', topic: string): boolean =>
  brokers.lines.filter(isEvent(event)).some((line) => line.includes(`"${topic}"`));

async function fetchAfterRepair(name: string): Promise<string> {
  await brokers.waitUntil('the replica is repaired', () => hasLogged('replica.repaired', name));
  return await (await cluster.member(name, 'b')).fetch();
}

for (const type of ['reject', 'gap'])
  test(`a corrupt batch that is acknowledged with ${type} is delivered from an intact replica`, async () => {
    await cluster.createQueue(type);
    await cluster.produce(type, 100, 100, 100);
    flipBit(type);
    const a = await cluster.member(type);
    assert.equal(await a.fetch(), '0-299');
    await a.acknowledge(`accept 0-49, ${type} 50-299`);
    assert.equal(await fetchAfterRepair(type), '100-199');
  });

test('a corrupt base offset does not make a share group skip records', async () => {
  await cluster.createQueue('offset');
  await cluster.produce('offset', 100, 100, 100, 100);
  modifyBatch('offset', (batch) => batch.writeBigInt64BE(228n, BatchField.baseOffset));
  const a = await cluster.member('offset');
  assert.equal(await a.fetch(), '0-99');
  await a.acknowledge('accept 0-99');
  assert.doesNotMatch(await a.fetch(), /\d/);
  assert.equal(await fetchAfterRepair('offset'), '100-399');
});

test('a corrupt batch does not reach the delivery limit', async () => {
  await cluster.createQueue('limit', { group: { 'share.delivery.count.limit': '2' } });
  await cluster.produce('limit', 100, 100);
  flipBit('limit');
  const a = await cluster.member('limit');
  await a.fetch();
  assert.equal(await a.fetch({ acknowledge: 'accept 0-99, release 100-199' }), '100-199#2');
  await a.close();
  assert.equal(await fetchAfterRepair('limit'), '100-199#2');
});

test('a committed batch with the producer id of an aborted transaction is not skipped', async () => {
  await cluster.createQueue('txn', { group: { 'share.isolation.level': 'read_committed' } });
  const aborted = brokers.producer({ transactionalId: 'aborted' });
  const committed = brokers.producer({ transactionalId: 'committed' });
  for (const producer of [aborted, committed]) {
    await brokers.wait(producer.begin());
    await cluster.produceBatch('txn', [{ value: 'v' }], producer);
  }
  await brokers.wait(aborted.abort());
  await brokers.wait(committed.commit());
  await brokers.runFor(1000);
  const { producerId } = BatchField;
  modifyBatch('txn', (second, first) => second.writeBigInt64BE(first.readBigInt64BE(producerId), producerId));
  assert.doesNotMatch(await (await cluster.member('txn')).fetch(), /\d/);
  assert.equal(await fetchAfterRepair('txn'), '1');
});

test('corrupt records wait for an offline replica without blocking later ones', async () => {
  await cluster.createQueue('waiting', { replicas: [1, 3] });
  await cluster.produce('waiting', 100, 100, 100);
  await brokers.stopNode(3);
  flipBit('waiting');
  const a = await cluster.member('waiting');
  assert.equal(await a.fetch({ maxRecords: 200, maxWaitMs: 5000 }), '0-199');
  assert.equal(await a.fetch({ acknowledge: 'accept 0-99, reject 100-199' }), '200-299');
  assert.equal(await a.fetch({ acknowledge: 'accept 200-299' }), '');
  assert.deepEqual(await cluster.offsets('waiting'), [[100, 100]]);
  await brokers.runFor(30_000);
  assert.equal(await a.fetch(), '100-199');
  await brokers.startNode(3);
  assert.equal(await fetchAfterRepair('waiting'), '100-199');
});

test('without another replica, a corrupt batch is reported and archived', async () => {
  await cluster.createQueue('alone', { replicas: [1] });
  await cluster.produce('alone', 100, 100);
  flipBit('alone');
  const a = await cluster.member('alone');
  await a.fetch();
  assert.equal(await a.acknowledge('accept 0-99, reject 100-199'), 'NONE');
  assert.deepEqual(await cluster.offsets('alone'), [[200, 0]]);
  assert.ok(hasLogged('replica.corrupt', 'alone'));
});

test('a dead letter whose original becomes corrupt is copied from an intact replica', async () => {
  const topic = 'dlq.copied';
  await brokers.createTopic(topic, [[3]], { 'errors.deadletterqueue.group.enable': 'true' });
  const group = {
    'errors.deadletterqueue.topic.name': topic,
    'errors.deadletterqueue.copy.record.enable': 'true',
  };
  await cluster.createQueue('copied', { group, replicas: [1, 2] });
  await cluster.produce('copied', 1);
  await cluster.produceBatch('copied', [{ value: 'the original value' }]);
  await brokers.stopNode(3);
  const a = await cluster.member('copied');
  await a.fetch({ maxWaitMs: 5000 });
  assert.equal(await a.acknowledge('accept 0, reject 1'), 'NONE');
  await brokers.stopNode(2);
  flipBit('copied');
  await brokers.startNode(3);
  await brokers.runFor(5000);
  await brokers.startNode(2);
  assert.equal(await fetchAfterRepair('copied'), '');
  const topics = [{ topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }];
  const { responses } = await cluster.call(3, Fetch, 12, { maxWaitMs: 5000, minBytes: 1, topics });
  assert.ok(responses[0]?.partitions[0]?.records?.includes('the original value'));
});

test('a timestamp lookup reports a corrupt batch instead of trusting it', async () => {
  await brokers.createTopic('timed', [[1, 2, 3]]);
  await cluster.produce('timed', 100);
  const timestamp = BigInt(Math.floor(brokers.clock.wallMs()));
  await cluster.produce('timed', 100);
  flipBit('timed');
  const topics = [{ name: 'timed', partitions: [{ partitionIndex: 0, timestamp }] }];
  const lookUp = async () =>
    (await cluster.call(brokers.partition('timed').leader, ListOffsets, 7, { replicaId: -1, topics }))
      .topics[0]?.partitions[0];
  assert.equal((await lookUp())?.errorCode, ErrorCode.CORRUPT_MESSAGE);
  await brokers.waitUntil('the replica is repaired', () => hasLogged('replica.repaired', 'timed'));
  assert.equal((await lookUp())?.offset, 100);
});

test('a move between log directories reports a corrupt source', async () => {
  expectErrors('replica.move_failed');
  await brokers.createTopic('moved', [[1, 2, 3]]);
  await cluster.produce('moved', 100, 100);
  flipBit('moved');
  const path = LOG_DIRS.find((other) => other !== logDirOf('moved')) as string;
  await cluster.call(1, AlterReplicaLogDirs, 2, {
    dirs: [{ path, topics: [{ name: 'moved', partitions: [0] }] }],
  });
  await brokers.waitUntil('the replica is repaired', () => hasLogged('replica.repaired', 'moved'));
});

test('a corrupt last offset delta does not pass for a compaction gap', async () => {
  const topic = { 'cleanup.policy': 'compact', 'segment.ms': '10000' };
  await cluster.createQueue('delta', { topic });
  const produce = (keys: string) =>
    cluster.produceBatch(
      'delta',
      keys.split('').map((key) => ({ key, value: 'v' })),
    );
  // Compaction leaves offsets 1 and 4 in the second batch.
  for (const keys of ['a', 'bccc', 'd', 'e']) await produce(keys);
  await brokers.runFor(11_000);
  await produce('f');
  await brokers.runFor(40_000);
  modifyBatch('delta', (batch) => {
    assert.equal(batch.readInt32BE(BatchField.recordCount), 2);
    batch.writeInt32BE(1, BatchField.lastOffsetDelta);
  });
  const a = await cluster.member('delta');
  assert.equal(await a.fetch(), '0');
  await a.acknowledge('accept 0');
  assert.doesNotMatch(await a.fetch(), /\d/);
  assert.equal(await fetchAfterRepair('delta'), '1-6');
});

test('records that a corrupt last offset delta covers are delivered from an intact replica', async () => {
  await cluster.createQueue('covered');
  await cluster.produce('covered', 1, 1, 2);
  modifyBatch('covered', (batch) => batch.writeInt32BE(2, BatchField.lastOffsetDelta));
  const a = await cluster.member('covered');
  assert.equal(await a.fetch(), '0');
  await a.acknowledge('accept 0');
  assert.doesNotMatch(await a.fetch(), /\d/);
  assert.equal(await fetchAfterRepair('covered'), '1-3');
});
