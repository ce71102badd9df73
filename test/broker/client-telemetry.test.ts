import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { encodePoints } from '../../src/broker/api/telemetry/testing/payloads.ts';
import { alterSubscription, TelemetryClient } from '../harness/clients/telemetry-client.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { isEvent } from '../harness/logged-events.ts';
import { parseMetrics, seriesOf } from '../harness/metrics-page.ts';
import { runTelemetryTable, SUBSCRIPTIONS, TELEMETRY_SETTINGS } from '../harness/tables/telemetry-table.ts';

async function start(settings: Record<string, string> = {}) {
  const cluster = await VirtualBrokers.start({ 'odradek.admin.port': '9644', ...settings });
  return {
    cluster,
    connect: (clientId: string, node = 1) =>
      new TelemetryClient(cluster.clientPorts, `n${node}:9092`, clientId),
    subscribe: async (name: string, configs: Record<string, string | null>) => {
      await cluster.wait(alterSubscription(cluster.admin, name, configs));
      const { offset } = cluster.image.provenance;
      const hasApplied = async (node: number) =>
        (parseMetrics(await cluster.metrics(node)).get('odradek_metadata_offset') ?? 0) >= offset;
      for (const node of [1, 2]) while (!(await hasApplied(node))) await cluster.runFor(10);
    },
    read: async (name: string, node = 1) => seriesOf(parseMetrics(await cluster.metrics(node)), name),
  };
}

test('subscriptions are matched and merged, and invalid requests get their error codes', async () => {
  const { cluster, connect, subscribe, read } = await start(TELEMETRY_SETTINGS);
  for (const [name, configs] of Object.entries(SUBSCRIPTIONS)) await subscribe(name, configs);
  const outcomes = await cluster.wait(runTelemetryTable(connect, cluster.clientPorts.compute));
  const expected = {
    one: [100_000, 'b.', 'org.apache.kafka.producer.'],
    two: [90_000, 'a.', 'b.', 'org.apache.kafka.producer.', 'z'],
    someone: [300_000],
    none: [300_000],
    slow: [300_000, 'slow.'],
    silent: [70_000],
    'match-all': [300_000, 'all.'],
    pusher: [200_000, '*'],
  };
  for (const [clientId, subscription] of Object.entries(expected)) {
    const response = outcomes[`subscription of ${clientId}`] as {
      pushIntervalMs: number;
      requestedMetrics: [];
    };
    assert.deepEqual([response.pushIntervalMs, ...response.requestedMetrics], subscription, clientId);
  }
  const throttled = 'THROTTLING_QUOTA_EXCEEDED';
  assert.partialDeepStrictEqual(outcomes, {
    'early get': `NONE ${throttled}`,
    'early push': `NONE NONE ${throttled} ${throttled}`,
    'empty push': 'NONE NONE',
    'zero instance ID': 'NONE INVALID_REQUEST',
    'reserved instance ID': 'NONE INVALID_REQUEST',
    'wrong subscription ID': `NONE UNKNOWN_SUBSCRIPTION_ID NONE ${throttled} ${throttled}`,
    'unknown codec': `NONE UNSUPPORTED_COMPRESSION_TYPE NONE ${throttled}`,
    'too large': `NONE TELEMETRY_TOO_LARGE ${throttled}`,
    'not OTLP': 'NONE INVALID_RECORD',
    'not gzip': 'NONE INVALID_RECORD',
    terminating: `NONE NONE NONE INVALID_REQUEST INVALID_REQUEST ${throttled}`,
  });
  for (const codec of [1, 2, 3, 4]) {
    assert.equal(outcomes[`codec ${codec}`], 'NONE NONE');
    assert.equal(outcomes[`too large after decompression, codec ${codec}`], 'NONE TELEMETRY_TOO_LARGE');
  }
  assert.equal((await read('odradek_client_telemetry_pushes_total'))['TELEMETRY_TOO_LARGE'], 5);
  assert.ok(cluster.lines.some(isEvent('telemetry.push_rejected')));
});

test('pushed metrics appear on the metrics page, follow subscription changes and expire', async () => {
  const { cluster, connect, subscribe, read } = await start();
  await subscribe('s', { metrics: '*', 'interval.ms': '1000' });
  const client = connect('a"b\n');
  await cluster.wait(client.getSubscription());
  assert.notEqual(client.instanceId, ZERO_UUID);
  const attributes = { 'to pic': 'x\\' };
  const payload = encodePoints([{ name: 'org.apache.kafka.sent', type: 'delta', value: 5, attributes }], {
    group_id: 'g',
  });
  for (let i = 0; i < 3; i++) {
    assert.equal(await cluster.wait(client.push(payload)), 'NONE');
    await cluster.wait(
      new Promise<void>((done) => cluster.clock.schedule(cluster.clock.monotonicMs() + 1000, done)),
    );
  }
  const labels = String.raw`client_id="a\"b\n",client_instance_id="${client.instanceId}"`;
  const page = await cluster.metrics(1);
  assert.ok(
    page.includes(`kafka_client_sent_total counter\nkafka_client_sent_total{${labels},to_pic="x\\\\"} 15\n`),
  );
  assert.match(page, /^odradek_client_telemetry_client_info\{.*name="odradek",.*group_id="g",.*\} 1$/m);

  const moved = Object.assign(connect('a', 2), {
    instanceId: client.instanceId,
    subscriptionId: client.subscriptionId,
  });
  assert.equal(await cluster.wait(moved.push(payload, { terminating: true })), 'NONE');
  assert.deepEqual(Object.values(await read('kafka_client_sent_total', 2)), [5]);

  await subscribe('unrelated', { metrics: 'x', match: 'client_id=other' });
  assert.equal(await cluster.wait(client.push(payload)), 'NONE');
  await subscribe('s', { metrics: null, 'interval.ms': null });
  assert.equal(await cluster.wait(client.push(payload)), 'UNKNOWN_SUBSCRIPTION_ID');
  assert.deepEqual((await cluster.wait(client.getSubscription())).requestedMetrics, []);
  await cluster.runFor(55_000);
  assert.deepEqual(Object.values(await read('kafka_client_sent_total')), [20]);
  await cluster.runFor(6000);
  for (const node of [1, 2]) {
    assert.deepEqual(await read('kafka_client_sent_total', node), {});
    assert.deepEqual(await read('odradek_client_telemetry_series', node), { '': 0 });
  }
});

test('a client without a subscription exports nothing, and its instance ends with its connection', async () => {
  const { cluster, connect, subscribe, read } = await start();
  await subscribe('lookahead', { metrics: '*', match: 'client_id=(?!b).*' });
  await subscribe('exponential', { metrics: '*', match: 'client_id=(a+)+b' });
  const client = connect('a'.repeat(1000));
  assert.deepEqual((await cluster.wait(client.getSubscription())).requestedMetrics, []);
  assert.equal(await cluster.wait(client.push(encodePoints([{ name: 'x', value: 1 }]))), 'NONE');
  assert.deepEqual(await read('kafka_client_x'), {});
  assert.deepEqual(await read('odradek_client_telemetry_unusable_subscription'), { lookahead: 1 });
  assert.deepEqual(await read('odradek_client_telemetry_instances'), { '': 1 });
  client.close();
  await cluster.runFor(100);
  const reconnected = Object.assign(connect('a'), { instanceId: client.instanceId });
  assert.equal((await cluster.wait(reconnected.getSubscription())).errorCode, ErrorCode.NONE);
  reconnected.close();
  await cluster.runFor(100);
  assert.deepEqual(await read('odradek_client_telemetry_instances'), { '': 0 });
});
