import assert from 'node:assert/strict';
import { test } from 'node:test';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { cutOver } from '../../src/client/admin/mirror-admin.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { consume, leaderLog, produce, startPair, T0 } from './mirror-fixture.ts';

/** The leader has joined after the records of an open transaction were deleted, so only `first` knows it. */
async function start() {
  const mirror = await startPair({}, { brokers: [11, 12] });
  const { source, destination } = mirror;
  const elect = async (replicas: number[]) => {
    await destination.wait(alterReassignments(destination.admin, [{ ...T0, replicas }]));
    await destination.waitUntil('both are in sync', () => destination.partition('t').isr.length === 2);
    await destination.wait(electLeaders(destination.admin, 'preferred', [T0]));
    await destination.runFor(1500);
    assert.equal(destination.partition('t').leader, replicas[0]);
  };
  await source.createTopic('t', [[1]]);
  const producer = source.producer({ transactionalId: 'tx' });
  await source.wait(producer.begin());
  await produce(source, ['open'], producer);
  await produce(source, ['a']);
  await mirror.create({ 'replication.factor': '1' });
  await mirror.catchUp();
  await source.wait(source.admin.deleteRecords([{ ...T0, offset: 1 }]));
  await destination.waitUntil('the record is deleted', () => leaderLog(destination).logStartOffset === 1);
  const first = destination.partition('t').leader;
  const added = first === 11 ? 12 : 11;
  await elect([added, first]);
  return { mirror, source, destination, elect, first, added };
}

test('a later leader aborts a deleted transaction that the leader at the failover never saw', async () => {
  const { mirror, destination, elect, first, added } = await start();
  await mirror.cutOver('failover');
  await produce(destination, ['b']);
  await elect([first, added]);
  await produce(destination, ['c']);
  assert.deepEqual(await consume(destination), ['1:a', '2:b', '4:c']);
});

test('a leader that continues a failover reports the deleted transaction that it aborts', async () => {
  const { mirror, source, destination, first, added } = await start();
  const producer = source.producer({ transactionalId: 'other' });
  await source.wait(producer.begin());
  await produce(source, ['b'], producer);
  await mirror.catchUp();
  const request = { mirror: 'm', mode: 'failover', topics: null, isPreview: false } as const;
  void cutOver(destination.admin, request).catch(() => null);
  const replica = destination.broker(first).partition('t', 0);
  const killOnceReplicated = () => {
    if (replica?.log?.logEndOffset === 4) destination.node(added).kill();
    else destination.clock.schedule(destination.nowMs + 0.1, killOnceReplicated);
  };
  killOnceReplicated();
  await destination.runFor(20_000);
  const { seal } = await mirror.partition();
  assert.equal(leaderLog(destination).logEndOffset, 5);
  assert.deepEqual(
    seal?.openTransactions.map(({ firstOffset }) => firstOffset),
    [0, 2],
  );
  assert.equal(seal.openTransactionCount, 2);
});
