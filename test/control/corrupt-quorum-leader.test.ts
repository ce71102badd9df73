import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchField, BatchView } from '../../src/records/batch.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors('metadata.unreadable', 'log.records_missing_in_segment');

const METADATA = `${LOG_DIR}/__cluster_metadata-0`;
const SEGMENT = `${METADATA}/00000000000000000000.log`;
const SNAPSHOTS = { 'metadata.log.max.snapshot.interval.ms': '60000' };

/** Broker 5 is down and does not know the topic `late`. */
async function withStaleBroker(controllers: number[], settings = {}) {
  const cluster = await VirtualBrokers.startWith({ brokers: [4, 5], controllers, settings });
  await cluster.stopNode(5);
  await cluster.createTopic('late', [[4]]);
  await cluster.runFor(2000);
  const leader = await cluster.activeController();
  const disk = cluster.disk(leader.id);
  const flip = (path: string, position: number): void => {
    const file = disk.open(path, 'read-write');
    file.write(position, Buffer.of(disk.readFile(path).readUInt8(position) ^ 1));
    file.close();
  };
  const bytes = disk.readFile(SEGMENT);
  const batch = new BatchView().moveTo(bytes, 0);
  while (batch.start + batch.sizeBytes < bytes.indexOf('\x05late'))
    batch.moveTo(bytes, batch.start + batch.sizeBytes);
  const assertBrokerStarts = async (): Promise<void> => {
    await cluster.wait(cluster.node(5).start(), 30_000);
    await cluster.createTopic('later', [[5]]);
    assert.equal(leader.log.filter(({ event }) => event === 'metadata.unreadable').length, 1);
  };
  return { cluster, disk, flip, batchStart: batch.start, assertBrokerStarts };
}

for (const [field, position] of Object.entries({
  'base offset': BatchField.baseOffset + 7,
  length: BatchField.baseOffset + 10,
  epoch: BatchField.partitionLeaderEpoch + 3,
  magic: BatchField.magic,
  record: 70,
}))
  test(`a quorum leader resigns if a broker needs a batch with a corrupt ${field}`, async () => {
    const { flip, batchStart, assertBrokerStarts } = await withStaleBroker([1, 2, 3]);
    flip(SEGMENT, batchStart + position);
    await assertBrokerStarts();
  });

test('the only controller sends a snapshot in place of a corrupt batch', async () => {
  const { cluster, flip, batchStart, assertBrokerStarts } = await withStaleBroker([1], SNAPSHOTS);
  await cluster.runFor(65_000);
  flip(SEGMENT, batchStart + 70);
  await assertBrokerStarts();
});

test('a quorum leader resigns if a new broker needs its corrupt snapshot', async () => {
  const { cluster, disk, flip, assertBrokerStarts } = await withStaleBroker([1, 2, 3], SNAPSHOTS);
  await cluster.runFor(65_000);
  const names = disk.list(METADATA).map(({ name }) => name);
  flip(`${METADATA}/${names.sort().findLast((name) => name.endsWith('.checkpoint'))}`, 300);
  cluster.disk(5).removeTree(METADATA);
  await assertBrokerStarts();
});

test('a quorum leader that is out of file descriptors does not report its snapshot as corrupt', async () => {
  const { cluster, disk } = await withStaleBroker([1, 2, 3], SNAPSHOTS);
  await cluster.runFor(65_000);
  const leader = await cluster.activeController();
  const matches = (path: string): boolean => path.endsWith('.checkpoint');
  disk.faults.add({ operation: 'open', matches, code: 'EMFILE', times: 3 });
  cluster.disk(5).removeTree(METADATA);
  await cluster.wait(cluster.node(5).start(), 30_000);
  assert.equal((await cluster.activeController()).id, leader.id);
  assert.ok(leader.log.every(({ event }) => event !== 'metadata.unreadable'));
});

test('a quorum leader that is out of file descriptors does not report its log as corrupt', async () => {
  expectErrors('log.read_failed');
  const { cluster, disk } = await withStaleBroker([1, 2, 3]);
  const leader = await cluster.activeController();
  disk.faults.add({ operation: 'read', pathPrefix: SEGMENT, code: 'EMFILE', times: 3 });
  await cluster.wait(cluster.node(5).start(), 30_000);
  assert.equal((await cluster.activeController()).id, leader.id);
  assert.ok(leader.log.every(({ event }) => event !== 'metadata.unreadable'));
});
