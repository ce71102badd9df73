import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

for (const offset of [0, 1, 3])
  test(`a follower that cannot flush stays out of the ISR, but deletes records below ${offset}`, async () => {
    const cluster = await VirtualBrokers.start();
    await cluster.createTopic('t', [[1, 2]], { 'flush.messages': '1' });
    const producer = cluster.producer();
    const removeFault = cluster.disk(2).faults.add({
      operation: 'open',
      code: 'ENOSPC',
      matches: (path) => path.includes('/t-0/leader-epoch'),
    });
    for (let i = 0; i < 4; i++) await cluster.wait(producer.send({ topic: 't', partition: 0, value: 'v' }));
    await cluster.runFor(10_000);
    const log = cluster.broker(2).partition('t', 0)?.log ?? assert.fail();
    assert.deepEqual([cluster.partition('t').isr, log.highWatermark], [[1], 0]);
    assert.ok(cluster.node(2).loggedEvents('warn').includes('log.flush_postponed'));
    const [outcome] = await cluster.wait(cluster.admin.deleteRecords([{ topic: 't', partition: 0, offset }]));
    assert.deepEqual([outcome?.error, log.logStartOffset], [null, offset]);
    removeFault();
    await cluster.waitUntil('the follower rejoins', () => cluster.partition('t').isr.length === 2);
    assert.equal(log.flushedEndOffset, 4);
  });
