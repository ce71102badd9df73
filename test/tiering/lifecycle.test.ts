import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { LATE_WRITE_MS } from '../../src/tiering/tasks/remote-deleter.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { range, SEGMENT_BYTES, startTiered, T0 } from './tiered-fixture.ts';

test('rolled segments are uploaded once, leave every replica and stay readable', async () => {
  const f = await startTiered([1, 2]);
  await f.produce(14);
  for (const id of [1, 2]) await f.awaitLocalStart(12, id);
  assert.deepEqual(f.remoteOffsets, [0, 4, 8]);
  assert.deepEqual(await f.consume(), range(0, 14));
  await f.cluster.stopNode(1);
  assert.deepEqual(await f.consume(), range(0, 14));
});

test('an idle active segment is uploaded after local.retention.ms', async () => {
  const f = await startTiered([1, 2], { 'local.retention.ms': '1000' });
  await f.produce(2);
  for (const id of [1, 2]) await f.awaitLocalStart(2, id);
  assert.deepEqual(await f.consume(), [0, 1]);
});

test('a segment with an open transaction is not uploaded', async () => {
  const f = await startTiered([1]);
  await f.produce(4);
  const producer = f.cluster.producer({ transactionalId: 'tx' });
  await f.cluster.wait(producer.begin());
  await f.produce(9, producer);
  await f.cluster.runFor(5000);
  assert.deepEqual(f.remoteOffsets, [0]);
  await f.cluster.wait(producer.abort());
  await f.awaitLocalStart(12);
  assert.deepEqual(await f.consume(), range(0, 4));
});

test('an outage deletes no local data, even past the total retention, and adds little metadata', async () => {
  const f = await startTiered([1], { 'retention.ms': '1000' });
  f.store.faults.isDown = true;
  await f.produce(14);
  await f.cluster.runFor(100_000);
  assert.equal(f.store.requestCounts.put, 4);
  await f.restart(1, 'clean');
  assert.equal(f.log().localStartOffset, 0);
  f.store.faults.clear();
  await f.cluster.waitUntil('all has expired', () => f.log().logStartOffset === 14, 200_000);
});

test('a follower keeps the segments that it cannot find in its store', async () => {
  const f = await startTiered([1, 2]);
  f.cluster.node(2).settings['odradek.remote.storage'] = 's3://bucket/other';
  await f.restart(2, 'clean');
  await f.produce(5);
  await f.awaitLocalStart(4, 1);
  await f.cluster.runFor(5000);
  assert.equal(f.log(2).localStartOffset, 0);
  assert.match(f.failures(2)[0] ?? '', /manifest is missing/);
});

test('retention.bytes counts a segment that is both local and remote once', async () => {
  const configs = {
    'retention.bytes': String(3 * SEGMENT_BYTES),
    'local.retention.bytes': String(2 * SEGMENT_BYTES),
  };
  const f = await startTiered([1], configs);
  await f.produce(21);
  await f.cluster.runFor(65_000);
  assert.deepEqual(f.remoteOffsets, [8, 12, 16]);
  assert.deepEqual(await f.consume(), range(8, 21));
});

test('retention.ms deletes remote segments, unless it is huge', async () => {
  const f = await startTiered([1], { 'retention.ms': '9223372036854775807' });
  await f.produce(8);
  await f.cluster.runFor(65_000);
  await f.produce(5);
  await f.awaitLocalStart(12);
  assert.deepEqual(f.remoteOffsets, [0, 4, 8]);
  await f.alter({ 'retention.ms': '60000' });
  await f.cluster.runFor(5000);
  assert.deepEqual(f.remoteOffsets, [8]);
});

test('DeleteRecords removes remote records, also across a power loss', async () => {
  const f = await startTiered([1]);
  await f.produce(14);
  await f.awaitLocalStart(12);
  await f.cluster.wait(f.cluster.admin.deleteRecords([{ ...T0, offset: 6 }]));
  await f.restart(1, 'power');
  f.nextOffset = f.log().logEndOffset;
  assert.deepEqual(f.remoteOffsets, [4, 8]);
  assert.deepEqual(await f.consume(), range(6, f.nextOffset));
});

test('uploads wait for remote.copy.lag.ms or remote.copy.lag.bytes', async () => {
  const f = await startTiered([1], {
    'local.retention.bytes': '-2',
    'remote.copy.lag.ms': '40000',
    'remote.copy.lag.bytes': String(2 * SEGMENT_BYTES),
  });
  await f.produce(13);
  await f.cluster.runFor(35_000);
  assert.deepEqual(f.remoteOffsets, [0]);
  await f.cluster.runFor(35_000);
  assert.deepEqual(f.remoteOffsets, [0, 4, 8]);
});

test('the copy quota holds for segments that exceed its window', async () => {
  const f = await startTiered(
    [1],
    {},
    { 'remote.log.manager.copy.max.bytes.per.second': String(SEGMENT_BYTES / 40) },
  );
  await f.produce(21);
  await f.cluster.runFor(90_000);
  assert.match(await f.cluster.metrics(1), /remote_upload_overdue_seconds\{topic="t"\} 8\d/);
  assert.deepEqual(f.remoteOffsets, [0, 4, 8]);
});

test('remote.log.copy.disable keeps the remote records until they expire with the local ones', async () => {
  const f = await startTiered([1], {}, { 'log.retention.check.interval.ms': '1000' });
  await f.produce(9);
  await f.awaitLocalStart(8);
  await f.alter({ 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' });
  await f.produce(9);
  await f.cluster.runFor(35_000);
  assert.deepEqual(f.remoteOffsets, [0, 4]);
  assert.deepEqual(await f.consume(), range(0, 18));
  await f.alter({ 'retention.bytes': '1' });
  await f.cluster.runFor(5000);
  assert.deepEqual([f.log().logStartOffset, f.store.keys()], [16, []]);
});

test('disabling deletes the remote records, and enabling again uploads the rest', async () => {
  const f = await startTiered([1, 2]);
  await f.produce(9);
  await f.awaitLocalStart(8);
  await f.alter({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' });
  await f.cluster.waitUntil('the store is empty', () => f.store.objects.size === 0);
  await f.produce(4);
  await f.alter({ 'remote.storage.enable': 'true', 'remote.log.delete.on.disable': 'false' });
  await f.cluster.runFor(40_000);
  assert.equal(f.log(2).localStartOffset, 8, 'a deletion from before may still be in flight');
  await f.awaitLocalStart(12);
  assert.deepEqual(await f.consume(), range(8, 13));
});

test('objects that arrive after their upload was abandoned are deleted', async () => {
  const f = await startTiered([1]);
  f.store.faults.affects = ({ key, operation }) => operation === 'put' && key.endsWith('.indexes');
  Object.assign(f.store.faults, { lateWriteRate: 1, lateWriteMs: [LATE_WRITE_MS / 10, LATE_WRITE_MS / 10] });
  await f.produce(5);
  await f.cluster.waitUntil('an upload has failed', () => f.failures(1).length > 0);
  f.store.faults.clear();
  await f.cluster.waitUntil('the orphan has arrived', () => f.store.objects.size === 4, LATE_WRITE_MS);
  await f.cluster.waitUntil('the orphan is deleted', () => f.store.objects.size === 3);
  assert.deepEqual(await f.consume(), range(0, 5));
});

test('a deleted topic is removed from the store after an outage, although its only replica is gone', async () => {
  const f = await startTiered([2]);
  await f.produce(150);
  await f.awaitLocalStart(148);
  f.store.objects.set(`${f.store.keys()[0]}.orphan`, Buffer.alloc(1));
  f.store.objects.set('prefix/other', Buffer.alloc(1));
  await f.cluster.stopNode(2);
  f.store.faults.isDown = true;
  await f.cluster.wait(f.cluster.admin.deleteTopics(['t']));
  await f.cluster.runFor(5000);
  await f.cluster.stopNode(1);
  await f.cluster.startNode(1);
  f.store.faults.clear();
  await f.cluster.runFor(35_000);
  assert.deepEqual(f.store.keys(), ['prefix/other']);
});

test('records with old timestamps do not cause a stream of tiny segments', async () => {
  const f = await startTiered([1], { 'local.retention.ms': '3600000', 'internal.segment.bytes': '1000000' });
  const producer = f.cluster.producer();
  for (let i = 0; i < 80; i++) {
    await f.cluster.wait(
      producer.send({ ...T0, value: 'v', timestampMs: f.cluster.clock.wallMs() - 7_200_000 }),
    );
    await f.cluster.runFor(500);
  }
  assert.deepEqual(f.remoteOffsets, [0]);
});

test('an object that cannot be deleted holds up neither uploads nor other deletions', async () => {
  const f = await startTiered([1]);
  await f.produce(9);
  await f.awaitLocalStart(8);
  const locked = f.store.keys()[2];
  f.store.faults.isDown = true;
  await f.cluster.wait(f.cluster.admin.deleteRecords([{ ...T0, offset: 8 }]));
  await f.produce(4);
  await f.cluster.runFor(15_000);
  f.store.faults.affects = ({ key }) => key === locked;
  await f.cluster.waitUntil('the rest is done', () => f.remoteOffsets.join() === '0,8', 120_000);
});

test('a corrupt segment is not uploaded, and blocks the later ones only until it expires', async () => {
  expectErrors('replica.corrupt', 'replica.unrepairable');
  const f = await startTiered([1], { 'remote.storage.enable': 'false' });
  await f.produce(4);
  await f.cluster.runFor(60_000);
  await f.produce(5);
  f.log().segments[0]?.file.write(1500, Buffer.from('x'));
  await f.alter({ 'remote.storage.enable': 'true' });
  await f.cluster.runFor(3000);
  assert.deepEqual(f.store.keys(), []);
  await f.alter({ 'retention.ms': '60000' });
  await f.awaitLocalStart(8);
  assert.deepEqual(await f.consume(), range(4, 9));
});

test('an upload does not finish if its segment becomes corrupt meanwhile', async () => {
  expectErrors('replica.corrupt', 'replica.unrepairable');
  const f = await startTiered([1]);
  f.store.onPut = () => f.log().segments[0]?.file.write(1500, Buffer.from('x'));
  await f.produce(5);
  await f.cluster.runFor(10_000);
  assert.deepEqual([f.store.requestCounts.put, f.store.keys(), f.log().localStartOffset], [3, [], 0]);
});

test('a changed prefix gets no uploads, and a broker without a store reports its offline replicas', async () => {
  expectErrors('replica.tiered_unsupported');
  const f = await startTiered([1]);
  const { settings } = f.cluster.node(1);
  await f.produce(5);
  await f.awaitLocalStart(4);
  settings['odradek.remote.storage'] = 's3://bucket/other';
  await f.restart(1, 'clean');
  await f.produce(4);
  await f.cluster.runFor(3000);
  assert.deepEqual(f.store.keys('other'), []);
  assert.match(f.failures(1)[0] ?? '', /must not change/);
  delete settings['odradek.remote.storage'];
  await f.restart(1, 'clean');
  const findings = await f.cluster.wait(findHealthProblems(uncachedSource(f.cluster.admin)));
  assert.ok(findings.some(({ code }) => code === 'remote_storage_disabled'));
});

test('a broker that cannot reach its advertised address still uploads', async () => {
  const f = await startTiered([1]);
  f.store.faults.isDown = true;
  await f.produce(5);
  const listeners = { listeners: 'PLAINTEXT://n1:9092', 'advertised.listeners': 'PLAINTEXT://n1:29092' };
  Object.assign(f.cluster.node(1).settings, listeners);
  await f.restart(1, 'clean', () => f.store.faults.clear());
  await f.awaitLocalStart(4);
  assert.deepEqual(f.remoteOffsets, [0]);
});

test('an interrupted upload is deleted if copying is disabled before another covers it', async () => {
  const f = await startTiered([1]);
  Object.assign(f.store.faults, { isFrozen: true, affects: ({ key = '' }) => key.endsWith('manifest') });
  await f.produce(5);
  await f.cluster.waitUntil('only the manifest is missing', () => f.store.objects.size === 2);
  await f.restart(1, 'process');
  await f.alter({ 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' });
  await f.cluster.runFor(2000);
  f.store.faults.clear();
  await f.cluster.waitUntil('the store is empty', () => f.store.objects.size === 0, 90_000);
});

test('retention checkpoints the log start offset before it deletes an object', async () => {
  const f = await startTiered([1]);
  await f.produce(9);
  await f.awaitLocalStart(8);
  await f.cluster.runFor(1000);
  let checkpoint = '';
  f.store.onDelete = () =>
    (checkpoint ||= String(f.cluster.disk(1).readFile('/data/log-start-offset-checkpoint')));
  await f.alter({ 'retention.bytes': String(SEGMENT_BYTES) });
  await f.cluster.runFor(3000);
  assert.match(checkpoint, /^t 0 4$/m);
});

test('a segment that DeleteRecords emptied before it rolled is deleted without an upload', async () => {
  const f = await startTiered([1]);
  await f.produce(4);
  await f.cluster.wait(f.cluster.admin.deleteRecords([{ ...T0, offset: 4 }]));
  await f.produce(1);
  await f.cluster.runFor(5000);
  assert.deepEqual([f.log().segmentCount, f.store.keys()], [1, []]);
});
