/** When the copy of a compacted topic depends on one source replica, and when it no longer does. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { electLeaders } from '../../src/client/admin/elections.ts';
import type { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { cutOver, status, verify } from './cli/virtual-cli.ts';
import { compactAlone, consume, leaderLog, MirrorFixture, produce, startPair, T0 } from './mirror-fixture.ts';
import { codesOf, setConfig } from './sync/sync-helpers.ts';

const THROTTLED = { 'throttle.bytes.per.second': '1024' };
const DAY_MS = 86_400_000;

const large = (keys: string) => keys.split('').map((key) => key.repeat(1000));

/** Source broker 1 leads, and only the brokers in `cleaners` compact. */
async function start(cleaners: number[], retentionMs: number, destinationBrokers = [11]) {
  const mirror = await startPair(
    {
      brokers: [1, 2],
      settings: { 'transaction.state.log.replication.factor': '2', 'transaction.state.log.min.isr': '1' },
      nodeSettings: (id) => ({
        'log.cleaner.enable': String(cleaners.includes(id)),
        'log.cleaner.backoff.ms': '1000',
      }),
    },
    { brokers: destinationBrokers, settings: { 'log.cleaner.enable': 'false' } },
  );
  await mirror.source.createTopic('t', [[1, 2]], {
    'cleanup.policy': 'compact',
    'internal.segment.bytes': '1200',
    'delete.retention.ms': String(retentionMs),
    'min.cleanable.dirty.ratio': '0',
  });
  return mirror;
}

async function expectStop(mirror: MirrorFixture) {
  await mirror.source.runFor(12_000);
  return (await mirror.partition()).stop ?? assert.fail('the partition has not stopped');
}

async function restoreFirstLeader(source: VirtualBrokers) {
  await source.startNode(1);
  await source.waitUntil('1 is in sync', () => source.partition('t').isr.length === 2);
  await source.wait(electLeaders(source.admin, 'preferred', [T0]));
}

/** The cleaner needs separate passes to remove records, to set the delete horizon and to apply it. */
async function expireTombstones(source: VirtualBrokers) {
  for (const keys of ['qr', 'st', 'uv', 'wx']) {
    await produce(source, large(keys));
    await source.runFor(keys === 'wx' ? 3000 : 28_000);
  }
}

/** Both replicas have a gap right after the end of the copy. */
async function stopAtSecondLeader() {
  const mirror = await start([1, 2], DAY_MS);
  const { source, destination } = mirror;
  await produce(source, large('aabbccddeeffgghhij'));
  await source.runFor(3000);
  await mirror.create(THROTTLED);
  await source.runFor(3000);
  await source.stopNode(1);
  const stop = await expectStop(mirror);
  assert.equal(stop.cause, 'source-leader-changed');
  assert.match(stop.message, /resume once source broker 1 leads again/);
  assert.ok(leaderLog(destination).logEndOffset < 14);
  return mirror;
}

test('a copy continues from its first leader once an operator vouches for that replica', async () => {
  const mirror = await stopAtSecondLeader();
  await restoreFirstLeader(mirror.source);
  await mirror.resume();
  assert.equal((await expectStop(mirror)).cause, 'source-leader-returned');
  await mirror.resume(true);
  await mirror.catchUp();
  assert.deepEqual(await consume(mirror.destination), await consume(mirror.source));
});

test('an accepted leader change does not stop the copy again', async () => {
  const mirror = await stopAtSecondLeader();
  await produce(mirror.source, large('kklm'));
  await mirror.destination.stopNode(11);
  await mirror.destination.startNode(11);
  await mirror.source.runFor(3000);
  await mirror.resume(true);
  await mirror.catchUp();
});

for (const brokers of [[11], [11, 12]])
  test(`a complete copy with ${brokers.length} replica(s) survives the loss of both leaders`, async () => {
    const mirror = await start([1, 2], DAY_MS, brokers);
    const { source, destination } = mirror;
    await produce(source, large('abc'));
    await mirror.create();
    await source.runFor(4000);
    assert.equal(leaderLog(destination).highWatermark, 3);
    for (const id of brokers) source.internet.block(`n${id}`, 'n1');
    for (const id of brokers) await destination.stopNode(id);
    await source.stopNode(1);
    await produce(source, large('ddef'));
    await source.runFor(3000);
    for (const id of brokers) await destination.startNode(id);
    await mirror.catchUp();
  });

test('a copy that was last in sync while the topic was empty stops at a leader change', async () => {
  const mirror = await start([2], 25_000);
  const { source } = mirror;
  await mirror.create(THROTTLED);
  await mirror.catchUp();
  await mirror.pause();
  await produce(source, large('abcdefgh'));
  await source.wait(source.producer().send({ ...T0, key: 'a', value: null }));
  await expireTombstones(source);
  await compactAlone(source, 2);
  await mirror.resume();
  await source.runFor(3000);
  await source.stopNode(1);
  assert.equal((await expectStop(mirror)).cause, 'source-leader-changed');
});

for (const cause of ['source-leader-changed', 'tombstones-expired', null])
  test(`a transaction that is copied after an accepted loss stays aborted (${cause ?? 'no stop'})`, async () => {
    const mirror = await start([1, 2], 25_000);
    const { source, destination } = mirror;
    await produce(source, large('a'));
    await mirror.create(THROTTLED);
    await mirror.catchUp();
    await mirror.pause();
    await produce(source, large('bbcd'));
    await source.runFor(30_000);
    // The cleaners stop at the open transaction.
    const producer = source.producer({ transactionalId: 'tx' });
    const blocker = source.producer({ transactionalId: 'blocker' });
    await source.wait(blocker.begin());
    await produce(source, ['z'], blocker);
    await source.wait(producer.begin());
    await produce(source, large('eeeeee'), producer);
    await source.wait(producer.abort());
    await source.wait(producer.begin());
    await produce(source, large('f'), producer);
    await source.wait(producer.commit());
    await mirror.resume();
    assert.equal((await expectStop(mirror)).cause, 'tombstones-expired');
    await mirror.resume(true);
    await source.waitUntil('a part is copied', () => leaderLog(destination).openTransactionCount === 2);
    await mirror.pause();
    await source.wait(blocker.commit());
    if (cause === 'tombstones-expired') await expireTombstones(source);
    else await source.runFor(3000);
    if (cause === 'source-leader-changed') await source.stopNode(1);
    await mirror.resume();
    await source.runFor(20_000);
    assert.ok(
      !(await consume(destination)).some((record) => record.endsWith('e')),
      'aborted records are read',
    );
    assert.partialDeepStrictEqual((await mirror.partition()).stop, cause && { cause, loss: null });
  });

for (const isLate of [true, false])
  test(`a failback ${isLate ? 'stops long' : 'continues soon'} after the cutover, whatever the timestamps`, async () => {
    const mirror = await startPair({}, { settings: { 'log.cleaner.backoff.ms': '1000' } });
    const { source, destination } = mirror;
    await source.createTopic('t', [[1]], { 'cleanup.policy': 'compact', 'delete.retention.ms': '25000' });
    const timestampMs = source.clock.wallMs() + (isLate ? 600_000 : -600_000);
    await source.wait(source.producer().send({ ...T0, key: 'a', value: 'a', timestampMs }));
    await mirror.create();
    await source.runFor(30_000);
    await mirror.cutOver('promote');
    await setConfig(destination, 't', 'internal.segment.bytes', '1200');
    await setConfig(destination, 't', 'min.cleanable.dirty.ratio', '0');
    await destination.wait(destination.producer().send({ ...T0, key: 'a', value: null }));
    await produce(destination, large('bbcd'));
    await (isLate ? expireTombstones(destination) : destination.runFor(3000));
    if (isLate) await setConfig(destination, 't', 'cleanup.policy', 'delete');
    const back = new MirrorFixture(destination, source);
    await back.create({ failback: 'true' });
    if (isLate) assert.equal((await expectStop(back)).cause, 'tombstones-expired');
    else await back.catchUp();
    const codes = codesOf(await back.requestCutover('failover', null, true));
    assert.equal(codes.includes('(tombstones-unchecked)'), !isLate);
  });

const UNCHECKED = /tombstones-unchecked/;

async function startAcrossGaps() {
  const mirror = await start([1], DAY_MS);
  await produce(mirror.source, large('aabbccddeeffgghhiijjkkllmn'));
  await mirror.source.runFor(3000);
  await mirror.create(THROTTLED);
  await mirror.source.runFor(5000);
  return mirror;
}

test('verify clears the warning of an initial copy only after it has caught up', async () => {
  const mirror = await startAcrossGaps();
  assert.match(
    await verify(mirror),
    /not copied yet\nNo differences.*\n.* remains for t-0: .* not caught up/,
  );
  assert.match(await status(mirror, true), UNCHECKED);
  assert.doesNotMatch(await verify(mirror), /FAILED|warning/);
  assert.doesNotMatch(await status(mirror), UNCHECKED);
});

test('a gap that is crossed during a verification renews the warning', async () => {
  const mirror = await startAcrossGaps();
  await status(mirror, true);
  const unverifiedMs = (await mirror.partition()).unverifiedMs ?? assert.fail();
  await produce(mirror.source, large('ooppqqrrsstu'));
  await status(mirror, true);
  const { topicId } = leaderLog(mirror.destination);
  await mirror.change({ type: 'mark-verified', mirror: 'm', copies: [{ ...T0, topicId, unverifiedMs }] });
  assert.match(await status(mirror), UNCHECKED);
});

test('a gap renews the warning even if the clock was set back after a verification began', async (t) => {
  const mirror = await startAcrossGaps();
  await status(mirror, true);
  await mirror.catchUp();
  const unverifiedMs = (await mirror.partition()).unverifiedMs ?? assert.fail();
  const { clock } = mirror.source;
  const wallMs = clock.wallMs.bind(clock);
  t.mock.method(clock, 'wallMs', () => wallMs() - 3_600_000);
  await produce(mirror.source, large('ooppqqrrsstu'));
  await mirror.catchUp();
  const { topicId } = leaderLog(mirror.destination);
  await mirror.change({ type: 'mark-verified', mirror: 'm', copies: [{ ...T0, topicId, unverifiedMs }] });
  assert.match(await status(mirror), UNCHECKED);
});

test('the verification of another topic of that name does not clear the warning', async () => {
  const mirror = await startAcrossGaps();
  const unverifiedMs = (await mirror.partition()).unverifiedMs ?? assert.fail();
  const { topicId } = leaderLog(mirror.source);
  await mirror.change({ type: 'mark-verified', mirror: 'm', copies: [{ ...T0, topicId, unverifiedMs }] });
  assert.match(await status(mirror), UNCHECKED);
});

test('a tombstone that expires sooner than the mirror can know leaves a warning, and fails verify', async () => {
  const mirror = await start([1], DAY_MS);
  const { source } = mirror;
  await source.wait(source.producer().send({ ...T0, key: 'deleted', value: 'v' }));
  await produce(source, large('abcdefghij'));
  await mirror.create(THROTTLED);
  await source.runFor(3000);
  await mirror.pause();
  await setConfig(source, 't', 'delete.retention.ms', '25000');
  await source.wait(source.producer().send({ ...T0, key: 'deleted', value: null }));
  await expireTombstones(source);
  await compactAlone(source, 1);
  await setConfig(source, 't', 'delete.retention.ms', String(DAY_MS));
  await mirror.resume();
  await source.runFor(30_000);
  assert.match(await verify(mirror), /offset 0: .* a key that is deleted on the source/);
  await setConfig(source, 't', 'cleanup.policy', 'delete');
  assert.match(await status(mirror, true), UNCHECKED);
});

test('an initial copy without gaps needs no verification', async () => {
  const mirror = await start([1], DAY_MS);
  await produce(mirror.source, large('abcdef'));
  await mirror.create(THROTTLED);
  assert.doesNotMatch(await status(mirror, true), /FAILED|tombstones-unchecked/);
});

for (const mode of ['promote', 'failover'] as const)
  test(`status and ${mode} warn once about unchecked tombstones, and succeed`, async () => {
    const mirror = await startAcrossGaps();
    const outputs = [await status(mirror, true)];
    for (const topics of [null, ['t']]) {
      await mirror.change({ type: 'pause', mirror: 'm', topics });
      await mirror.source.runFor(12_000);
      outputs.push(await status(mirror));
      await mirror.change({ type: 'resume', mirror: 'm', topics, acceptedLosses: [] });
    }
    await status(mirror, true);
    for (const isPreview of [true, false])
      outputs.push(await mirror.source.wait(cutOver(mirror, mode, isPreview)));
    for (const output of outputs)
      assert.deepEqual(output.match(/tombstones-unchecked|FAILED/g), ['tombstones-unchecked'], output);
    assert.match(await status(mirror), UNCHECKED);
    assert.match(await verify(mirror), /Cleared tombstones-unchecked for t-0/);
    assert.doesNotMatch(await status(mirror), UNCHECKED);
  });
