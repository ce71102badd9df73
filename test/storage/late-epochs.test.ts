// A returning follower compares the records above its high watermark with the leader's.
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { readAll } from '../../src/log/testing/log-harness.ts';
import { BatchField } from '../../src/records/batch.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

async function start() {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2, 3], controllers: [9] });
  await cluster.createTopic('t', [[1, 2, 3]], { 'min.insync.replicas': '1' });
  const producer = cluster.producer({ acks: 1, idempotent: false });
  return {
    cluster,
    logOf: (id: number) => cluster.broker(id).partition('t', 0)?.log ?? assert.fail(),
    send: (value: string) => cluster.wait(producer.send({ topic: 't', value: Buffer.from(value) })),
    rejoin: (id: number) =>
      cluster.waitUntil(`broker ${id} is in sync`, () => cluster.partition('t').isr.includes(id)),
  };
}

test('a follower drops a diverged record although its leader lost its epochs and has a corrupt header', async () => {
  const { cluster, logOf, send, rejoin } = await start();
  await send('shared');
  await cluster.runFor(6000);
  const { path, sizeBytes } = logOf(2);
  const firstEpoch = logOf(2).latestEpoch;
  await cluster.stopNode(3);
  cluster.internet.block('n1', 'n2');
  await send('diverged');
  cluster.node(1).kill();
  cluster.internet.dropConnections('n1', 'n2');
  cluster.internet.heal();
  await cluster.waitUntil('broker 2 leads', () => cluster.partition('t').leader === 2);
  for (const value of ['acknowledged', 'later']) await send(value);
  await cluster.runFor(1000);
  const values = readAll(logOf(2)).map(({ value }) => value);

  await cluster.stopNode(2);
  const { disk } = cluster.node(2);
  for (const { name } of disk.list(path))
    if (/^(header-evidence|leader-epoch-checkpoint)/.test(name)) disk.remove(`${path}/${name}`);
  const file = disk.open(`${path}/${'0'.repeat(20)}.log`, 'read-write');
  file.write(sizeBytes + BatchField.partitionLeaderEpoch + 3, Buffer.of(firstEpoch));
  file.close();
  await cluster.startNode(2);
  await rejoin(2);
  assert.equal(logOf(2).endOffsetForEpoch(firstEpoch)?.endOffset, 2);

  await cluster.startNode(1);
  await rejoin(1);
  assert.deepEqual(
    readAll(logOf(1)).map(({ value }) => value),
    values,
  );
  await cluster.stop();
});

for (const deletedRecords of [0, 2])
  test(`a former leader rejoins an idle partition intact, after ${deletedRecords} records were deleted`, async () => {
    const { cluster, logOf, send, rejoin } = await start();
    await send('checkpointed');
    await cluster.runFor(6000);
    for (const value of ['a', 'b', 'c']) await send(value);
    await cluster.runFor(100);
    cluster.node(1).kill();
    await cluster.waitUntil('broker 2 leads', () => cluster.partition('t').leader === 2);
    for (const id of [2, 3]) logOf(id).advanceLogStart(deletedRecords);
    for (const id of [2, 3]) cluster.internet.block('n1', `n${id}`);
    await cluster.startNode(1);
    assert.equal(logOf(1).highWatermark, 1);
    const truncateTo = mock.method(logOf(1), 'truncateTo');
    cluster.internet.heal();
    await rejoin(1);
    await cluster.runFor(1000);
    const { logStartOffset, highWatermark, logEndOffset } = logOf(1);
    assert.deepEqual([logStartOffset, highWatermark, logEndOffset], [deletedRecords, 4, 4]);
    assert.equal(truncateTo.mock.callCount(), 0);
    await cluster.stop();
  });
