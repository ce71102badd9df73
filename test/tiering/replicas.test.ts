import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '../../src/base/steps.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { alterReplicaLogDir } from '../../src/client/admin/replica-log-dirs.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { range, SEGMENT_BYTES, startTiered, T0 } from './tiered-fixture.ts';

type Fixture = Awaited<ReturnType<typeof startTiered>>;

/** Commits offsets 0 to 3 in two leader epochs, and aborts 4 to 12. Only the last record is local. */
async function abortAcrossTiers(f: Fixture, leaderId: number) {
  await f.produce(2);
  await f.restart(leaderId, 'clean');
  await f.produce(2);
  const producer = f.cluster.producer({ transactionalId: 'tx' });
  await f.cluster.wait(producer.begin());
  await f.produce(9, producer);
  await f.cluster.wait(producer.abort());
  f.nextOffset++;
  await f.awaitLocalStart(12);
}

async function reassign({ cluster }: Fixture, replicas: number[]) {
  await cluster.wait(alterReassignments(cluster.admin, [{ ...T0, replicas }]));
  await cluster.waitUntil(
    'the replicas have moved',
    () => cluster.partition('t').isr.join() === replicas.join(),
  );
  await cluster.runFor(100);
}

test('a new replica copies only the local tail, and learns the epochs and open transactions', async () => {
  const f = await startTiered([2]);
  await abortAcrossTiers(f, 2);
  const epochs = [...f.log().tier.epochs];
  await reassign(f, [1]);
  assert.deepEqual([f.log().logStartOffset, f.log().localStartOffset], [0, 12]);
  assert.deepEqual(f.log().tier.epochs.slice(0, 2), epochs);
  await f.restart(1, 'power');
  assert.deepEqual(await f.consume(), range(0, 4));
});

for (const skips of [false, true])
  test(`an empty replica ${skips ? 'skips' : 'copies'} the uploaded part of the local tail`, async () => {
    const settings = { 'follower.fetch.last.tiered.offset.enable': String(skips) };
    const f = await startTiered([2], { 'local.retention.bytes': String(2 * SEGMENT_BYTES) }, settings);
    await f.produce(17);
    await f.cluster.runFor(5000);
    await reassign(f, [2, 1]);
    assert.equal(f.log(1).localStartOffset, skips ? 16 : 8);
  });

test('a lagging replica waits for the store and then skips the remote records', async () => {
  const f = await startTiered([1, 2]);
  await f.produce(2);
  await f.cluster.stopNode(2);
  await f.produce(12);
  await f.awaitLocalStart(12);
  f.store.faults.isFrozen = true;
  await f.cluster.startNode(2);
  await f.cluster.runFor(40_000);
  assert.equal(f.log(2).logEndOffset, 2);
  f.store.faults.clear();
  await reassign(f, [2]);
  assert.deepEqual(await f.consume(), range(0, 14));
});

test('a new leader uploads only the part of its segment that is not remote', async () => {
  const f = await startTiered([1, 2], { 'local.retention.bytes': '-2' });
  await f.produce(2);
  runSteps(f.cluster.clock, f.log(1).sealActive(), assert.ifError);
  await f.cluster.waitUntil('the segment is uploaded', () => f.remoteOffsets.length === 1);
  await f.cluster.runFor(1000);
  await f.cluster.stopNode(1);
  await f.alter({ 'local.retention.bytes': '1' });
  await f.produce(7);
  await f.awaitLocalStart(8);
  assert.deepEqual(f.remoteOffsets, [0, 2, 4]);
  assert.deepEqual(await f.consume(), range(0, 9));
});

test('a move between log directories keeps the remote records', async () => {
  const f = await startTiered([1], {}, { 'log.dirs': '/a,/b' });
  await abortAcrossTiers(f, 1);
  const path = f.log().directory.path === '/a' ? '/b' : '/a';
  await f.cluster.wait(alterReplicaLogDir(f.cluster.admin, { ...T0, broker: 1, path }));
  await f.cluster.waitUntil('the log has moved', () => f.log().directory.path === path);
  assert.deepEqual(await f.consume(), range(0, 4));
  await f.restart(1, 'power');
  assert.deepEqual(await f.consume(), range(0, 4));
});

for (const lost of [
  'leader-epoch-checkpoint',
  '00000000000000000012.snapshot',
  'log-start-offset-checkpoint',
])
  test(`the remote records survive a crash that loses ${lost}`, async () => {
    const f = await startTiered([1]);
    await abortAcrossTiers(f, 1);
    await f.cluster.runFor(1000);
    await f.restart(1, 'process', (path) =>
      f.cluster.disk(1).remove(`${lost.startsWith('log') ? '/data' : path}/${lost}`),
    );
    assert.deepEqual(await f.consume(), range(0, 4));
  });

test('lost remote metadata is reported and deletes nothing, until DeleteRecords accepts the loss', async () => {
  const f = await startTiered([1]);
  await f.produce(9);
  await f.awaitLocalStart(8);
  for (const partition of [0, 1]) {
    const log = f.cluster.broker(1).partition('__remote_log_metadata', partition)?.log;
    log?.advanceLogStart(log.logEndOffset);
  }
  await f.restart(1, 'clean');
  await f.cluster.runFor(35_000);
  assert.match(f.failures(1)[0] ?? '', /no segment is known for offsets 0 to 7/);
  assert.deepEqual([f.log().logStartOffset, f.remoteOffsets], [0, [0, 4]]);
  await f.cluster.wait(f.cluster.admin.deleteRecords([{ ...T0, offset: 8 }]));
  assert.deepEqual(await f.consume(), [8]);
});

test("after an unclean election, the former leader's uploads are not part of the log", async () => {
  const f = await startTiered([1, 2], { 'unclean.leader.election.enable': 'true' }, {});
  await f.produce(2);
  await f.cluster.stopNode(2);
  f.nextOffset = 1000;
  await f.produce(12);
  await f.awaitLocalStart(12);
  f.store.faults.isDown = true;
  await f.cluster.startNode(2);
  await f.cluster.runFor(5000);
  f.cluster.node(1).kill();
  await f.cluster.waitUntil('broker 2 leads', () => f.cluster.partition('t').leader === 2, 400_000);
  f.store.faults.clear();
  f.nextOffset = 2;
  await f.produce(7);
  await f.awaitLocalStart(8);
  await f.cluster.startNode(1);
  await reassign(f, [1]);
  assert.deepEqual(await f.consume(), range(0, 9));
});

test('read_committed waits rather than expose aborted records if the first snapshot is lost', async () => {
  const f = await startTiered([1]);
  await abortAcrossTiers(f, 1);
  await f.cluster.runFor(1000);
  await f.restart(1, 'process', (path) => {
    for (const suffix of ['', '-copy'])
      f.cluster.disk(1).remove(`${path}/00000000000000000012.snapshot${suffix}`);
  });
  assert.ok(f.cluster.node(1).loggedEvents('warn').includes('tiering.snapshot_lost'));
  await assert.rejects(f.consume(), /stuck after (0,1,2,3)?$/);
});

for (const [lost, configs] of [
  ['oldest', { 'local.retention.bytes': String(SEGMENT_BYTES) }],
  ['only', { 'local.retention.ms': '1000' }],
] as const)
  test(`the only replica keeps its remote records when it loses its ${lost} local segment`, async () => {
    expectErrors('log.records_missing_between_segments');
    const f = await startTiered([1], configs);
    await f.produce(9);
    await f.cluster.runFor(35_000);
    const path = f.log().segments[0]?.file.path ?? '';
    await f.restart(1, 'clean', () => f.cluster.disk(1).remove(path));
    await f.produce(1);
    assert.deepEqual(await f.consume(), range(0, 10));
  });

test('a replica that copied a compacted log applies local retention and serves the uploads', async () => {
  const f = await startTiered([2], { 'remote.storage.enable': 'false', 'cleanup.policy': 'compact' });
  const producer = f.cluster.producer();
  for (; f.nextOffset < 9; f.nextOffset++)
    await f.cluster.wait(producer.send({ ...T0, key: 'k', value: String(f.nextOffset).padEnd(990) }));
  await f.cluster.runFor(40_000);
  await reassign(f, [2, 1]);
  await f.alter({ 'cleanup.policy': 'delete', 'remote.storage.enable': 'true' });
  await f.produce(12);
  await f.awaitLocalStart(16, 1);
  await f.cluster.stopNode(2);
  assert.deepEqual(await f.consume(), range(7, 21));
});

test('a remote record stays aborted although recovery has lost its local copy', async () => {
  expectErrors('log.records_missing_between_segments', 'replica.corrupt', 'replica.unrepairable');
  const f = await startTiered([1], { 'local.retention.bytes': '-2' });
  await f.produce(3);
  const producer = f.cluster.producer({ transactionalId: 'tx' });
  await f.cluster.wait(producer.begin());
  await f.produce(2, producer);
  await f.cluster.wait(producer.abort());
  await f.cluster.runFor(3000);
  f.log().segments[0]?.file.write(SEGMENT_BYTES - 10, Buffer.from('x'));
  await f.restart(1, 'process');
  await f.alter({ 'local.retention.bytes': '1' });
  await f.awaitLocalStart(4);
  assert.deepEqual(await f.consume(), [0, 1, 2]);
});
