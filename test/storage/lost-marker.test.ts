import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

const SEGMENT = `${LOG_DIR}/t-0/00000000000000000000.log`;

for (const version of [1, 2])
  test(`the next commit does not include a transaction whose abort marker was lost, version ${version}`, async () => {
    const features = { 'transaction.version': version };
    const cluster = await VirtualBrokers.start({}, features);
    await cluster.createTopic('t', [[1]]);
    const begin = async () => {
      const producer = cluster.producer({ transactionalId: 'tx' });
      await cluster.wait(producer.begin());
      return producer;
    };
    const record = { topic: 't', value: 'v' };
    const first = await begin();
    await cluster.wait(first.send(record));
    const sizeBytes = cluster.disk(1).readFile(SEGMENT).length;
    await cluster.wait(first.abort());
    await cluster.runFor(100);
    cluster.node(1).kill();
    const file = cluster.disk(1).open(SEGMENT, 'read-write');
    file.truncate(sizeBytes);
    file.close();
    await cluster.startNode(1);

    const second = await begin();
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
