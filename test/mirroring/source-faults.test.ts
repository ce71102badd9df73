/** Source brokers that disagree with each other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import {
  compactAlone,
  consume,
  leaderLog,
  type MirrorFixture,
  produce,
  startPair,
  T0,
} from './mirror-fixture.ts';
import { setConfig } from './sync/sync-helpers.ts';

const large = (keys: string) => keys.split('').map((key) => key.repeat(1000));

async function cutOffLeader() {
  const mirror = await startPair({ brokers: [1, 2] });
  const { source } = mirror;
  await source.createTopic('t', [[1, 2]]);
  await produce(source, ['a']);
  await mirror.create();
  await mirror.catchUp();
  source.internet.block('n1', 'n2');
  source.internet.block('n1', 'n9');
  return mirror;
}

test('the mirror leaves a leader that does not know that it was replaced', async () => {
  const { source, destination } = await cutOffLeader();
  await source.waitUntil('2 leads', () => source.partition('t').leader === 2);
  await produce(source, ['b'], source.producer({ bootstrap: ['n2:9092'], ignoreAdvertisedListeners: true }));
  await source.runFor(5000);
  assert.deepEqual(await consume(destination), ['0:a', '1:b']);
});

test('a leader that no other broker confirms does not count as in sync', async () => {
  const mirror = await cutOffLeader();
  const { source } = mirror;
  source.internet.block('n11', 'n2');
  await source.waitUntil('2 leads', () => source.partition('t').leader === 2);
  const replacedMs = source.clock.wallMs();
  await source.runFor(10_000);
  const { progress } = await mirror.partition();
  assert.equal(progress?.lagRecords, null);
  assert.ok((progress.syncedMs ?? Infinity) < replacedMs);
  assert.match(progress.problem ?? '', /no other source broker confirms/);
});

test('a clock that is set back does not make a stale copy look current', async (t) => {
  const mirror = await cutOffLeader();
  const { clock, internet } = mirror.source;
  internet.block('n11', 'n2');
  const wallMs = clock.wallMs.bind(clock);
  t.mock.method(clock, 'wallMs', () => wallMs() - 3_600_000);
  await mirror.source.runFor(20_000);
  const { progress } = await mirror.partition();
  assert.ok((progress?.syncedMs ?? Infinity) < clock.wallMs() - 10_000);
  assert.equal(progress?.lagRecords, null);
});

test('compaction that is enabled during the initial copy does not pass for a leader change', async () => {
  const mirror = await startPair({ settings: { 'log.cleaner.backoff.ms': '1000' } });
  const { source, destination } = mirror;
  await source.createTopic('t', [[1]], {
    'internal.segment.bytes': '1200',
    'delete.retention.ms': '30000',
    'min.cleanable.dirty.ratio': '0',
  });
  await produce(source, large('abcdefghhij'));
  await source.runFor(30_000);
  await mirror.create({ 'throttle.bytes.per.second': '1024' });
  await source.runFor(3000);
  await mirror.pause();
  await setConfig(source, 't', 'cleanup.policy', 'compact');
  await source.runFor(10_000);
  await mirror.resume();
  await mirror.catchUp();
  assert.equal((await consume(destination)).length, 10);
});

/** Begins to copy from broker 1, which has a record and its tombstone that broker 2 has removed. */
async function copyFromUncleanedReplica({ clockSkewMs = 0, retentionMs = 25_000 } = {}) {
  const mirror = await startPair({
    brokers: [1, 2],
    nodeSettings: (id) => ({ 'log.cleaner.enable': String(id === 2), 'log.cleaner.backoff.ms': '1000' }),
  });
  const { source } = mirror;
  await source.createTopic('t', [[1, 2]], {
    'cleanup.policy': 'compact',
    'internal.segment.bytes': '1200',
    'delete.retention.ms': '25000',
    'min.cleanable.dirty.ratio': '0',
  });
  await produce(source, large('abcdefg'));
  const timestampMs = source.clock.wallMs() + clockSkewMs;
  await source.wait(source.producer().send({ ...T0, key: 'h', value: 'h'.repeat(1000), timestampMs }));
  await source.wait(source.producer().send({ ...T0, key: 'a', value: null }));
  for (const keys of ['ij', 'kl']) {
    await produce(source, large(keys));
    await source.runFor(keys === 'ij' ? 28_000 : 3000);
  }
  await compactAlone(source, 2);
  await setConfig(source, 't', 'delete.retention.ms', String(retentionMs));
  await mirror.create({ 'throttle.bytes.per.second': '1024' });
  await source.runFor(3000);
  return mirror;
}

async function stopCause(mirror: MirrorFixture) {
  await mirror.source.runFor(10_000);
  return (await mirror.partition()).stop?.cause;
}

for (const [name, options] of Object.entries({
  "a producer's clock is ahead": { clockSkewMs: 40_000 },
  'delete.retention.ms was raised': { retentionMs: 86_400_000 },
}))
  test(`an initial copy stops at a replica that has removed a tombstone, although ${name}`, async () => {
    const mirror = await copyFromUncleanedReplica(options);
    await mirror.source.stopNode(1);
    assert.equal(await stopCause(mirror), 'source-leader-changed');
    assert.equal(leaderLog(mirror.destination).logEndOffset, 8);
  });

test('no plain resume continues an initial copy from a leader that may have been rebuilt', async () => {
  const mirror = await copyFromUncleanedReplica({ retentionMs: 86_400_000 });
  const { source } = mirror;
  await mirror.pause();
  for (const replicas of [[2], [1]]) {
    await source.wait(alterReassignments(source.admin, [{ ...T0, replicas }]));
    await source.runFor(2000);
  }
  for (const topics of [null, null, ['t']]) {
    await mirror.change({ type: 'resume', mirror: 'm', topics, acceptedLosses: [] });
    assert.equal(await stopCause(mirror), 'source-leader-returned');
  }
  await mirror.resume(true);
  await mirror.catchUp();
});

test('an initial copy gets the tombstone once its first leader is back', async () => {
  const mirror = await copyFromUncleanedReplica({ retentionMs: 86_400_000 });
  const { source, destination } = mirror;
  await source.stopNode(1);
  assert.equal(await stopCause(mirror), 'source-leader-changed');
  await source.startNode(1);
  await source.waitUntil('1 is in sync', () => source.partition('t').isr.length === 2);
  await source.wait(electLeaders(source.admin, 'preferred', [T0]));
  await mirror.resume();
  await mirror.catchUp();
  assert.ok((await consume(destination)).includes('8:null'));
});
