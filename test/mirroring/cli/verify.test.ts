import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMirrorSettings } from '../../../src/config/mirror/mirror-settings.ts';
import { BucketCatalog } from '../../../src/mirroring/bucket/bucket-catalog.ts';
import { checkBucket } from '../../../src/mirroring/check/check-bucket.ts';
import { SourceReport } from '../../../src/mirroring/check/source-report.ts';
import { bucketSide } from '../../../src/mirroring/verify/readable-side.ts';
import { consume, leaderLog, MirrorFixture, produce, startPair } from '../mirror-fixture.ts';
import { sideOf, verify } from './verify-fixture.ts';

test('verify accepts independent compaction, a promotion and a failback', async () => {
  const pair = await startPair({}, { settings: { 'log.cleaner.enable': 'false' } });
  const { source, destination } = pair;
  await source.createTopic('t', [[1]], { 'cleanup.policy': 'compact', 'segment.ms': '1000' });
  await pair.create();
  await pair.catchUp();
  const producer = source.producer({ transactionalId: 'x' });
  for (const end of ['commit', 'abort', 'commit'] as const) {
    await source.wait(producer.begin());
    await produce(source, ['a', 'b'], producer);
    await source.wait(producer[end]());
  }
  await source.runFor(2000);
  await produce(source, ['z']);
  await source.runFor(40_000);
  assert.deepEqual(await consume(source), ['6:a', '7:b', '9:z']);
  const expected = { verdict: 'identical', partitions: [{ identicalCount: 6, oneSidedCount: 4 }] };
  assert.partialDeepStrictEqual(await verify(pair), expected);
  await pair.cutOver('promote');
  await produce(destination, ['y']);
  assert.partialDeepStrictEqual(await verify(pair), expected);
  const back = new MirrorFixture(destination, source);
  await back.create({ failback: 'true' });
  await back.catchUp();
  assert.partialDeepStrictEqual(await verify(back), {
    verdict: 'identical',
    partitions: [{ identicalCount: 7 }],
  });
});

test('verify fails if it cannot compare everything', async () => {
  const pair = await startPair();
  const { source } = pair;
  for (const topic of ['t', 'u']) await source.createTopic(topic, [[1]]);
  await produce(source, ['a']);
  await pair.create();
  await pair.catchUp();
  await pair.pause();
  await assert.rejects(verify(pair, sideOf(pair.destination)), /has cluster ID/);
  await source.wait(source.admin.createPartitions(['t'], 2));
  await source.wait(source.admin.deleteTopics(['u']));
  for (const topic of ['u', 'v']) await source.createTopic(topic, [[1]]);
  await source.runFor(1000);
  assert.partialDeepStrictEqual(await verify(pair), {
    verdict: 'incomplete',
    errors: [
      't-1: the partition is not mirrored',
      'u: the topic was recreated on the source',
      'v: the topic is not mirrored',
    ],
  });
  const side = sideOf(source);
  assert.match((await verify(pair, side, () => side.close())).errors.join(), /t-0: on the source: .*closed/);
});

async function startBucket(values: string) {
  const settings = {
    'odradek.remote.storage': '/store',
    'remote.log.storage.system.enable': 'true',
    'remote.log.manager.task.interval.ms': '500',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
    'rlmm.config.remote.log.metadata.topic.replication.factor': '1',
    'rlmm.config.remote.log.metadata.topic.min.isr': '1',
    'odradek.remote.backup.interval.ms': '1000',
  };
  const pair = await startPair({ settings });
  const { source } = pair;
  await source.createTopic('t', [[1]], { 'remote.storage.enable': 'true', 'segment.ms': '1000' });
  for (const value of values) {
    await produce(source, [value]);
    await source.runFor(3000);
  }
  await source.stopNode(1);
  const open = () => ({
    ports: source.clientPorts,
    store: source.objectStore.client({ clock: source.clock, disk: source.disk(1), name: 'cli' }),
    keyPrefix: '',
  });
  return { pair, source, open, location: { 'remote.storage': '/store' } };
}

test('verify reads past every corrupt segment that was skipped', async () => {
  const { pair, source, open, location } = await startBucket('abcdef');
  const { objects } = source.objectStore;
  for (const [key, bytes] of objects)
    if (/\/0{19}[13]-.*log$/.test(key)) objects.set(key, Buffer.from(bytes).fill(0, bytes.length - 2));
  await pair.create(location);
  for (const offset of [1, 3]) {
    await pair.waitUntil(
      'the partition stops',
      ({ topics }) => topics[0]?.partitions[0]?.stop?.loss?.startOffset === offset,
    );
    await pair.resume(true);
  }
  await pair.catchUp();
  assert.partialDeepStrictEqual(await verify(pair, bucketSide(open(), 2000)), {
    verdict: 'identical',
    partitions: [
      { identicalCount: 3, uncompared: [1, 3].map((startOffset) => ({ reason: 'skipped', startOffset })) },
    ],
  });
});

test('check and verify read a bucket, and report its gap', async () => {
  const { pair, source, open, location } = await startBucket('abcde');
  await pair.create(location);
  await pair.catchUp();
  const { store } = open();
  for (const key of source.objectStore.keys()) if (/\/0{19}2-/.test(key)) store.delete(key, assert.ifError);
  await source.runFor(1000);
  assert.partialDeepStrictEqual(await verify(pair, bucketSide(open(), 2000)), {
    verdict: 'identical',
    partitions: [
      { identicalCount: 3, uncompared: [{ reason: 'not-on-source', startOffset: 2, endOffset: 3 }] },
    ],
  });
  const report = new SourceReport();
  await source.wait(
    checkBucket(
      new BucketCatalog(open()),
      { settings: parseMirrorSettings(location), namedTopics: [] },
      report,
    ),
  );
  assert.equal(report.problems.map(({ code }) => code).join(), 'segments-missing,records-not-uploaded');
  assert.equal(report.sizes.get('t')?.bytes, 3 * 70);
});

test('verify checks what read_committed consumers see, and reads past an open transaction', async (t) => {
  const pair = await startPair();
  const { source, destination } = pair;
  await source.createTopic('t', [[1]]);
  const producer = source.producer({ transactionalId: 'x' });
  for (const end of ['abort', 'commit', null] as const) {
    await source.wait(producer.begin());
    await produce(source, ['a'], producer);
    if (end !== null) await source.wait(producer[end]());
  }
  await pair.create();
  await pair.catchUp();
  assert.partialDeepStrictEqual(await verify(pair), {
    verdict: 'identical',
    partitions: [{ identicalCount: 5 }],
  });
  const log = leaderLog(destination);
  const stuck = t.mock.getter(log, 'lastStableOffset', () => 2);
  assert.deepEqual((await verify(pair)).partitions[0]?.differences, [
    { kind: 'last-stable-offset', offset: 2 },
  ]);
  stuck.mock.restore();
  const aborted = log.abortedTransactions.bind(log);
  // A wrong index, which lists the committed transaction instead of the aborted one.
  t.mock.method(log, 'abortedTransactions', (...query: Parameters<typeof aborted>) => {
    const found = aborted(...query);
    return Array.isArray(found) ? found.map((entry) => ({ ...entry, firstOffset: 2 })) : found;
  });
  assert.deepEqual(await consume(destination), ['0:a']);
  assert.deepEqual(
    (await verify(pair)).partitions[0]?.differences,
    [1, 3].map((offset) => ({ kind: 'visibility', offset })),
  );
});

test('verify fails if the source was written after a promotion', async () => {
  const pair = await startPair();
  await pair.source.createTopic('t', [[1]]);
  await produce(pair.source, ['a']);
  await pair.create();
  await pair.catchUp();
  await pair.cutOver('promote');
  await produce(pair.source, ['b']);
  assert.partialDeepStrictEqual(await verify(pair), {
    verdict: 'incomplete',
    errors: ['t-0: the source has received records since the promotion'],
  });
});

test('verify waits only once for leaders, and compares the partitions that have one', async () => {
  const pair = await startPair({ brokers: [1, 2] });
  const { source } = pair;
  const topics = ['p', 'q', 'r', 's', 't'];
  for (const topic of topics) await source.createTopic(topic, [[1], [2]]);
  await produce(source, ['a']);
  await pair.create();
  await pair.catchUp();
  await source.stopNode(2);
  const startMs = source.nowMs;
  assert.partialDeepStrictEqual(await verify(pair), {
    verdict: 'incomplete',
    partitions: [{ topic: 't', identicalCount: 1 }],
    errors: topics.map((topic) => `${topic}-1: the partition is unavailable on the source`),
  });
  assert.ok(source.nowMs - startMs < 2000, 'it takes less than one timeout of virtual time');
});
