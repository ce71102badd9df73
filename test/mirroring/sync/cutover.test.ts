import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type MirrorFixture, produce, T0 } from '../mirror-fixture.ts';
import {
  codesOf,
  commit,
  committed,
  configsOf,
  setConfig,
  startMirroring,
  synchronize,
} from './sync-helpers.ts';

/** Leaves all copying after the first synchronization to the cutover. */
const RARE = { 'sync.interval.ms': '600000' };

function awaitPhase(pair: MirrorFixture, expected: string) {
  return pair.waitUntil(`all topics are ${expected}`, ({ topics }) =>
    topics.every(({ phase }) => phase === expected),
  );
}

/** Runs `action` once the controller has begun the promotion, while the mirror cannot reach the source. */
async function interruptPromotion(pair: MirrorFixture, action: () => Promise<unknown>) {
  assert.ok((await pair.requestCutover('promote')).isStarted);
  for (const { host } of pair.destination.nodes) pair.source.internet.block(host, 'n1');
  await action();
  pair.source.internet.heal();
}

test('a blocked promotion changes nothing, and one that passes copies the final state', async () => {
  const pair = await startMirroring({}, RARE);
  const { source, destination } = pair;
  const blockers = async (topics: string[] | null = null) =>
    codesOf(await pair.requestCutover('promote', topics));
  assert.deepEqual(await blockers(['t', 'typo']), ['unknown-topic typo']);
  const producer = source.producer({ transactionalId: 'tx' });
  await source.wait(producer.begin());
  await produce(source, ['d'], producer);
  await source.wait(producer.sendOffsets([{ topic: 'u', partition: 0, offset: 3 }], { groupId: 'g' }));
  assert.deepEqual(await blockers(), ['offsets-unstable u', 'open-transactions t']);
  source.clock.schedule(source.nowMs + 1000, () => void producer.commit());
  assert.deepEqual(await blockers(), ['group-active-on-source u', 'source-written t']);
  await source.createTopic('v', [[1]]);
  await source.wait(source.admin.createPartitions(['u'], 2));
  assert.deepEqual(await blockers(), ['partitions-not-mirrored u', 'topic-not-attached v']);
  await pair.pause();
  assert.deepEqual(await blockers(['t']), ['paused', 'paused t']);
  await pair.resume();
  await pair.catchUp('v');
  assert.deepEqual(await pair.requestCutover('promote', null, true), {
    topics: ['t', 'u', 'v'],
    isStarted: false,
    problems: [],
  });
  assert.ok((await pair.describe()).topics.every(({ generation }) => generation === 0));
  await commit(source, { t: 5 });
  await setConfig(source, 't', 'retention.ms', '-1');
  await pair.cutOver('promote');
  assert.deepEqual(await committed(destination), { t: 5, u: 3 });
  assert.deepEqual(configsOf(destination, 't'), { 'retention.ms': '-1' });
});

test("a group's first offset blocks a promotion while its transaction is open", async () => {
  const pair = await startMirroring();
  const { source } = pair;
  const producer = source.producer({ transactionalId: 'tx' });
  await source.wait(producer.begin());
  await source.wait(producer.sendOffsets([{ ...T0, offset: 3 }], { groupId: 'new' }));
  assert.deepEqual(codesOf(await pair.requestCutover('promote')), ['offsets-unstable t']);
});

test('lag and a stopped partition block a promotion', async () => {
  const pair = await startMirroring();
  const { source } = pair;
  await pair.pause();
  await produce(source, ['d', 'e']);
  await source.wait(source.admin.deleteRecords([{ ...T0, offset: 5 }]));
  await produce(
    source,
    Array.from({ length: 4 }, () => 'x'.repeat(100_000)),
    undefined,
    'u',
  );
  await pair.change({ type: 'alter', mirror: 'm', settings: { 'throttle.bytes.per.second': '10000' } });
  await pair.resume();
  await pair.waitUntil('t stops', ({ topics }) => topics[0]?.partitions[0]?.stop !== null);
  assert.deepEqual(codesOf(await pair.requestCutover('promote', ['t'])), ['stopped t']);
  assert.deepEqual(codesOf(await pair.requestCutover('promote', ['u'])), ['lag u']);
});

test('a late record, a new partition or a long outage rolls back all topics of a promotion', async () => {
  const pair = await startMirroring();
  const { source } = pair;
  const cases = [
    [() => produce(source, ['late']), /t-0 on the source moved from 3 to 4/],
    [() => source.wait(source.admin.createPartitions(['t'], 2)), /2 partitions on the source/],
    [() => awaitPhase(pair, 'mirroring'), /Cannot read/],
  ] as const;
  for (const [action, reason] of cases) {
    await synchronize(pair);
    await pair.catchUp();
    await interruptPromotion(pair, action);
    for (const { rollbackReason } of (await awaitPhase(pair, 'mirroring')).topics)
      assert.match(rollbackReason ?? '', reason);
  }
});

test('a promotion survives the loss of all brokers and a pause, and a repeated request resumes it', async () => {
  const settings = { 'offsets.topic.replication.factor': '2' };
  const pair = await startMirroring({ brokers: [11, 12], settings }, { ...RARE, 'replication.factor': '2' });
  const { source, destination } = pair;
  await source.runFor(3000);
  await commit(source, { t: 3 });
  await interruptPromotion(pair, async () => {
    assert.deepEqual(await pair.requestCutover('promote'), {
      topics: ['t', 'u'],
      isStarted: true,
      problems: [],
    });
    await pair.pause();
    for (const id of [11, 12]) destination.node(id).kill();
  });
  await destination.wait(Promise.all([11, 12].map((id) => destination.node(id).start())));
  await awaitPhase(pair, 'promoted');
  assert.deepEqual(await committed(destination), { t: 3, u: 1 });
});

test('another broker takes over the synchronization, and fails over from a silent source', async () => {
  const settings = { 'offsets.topic.replication.factor': '2' };
  const pair = await startMirroring({ brokers: [11, 12], settings }, { 'replication.factor': '2' });
  const { source, destination } = pair;
  await synchronize(pair);
  for (const [id, offset] of [
    [11, 2],
    [12, 3],
  ] as const) {
    await destination.stopNode(id);
    await commit(source, { t: offset });
    await synchronize(pair);
    assert.deepEqual(await committed(destination), { t: offset, u: 1 });
    await destination.startNode(id);
    await destination.runFor(3000);
  }
  source.node(1).freeze();
  assert.ok((await pair.requestCutover('failover')).isStarted);
  await pair.waitUntil(
    'the failover ends before a request times out',
    ({ topics }) => topics.every(({ phase }) => phase === 'failed-over'),
    8000,
  );
});

test("a failover of a paused mirror caps the source's offsets at the seals", async () => {
  const pair = await startMirroring();
  await pair.pause();
  await produce(pair.source, ['d', 'e']);
  await commit(pair.source, { t: 5, u: 2 });
  await pair.cutOver('failover');
  assert.deepEqual(await committed(pair.destination), { t: 3, u: 2 });
});
