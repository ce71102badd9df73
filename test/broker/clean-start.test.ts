import assert from 'node:assert/strict';
import { errorName } from '../../src/base/errors.ts';
import { DeleteTopics, DescribeLogDirs } from './apis.ts';
import { batchOf, Bench } from './records.ts';
import { testInWorlds, virtualWorld } from './worlds.ts';
import { test } from 'node:test';

const PARTITIONS = 300;

testInWorlds('after a clean shutdown, every partition is available from the first request', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('many', PARTITIONS);
  const last = { partition: PARTITIONS - 1 };
  await bench.produce('many', batchOf(['before']), last);
  await bench.restart();
  const { errorCode } = await bench.produce('many', batchOf(['after']), last);
  assert.equal(errorName(errorCode), 'NONE');
  assert.deepEqual(await bench.readAll('many', PARTITIONS - 1), ['before', 'after']);
  // DescribeLogDirs must also list the partitions that have not been accessed yet.
  const { results } = await world.wait(bench.client.call(DescribeLogDirs, 4, { topics: null }));
  assert.equal(results[0]?.topics.find(({ name }) => name === 'many')?.partitions.length, PARTITIONS);
  bench.broker.checkInvariants();
});

test('a topic deleted right after a clean restart leaves no files behind', async () => {
  const world = virtualWorld();
  const bench = await Bench.open(world);
  await bench.createTopic('doomed', PARTITIONS, { 'file.delete.delay.ms': '1000' });
  await bench.restart();
  await world.wait(bench.client.call(DeleteTopics, 4, { topicNames: ['doomed'], timeoutMs: 5000 }));
  await world.pass(60_000);
  const left = world.disk.list('/data').filter(({ name }) => name.startsWith('doomed'));
  assert.deepEqual(left, []);
  await world.end();
});

test('shutting down right after a clean restart is also a clean shutdown', async () => {
  const world = virtualWorld();
  const bench = await Bench.open(world);
  await bench.createTopic('many', PARTITIONS);
  await bench.produce('many', batchOf(['kept']), { partition: 7 });
  for (let i = 0; i < 3; i++) await bench.restart();
  assert.deepEqual(await bench.readAll('many', 7), ['kept']);
  assert.equal(world.lines.filter(({ level }) => level === 'warn' || level === 'error').length, 0);
  await world.end();
});
