import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeBalancer } from '../../src/client/admin/balancer-admin.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

test('brokers report the sizes of their logs after a restart, and the balancer evens them out', async () => {
  const cluster = await VirtualBrokers.start({
    'odradek.admin.port': '9644',
    'odradek.balancer.mode': 'auto',
    'odradek.balancer.interval.ms': '5000',
    'odradek.balancer.settle.delay.ms': '20000',
    'odradek.balancer.tolerance.bytes': '1000',
  });
  await cluster.createTopic('t', [[1], [1], [1], [2], [2], [2], [3], [3], [3]]);
  const producer = cluster.producer();
  for (const partition of [0, 1, 2])
    await cluster.wait(producer.send({ topic: 't', partition, value: Buffer.alloc(100_000) }));
  await cluster.stopNode(1);
  await cluster.startNode(1);
  const kilobytes = async () =>
    (await cluster.wait(describeBalancer(cluster.admin)))?.brokers.map(({ sizeBytes }) =>
      Math.floor((sizeBytes ?? Number.NaN) / 1000),
    );
  await cluster.runFor(10_000);
  assert.deepEqual(await kilobytes(), [300, 0, 0]);
  assert.match(await cluster.metrics(9), /^odradek_balancer_proposed_moves 4$/m);
  await cluster.runFor(40_000);
  assert.deepEqual(await kilobytes(), [100, 100, 100]);
  const started = cluster.node(9).log.filter(({ event }) => event === 'controller.reassignment_started');
  assert.equal(started.length, 4);
  const reasons = started.map(({ reason }) => reason).join('\n');
  assert.match(reasons, /^balancer: evens out bytes \([\d.]+ KiB on broker 1, 0 B/m);
  assert.match(reasons, /^balancer: evens out bytes in exchange for other replicas \(0 B/m);
});
