import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMetrics, seriesOf } from '../harness/metrics-page.ts';
import { ShareCluster } from './share-cluster.ts';

test('the metrics count deliveries, and report the lag of a share group without consumers', async () => {
  const cluster = await ShareCluster.start({ 'odradek.admin.port': '9644' });
  const { brokers } = cluster;
  await cluster.createQueue('jobs');
  await cluster.produce('jobs', 10);
  const a = await cluster.member('jobs');
  await a.fetch();
  await a.acknowledge('accept 0-1, release 2, reject 5');
  assert.equal(await a.fetch(), '2#2');
  await brokers.runFor(31_000);
  assert.deepEqual(seriesOf(parseMetrics(await brokers.metrics(1)), 'odradek_share_sessions'), { '': 1 });
  await a.close();

  const pages = [];
  for (const id of [1, 2, 3]) pages.push(parseMetrics(await brokers.metrics(id)));
  const [onLeader, all] = [pages[0] ?? [], pages.flatMap((page) => [...page])];
  assert.deepEqual(seriesOf(all, 'odradek_groups_by_state'), { 'share/Empty': 1 });
  assert.deepEqual(seriesOf(all, 'odradek_share_group_lag_records'), { 'jobs/jobs/0': 7 });
  assert.deepEqual(seriesOf(all, 'odradek_share_group_start_offset'), { 'jobs/jobs/0': 2 });
  assert.deepEqual(seriesOf(onLeader, 'odradek_share_acknowledged_records_total'), {
    gap: 0,
    accept: 2,
    release: 1,
    reject: 1,
    renew: 0,
  });
  assert.deepEqual(
    ['sessions', 'delivered_records_total', 'redelivered_records_total', 'expired_locks_total'].map(
      (name) => seriesOf(onLeader, `odradek_share_${name}`)[''],
    ),
    [0, 11, 1, 7],
  );

  await brokers.wait(brokers.admin.deleteRecords([{ topic: 'jobs', partition: 0, offset: 9 }]));
  await brokers.runFor(31_000);
  const trimmed = [];
  for (const id of [1, 2, 3]) trimmed.push(...parseMetrics(await brokers.metrics(id)));
  assert.deepEqual(seriesOf(trimmed, 'odradek_share_group_lag_records'), { 'jobs/jobs/0': 1 });
});
