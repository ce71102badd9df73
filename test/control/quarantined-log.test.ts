import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { ShareCluster } from '../share/share-cluster.ts';

function throwInjected(): never {
  throw new RangeError('injected');
}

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
  const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  assert.deepEqual(
    findings.filter(({ code }) => code === 'log_task_quarantined').map(({ message }) => message),
    ['Broker 1 has stopped the load task of bad:0 (injected).'],
  );
  assert.equal(['/a', '/b', '/c'].filter((path) => disk.exists(`${path}/bad-0`)).length, 1);

  await cluster.stopNode(1);
  fault.mock.restore();
  await cluster.startNode(1);
  await cluster.waitUntil('the replica is in sync', () => cluster.partition('bad').isr.includes(1));
  assert.match(await cluster.metrics(1), /^odradek_log_quarantined_tasks 0$/m);
  await cluster.stop();
});

test('after an exception in a dead-letter write, the record waits for the next leader', async (t) => {
  expectErrors(/injected/);
  const cluster = await ShareCluster.start();
  const { brokers } = cluster;
  const group = {
    'errors.deadletterqueue.topic.name': 'dlq.q',
    'errors.deadletterqueue.copy.record.enable': 'true',
  };
  await brokers.createTopic('dlq.q', [[2]], { 'errors.deadletterqueue.group.enable': 'true' });
  await cluster.createQueue('q', { group });
  await cluster.produce('q', 1);
  const member = await cluster.member('q');
  assert.equal(await member.fetch(), '0');
  const reads = t.mock.method(brokers.broker(1).partition('q', 0)?.log ?? assert.fail(), 'batchHeaders');
  // The first read verifies the rejected record.
  reads.mock.mockImplementationOnce(throwInjected, 1);
  await member.acknowledge('reject 0');
  await brokers.runFor(5000);
  assert.match(await brokers.metrics(1), /^odradek_log_quarantined_tasks 1$/m);
  await brokers.stopNode(1);
  await (await cluster.member('q')).fetch();
  await brokers.waitUntil(
    'the record is written',
    () => brokers.broker(2).partition('dlq.q', 0)?.highWatermark === 1,
  );
  await brokers.stop();
});

test('after an exception in its verification, a rejected record is not archived', async (t) => {
  expectErrors(/injected/);
  const cluster = await ShareCluster.start();
  const { brokers } = cluster;
  await cluster.createQueue('q');
  await cluster.produce('q', 1);
  const member = await cluster.member('q');
  assert.equal(await member.fetch(), '0');
  t.mock.method(brokers.broker(1).partition('q', 0)?.log ?? assert.fail(), 'batchHeaders', throwInjected);
  await member.acknowledge('reject 0');
  await brokers.runFor(5000);
  assert.match(await brokers.metrics(1), /^odradek_log_quarantined_tasks 1$/m);
  await brokers.stopNode(1);
  assert.equal(await (await cluster.member('q')).fetch(), '0');
  await brokers.stop();
});
