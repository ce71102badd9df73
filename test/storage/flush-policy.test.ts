import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { produce } from '../control/requests.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors(/EIO/);

const CASES = [
  { acks: 1, flushMessages: 1, flushed: [1, 2, 3, 4, 5, 6] },
  { acks: 1, flushMessages: 3, flushed: [0, 0, 3, 3, 3, 6] },
  { acks: -1, flushMessages: 3, flushed: [0, 0, 3, 3, 3, 6] },
];

test('a produce response waits for the fsync that flush.messages makes due, and fails with it', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [9] });
  const client = await cluster.connect(1);
  for (const id of [1, 2])
    cluster.disk(id).flushDelayMs = (path) => (/\/t\d.*log$/.test(path) ? id * 200 : 0);
  for (const [index, { acks, flushMessages, flushed }] of CASES.entries()) {
    const topic = `t${index}`;
    await cluster.createTopic(topic, [[1, 2]], { 'flush.messages': String(flushMessages) });
    await cluster.runFor(1000);
    for (const offset of flushed) {
      assert.equal(await cluster.wait(produce(client, topic, acks)), ErrorCode.NONE);
      for (const id of acks === 1 ? [1] : [1, 2])
        assert.equal(
          cluster.broker(id).partition(topic, 0)?.log?.flushedEndOffset,
          offset,
          `${topic} on ${id}`,
        );
    }
  }
  cluster.disk(1).faults.add({ operation: 'flush', pathPrefix: '/data/t0-0' });
  assert.equal(await cluster.wait(produce(client, 't0', 1)), ErrorCode.KAFKA_STORAGE_ERROR);
});
