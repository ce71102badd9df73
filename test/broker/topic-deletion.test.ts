import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { CreateTopics, DeleteTopics } from './helpers/apis.ts';
import { batchOf, BrokerHarness } from './helpers/broker-harness.ts';
import { testInEnvs, createVirtualEnv } from './helpers/test-env.ts';

const WRITERS = 4;
const ROUNDS = 40;

testInEnvs(
  'clients of a deleted topic get errors, while clients of other topics are unaffected',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('removed', 2, { 'internal.segment.bytes': '3000' });
    await harness.createTopic('kept', 2, { 'internal.segment.bytes': '3000' });
    const codes = { removed: [] as string[], kept: [] as string[] };
    let deleted = false;
    const write = async (topic: 'removed' | 'kept', partition: number): Promise<void> => {
      const client = await env.connect(harness.broker);
      // The result of the last write. Writers of the removed topic continue until they get an error.
      let lastError = 'NONE';
      for (let i = 0; topic === 'kept' ? i < ROUNDS : lastError === 'NONE'; i++) {
        const response = await harness.sendProduce(topic, batchOf(['v'.repeat(200)]), { partition }, client);
        lastError = errorName(response.responses[0]?.partitionResponses[0]?.errorCode ?? -1);
        codes[topic].push(lastError);
      }
    };
    const read = async (topic: 'removed' | 'kept'): Promise<string[]> => {
      const client = await env.connect(harness.broker);
      const errors: string[] = [];
      for (let offset = 0; topic === 'removed' || offset < ROUNDS * (WRITERS / 2);) {
        const response = await harness.sendFetch(topic, offset, { maxWaitMs: 500 }, client);
        const data = response.responses[0]?.partitions[0];
        errors.push(errorName(data?.errorCode ?? -1));
        if (data === undefined || data.errorCode !== ErrorCode.NONE) break;
        offset = Math.max(offset, data.highWatermark);
      }
      return errors;
    };
    const remove = async (): Promise<void> => {
      while (codes.removed.length < ROUNDS)
        await harness.sendProduce('kept', batchOf(['x']), { partition: 1 });
      await harness.client.call(DeleteTopics, 4, { topicNames: ['removed'], timeoutMs: 5000 });
      deleted = true;
    };
    const all = Promise.all([
      read('removed'),
      read('kept'),
      remove(),
      ...Array.from({ length: WRITERS }, (_, i) => write('removed', i % 2)),
      ...Array.from({ length: WRITERS }, (_, i) => write('kept', i % 2)),
    ]);
    const [removedFetchErrors, keptFetchErrors] = await env.wait(all);
    assert.ok(deleted);
    assert.deepEqual([...new Set(codes.kept)], ['NONE']);
    assert.deepEqual([...new Set(keptFetchErrors)], ['NONE']);
    assert.deepEqual([...new Set(codes.removed)], ['NONE', 'UNKNOWN_TOPIC_OR_PARTITION']);
    assert.equal(removedFetchErrors.at(-1), 'UNKNOWN_TOPIC_OR_PARTITION');
    assert.equal(codes.removed.at(-1), 'UNKNOWN_TOPIC_OR_PARTITION');
    assert.equal((await harness.readAll('kept')).length, ROUNDS * (WRITERS / 2));
    harness.broker.checkInvariants();
  },
);

test('the files of a deleted topic remain for file.delete.delay.ms, even if the topic is recreated', async () => {
  const env = createVirtualEnv();
  const harness = await BrokerHarness.open(env);
  const configs = { 'internal.segment.bytes': '300', 'file.delete.delay.ms': '5000' };
  await harness.createTopic('t', 1, configs);
  for (let i = 0; i < 10; i++) await harness.produce('t', batchOf(['v'.repeat(200)]));
  const listMatching = (prefix: string, suffix: string) =>
    env.disk.list('/data').filter(({ name }) => name.startsWith(prefix) && name.endsWith(suffix));
  await env.wait(harness.client.call(DeleteTopics, 4, { topicNames: ['t'], timeoutMs: 5000 }));
  await harness.createTopic('t', 1, configs);
  await harness.produce('t', batchOf(['new']));
  await env.advance(4000);
  const [old] = listMatching('t-0.', '-delete');
  assert.ok(old);
  assert.equal(
    env.disk.list(`/data/${old.name}`).filter(({ name }) => name.endsWith('.log')).length,
    10,
    'all segments still exist',
  );
  await env.advance(1500);
  assert.deepEqual(listMatching('t-0.', '-delete'), []);
  assert.deepEqual(await harness.readAll('t'), ['new']);
  await env.end();
});

test('partition directories are created off the event loop, and a concurrent deletion leaves none behind', async () => {
  const env = createVirtualEnv();
  try {
    const harness = await BrokerHarness.open(env);
    const { disk } = env;
    disk.makeDirectory = (path) => assert.fail(`${path} was created on the event loop`);
    await harness.createTopic('kept', 100);
    const create = (name: string) =>
      harness.client.call(CreateTopics, 7, {
        topics: [{ name, numPartitions: 100, replicationFactor: 1, assignments: [], configs: [] }],
      });
    // Race the deletion against the creation: DeleteTopics is retried until the controller knows the topic.
    const remover = await env.connect(harness.broker);
    const creating = create('removed');
    let deleted = false;
    while (!deleted) {
      const response = await env.wait(
        remover.call(DeleteTopics, 4, { topicNames: ['removed'], timeoutMs: 5000 }),
      );
      deleted = response.responses[0]?.errorCode === ErrorCode.NONE;
    }
    await env.wait(creating);
    // Longer than the default file.delete.delay.ms.
    await env.advance(120_000);
    const directories = disk.list('/data').filter(({ kind }) => kind === 'directory');
    assert.equal(directories.filter(({ name }) => name.startsWith('kept-')).length, 100);
    assert.deepEqual(
      directories.filter(({ name }) => name.startsWith('removed')),
      [],
    );
    harness.broker.checkInvariants();
  } finally {
    await env.end();
  }
});
