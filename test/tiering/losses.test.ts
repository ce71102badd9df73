/** Each tier makes up for what the other has lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { runSteps } from '../../src/base/steps.ts';
import { alterConfigs, ConfigOperation } from '../../src/client/admin/configs.ts';
import { LogCorruption } from '../../src/log/repair/log-corruption.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { BATCH_BYTES, range, SEGMENT_BYTES, startTiered, T0 } from './tiered-fixture.ts';

type Fixture = Awaited<ReturnType<typeof startTiered>>;

const KEEP_LOCAL = { 'local.retention.bytes': '-2' };
const UNCLEAN = { 'unclean.leader.election.enable': 'true' };

function awaitElection({ cluster }: Fixture, id: number) {
  return cluster.waitUntil(`broker ${id} is elected`, () => cluster.partition('t').leader === id, 400_000);
}

async function transact(f: Fixture, count: number, outcome: 'commit' | 'abort') {
  const producer = f.cluster.producer({ transactionalId: 'tx' });
  await f.cluster.wait(producer.begin());
  await f.produce(count, producer);
  await f.cluster.wait(producer[outcome]());
  f.nextOffset++;
  await f.cluster.runFor(500);
}

function wipe(f: Fixture, id: number) {
  return f.restart(id, 'clean', (path) => f.cluster.disk(id).removeTree(path));
}

test('the only replica continues after its remote records on a new disk, and aborts open transactions', async () => {
  const f = await startTiered([2]);
  const { cluster } = f;
  await f.produce(6);
  await transact(f, 7, 'abort');
  await f.awaitLocalStart(12);
  await cluster.stopNode(2);
  cluster.disk(2).removeTree('/data');
  await cluster.wait(cluster.node(2).format());
  await cluster.startNode(2);
  f.nextOffset = 13;
  await transact(f, 5, 'commit');
  await f.awaitLocalStart(16);
  await f.restart(2, 'process');
  assert.deepEqual(await f.consume(), [...range(0, 6), ...range(13, 18)]);
});

test('an empty replica waits for the store after an unclean election, and resets no consumer', async () => {
  const f = await startTiered([1, 2], UNCLEAN);
  const { cluster } = f;
  await f.produce(14);
  await f.awaitLocalStart(12);
  await cluster.wait(cluster.admin.deleteRecords([{ ...T0, offset: 5 }]));
  f.store.faults.isDown = true;
  await wipe(f, 2);
  cluster.node(1).kill();
  await awaitElection(f, 2);
  await cluster.startNode(1);
  await cluster.runFor(5000);
  assert.equal(
    cluster.broker(2).partition('t', 0)?.checkReadable(-1, true),
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
  );
  f.store.faults.clear();
  f.nextOffset = 12;
  await f.produce(1);
  await cluster.waitUntil('broker 1 is in sync', () => cluster.partition('t').isr.length === 2);
  assert.deepEqual([f.log(1).logEndOffset, await f.consume()], [13, range(5, 13)]);
});

test('a resumption that a crash interrupts still aborts the open transactions', async () => {
  const f = await startTiered([1]);
  await f.produce(6);
  await transact(f, 6, 'abort');
  await f.awaitLocalStart(12);
  f.store.faults.isDown = true;
  await wipe(f, 1);
  f.store.faults.clear();
  const log = f.log();
  f.cluster.clock.runUntilTrue(() => log.logEndOffset === 12);
  await f.restart(1, 'process');
  await transact(f, 1, 'commit');
  assert.deepEqual(await f.consume(), [...range(0, 6), 13]);
});

for (const hasCorruption of [false, true])
  test(`no commit exposes remote records after a ${hasCorruption ? 'corrupt ' : ''}log lost its tail`, async () => {
    expectErrors(/corrupt|missing|lost/i);
    const f = await startTiered([1]);
    const producer = f.cluster.producer({ transactionalId: 'tx' });
    await f.produce(2);
    await f.cluster.wait(producer.begin());
    await f.produce(2, producer);
    await f.produce(3);
    await f.cluster.wait(producer.abort());
    await f.awaitLocalStart(4);
    const { path } = f.log().segments[0]?.file ?? assert.fail();
    await f.restart(1, 'clean', () => {
      const file = f.cluster.disk(1).open(path, 'open-or-create');
      file.truncate(3 * BATCH_BYTES);
      if (hasCorruption) file.write(1500, Buffer.from('x'));
      file.close();
    });
    await assert.rejects(transact(f, 1, 'commit'), /hanging transaction/);
  });

test('a commit marker that a power loss takes is left to the coordinator', async () => {
  const f = await startTiered([2]);
  const { cluster } = f;
  await cluster.createTopic('u', [[1]]);
  const producer = cluster.producer({ transactionalId: 'tx' });
  await cluster.wait(producer.begin());
  await f.produce(4, producer);
  await cluster.wait(producer.send({ topic: 'u', partition: 0, value: 'x' }));
  await f.produce(1);
  await cluster.runFor(3000);
  await cluster.stopNode(1);
  await cluster.wait(producer.commit());
  await f.awaitLocalStart(4);
  await cluster.runFor(6000);
  await f.restart(2, 'power');
  assert.equal(f.log().lastStableOffset, 0, 'the marker must be lost');
  await cluster.startNode(1);
  assert.deepEqual((await f.consume()).slice(0, 4), range(0, 4));
});

test('a follower that has fallen behind the log start continues after the remote records', async () => {
  const f = await startTiered([1, 2], UNCLEAN);
  const { cluster } = f;
  await cluster.runFor(3000);
  await cluster.stopNode(2);
  await f.produce(14);
  await f.awaitLocalStart(12);
  await cluster.wait(cluster.admin.deleteRecords([{ ...T0, offset: 4 }]));
  f.store.faults.isDown = true;
  await cluster.startNode(2);
  await f.awaitLocalStart(4, 2);
  await cluster.runFor(10_000);
  cluster.node(1).kill();
  await awaitElection(f, 2);
  f.store.faults.clear();
  await cluster.startNode(1);
  f.nextOffset = 12;
  assert.deepEqual(await f.consume(), range(4, 12));
});

test('a resumption that has skipped an incomplete upload completes after a crash', async () => {
  const f = await startTiered([1]);
  await f.produce(14);
  await f.awaitLocalStart(12);
  f.store.objects.delete(f.store.keys().at(-1) ?? '');
  f.store.faults.isDown = true;
  await wipe(f, 1);
  f.store.faults.clear();
  const log = f.log();
  assert.ok(f.cluster.clock.runUntilTrue(() => log.logEndOffset === 8));
  await f.restart(1, 'process');
  f.nextOffset = 8;
  assert.deepEqual(await f.consume(), range(0, 8));
});

test('a resumption skips incomplete and deleted uploads', async () => {
  const f = await startTiered([1]);
  const trim = async (offset: number) => {
    await f.cluster.wait(f.cluster.admin.deleteRecords([{ ...T0, offset }]));
    await f.cluster.runFor(3000);
  };
  await f.produce(13);
  await f.awaitLocalStart(12);
  await trim(4);
  f.store.objects.delete(f.store.keys().at(-1) ?? '');
  await wipe(f, 1);
  f.nextOffset = 8;
  await f.produce(4);
  assert.deepEqual(await f.consume(), range(4, 12));
  await trim(12);
  await wipe(f, 1);
  assert.deepEqual([f.log().logStartOffset, f.log().logEndOffset], [12, 12]);
});

test('a log that DeleteRecords has emptied leads without the remote metadata', async () => {
  const f = await startTiered([2]);
  const { cluster } = f;
  await f.produce(5);
  await f.awaitLocalStart(4);
  await cluster.wait(cluster.admin.deleteRecords([{ ...T0, offset: 5 }]));
  for (const id of [2, 1]) await cluster.stopNode(id);
  await cluster.startNode(2);
  await f.produce(1);
  assert.deepEqual(await f.consume(), [5]);
});

test('a log checkpoints the epochs of remote records before it skips them', async () => {
  const f = await startTiered([1, 2]);
  const { cluster } = f;
  await f.produce(5);
  await f.awaitLocalStart(4);
  f.store.faults.isDown = true;
  await wipe(f, 2);
  const log = f.log(2);
  f.store.faults.clear();
  await cluster.waitUntil('the log has restarted', () => log.logEndOffset > 0);
  assert.equal(String(cluster.disk(2).readFile(`${log.path}/leader-epoch-checkpoint`)), '0\n1\n0 0\n');
});

test('an empty replica leads without the store if nothing is remote, or once tiering is disabled', async () => {
  const f = await startTiered([1]);
  await f.cluster.runFor(3000);
  f.store.faults.isDown = true;
  await f.restart(1, 'clean');
  await f.produce(5);
  f.store.faults.clear();
  await f.awaitLocalStart(4);
  f.store.faults.isDown = true;
  await wipe(f, 1);
  await f.alter({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' });
  await f.produce(1);
  assert.equal(f.log().logEndOffset, 1);
});

for (const [damage, index] of [
  ['corrupt', 0],
  ['corrupt', 1],
  ['lost', 1],
  ['lost', 2],
] as const)
  test(`the only replica recovers from a ${damage} local segment ${index} that is also remote`, async () => {
    expectErrors(/corrupt|missing|lost/i);
    const f = await startTiered([1], KEEP_LOCAL);
    await f.produce(2);
    await transact(f, 8, 'abort');
    await transact(f, 3, 'commit');
    await f.produce(4);
    await f.alter({ 'local.retention.bytes': String(f.log().sizeBytes - SEGMENT_BYTES) });
    await f.awaitLocalStart(4);
    await f.cluster.runFor(3000);
    const { file } = f.log().segments[index] ?? assert.fail();
    if (damage === 'corrupt') file.write(1500, Buffer.from('x'));
    await f.restart(1, 'process', () => damage === 'lost' && f.cluster.disk(1).remove(file.path));
    await f.alter({ 'local.retention.bytes': '1' });
    await f.produce(8);
    await f.awaitLocalStart(23);
    assert.deepEqual(await f.consume(), [0, 1, 11, 12, 13, ...range(15, 27)]);
  });

test('a remote record stays aborted although recovery has split its local segment there', async () => {
  expectErrors(/corrupt|missing/i);
  const f = await startTiered([1], KEEP_LOCAL);
  await f.produce(1);
  await transact(f, 4, 'abort');
  await f.cluster.runFor(3000);
  f.log().segments[0]?.file.write(1500, Buffer.from('x'));
  await f.restart(1, 'process');
  await f.alter({ 'local.retention.bytes': '1' });
  await f.awaitLocalStart(4);
  assert.deepEqual(await f.consume(), [0]);
});

test('a repair of a log from Kafka keeps the remote records of a transaction aborted', async () => {
  expectErrors(/corrupt/i);
  const f = await startTiered([1, 2], KEEP_LOCAL);
  const disk = f.cluster.disk(2);
  await f.produce(2);
  await transact(f, 3, 'abort');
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

test('a repair waits out an outage, but gives up on a batch that the store has lost too', async () => {
  expectErrors(/corrupt/i);
  const f = await startTiered([1, 2]);
  const { cluster, store } = f;
  await f.produce(2);
  runSteps(cluster.clock, f.log(1).sealActive(), assert.ifError);
  await f.produce(2);
  await f.awaitLocalStart(2, 1);
  store.objects.delete(store.keys().find((key) => key.endsWith('.log')) ?? '');
  store.faults.isDown = true;
  f.log(2).segments[0]?.file.write(1500, Buffer.from('x'));
  f.log(2).corruption.report(1, 'test');
  await cluster.runFor(60_000);
  assert.deepEqual(cluster.partition('t').isr, [1]);
  store.faults.clear();
  await cluster.waitUntil('broker 2 is in sync', () => cluster.partition('t').isr.length === 2, 60_000);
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

test('retention.bytes counts the segments after one that was lost before its upload', async () => {
  expectErrors(/corrupt|missing|lost/i);
  const f = await startTiered([1], { 'retention.bytes': String(4 * SEGMENT_BYTES) });
  await f.produce(9);
  await f.awaitLocalStart(8);
  f.store.faults.isDown = true;
  await f.produce(5);
  await f.cluster.runFor(3000);
  const { path } = f.log().segments[0]?.file ?? assert.fail();
  await f.restart(1, 'clean', () => f.cluster.disk(1).remove(path));
  f.store.faults.clear();
  assert.ok(f.failures(1).includes('no segment is known for offsets 8 to 11'));
  for (let i = 0; i < 5; i++) {
    await f.produce(4);
    await f.cluster.runFor(3000);
  }
  await f.cluster.runFor(70_000);
  assert.deepEqual(f.remoteOffsets, [16, 20, 24, 28]);
});

for (const suffix of ['.log', '.indexes', '.rsm-manifest'])
  test(`a lost ${suffix} object is uploaded again before the local copy is deleted`, async () => {
    const f = await startTiered([1], KEEP_LOCAL);
    await f.produce(9);
    await f.cluster.runFor(5000);
    const keys = f.store.keys();
    for (const key of keys) if (key.endsWith(suffix)) f.store.objects.delete(key);
    await f.alter({ 'local.retention.bytes': '1' });
    await f.awaitLocalStart(8);
    await f.cluster.waitUntil(
      'the incomplete uploads are deleted',
      () => f.store.keys().length === 6,
      40_000,
    );
    assert.ok(!f.store.keys().some((key) => keys.includes(key)), 'no object may be overwritten');
    assert.deepEqual(await f.consume(), range(0, 9));
  });

test('a leader with the wrong prefix replaces no upload that a follower depends on', async () => {
  const f = await startTiered([1, 2], KEEP_LOCAL);
  const { cluster } = f;
  await f.produce(5);
  await cluster.runFor(3000);
  cluster.node(2).settings['odradek.remote.storage'] = 's3://bucket/other';
  await f.restart(2, 'clean');
  await f.alter({ 'local.retention.bytes': '1' });
  await f.awaitLocalStart(4, 1);
  await f.restart(1, 'clean');
  await cluster.runFor(10_000);
  await cluster.stopNode(2);
  assert.deepEqual([await f.consume(), f.store.keys('other')], [range(0, 5), []]);
});

test('the only replica uploads its local segments again after the store has lost everything', async () => {
  const f = await startTiered([1], KEEP_LOCAL);
  await f.produce(9);
  await f.cluster.runFor(5000);
  f.store.objects.clear();
  await f.alter({ 'local.retention.bytes': '1' });
  await f.awaitLocalStart(8);
  assert.deepEqual(await f.consume(), range(0, 9));
});

test('the metadata topic rejects configs that would delete records in use', async () => {
  const { cluster } = await startTiered([1], { 'retention.ms': '100000' });
  await cluster.runFor(3000);
  const set = async (name: string, value: string) => {
    const resource = { type: ConfigResourceType.TOPIC, name: '__remote_log_metadata' };
    const change = { name, value, operation: ConfigOperation.SET };
    const [result] = await cluster.wait(alterConfigs(cluster.admin, [resource], [change]));
    return result?.error?.message ?? 'accepted';
  };
  assert.match(await set('cleanup.policy', 'compact'), /locates the remote segments/);
  assert.match(await set('retention.bytes', '1000000'), /locates the remote segments/);
  assert.match(await set('retention.ms', '99999'), /locates the remote segments/);
  assert.equal(await set('retention.ms', '200000'), 'accepted');
});
