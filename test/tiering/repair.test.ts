/** Followers of a tiered partition repair their corrupt batches. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '../../src/base/steps.ts';
import { LogCorruption } from '../../src/log/repair/log-corruption.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { KEEP_LOCAL, range, startTiered, T0 } from './tiered-fixture.ts';

test('a repair of a log from Kafka keeps the remote records of a transaction aborted', async () => {
  expectErrors(/corrupt/i);
  const f = await startTiered([1, 2], KEEP_LOCAL);
  const disk = f.cluster.disk(2);
  await f.produce(2);
  await f.transact(3, 'abort');
  await f.produce(4);
  await f.restart(2, 'clean', (path) => {
    for (const { name } of disk.list(path))
      if (/gap|odradek|header/.test(name)) disk.remove(`${path}/${name}`);
  });
  await f.alter({ 'local.retention.bytes': '4000' });
  await f.awaitLocalStart(4, 2);
  f.log(2).segments[0]?.file.write(1500, Buffer.from('x'));
  f.log(2).corruption.report(6, 'test');
  await f.cluster.runFor(15_000);
  await f.cluster.stopNode(1);
  assert.deepEqual(await f.consume(), [0, 1, ...range(6, 10)]);
});

test('a follower repairs a partly uploaded segment from the store, and keeps its later batches', async () => {
  expectErrors(/corrupt/i);
  const f = await startTiered([1, 2]);
  await f.produce(2);
  runSteps(f.cluster.clock, f.log(1).sealActive(), assert.ifError);
  await f.produce(2);
  await f.awaitLocalStart(2, 1);
  const log = f.log(2);
  log.segments[0]?.file.write(1500, Buffer.from('x'));
  log.corruption.report(1, 'test');
  await f.cluster.runFor(15_000);
  assert.deepEqual([log.corruption.repairCount, log.localStartOffset], [1, 0]);
  await f.cluster.stopNode(1);
  assert.deepEqual(await f.consume(), range(0, 4));
});

for (const damage of ['lost', 'truncated', 'corrupt'])
  test(`a repair waits out an outage, but gives up on a batch that is ${damage} in the store too`, async () => {
    expectErrors(/corrupt/i);
    const f = await startTiered([1, 2]);
    const { cluster, store } = f;
    await f.produce(2);
    runSteps(cluster.clock, f.log(1).sealActive(), assert.ifError);
    await f.produce(2);
    await f.awaitLocalStart(2, 1);
    const key = store.keys().find((name) => name.endsWith('.log')) ?? '';
    if (damage === 'lost') store.objects.delete(key);
    else if (damage === 'truncated') store.objects.set(key, Buffer.alloc(1500));
    else {
      store.objects.get(key)?.write('x', 1500);
      store.faults.affects = ({ operation }) => operation === 'download';
    }
    store.faults.isDown = true;
    f.log(2).segments[0]?.file.write(1500, Buffer.from('x'));
    f.log(2).corruption.report(1, 'test');
    await cluster.runFor(60_000);
    assert.deepEqual(cluster.partition('t').isr, [1]);
    store.faults.clear();
    await cluster.waitUntil('broker 2 is in sync', () => cluster.partition('t').isr.length === 2, 60_000);
  });

for (const damage of ['truncated', 'corrupt'])
  test(`a repair waits out an outage, and copies a batch from an object that is ${damage} behind it`, async () => {
    expectErrors(/corrupt/i);
    const f = await startTiered([1, 2]);
    const { cluster, store } = f;
    await f.produce(3);
    runSteps(cluster.clock, f.log(1).sealActive(), assert.ifError);
    await f.produce(1);
    await f.awaitLocalStart(3, 1);
    const [key, bytes] = [...store.objects].find(([name]) => name.endsWith('.log')) ?? assert.fail();
    if (damage === 'truncated') store.objects.set(key, bytes.subarray(0, (bytes.length / 3) * 2));
    else bytes.write('x', bytes.length - 10);
    store.faults.affects = ({ operation }) => operation === 'download';
    store.faults.isDown = true;
    const log = f.log(2);
    log.segments[0]?.file.write(1500, Buffer.from('x'));
    log.corruption.report(1, 'test');
    await cluster.runFor(60_000);
    assert.deepEqual(cluster.partition('t').isr, [1]);
    store.faults.clear();
    await cluster.runFor(60_000);
    assert.deepEqual([log.corruption.repairCount, log.localStartOffset], [1, 0]);
    await cluster.stopNode(1);
    assert.deepEqual(await f.consume(), range(0, 4));
  });

test('a repair that gives up on a stored batch behind a corrupt one loses neither', async () => {
  expectErrors(/corrupt/i);
  const f = await startTiered([1, 2]);
  const { cluster, store } = f;
  await f.produce(2);
  runSteps(cluster.clock, f.log(1).sealActive(), assert.ifError);
  await f.produce(1);
  await f.awaitLocalStart(2, 1);
  const [key, bytes] = [...store.objects].find(([name]) => name.endsWith('.log')) ?? assert.fail();
  store.objects.set(key, Buffer.from(bytes).fill('x', 500, 501));
  const log = f.log(2);
  log.segments[0]?.file.write(1500, Buffer.from('x'));
  log.corruption.report(1, 'test');
  await cluster.runFor(120_000);
  const repaired = cluster.node(2).log.find(({ event }) => event === 'replica.repaired');
  assert.deepEqual([repaired?.unrepairedRanges, cluster.partition('t').isr.length], [1, 2]);
  store.objects.set(key, bytes);
  await f.produce(6);
  await f.awaitLocalStart(2, 2);
  await cluster.stopNode(1);
  assert.deepEqual(await f.consume(), range(0, 9));
});

test('a follower repairs several megabytes from the store', async () => {
  expectErrors(/corrupt/i);
  const f = await startTiered([1, 2], { 'internal.segment.bytes': String(8 << 20) });
  const producer = f.cluster.producer();
  for (; f.nextOffset < 6; f.nextOffset++)
    await f.cluster.wait(producer.send({ ...T0, value: String(f.nextOffset).padEnd(400_000) }));
  runSteps(f.cluster.clock, f.log(1).sealActive(), assert.ifError);
  await f.produce(1);
  await f.awaitLocalStart(6, 1);
  const log = f.log(2);
  log.segments[0]?.file.write(1500, Buffer.alloc(2_300_000));
  log.corruption.report(0, 'test');
  await f.cluster.runFor(15_000);
  assert.deepEqual([log.corruption.repairCount, log.localStartOffset], [1, 0]);
  await f.cluster.stopNode(1);
  assert.deepEqual(await f.consume(), range(0, 7));
});

test('corruption that is found just behind the scan of a repair is repaired too', async (t) => {
  expectErrors(/corrupt/i);
  const f = await startTiered([1, 2], KEEP_LOCAL);
  await f.produce(17);
  const log = f.log(2);
  const [first, second] = log.segments.map(({ file }) => file);
  assert.ok(first && second);
  first.write(1500, Buffer.from('x'));
  log.corruption.report(1, 'test');
  const repairFrom = t.mock.method(LogCorruption.prototype, 'repairFrom');
  const hasPassed = f.cluster.clock.runUntilTrue(() => {
    f.cluster.disk(2).evict();
    return (repairFrom.mock.calls[0]?.result?.verifiedOffset ?? 0) >= 8;
  });
  assert.ok(hasPassed);
  second.write(1500, Buffer.from('x'));
  log.corruption.report(5, 'test');
  await f.cluster.runFor(15_000);
  assert.equal(log.corruption.repairCount, 2);
});

for (const phase of ['during', 'right after'])
  test(`corruption that is found ${phase} a repair is repaired too`, async () => {
    expectErrors(/corrupt/i);
    const f = await startTiered([1, 2], KEEP_LOCAL);
    const { clock } = f.cluster;
    await f.produce(9);
    const log = f.log(2);
    const corrupt = (index: number) => {
      log.segments[index]?.file.write(1500, Buffer.from('x'));
      log.corruption.report(4 * index + 1, 'test');
    };
    const isRepaired = () => f.cluster.node(2).log.some(({ event }) => event === 'replica.repaired');
    corrupt(1);
    clock.runUntilTrue(phase === 'during' ? () => log.isSwappingSegments : isRepaired);
    corrupt(0);
    assert.ok(clock.runUntilTrue(() => log.corruption.markedOffset === 1));
    await f.cluster.runFor(15_000);
    assert.deepEqual([log.corruption.repairCount, f.cluster.partition('t').isr.length], [2, 2]);
  });

test('a repair skips no segment when an earlier one is deleted', async () => {
  const f = await startTiered([1], KEEP_LOCAL);
  await f.produce(22);
  await f.cluster.runFor(3000);
  const log = f.log();
  log.segments[3]?.file.write(1500, Buffer.from('x'));
  f.cluster.disk(1).evict();
  const repair = log.corruption.repairFrom(8, new Map());
  const advancing = new Promise((resolve) => repair.advance(resolve));
  log.advanceLocalStart(4);
  await f.cluster.wait(advancing);
  assert.equal(repair.fetchOffset, 13);
});

for (const [suffix, fault] of [
  ['.rsm-manifest', 'corrupt in transit'],
  ['.rsm-manifest', 'unsupported'],
  ['.log', 'corrupt in transit'],
  ['.log', 'unavailable and .indexes is missing'],
] as const)
  test(`a repair waits while ${suffix} is ${fault}, and then copies the batch`, async () => {
    expectErrors(/corrupt/i);
    const f = await startTiered([1, 2]);
    const { cluster, store } = f;
    await f.produce(2);
    runSteps(cluster.clock, f.log(1).sealActive(), assert.ifError);
    await f.produce(2);
    await f.awaitLocalStart(2, 1);
    const [key, bytes] = [...store.objects].find(([name]) => name.endsWith(suffix)) ?? assert.fail();
    if (fault === 'unsupported')
      store.objects.set(key, Buffer.from(String(bytes).replace('"version":"1"', '"version":"3"')));
    else if (fault === 'corrupt in transit') store.faults.corruptionRate = 1;
    else {
      assert.ok(store.objects.delete(key.replace(/log$/, 'indexes')));
      store.faults.isDown = true;
    }
    store.faults.affects = (request) => request.key === key;
    const log = f.log(2);
    log.segments[0]?.file.write(1500, Buffer.from('x'));
    log.corruption.report(1, 'test');
    await cluster.runFor(120_000);
    assert.deepEqual(cluster.partition('t').isr, [1]);
    store.faults.clear();
    store.objects.set(key, bytes);
    await cluster.waitUntil('broker 2 is in sync', () => cluster.partition('t').isr.length === 2, 60_000);
    await cluster.stopNode(1);
    assert.deepEqual(await f.consume(), range(0, 4));
  });
