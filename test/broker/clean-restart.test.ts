import assert from 'node:assert/strict';
import { errorName } from '../../src/base/errors.ts';
import { DeleteTopics, DescribeLogDirs } from './helpers/apis.ts';
import { batchOf, BrokerHarness } from './helpers/broker-harness.ts';
import { testInEnvs, createVirtualEnv } from './helpers/test-env.ts';
import { test } from 'node:test';

const PARTITIONS = 300;

testInEnvs('after a clean shutdown, every partition is available from the first request', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('many', PARTITIONS);
  const lastPartition = { partition: PARTITIONS - 1 };
  await harness.produce('many', batchOf(['before']), lastPartition);
  await harness.restart();
  const { errorCode } = await harness.produce('many', batchOf(['after']), lastPartition);
  assert.equal(errorName(errorCode), 'NONE');
  assert.deepEqual(await harness.readAll('many', PARTITIONS - 1), ['before', 'after']);
  // DescribeLogDirs must also list the partitions that have not been accessed yet.
  const { results } = await env.wait(harness.client.call(DescribeLogDirs, 4, { topics: null }));
  assert.equal(results[0]?.topics.find(({ name }) => name === 'many')?.partitions.length, PARTITIONS);
  harness.broker.checkInvariants();
});

test('a topic deleted right after a clean restart leaves no files behind', async () => {
  const env = createVirtualEnv();
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('removed', PARTITIONS, { 'file.delete.delay.ms': '1000' });
  await harness.restart();
  await env.wait(harness.client.call(DeleteTopics, 4, { topicNames: ['removed'], timeoutMs: 5000 }));
  await env.advance(60_000);
  const remaining = env.disk.list('/data').filter(({ name }) => name.startsWith('removed'));
  assert.deepEqual(remaining, []);
  await env.end();
});

test('repeated restarts that leave the partitions unused keep the records and log no warnings', async () => {
  const env = createVirtualEnv();
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('many', PARTITIONS);
  await harness.produce('many', batchOf(['kept']), { partition: 7 });
  for (let i = 0; i < 3; i++) await harness.restart();
  assert.deepEqual(await harness.readAll('many', 7), ['kept']);
  assert.equal(env.lines.filter(({ level }) => level === 'warn' || level === 'error').length, 0);
  await env.end();
});

test('retention and compaction on demand include the logs that are still loading', async () => {
  const env = createVirtualEnv();
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('slow-expiring', 1, { 'retention.ms': '3600000' });
  await harness.createTopic('slow-compacted', 1, { 'cleanup.policy': 'compact' });
  await harness.produce('slow-expiring', batchOf(['old']));
  const records = ['superseded', 'latest'].map((value) => ({
    key: Buffer.from('key'),
    value: Buffer.from(value),
    timestampMs: 0,
  }));
  await harness.produce('slow-compacted', batchOf([], { records }));
  await env.wait(harness.broker.close());
  const lift = env.disk.faults.add({ operation: 'open', pathPrefix: '/data/slow-', code: 'EMFILE' });
  await harness.startNewBroker();
  await harness.createTopic('unrelated', 1, { 'cleanup.policy': 'compact' });
  await env.wait(harness.broker.maintenance.compact('unrelated'));
  lift();
  const { maintenance } = harness.broker;
  await env.wait(Promise.all([maintenance.applyRetention(7_200_000), maintenance.compact('slow-compacted')]));
  assert.equal((await harness.fetch('slow-expiring', 1)).logStartOffset, 1);
  assert.deepEqual(await harness.readAll('slow-compacted'), ['latest']);
  await env.end();
});

test('retention on demand fails if the broker closes before a log has loaded', async () => {
  const env = createVirtualEnv();
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('slow');
  await harness.produce('slow', batchOf(['old']));
  await env.wait(harness.broker.close());
  env.disk.faults.add({ operation: 'open', pathPrefix: '/data/slow-', code: 'EMFILE' });
  await harness.startNewBroker();
  const failed = assert.rejects(harness.broker.maintenance.applyRetention(0), { code: 'CLOSED' });
  await env.wait(Promise.all([failed, harness.broker.close()]));
  await env.end();
});
