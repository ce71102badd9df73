// Restores from remote segments alone. Each record's value is its leader epoch.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Random } from '../../../src/base/random.ts';
import { randomUuid } from '../../../src/base/uuid.ts';
import { formatEpochCheckpoint } from '../../../src/log/directory/checkpoint-file.ts';
import { buildBatch } from '../../../src/records/builder.ts';
import { segmentKeys } from '../../../src/tiering/layout/object-keys.ts';
import { buildSegmentObjects } from '../../../src/tiering/layout/segment-objects.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { consume, MirrorFixture, produce, startCluster } from '../mirror-fixture.ts';
import { BucketFixture, CollectingSink } from './bucket-fixture.ts';

const random = new Random(1);
const ID = randomUuid(random);
const EMPTY = Buffer.alloc(0);
const BATCH_BYTES = 69;

/** Uploads a log from `startOffset` on. `log` has the epoch of each offset. */
function upload(f: BucketFixture, log: string, startOffset: number, topicId = ID, topic = 't') {
  const all = log.split('').map((digit, offset) => ({ epoch: Number(digit), startOffset: offset }));
  const changes = (entries: typeof all) => entries.filter(({ epoch }, i) => epoch !== entries[i - 1]?.epoch);
  const own = all.slice(startOffset);
  const bytes = Buffer.concat(
    own.map(({ epoch, startOffset: baseOffset }) => {
      const records = [{ key: null, value: Buffer.from(String(epoch)), timestampMs: baseOffset }];
      return buildBatch({ records, baseOffset, partitionLeaderEpoch: epoch }, f.compute);
    }),
  );
  const partition = { topic, topicId, partition: 0 };
  const segment = {
    id: randomUuid(random),
    startOffset,
    endOffset: log.length,
    maxTimestampMs: log.length - 1,
    sizeBytes: bytes.length,
    epochs: changes(own),
    mayHaveAbortedTransactions: false,
    txnIndexCrc: 0,
    endStateCrc: 0,
    customMetadata: null,
  };
  const leaderEpoch = Buffer.from(formatEpochCheckpoint(changes(all)));
  const { indexes, manifest } = buildSegmentObjects({
    partition,
    segment,
    brokerId: 1,
    eventTimestampMs: f.store.objects.size,
    chunkBytes: 256,
    indexes: { offset: EMPTY, timestamp: EMPTY, producerSnapshot: EMPTY, leaderEpoch, transaction: null },
  });
  const keys = segmentKeys(f.keyPrefix, partition, segment);
  f.store.objects.set(keys.log, bytes).set(keys.indexes, indexes).set(keys.manifest, manifest);
  return { ...keys, bytes };
}

for (const [folder, keyPrefix] of [
  ['plain', ''],
  ['compressed', 'cluster-a/'],
] as const)
  test(`the ${folder} segments of Aiven's plugin are read from every offset, without a write`, async () => {
    const f = new BucketFixture();
    const root = join(ROOT_DIRECTORY, 'testdata/tiering', folder, 'objects');
    for (const key of readdirSync(root, { recursive: true, encoding: 'utf8' }))
      if (key.includes('.')) f.store.objects.set(key, readFileSync(join(root, key)));
    f.keyPrefix = keyPrefix;
    f.throttle.maxReadBytes = 100;
    const { topics, backupMs, report } = await f.describe();
    const { name, topicId, configs } = topics[0] ?? assert.fail();
    assert.deepEqual([name, configs?.get('retention.ms'), backupMs], ['orders', '-1', null]);
    assert.match(report, /^no-backup: .*$/);
    const { records } = f.read(topicId);
    assert.deepEqual(
      records.map(({ offset }) => offset),
      [0, 1, 2, 3, 5, 6, 7, 8, 10, 11, 12, 13],
    );
    for (let endOffset = 1; endOffset <= 15; endOffset++)
      assert.deepEqual(
        f.read(topicId, { endOffset, sourceEpoch: 0 }).records,
        records.filter(({ offset }) => offset >= endOffset),
      );
    const { put, delete: deletions, abortUploads } = f.store.requestCounts;
    assert.equal(put + deletions + abortUploads, 0);
  });

test('an empty, wrong or unreachable store is an error', async () => {
  const f = new BucketFixture();
  await assert.rejects(f.describe(), { name: 'SourceError', message: /no segments or backups/ });
  assert.match(f.read(ID).outcome, /no segments/);
  upload(f, '00', 0);
  await assert.rejects(f.describe({ backupId: 'x' }), /no backup x/);
  f.store.objects.set('prefix/odradek-backup/v2/x', EMPTY);
  await assert.rejects(f.describe(), /unknown format/);
  f.keyPrefix = '';
  await assert.rejects(f.describe(), /there are some under "prefix\/"/);
  f.store.faults.isDown = true;
  await assert.rejects(f.describe(), { name: 'SourceError' });
});

test('overlapping, duplicate and abandoned uploads yield each record once', async () => {
  const f = new BucketFixture();
  upload(f, '0000', 0);
  upload(f, '0000', 0).bytes.fill(7, 2 * BATCH_BYTES);
  upload(f, '000001', 2);
  f.store.objects.delete(upload(f, '00000111', 6).manifest);
  assert.equal(f.read(ID).values, '000001');
  assert.equal((await f.describe()).topics[0]?.newestRecordMs, 5);
});

test('the latest leader decides the lineage after unclean elections', async () => {
  const f = new BucketFixture();
  upload(f, '0000', 0);
  upload(f, '00111111', 2);
  assert.equal(f.read(ID).values, '00111111');
  assert.equal(f.read(ID, { endOffset: 3, sourceEpoch: 0 }).outcome, 'source-truncated');
  const { indexes } = upload(f, '000022', 4);
  assert.equal(f.read(ID).values, '000022');
  assert.equal(f.read(ID, { endOffset: 3, sourceEpoch: 1 }).outcome, 'source-truncated');
  assert.equal(f.read(ID, { endOffset: 3, sourceEpoch: 0 }).values, '022');
  assert.match((await f.describe()).report, /segments-diverged: .*t-0 from offset 2/);
  f.store.objects.delete(indexes);
  assert.ok((await f.describe()).report.includes(indexes));
});

test('a lost or unreadable segment is reported as missing', async () => {
  for (const [object, content] of [
    ['manifest', null],
    ['manifest', '{"version":'],
    ['manifest', 'null'],
    ['log', null],
  ] as const) {
    const f = new BucketFixture();
    upload(f, '00', 0);
    const key = upload(f, '0000', 2)[object];
    const last = upload(f, '000000', 4);
    if (content === null) f.store.objects.delete(key);
    else f.store.objects.set(key, Buffer.from(content));
    assert.equal(f.read(ID).outcome, 'missing 2-4');
    const { report } = await f.describe();
    assert.match(report, /segments-missing: .*offsets 2 to 3 of t-0/);
    if (object === 'manifest' && content === null) continue;
    assert.ok(report.includes(key));
    f.store.objects.delete(last.manifest);
    assert.ok(f.read(ID).outcome.includes(key));
  }
});

test('a corrupt or truncated object is named, and only its valid batches are copied', () => {
  const positions = { offset: 7, length: 8, magic: 16, CRC: 66 };
  for (const [field, position] of Object.entries(positions)) {
    const f = new BucketFixture();
    const { bytes, log } = upload(f, '000000', 0);
    bytes[BATCH_BYTES + position] = 3;
    const { values, outcome } = f.read(ID);
    assert.equal(values, '0');
    assert.ok(
      outcome.includes(`${log} is corrupt: the batch at position 69 has an invalid ${field}`),
      outcome,
    );
    f.store.objects.set(log, bytes.subarray(0, BATCH_BYTES));
    assert.ok(f.read(ID).outcome.includes(`${log} is shorter`));
  }
});

test('a restore completes if compaction had removed the last batches of the last segment', async () => {
  const cluster = await startCluster(0);
  const f = new BucketFixture(cluster.clock, cluster.objectStore);
  const { manifest } = upload(f, '00', 0);
  const text = String(f.store.objects.get(manifest)).replace('"endOffset":1', '"endOffset":4');
  f.store.objects.set(manifest, Buffer.from(text));
  const mirror = new MirrorFixture(cluster, cluster);
  await mirror.create({ 'remote.storage': 's3://bucket/prefix' });
  await mirror.catchUp();
  await mirror.cutOver('failover');
  await produce(cluster, ['a']);
  assert.deepEqual(await consume(cluster), ['0:0', '1:0', '5:a']);
});

test('of several topics with one name, the latest that is not local is chosen', async () => {
  const f = new BucketFixture();
  const [second, local] = [randomUuid(random), randomUuid(random)];
  for (const topicId of [ID, second, local]) upload(f, '0', 0, topicId);
  const { topics, report } = await f.describe({ isLocalTopic: (topicId) => topicId === local });
  assert.deepEqual(
    topics.map(({ topicId }) => topicId),
    [second],
  );
  assert.match(report, new RegExp(`several-topic-ids: .*${ID}`));
});

test('a live bucket is followed, and vanishing objects delete no copied record', () => {
  const f = new BucketFixture();
  const first = upload(f, '00', 0);
  const sink = new CollectingSink(ID);
  f.source().add(sink);
  f.clock.runFor(2000);
  const second = upload(f, '0001', 2);
  f.store.objects.delete(first.manifest);
  f.clock.runFor(2000);
  assert.deepEqual([sink.values, sink.offsets], ['0001', { logStartOffset: 0, highWatermark: 4 }]);
  f.store.objects.delete(second.manifest);
  upload(f, '00011111', 6);
  f.clock.runFor(2000);
  assert.equal(sink.outcome, 'missing 4-6');
});

test('partitions share one listing, which skips other topics, and idle polls download nothing', () => {
  const f = new BucketFixture();
  const { base } = upload(f, '0', 0, ID, 'other');
  for (let i = 1000; i < 6000; i++) f.store.objects.set(`${base.slice(0, -4)}${i}.log`, EMPTY);
  const source = f.source();
  const sinks = Array.from({ length: 20 }, () => new CollectingSink(randomUuid(random)));
  for (const sink of sinks) {
    upload(f, '01', 0, sink.sourceTopicId);
    source.add(sink);
  }
  f.clock.runFor(900);
  assert.ok(sinks.every(({ values }) => values === '01'));
  const { list, get } = f.store.requestCounts;
  f.clock.runFor(5000);
  assert.deepEqual([list, f.store.requestCounts.get], [2, get]);
});

test('stalled partitions do not block the others, and the throttle delays downloads', () => {
  const f = new BucketFixture();
  upload(f, '000', 0);
  const source = f.source();
  const stalled: (() => void)[] = [];
  const sinks = Array.from({ length: 20 }, () => Object.assign(new CollectingSink(ID), { stalled }));
  for (const sink of sinks) source.add(sink);
  f.throttle.delayMs = () => 5000 - f.clock.monotonicMs();
  f.clock.runFor(4900);
  assert.equal(stalled.length, 0);
  f.clock.runFor(1000);
  assert.equal(stalled.length, 8);
  f.clock.runFor(10_000);
  assert.equal(stalled.length, 20);
  for (const sink of sinks) Object.assign(sink, { stalled: null });
  for (const done of stalled) done();
  f.clock.runFor(1000);
  assert.ok(sinks.every(({ values }) => values === '000'));
});
