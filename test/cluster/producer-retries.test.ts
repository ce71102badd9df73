import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../src/base/errors.ts';
import { Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

test('a batch is still a duplicate after new batches follow its rejected retry', async () => {
  const cluster = await new VirtualBrokers({ brokers: [1, 2], controllers: [3] }).startAll();
  await cluster.createTopic('t', [[1, 2]], { 'min.insync.replicas': '2' });
  const client = await cluster.connect(1);
  const send = async (baseSequence: number, timeoutMs = 30_000): Promise<string> => {
    const records = batchOf(['v'], { producerId: 7, producerEpoch: 0, baseSequence });
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }];
    const { responses } = await client.call(Produce, 12, { acks: -1, timeoutMs, topicData });
    const { errorCode, baseOffset } = responses[0]?.partitionResponses[0] ?? assert.fail();
    return errorCode === 0 ? `offset ${baseOffset}` : errorName(errorCode);
  };
  assert.equal(await cluster.wait(send(0)), 'offset 0');

  cluster.node(2).freeze();
  const first = send(1, 1_000);
  const successors = Promise.all([2, 3, 4, 5].map((sequence) => send(sequence)));
  assert.equal(await cluster.wait(first), 'REQUEST_TIMED_OUT');
  await cluster.waitUntil('the ISR shrinks', () => cluster.partition('t').isr.length === 1);
  await cluster.runFor(1_000);
  const retry = send(1);
  await cluster.runFor(1_000);
  cluster.node(2).thaw();
  assert.deepEqual(await cluster.wait(successors), ['offset 2', 'offset 3', 'offset 4', 'offset 5']);
  // The Java producer sends these before it reads the response to the retry.
  const results = await cluster.wait(Promise.all([retry, ...[6, 7, 8, 9].map((sequence) => send(sequence))]));
  assert.equal(await cluster.wait(send(1)), 'offset 1');
  assert.deepEqual(results, Array<string>(5).fill('NOT_ENOUGH_REPLICAS'));
  assert.equal(await cluster.wait(send(6)), 'offset 6');
  await cluster.stop();
});
