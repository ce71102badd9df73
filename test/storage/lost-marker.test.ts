import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import type { Producer } from '../../src/client/producer/producer.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

/** Aborts `write`, removes the marker from `partition`, and begins the transaction of the next epoch. */
async function loseAbortMarker(
  version: number,
  partition: string,
  write: (producer: Producer) => Promise<unknown>,
) {
  const segment = `${LOG_DIR}/${partition}/00000000000000000000.log`;
  const features = { 'transaction.version': version };
  const cluster = await VirtualBrokers.start({ 'offsets.topic.num.partitions': '1' }, features);
  await cluster.createTopic('t', [[1], [1]]);
  await cluster.createTopic('__consumer_offsets', [[1]]);
  const begin = async () => {
    const producer = cluster.producer({ transactionalId: 'tx' });
    await cluster.wait(producer.begin());
    return producer;
  };
  const first = await begin();
  await cluster.wait(write(first));
  const sizeBytes = cluster.disk(1).readFile(segment).length;
  await cluster.wait(first.abort());
  await cluster.runFor(100);
  cluster.node(1).kill();
  const file = cluster.disk(1).open(segment, 'read-write');
  file.truncate(sizeBytes);
  file.close();
  await cluster.startNode(1);
  return { cluster, second: await begin() };
}

for (const version of [1, 2]) {
  test(`the next commit does not include a transaction whose abort marker was lost, version ${version}`, async () => {
    const record = { topic: 't', partition: 0, value: 'v' };
    const { cluster, second } = await loseAbortMarker(version, 't-0', (first) => first.send(record));
    await assert.rejects(cluster.wait(second.send(record)), /hanging transaction/);
    await cluster.wait(second.abort());
    await cluster.wait(second.begin());
    await cluster.wait(second.send(record));
    await cluster.wait(second.commit());
    await cluster.runFor(100);
    const log = cluster.broker(1).partition('t', 0)?.log ?? assert.fail();
    const { firstOffset, lastOffset } = log.segments[0]?.txnIndex.at(0) ?? assert.fail();
    assert.deepEqual([firstOffset, lastOffset, log.lastStableOffset], [0, 1, 4]);
  });

  test(`the next commit does not include offsets whose abort marker was lost, version ${version}`, async () => {
    const send = (producer: Producer, partition: number) =>
      producer.sendOffsets([{ topic: 't', partition, offset: 100 }], { groupId: 'g' });
    const { cluster, second } = await loseAbortMarker(version, '__consumer_offsets-0', (first) =>
      send(first, 0),
    );
    await assert.rejects(cluster.wait(send(second, 1)), /TRANSACTION_ABORTABLE/);
    await cluster.wait(second.abort());
    await cluster.wait(second.begin());
    await cluster.wait(send(second, 1));
    await cluster.wait(second.commit());
    await cluster.runFor(100);
    const committed = await cluster.wait(
      new GroupAdmin(cluster.clientPorts, cluster.clientOptions).committedOffsets('g', true),
    );
    assert.deepEqual(
      committed.map(({ partition }) => partition),
      [1],
    );
  });
}
