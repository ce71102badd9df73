import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientTraffic, TopicActivityList } from '../../src/gateway/api/traffic/model.ts';
import { startRestricted } from '../harness/gateway/api-calls.ts';
import { eventually } from '../harness/wait.ts';

const VALUE = 'x'.repeat(10_000);

test('client traffic requires Describe on the cluster, but record rates do not', async (t) => {
  const { api } = await startRestricted(t, ['open'], [['topic', 'open', 'DESCRIBE']]);
  await api.fails(/^403 CLUSTER_AUTHORIZATION_FAILED/, 'GET /traffic/clients');
  const { topics } = await api.ok(TopicActivityList, 'GET /traffic/topics');
  const unknown = {
    bytesInPerSecond: null,
    bytesOutPerSecond: null,
    growthBytesPerSecond: null,
    lastWriteMs: null,
    isLastWriteObserved: false,
  };
  assert.deepEqual(topics, [
    { name: 'open', recordsInPerSecond: 0, growthWindowMs: 0, isEmpty: true, ...unknown },
  ]);
});

test('traffic names only the topics that the caller may describe', async (t) => {
  const { broker, api } = await startRestricted(
    t,
    ['open', 'secret'],
    [
      ['topic', 'open', 'DESCRIBE'],
      ['cluster', 'kafka-cluster', 'DESCRIBE'],
    ],
  );
  const writtenMs = Date.now() - 3_600_000;
  await broker.produce('open', [{ value: VALUE, timestamp: writtenMs }]);
  await broker.produce('secret', [{ value: VALUE + VALUE }]);

  const byTopic = await api.ok(ClientTraffic, 'GET /traffic/clients?groupBy=topic');
  assert.deepEqual(
    byTopic.rows.map(({ topic }) => topic),
    ['(hidden)', 'open'],
  );
  assert.deepEqual((await api.ok(ClientTraffic, 'GET /traffic/clients?topic=secret')).rows, []);
  const { rows } = await api.ok(ClientTraffic, 'GET /traffic/clients?clientId=odradek-gateway');
  assert.deepEqual(rows.map(({ kind, principal }) => `${kind} ${principal}`).sort(), [
    'console User:limited',
    'unauthenticated User:ANONYMOUS',
  ]);
  await api.fails(/^400 .*groupBy/, 'GET /traffic/clients?groupBy=host');

  const activity = async (): Promise<TopicActivityList['topics']> =>
    (await api.ok(TopicActivityList, 'GET /traffic/topics')).topics;
  assert.deepEqual(
    (await activity()).map((topic) => [topic.name, topic.bytesInPerSecond, topic.lastWriteMs]),
    [['open', 0, writtenMs]],
  );
  const startMs = Date.now();
  await broker.produce('open', [{ value: VALUE, timestamp: writtenMs }]);
  const busy = await eventually(
    'the write is sampled',
    async () => (await activity()).find((topic) => topic.recordsInPerSecond !== 0),
    { timeoutMs: 10_000, intervalMs: 200 },
  );
  const batchBytes = byTopic.rows[1]?.counts.bytesIn;
  assert.equal(Math.round(Number(busy.bytesInPerSecond) / Number(busy.recordsInPerSecond)), batchBytes);
  assert.equal(Math.round((Number(busy.growthBytesPerSecond) * busy.growthWindowMs) / 1_000), batchBytes);
  assert.ok(Number(busy.lastWriteMs) >= startMs);
  assert.equal(busy.isLastWriteObserved, true);
});
