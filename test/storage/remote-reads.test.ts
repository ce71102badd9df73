// Fetch, ListOffsets and ShareFetch below the local start offset.
import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import type { FetchRequest } from '../../src/protocol/messages/fetch.ts';
import type { InputOf } from '../../src/protocol/schema.ts';
import { DeleteRecords, Fetch, ListOffsets } from '../broker/helpers/apis.ts';
import { ShareCluster } from '../share/share-cluster.ts';

const cluster = await ShareCluster.start({
  'odradek.remote.storage': 's3://bucket/prefix',
  'odradek.remote.backup.interval.ms': '0',
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'remote.log.manager.task.interval.ms': '500',
  'errors.deadletterqueue.auto.create.topics.enable': 'true',
  'group.share.record.lock.duration.ms': '60000',
});
const { brokers } = cluster;
const { faults } = brokers.objectStore;
const TIERED = {
  'remote.storage.enable': 'true',
  'internal.segment.bytes': '1024',
  'local.retention.bytes': '1',
};
/** Fills most of a segment. */
const LARGE = [{ value: 'x'.repeat(600) }];

afterEach(() => faults.clear());

async function listOffset(name: string, timestamp: number, version = 11): Promise<string> {
  const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp }] }];
  const response = await cluster.call(1, ListOffsets, version, { replicaId: -1, topics, timeoutMs: 0 });
  const { errorCode, offset, leaderEpoch } = response.topics[0]?.partitions[0] ?? assert.fail();
  return errorCode === ErrorCode.NONE ? `${offset}@${leaderEpoch}` : errorName(errorCode);
}

/** Offsets 0 to 2 are remote, and 3 is local. If `aborts`, the marker at 4 aborts all but offset 1. */
async function createTiered(
  name: string,
  { aborts = false, group = {}, replicas = [1, 2] } = {},
): Promise<void> {
  await cluster.createQueue(name, { topic: TIERED, group, replicas });
  const producer = aborts ? brokers.producer({ transactionalId: name }) : undefined;
  if (producer !== undefined) await brokers.wait(producer.begin());
  for (let i = 0; i < 4; i++) await cluster.produceBatch(name, LARGE, i === 1 ? undefined : producer);
  if (producer !== undefined) await brokers.wait(producer.abort());
  await brokers.runFor(10_000);
  assert.equal(await listOffset(name, -4), '3@0');
}

async function fetch(names: string[], overrides: Partial<InputOf<typeof FetchRequest>> = {}, brokerId = 1) {
  const topics = names.map((topic) => ({
    topic,
    partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }],
  }));
  const startMs = brokers.nowMs;
  const { responses, sessionId } = await cluster.call(brokerId, Fetch, 12, {
    maxWaitMs: 30_000,
    minBytes: 1,
    topics,
    ...overrides,
  });
  const partitions = responses.flatMap((response) => response.partitions);
  const outcomes = partitions.map(({ errorCode, records }) =>
    errorCode === ErrorCode.NONE ? (records?.length ?? 0) > 0 : errorName(errorCode),
  );
  return { first: partitions[0], outcomes, sessionId, virtualMs: brokers.nowMs - startMs };
}

test('a download wakes the fetch on leaders and followers, whatever its limits', async () => {
  await createTiered('wake', { replicas: [1, 2, 3] });
  for (const [i, limits] of [{}, { minBytes: 1 << 20 }, { minBytes: 0, maxWaitMs: 0 }].entries()) {
    const downloads = brokers.objectStore.requestCounts.download;
    const { outcomes, virtualMs } = await fetch(['wake'], limits, i + 1);
    assert.deepEqual(outcomes, [true]);
    assert.ok(virtualMs < 400 && brokers.objectStore.requestCounts.download > downloads);
  }
});

test('a frozen store parks only the remote partition, and the download outlives the fetch', async () => {
  await createTiered('frozen');
  await brokers.createTopic('local', [[1]]);
  await cluster.produce('local', 1);
  faults.isFrozen = true;
  const { outcomes, virtualMs, sessionId } = await fetch(['frozen', 'local'], { sessionEpoch: 0 });
  assert.deepEqual(outcomes, [false, true]);
  assert.ok(virtualMs < 100);
  faults.clear();
  await brokers.runFor(1000);
  faults.isDown = true;
  assert.deepEqual((await fetch([], { sessionId, sessionEpoch: 1 })).outcomes, [true, true]);
});

test('an unavailable store yields delayed, retriable errors', async () => {
  await createTiered('down');
  faults.isDown = true;
  const { outcomes, virtualMs } = await fetch(['down'], { maxWaitMs: 0 });
  assert.deepEqual(outcomes, ['KAFKA_STORAGE_ERROR']);
  assert.ok(virtualMs >= 500);
  assert.equal(await listOffset('down', 0), 'OFFSET_NOT_AVAILABLE');
  assert.equal(await listOffset('down', 0, 4), 'LEADER_NOT_AVAILABLE');
  brokers.clock.schedule(brokers.nowMs + 3000, () => faults.clear());
  assert.deepEqual((await fetch(['down'])).outcomes, [true]);
});

test('ListOffsets reports the boundaries of both tiers, and a replica is sent to the store', async () => {
  await createTiered('list');
  const expected = [
    [0, '0@0'],
    [-2, '0@0'],
    [-3, '3@0'],
    [-5, '2@0'],
    [-6, '3@0'],
  ] as const;
  for (const [timestamp, result] of expected) assert.equal(await listOffset('list', timestamp), result);
  const { outcomes, first } = await fetch(['list'], { replicaId: 2 });
  assert.deepEqual(
    [outcomes, first?.logStartOffset, first?.highWatermark],
    [['OFFSET_MOVED_TO_TIERED_STORAGE'], 0, 4],
  );
});

test('a local marker aborts remote records for consumers and share groups', async () => {
  await createTiered('txn', { aborts: true, group: { 'share.isolation.level': 'read_committed' } });
  const member = await cluster.member('txn');
  assert.equal(await member.fetch(), '1');
  assert.equal(await member.fetch({ acknowledge: 'accept 1' }), '');
  const { first } = await fetch(['txn'], { isolationLevel: 1 });
  assert.deepEqual(
    first?.abortedTransactions?.map(({ firstOffset }) => firstOffset),
    [0],
  );
});

test('a share group resets by duration into the remote tier, once the store is available', async () => {
  await createTiered('reset', { group: { 'share.auto.offset.reset': 'by_duration:PT1H' } });
  const member = await cluster.member('reset');
  faults.isDown = true;
  assert.match(await member.fetch({ maxWaitMs: 5000 }), /KAFKA_STORAGE_ERROR/);
  faults.clear();
  await brokers.runFor(3000);
  assert.equal(await member.fetch(), '0');
});

test('a dead letter waits for its remote original, even on the only replica', async () => {
  const group = {
    'errors.deadletterqueue.topic.name': 'dlq.remote',
    'errors.deadletterqueue.copy.record.enable': 'true',
  };
  await brokers.createTopic('dlq.remote', [[1]], { 'errors.deadletterqueue.group.enable': 'true' });
  await cluster.createQueue('queue', { topic: TIERED, group, replicas: [1] });
  await cluster.produceBatch('queue', LARGE);
  const member = await cluster.member('queue');
  assert.equal(await member.fetch(), '0');
  await cluster.produceBatch('queue', LARGE);
  await brokers.runFor(10_000);
  faults.isDown = true;
  await member.acknowledge('reject 0');
  assert.deepEqual((await fetch(['dlq.remote'], { maxWaitMs: 5000 })).outcomes, [false]);
  faults.clear();
  assert.match((await fetch(['dlq.remote'])).first?.records?.toString('latin1') ?? '', /x{600}/);
});

test('DeleteRecords moves the start of remote reads, but cannot remove the remote metadata', async () => {
  await createTiered('trimmed');
  const partitions = [{ partitionIndex: 0, offset: 1 }];
  const topics = ['trimmed', '__remote_log_metadata'].map((name) => ({ name, partitions }));
  const response = await cluster.call(1, DeleteRecords, 2, { topics, timeoutMs: 5000 });
  assert.deepEqual(
    response.topics.map((topic) => topic.partitions[0]?.errorCode),
    [ErrorCode.NONE, ErrorCode.INVALID_TOPIC_EXCEPTION],
  );
  assert.deepEqual((await fetch(['trimmed'])).outcomes, ['OFFSET_OUT_OF_RANGE']);
  assert.equal(await listOffset('trimmed', 0), '1@0');
});
