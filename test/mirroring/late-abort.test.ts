import assert from 'node:assert/strict';
import { test } from 'node:test';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { consume, leaderLog, produce, startPair, T0 } from './mirror-fixture.ts';

test('a later leader aborts a deleted transaction that the leader at the failover never saw', async () => {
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
  await mirror.cutOver('failover');
  await produce(destination, ['b']);
  await elect([first, added]);
  await produce(destination, ['c']);
  assert.deepEqual(await consume(destination), ['1:a', '2:b', '4:c']);
});
