import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { alterClientQuotas } from '../../src/client/admin/client-quotas.ts';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { parseMetrics, seriesOf } from '../harness/metrics-page.ts';

const BROKERS = [1, 2, 3];
const CONTROLLER = 9;
const SETTLE_MS = 5_000;
const TOPIC_METRIC = 'kafka_server_brokertopicmetrics';

/** Broker n leads partition n - 1 of `orders`, and broker 1 coordinates all groups. */
async function startCluster(settings = {}): Promise<VirtualBrokers> {
  const cluster = await VirtualBrokers.start({ 'odradek.admin.port': '0', ...settings });
  await cluster.createTopic('__consumer_offsets', [[1, 2]]);
  await cluster.createTopic(
    'orders',
    [
      [1, 2],
      [2, 3],
      [3, 2],
    ],
    { 'min.insync.replicas': '2' },
  );
  await cluster.runFor(SETTLE_MS);
  return cluster;
}

/** Returns a reader of the nodes' combined series. It throws if two nodes export the same one. */
async function scrape(
  cluster: VirtualBrokers,
  ids = BROKERS,
): Promise<(name: string) => Record<string, number>> {
  const series: [string, number][] = [];
  for (const id of ids) series.push(...parseMetrics(await cluster.metrics(id)));
  const visible = series.filter(([key]) => !key.includes('__consumer_offsets'));
  return (name) => seriesOf(visible, name);
}

async function produce(cluster: VirtualBrokers, counts: readonly number[], value = 'x'): Promise<void> {
  const producer = cluster.producer();
  const sent = counts.flatMap((count, partition) =>
    Array.from({ length: count }, () => producer.send({ topic: 'orders', partition, value })),
  );
  await cluster.wait(Promise.all(sent));
  producer.close();
}

async function commit(cluster: VirtualBrokers, groupId: string, offsets: readonly number[]): Promise<void> {
  const groups = new GroupAdmin(cluster.clientPorts, cluster.clientOptions);
  const commits = offsets.map((offset, partition) => ({ topic: 'orders', partition, offset }));
  await cluster.wait(groups.commitOffsets(groupId, commits));
  groups.close();
}

test('topic and partition counters follow producers and consumers, and the totals outlive a topic', async () => {
  const cluster = await startCluster();
  await cluster.createTopic('keyed', [[1]], { 'cleanup.policy': 'compact' });
  await produce(cluster, [3, 0, 0]);
  const keyless = cluster.producer().send({ topic: 'keyed', value: 'x' });
  await assert.rejects(cluster.wait(keyless), { errorCode: ErrorCode.INVALID_RECORD });
  const consumer = new Consumer(cluster.clientPorts, cluster.clientOptions);
  consumer.assign([{ topic: 'orders', partition: 0, offset: 0 }]);
  await cluster.wait(consumer.fetch(SETTLE_MS));
  consumer.close();

  const sizeBytes = cluster.broker(1).partition('orders', 0)?.log?.sizeBytes ?? assert.fail();
  const metric = await scrape(cluster, [1]);
  assert.deepEqual(metric(`${TOPIC_METRIC}_messagesin_total`), { '': 3, orders: 3, keyed: 0 });
  // The follower's fetches are not bytes out.
  for (const name of ['bytesin', 'bytesout'])
    assert.deepEqual(metric(`${TOPIC_METRIC}_${name}_total`), { '': sizeBytes, orders: sizeBytes, keyed: 0 });
  assert.deepEqual(metric(`${TOPIC_METRIC}_totalproducerequests_total`), { '': 2, orders: 1, keyed: 1 });
  assert.deepEqual(metric(`${TOPIC_METRIC}_failedproducerequests_total`), { '': 1, orders: 0, keyed: 1 });
  assert.ok((metric(`${TOPIC_METRIC}_totalfetchrequests_total`)['orders'] as number) >= 2);
  for (const name of ['odradek_partition_bytes_in_total', 'odradek_partition_bytes_out_total'])
    assert.deepEqual(metric(name), { 'orders/0': sizeBytes });
  assert.deepEqual(metric('kafka_log_log_size'), { 'orders/0': sizeBytes, 'keyed/0': 0 });
  assert.deepEqual(metric('odradek_topic_log_bytes'), { orders: sizeBytes, keyed: 0 });
  assert.equal(metric('odradek_request_duration_seconds_count')['Produce'], 2);
  assert.equal(metric('odradek_request_duration_seconds_bucket')['Produce/30'], 2);

  await cluster.wait(cluster.admin.deleteTopics(['orders']));
  await cluster.runFor(SETTLE_MS);
  assert.deepEqual((await scrape(cluster, [1]))(`${TOPIC_METRIC}_messagesin_total`), { '': 3, keyed: 0 });
});

test('exactly one broker reports each partition, also when it has no leader', async () => {
  const cluster = await startCluster();
  await produce(cluster, [4, 5, 6]);
  await cluster.wait(cluster.admin.deleteRecords([{ topic: 'orders', partition: 0, offset: 2 }]));
  const byPartition = (...values: number[]) =>
    Object.fromEntries(values.map((value, i) => [`orders/${i}`, value]));
  let metric = await scrape(cluster);
  assert.deepEqual(metric('kafka_topic_partitions'), { orders: 3 });
  assert.deepEqual(metric('kafka_topic_partition_current_offset'), byPartition(4, 5, 6));
  assert.deepEqual(metric('kafka_topic_partition_oldest_offset'), byPartition(2, 0, 0));
  assert.deepEqual(metric('kafka_cluster_partition_atminisr'), byPartition(1, 1, 1));

  for (const id of [3, 2]) await cluster.stopNode(id);
  await cluster.runFor(SETTLE_MS);
  metric = await scrape(cluster, [1]);
  assert.deepEqual(metric('kafka_topic_partition_current_offset'), byPartition(4));
  assert.deepEqual(metric('kafka_topic_partition_replicas'), byPartition(2, 2, 2));
  assert.deepEqual(metric('kafka_topic_partition_in_sync_replica'), byPartition(1, 0, 0));
  assert.deepEqual(metric('kafka_topic_partition_under_replicated_partition'), byPartition(1, 1, 1));
  assert.deepEqual(metric('kafka_topic_partition_leader_is_preferred'), byPartition(1, 0, 0));
  assert.deepEqual(metric('kafka_cluster_partition_underminisr'), byPartition(1, 0, 0));
});

test('only brokers export broker metrics, and only controllers export controller metrics', async () => {
  const cluster = await startCluster();
  const [broker, controller] = [await scrape(cluster, [3]), await scrape(cluster, [CONTROLLER])];
  const both = (name: string) => [broker(name), controller(name)];
  assert.deepEqual(both('kafka_server_replicamanager_leadercount'), [{ '': 1 }, {}]);
  assert.deepEqual(both('kafka_broker_info'), [{ '3/n3:9092': 1 }, {}]);
  assert.deepEqual(both('kafka_controller_kafkacontroller_activecontrollercount'), [{}, { '': 1 }]);
  assert.deepEqual(both('kafka_server_raftmetrics_current_state'), [{ observer: 1 }, { leader: 1 }]);
  assert.deepEqual(both('kafka_server_raftmetrics_current_vote'), [{ '': -1 }, { '': CONTROLLER }]);
  const isPositive = (name: string) =>
    both(`kafka_server_raft${name}`).map((series) => (series[''] as number) > 0);
  assert.deepEqual(isPositive('metrics_append_records_rate'), [false, true]);
  assert.deepEqual(isPositive('metrics_fetch_records_rate'), [true, false]);
  for (const name of ['request', 'response', 'incoming_byte', 'outgoing_byte'])
    assert.deepEqual(isPositive(`channelmetrics_${name}_total`), [true, false], name);
});

test('the coordinator reports the lag on local and remote leaders, in records and in seconds', async () => {
  const cluster = await startCluster();
  await produce(cluster, [10, 20, 30]);
  await commit(cluster, 'a "quoted" group', [10, 5, 28]);
  await commit(cluster, 'local', [0]);
  await commit(cluster, 'current', [10, 20, 30]);
  await cluster.runFor(600_000);
  const quoted = 'a \\"quoted\\" group/orders';
  const ages = async () => Object.entries((await scrape(cluster))('odradek_consumer_group_lag_seconds'));
  // No earlier scrape has seen these records arrive, so their timestamps date them.
  for (const [key, seconds] of await ages())
    assert.ok(
      key === 'current/orders' ? seconds === 0 : seconds > 400 && seconds < 602,
      `${key}: ${seconds}`,
    );
  let metric = await scrape(cluster);
  assert.deepEqual(
    [0, 1, 2].map((partition) => metric('kafka_consumergroup_lag')[`${quoted}/${partition}`]),
    [0, 15, 2],
  );
  assert.equal(metric('kafka_consumergroup_current_offset')[`${quoted}/2`], 28);
  const lags = { [quoted]: 17, 'local/orders': 10, 'current/orders': 0 };
  assert.deepEqual(metric('odradek_consumer_group_lag_records'), lags);
  assert.deepEqual(metric('odradek_consumer_group_max_lag_records'), { ...lags, [quoted]: 15 });

  await produce(cluster, [0, 1, 0]);
  for (let i = 0; i < 4; i++) {
    await cluster.runFor(15_000);
    metric = await scrape(cluster);
  }
  assert.equal(Math.round(metric('odradek_consumer_group_lag_seconds')['current/orders'] as number), 60);
  assert.equal(metric('odradek_consumer_group_backlog_seconds')['current/orders'], 0);

  for (const id of [3, 2]) await cluster.stopNode(id);
  await cluster.runFor(SETTLE_MS);
  metric = await scrape(cluster, [1]);
  assert.equal(metric('kafka_consumergroup_lag')[`${quoted}/2`], undefined);
  assert.equal(metric('odradek_consumer_group_lag_records')['local/orders'], 10);
  assert.equal(metric('odradek_consumer_group_unknown_lag_partitions')[quoted], 2);
});

test('series over the limit are combined without changing the total', async () => {
  const cluster = await startCluster({ 'odradek.admin.metrics.max.series': '2' });
  await produce(cluster, [10, 10, 10]);
  for (const groupId of ['a', 'b']) await commit(cluster, groupId, [0, 0, 0]);
  const lags = (await scrape(cluster))('kafka_consumergroup_lag');
  assert.deepEqual(Object.values(lags), [10, 10, 40]);
  assert.equal(lags['(other)/(other)/(other)'], 40);
});

test('throttled requests and their throttle time are counted', async () => {
  const cluster = await startCluster();
  await cluster.wait(alterClientQuotas(cluster.admin, { 'client-id': null }, { producer_byte_rate: 1000 }));
  await cluster.runFor(SETTLE_MS);
  await produce(cluster, [1], 'x'.repeat(20_000));
  const metric = await scrape(cluster, [1]);
  assert.equal(metric('odradek_throttled_requests_total')['Produce'], 1);
  assert.equal(Math.round(metric('odradek_throttle_seconds_total')['Produce'] as number), 10);
});

test('a lag that is entirely unknown is omitted', async () => {
  const cluster = await startCluster();
  await commit(cluster, 'g', [-1, 0, 0]);
  for (const id of [3, 2]) await cluster.stopNode(id);
  const metric = await scrape(cluster, [1]);
  assert.deepEqual(metric('odradek_consumer_group_lag_records'), {});
  assert.deepEqual(metric('odradek_consumer_group_unknown_lag_partitions'), { 'g/orders': 2 });
});

test('a stalled disk read delays one scrape and is not repeated', async (t) => {
  const cluster = await startCluster();
  await produce(cluster, [5]);
  await commit(cluster, 'g', [1]);
  await cluster.runFor(SETTLE_MS);
  cluster.disk(1).evict();
  const reads = t.mock.method(cluster.disk(1), 'prefetch', () => undefined).mock;
  for (const seconds of [2, 0]) {
    const startMs = cluster.clock.monotonicMs();
    assert.deepEqual((await scrape(cluster, [1]))('kafka_consumergroup_lag'), { 'g/orders/0': 4 });
    assert.equal(Math.floor((cluster.clock.monotonicMs() - startMs) / 1000), seconds);
  }
  assert.equal(reads.callCount(), 1);
});

test('deleted records do not count as lag, on local and remote leaders', async () => {
  const cluster = await startCluster();
  await produce(cluster, [50, 50, 50]);
  await commit(cluster, 'g', [0, 0, 40]);
  const deletions = [50, 45, 10].map((offset, partition) => ({ topic: 'orders', partition, offset }));
  await cluster.wait(cluster.admin.deleteRecords(deletions));
  assert.deepEqual(
    Object.values((await scrape(cluster))('kafka_consumergroup_lag')).sort((a, b) => a - b),
    [0, 5, 10],
  );
});
