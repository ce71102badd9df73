// Retention and compaction triggered on demand.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';

const HOUR_MS = 3_600_000;

test('advanceRetention deletes records that are expired at the given time', async () => {
  await using broker = await Broker.start({
    topics: {
      hours: { partitions: 1, configs: { 'retention.ms': 2 * HOUR_MS } },
      forever: { partitions: 1, configs: { 'retention.ms': -1 } },
    },
  });
  const old = { value: 'old', timestamp: Date.now() - 3 * HOUR_MS };
  await assert.rejects(broker.produce('hours', ['new', old]), { code: 'TIMESTAMPS_REQUIRED' });
  for (const topic of ['hours', 'forever']) {
    await broker.produce(topic, old, topic === 'hours' ? { timestamps: 'keep' } : {});
    assert.equal((await broker.records(topic)).length, 1);
  }
  await broker.advanceRetention();
  assert.deepEqual(await broker.records('hours'), []);
  await broker.produce('hours', ['new', 'newer']);
  await broker.advanceRetention(HOUR_MS);
  assert.equal((await broker.records('hours')).length, 2);
  await broker.advanceRetention(2 * HOUR_MS + 60_000);
  assert.deepEqual(await broker.records('hours'), []);
  assert.deepEqual(await broker.produce('hours', 'next'), { partition: 0, offset: 3 });
  assert.equal((await broker.records('forever')).length, 1);
  await assert.rejects(broker.advanceRetention(-1), { code: 'TIME_INVALID' });
});

test('compact keeps the last value of each key, including just-written records', async () => {
  await using broker = await Broker.start({
    topics: {
      states: { partitions: 2, configs: { 'cleanup.policy': 'compact' } },
      events: {},
    },
  });
  const write = async (round: number) => {
    const records = Array.from({ length: 5_000 }, (_, i) => ({
      key: `key ${i % 50}`,
      value: `${round}/${i}`,
    }));
    await broker.produce('states', records);
  };
  for (const round of [1, 2]) {
    await write(round);
    await broker.compact('states');
    const remaining = await broker.records('states');
    const newest = remaining.map(({ key, value }) => `${String(key)}: ${String(value)}`);
    const expected = Array.from({ length: 50 }, (_, i) => `key ${i}: ${round}/${4_950 + i}`);
    assert.deepEqual(newest.toSorted(), expected.toSorted());
  }
  await broker.compact();
  await assert.rejects(broker.compact('events'), { code: 'NOT_COMPACTED' });
  await assert.rejects(broker.compact('unknown'), { code: 'UNKNOWN_TOPIC_OR_PARTITION' });
});
