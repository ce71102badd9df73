/** Source brokers that disagree with each other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { consume, leaderLog, produce, startPair, T0 } from './mirror-fixture.ts';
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
async function copyFromUncleanedReplica() {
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
  // A producer's wrong clock must not make the copied records look recent.
  const timestampMs = source.clock.wallMs() + 3_000_000;
  await source.wait(source.producer().send({ ...T0, key: 'h', value: 'h'.repeat(1000), timestampMs }));
  await source.wait(source.producer().send({ ...T0, key: 'a', value: null }));
  for (const keys of ['ij', 'kl']) {
    await produce(source, large(keys));
    await source.runFor(keys === 'ij' ? 28_000 : 3000);
  }
  await mirror.create({ 'throttle.bytes.per.second': '1024' });
  await source.runFor(3000);
  return mirror;
}

test('an initial copy does not continue from a leader that was rebuilt from another replica', async () => {
  const mirror = await copyFromUncleanedReplica();
  const { source } = mirror;
  await mirror.pause();
  for (const replicas of [[2], [1]]) {
    await source.wait(alterReassignments(source.admin, [{ ...T0, replicas }]));
    await source.runFor(2000);
  }
  await mirror.resume();
  await source.runFor(5000);
  assert.match((await mirror.partition()).stop?.message ?? '', /unsafe if its replica was rebuilt/);
  for (const topics of [null, ['t']]) {
    await mirror.change({ type: 'pause', mirror: 'm', topics });
    await mirror.change({ type: 'resume', mirror: 'm', topics, acceptedLosses: [] });
    await source.runFor(10_000);
    assert.equal((await mirror.partition()).stop?.cause, 'tombstones-expired');
  }
});

test('an initial copy does not continue from a replica that has removed a tombstone', async () => {
  const mirror = await copyFromUncleanedReplica();
  const { source, destination } = mirror;
  await source.stopNode(1);
  await mirror.waitUntil('it stops', ({ topics }) => topics[0]?.partitions[0]?.progress?.state === 'stopped');
  assert.match((await mirror.partition()).stop?.message ?? '', /changed its leader during the initial copy/);
  assert.equal(leaderLog(destination).logEndOffset, 8);
  await source.startNode(1);
  await source.waitUntil('1 is in sync', () => source.partition('t').isr.length === 2);
  await source.wait(electLeaders(source.admin, 'preferred', [T0]));
  await mirror.change({ type: 'resume', mirror: 'm', topics: ['t'], acceptedLosses: [] });
  await mirror.catchUp();
  assert.ok((await consume(destination)).includes('8:null'));
});
