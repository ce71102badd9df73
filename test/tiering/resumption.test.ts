/** A leader that has lost its log continues after the remote records. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { alterReplicaLogDir } from '../../src/client/admin/replica-log-dirs.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { BATCH_BYTES, range, startTiered, T0 } from './tiered-fixture.ts';

type Fixture = Awaited<ReturnType<typeof startTiered>>;

const UNCLEAN = { 'unclean.leader.election.enable': 'true' };

function awaitElection({ cluster }: Fixture, id: number) {
  return cluster.waitUntil(`broker ${id} is elected`, () => cluster.partition('t').leader === id, 400_000);
}

function wipe(f: Fixture, id: number) {
  return f.restart(id, 'clean', (path) => f.cluster.disk(id).removeTree(path));
}

test('the only replica continues after its remote records on a new disk, and aborts open transactions', async () => {
  const f = await startTiered([2]);
  const { cluster } = f;
  await f.produce(6);
  await f.transact(7, 'abort');
  await f.awaitLocalStart(12);
  await cluster.stopNode(2);
  cluster.disk(2).removeTree('/data');
  await cluster.wait(cluster.node(2).format());
  await cluster.startNode(2);
  f.nextOffset = 13;
  await f.transact(5, 'commit');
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
  await f.transact(6, 'abort');
  await f.awaitLocalStart(12);
  f.store.faults.isDown = true;
  await wipe(f, 1);
  f.store.faults.clear();
  const log = f.log();
  f.cluster.clock.runUntilTrue(() => log.logEndOffset === 12);
  await f.restart(1, 'process');
  await f.transact(1, 'commit');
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
    await assert.rejects(f.transact(1, 'commit'), /hanging transaction/);
  });

test('a commit marker lost in a power failure is left to the coordinator', async () => {
  expectErrors(/missing at the end/);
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

test('an emptied follower continues after the remote records, also in another directory', async () => {
  const f = await startTiered([1, 2], UNCLEAN, { 'log.dirs': '/data,/more' });
  const { cluster } = f;
  await cluster.runFor(3000);
  await cluster.stopNode(2);
  await f.produce(14);
  await f.awaitLocalStart(12);
  await cluster.wait(cluster.admin.deleteRecords([{ ...T0, offset: 4 }]));
  f.store.faults.isDown = true;
  await cluster.startNode(2);
  await f.awaitLocalStart(4, 2);
  const path = f.log(2).directory.path === '/data' ? '/more' : '/data';
  assert.equal(await cluster.wait(alterReplicaLogDir(cluster.admin, { ...T0, broker: 2, path })), null);
  await cluster.runFor(10_000);
  cluster.node(1).kill();
  await awaitElection(f, 2);
  f.store.faults.clear();
  await cluster.startNode(1);
  f.nextOffset = 12;
  assert.deepEqual(await f.consume(), range(4, 12));
});

test('a follower that is emptied while in sync counts as recreated only until it catches up', async () => {
  const f = await startTiered([1, 2, 3]);
  const { cluster } = f;
  const producer = cluster.producer({ transactionalId: 'tx' });
  await cluster.wait(producer.begin());
  await f.produce(2, producer);
  await cluster.runFor(1000);
  cluster.node(1).kill();
  await awaitElection(f, 2);
  await cluster.wait(cluster.admin.deleteRecords([{ ...T0, offset: 2 }]));
  const wasRecreated = f.log(3).corruption.isRecreated;
  await f.produce(1);
  assert.deepEqual([wasRecreated, f.log(3).corruption.isRecreated], [true, false]);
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
