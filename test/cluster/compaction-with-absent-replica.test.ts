import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readAll } from '../../src/log/testing/log-harness.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

test('a tombstone is kept while a replica is down, and is removed once all replicas have it', async () => {
  const cluster = await VirtualBrokers.start({ 'log.cleaner.backoff.ms': '100' });
  await cluster.createTopic('t', [[1, 2, 3]], {
    'cleanup.policy': 'compact',
    'delete.retention.ms': '500',
    'segment.ms': '200',
    'min.cleanable.dirty.ratio': '0.001',
  });
  const producer = cluster.producer();
  const send = (key: string, value: string | null) =>
    cluster.wait(producer.send({ topic: 't', partition: 0, key, value }));
  const compact = async (): Promise<void> => {
    for (let i = 0; i < 8; i++) {
      await send('filler', 'value');
      await cluster.runFor(300);
    }
  };
  /** Returns which of offsets 0 (the record) and 1 (its tombstone) the replica still has. */
  const offsetsOn = (id: number): number[] =>
    readAll(cluster.broker(id).partition('t', 0)?.log ?? assert.fail())
      .map(({ offset }) => offset)
      .filter((offset) => offset < 2);
  await send('deleted', 'value');
  await cluster.stopNode(3);
  await send('deleted', null);
  await compact();
  assert.deepEqual([1, 2].map(offsetsOn), [[1], [1]]);
  await cluster.startNode(3);
  await cluster.waitUntil('the replica is in sync', () => cluster.partition('t').isr.length === 3);
  await compact();
  assert.deepEqual([1, 2, 3].map(offsetsOn), [[], [], []]);
});
