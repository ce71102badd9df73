import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

test('a broker serves its other logs while one fails to load, reports it, and loads it after a restart', async (t) => {
  expectErrors(/injected/, 'replica.offline');
  const cluster = await VirtualBrokers.start({ 'log.dirs': '/a,/b,/c' });
  const producer = cluster.producer();
  await cluster.createTopic('bad', [[1, 2, 3]]);
  await cluster.createTopic('good', [[1]]);
  await cluster.wait(producer.send({ topic: 'bad', value: Buffer.from('v') }));
  await cluster.stopNode(1);
  const disk = cluster.disk(1);
  const open = disk.open.bind(disk);
  const fault = t.mock.method(disk, 'open', (...args: Parameters<typeof open>) => {
    if (args[0].includes('/bad-0/')) throw new RangeError('injected');
    return open(...args);
  });
  await cluster.startNode(1);
  for (const topic of ['bad', 'good']) await cluster.wait(producer.send({ topic, value: Buffer.from('v') }));
  await cluster.runFor(5000);
  assert.deepEqual(cluster.partition('bad').isr, [2, 3]);
  assert.match(await cluster.metrics(1), /^odradek_log_quarantined_tasks 1$/m);
  assert.equal(['/a', '/b', '/c'].filter((path) => disk.exists(`${path}/bad-0`)).length, 1);

  await cluster.stopNode(1);
  fault.mock.restore();
  await cluster.startNode(1);
  await cluster.waitUntil('the replica is in sync', () => cluster.partition('bad').isr.includes(1));
  assert.match(await cluster.metrics(1), /^odradek_log_quarantined_tasks 0$/m);
  await cluster.stop();
});
