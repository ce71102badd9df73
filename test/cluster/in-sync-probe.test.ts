import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

test('/insyncz waits for the replicas of a restarted broker, and then tolerates a lost quorum', async () => {
  const cluster = await VirtualBrokers.start({
    'odradek.admin.port': '0',
    'replica.fetch.max.bytes': '100000',
  });
  const probe = async (path: string) => (await cluster.get(2, path)).body;
  await cluster.createTopic('t', [[1, 2]], { 'follower.replication.throttled.replicas': '*' });
  await cluster.createTopic('offline', [[3, 2]]);
  // Catching up takes about half a minute at this rate.
  const throttle = [
    { name: 'follower.replication.throttled.rate', operation: ConfigOperation.SET, value: '100000' },
  ];
  await cluster.wait(alterConfigs(cluster.admin, [{ type: ResourceType.BROKER, name: '' }], throttle));
  await cluster.stopNode(2);
  await cluster.stopNode(3);
  const producer = cluster.producer();
  for (let i = 0; i < 40; i++) await cluster.wait(producer.send({ topic: 't', value: 'x'.repeat(90_000) }));

  await cluster.startNode(2);
  await cluster.runFor(3000);
  assert.equal(await probe('/readyz'), 'ok\n');
  assert.equal(await probe('/insyncz'), 'the replica of t-0 has not rejoined the ISR\n');
  await cluster.waitUntil('the replica is in sync', () => cluster.partition('t').isr.includes(2));
  await cluster.runFor(1000);
  assert.equal(await probe('/insyncz'), 'ok\n');

  await cluster.stopNode(9);
  await cluster.runFor(20_000);
  assert.match(await probe('/readyz'), /no contact with the metadata quorum/);
  assert.equal(await probe('/insyncz'), 'ok\n');
});
