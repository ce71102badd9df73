import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTiered } from './tiered-fixture.ts';

// A remote read would delay every partition that shares the fetcher's connection.
test('a returning follower does not make its leader download a tail that is tiered by now', async (t) => {
  const { cluster } = await startTiered([1, 2]);
  await cluster.createTopic('tail', [[1, 2]], {
    'remote.storage.enable': 'true',
    'internal.segment.bytes': '4280',
    'local.retention.bytes': '1',
    'min.insync.replicas': '1',
  });
  const producer = cluster.producer({ acks: -1, idempotent: false });
  const send = () => cluster.wait(producer.send({ topic: 'tail', value: Buffer.alloc(1000) }));
  const waitForLeader = () =>
    cluster.waitUntil('broker 2 leads', () => cluster.partition('tail').leader === 2);
  await send();
  await cluster.runFor(6000);
  await send();
  cluster.node(1).kill();
  await waitForLeader();
  await cluster.stopNode(2);
  await cluster.startNode(2);
  await waitForLeader();
  for (let i = 0; i < 8; i++) await send();
  const leader = cluster.broker(2).partition('tail', 0) ?? assert.fail();
  await cluster.waitUntil('the tail is remote', () => (leader.log?.localStartOffset ?? 0) >= 4, 900_000);
  const read = t.mock.method(leader, 'read');
  await cluster.startNode(1);
  await cluster.waitUntil('broker 1 rejoins', () => cluster.partition('tail').isr.length === 2);
  const isolations = read.mock.calls
    .filter((call) => call.arguments[0] === 1)
    .map((call) => call.arguments[1].isolation);
  assert.deepEqual(new Set(isolations), new Set(['log-end']));
  await cluster.stop();
});
