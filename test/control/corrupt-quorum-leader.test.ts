import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchField, BatchView } from '../../src/records/batch.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors('metadata.unreadable', 'log.records_missing_in_segment');

const METADATA = `${LOG_DIR}/__cluster_metadata-0`;
const SEGMENT = `${METADATA}/00000000000000000000.log`;
const SNAPSHOTS = { 'metadata.log.max.snapshot.interval.ms': '60000' };
const CHUNK_BYTES = 200;
const SMALL_CHUNKS = { ...SNAPSHOTS, 'controller.quorum.fetch.snapshot.max.bytes': String(CHUNK_BYTES) };
const CORRUPT_FIELDS = {
  'base offset': BatchField.baseOffset + 7,
  length: BatchField.baseOffset + 10,
  epoch: BatchField.partitionLeaderEpoch + 3,
  magic: BatchField.magic,
  record: 70,
};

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
  const assertLeaderServesBroker = async (): Promise<void> => {
    await cluster.wait(cluster.node(5).start(), 30_000);
    assert.equal((await cluster.activeController()).id, leader.id);
    assert.ok(leader.log.every(({ event }) => event !== 'metadata.unreadable'));
  };
  return { cluster, disk, flip, batchStart: batch.start, assertBrokerStarts, assertLeaderServesBroker };
}

/** Broker 5 has no metadata and needs several fetches to reach the topic `late`. */
async function withSmallFetches(maxBytes: number) {
  const setup = await withStaleBroker([1, 2, 3], { 'controller.quorum.fetch.max.bytes': String(maxBytes) });
  assert.ok(setup.batchStart > 3 * maxBytes);
  setup.cluster.disk(5).removeTree(METADATA);
  return setup;
}

/** Broker 5 has no metadata and needs the leader's snapshot, which has several chunks. */
async function withChunkedSnapshot() {
  const setup = await withStaleBroker([1, 2, 3], SMALL_CHUNKS);
  const { cluster, disk } = setup;
  await cluster.runFor(65_000);
  const names = disk.list(METADATA).map(({ name }) => name);
  const path = `${METADATA}/${names.sort().findLast((name) => name.endsWith('.checkpoint'))}`;
  const sizeBytes = disk.readFile(path).length;
  assert.ok(sizeBytes > 5 * CHUNK_BYTES);
  cluster.disk(5).removeTree(METADATA);
  const failAfterThreeChunks = (times: number): void => {
    let reads = 0;
    disk.faults.add({ operation: 'read', matches: (other) => other === path && ++reads > 3, times });
  };
  return { ...setup, path, sizeBytes, failAfterThreeChunks };
}

for (const [field, position] of Object.entries(CORRUPT_FIELDS))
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
  const { cluster, disk, assertLeaderServesBroker } = await withStaleBroker([1, 2, 3], SNAPSHOTS);
  await cluster.runFor(65_000);
  const matches = (path: string): boolean => path.endsWith('.checkpoint');
  disk.faults.add({ operation: 'open', matches, code: 'EMFILE', times: 3 });
  cluster.disk(5).removeTree(METADATA);
  await assertLeaderServesBroker();
});

test('a quorum leader that is out of file descriptors does not report its log as corrupt', async () => {
  expectErrors('log.read_failed');
  const { disk, assertLeaderServesBroker } = await withStaleBroker([1, 2, 3]);
  disk.faults.add({ operation: 'read', pathPrefix: SEGMENT, code: 'EMFILE', times: 3 });
  await assertLeaderServesBroker();
});

// A limit of 1 byte returns one batch per response; 300 bytes also ends reads inside a batch.
for (const maxBytes of [1, 300]) {
  test(`a quorum leader serves a valid log in ${maxBytes}-byte fetches`, async () => {
    const { assertLeaderServesBroker } = await withSmallFetches(maxBytes);
    await assertLeaderServesBroker();
  });

  for (const [field, position] of Object.entries(CORRUPT_FIELDS))
    test(`a quorum leader resigns at a corrupt ${field} after several ${maxBytes}-byte fetches`, async () => {
      const { flip, batchStart, assertBrokerStarts } = await withSmallFetches(maxBytes);
      flip(SEGMENT, batchStart + position);
      await assertBrokerStarts();
    });
}

test('a quorum leader serves a valid snapshot of several chunks repeatedly', async () => {
  const { cluster, assertLeaderServesBroker } = await withChunkedSnapshot();
  await assertLeaderServesBroker();
  await cluster.stopNode(5);
  cluster.disk(5).removeTree(METADATA);
  await assertLeaderServesBroker();
});

test('a quorum leader resigns if the last chunk of its snapshot is corrupt', async () => {
  const { flip, path, sizeBytes, assertBrokerStarts } = await withChunkedSnapshot();
  flip(path, sizeBytes - 1);
  await assertBrokerStarts();
});

test('a quorum leader resigns if its snapshot is truncated after several chunks', async () => {
  const { disk, path, assertBrokerStarts } = await withChunkedSnapshot();
  const file = disk.open(path, 'read-write');
  file.truncate(3.5 * CHUNK_BYTES);
  file.close();
  await assertBrokerStarts();
});

test('a quorum leader resigns if its snapshot is unreadable after several chunks', async () => {
  const { failAfterThreeChunks, assertBrokerStarts } = await withChunkedSnapshot();
  failAfterThreeChunks(Infinity);
  await assertBrokerStarts();
});

test('a quorum leader does not resign after a single failed read of a snapshot chunk', async () => {
  const { failAfterThreeChunks, assertLeaderServesBroker } = await withChunkedSnapshot();
  failAfterThreeChunks(1);
  await assertLeaderServesBroker();
});
