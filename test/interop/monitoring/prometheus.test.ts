// Runs the shipped dashboard and alert rules in Prometheus against three loaded nodes.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import { encodePoints } from '../../../src/broker/api/telemetry/testing/payloads.ts';
import { Broker } from '../../../src/index.ts';
import { FAMILIES } from '../../../src/node/metrics/families.ts';
import { cliOf, prepareCluster, REPLICATED } from '../../cluster/odradek-cluster.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import '../../harness/clients/kafkajs-stop.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { TelemetryClient } from '../../harness/clients/telemetry-client.ts';
import { addSaslListeners } from '../../harness/cluster/sasl-listeners.ts';
import type { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { run } from '../../harness/run.ts';
import { certificateFor } from '../../harness/security/tls.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';
import { eventually, retryUntilPasses, sleep } from '../../harness/wait.ts';
import { dashboardQueries } from './dashboard.ts';
import { MONITORING_DIRECTORY, Prometheus } from './prometheus.ts';

const WAIT = { timeoutMs: 20_000, intervalMs: 500 };
const GROUP_COMMAND = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand';
const CERTIFICATE = certificateFor('broker', undefined, 90);
/** Depends on the machine that runs the test. */
const IGNORED_ALERT = 'OdradekLowDiskSpace';

test('Prometheus monitors a cluster with the shipped dashboard and alerts', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null || toolOrSkip(t, 'prometheus') === null || toolOrSkip(t, 'kcat') === null) return;
  expectErrors('quorum.unavailable');
  const { cluster, adminAddresses, saslAddress, tlsAddress } = await startCluster(t);
  const source = await startMirrors(t, cluster);
  const prometheus = await Prometheus.start(t, adminAddresses);
  const stopLoad = await startLoad(t, cluster);
  const valuesOf = async (query: string) =>
    (await prometheus.query(query)).map(({ value }) => Number(value[1]));
  const alertFires = (name: string, labels: Record<string, string | undefined> = {}) =>
    retryUntilPasses(async () => {
      const alerts = (await prometheus.firing()).filter(({ alertname }) => alertname === name);
      assert.partialDeepStrictEqual(alerts, [labels], name);
    }, WAIT);

  await t.test('every panel and variable has data, and no alert fires', async () => {
    for (const [title, query] of dashboardQueries())
      await eventually(`${title} has data`, async () => (await valuesOf(query)).some(Number.isFinite), WAIT);
    assert.deepEqual(
      await prometheus.query(`max_over_time(ALERTS{alertstate="firing", alertname!="${IGNORED_ALERT}"}[1h])`),
      [],
    );
  });

  await t.test('every metric has a series, including those that the alerts use', async () => {
    const names = Object.values(FAMILIES)
      .flat()
      .map(({ name, kind }) => (kind === 'histogram' ? `${name}_bucket` : name));
    const rules = readFileSync(join(MONITORING_DIRECTORY, 'alerts.yml'), 'utf8');
    await consumeWithShareGroup(cluster);
    await pushTelemetry(t, cluster);
    await retryUntilPasses(async () => {
      const exported = new Set(
        (await prometheus.query('{job="odradek"}')).map(({ metric }) => metric['__name__']),
      );
      const missing = [...names, ...(rules.match(/\bodradek_\w+/g) ?? []), 'kafka_client_sent'].filter(
        // Only a supervisor has these; deployment/helm/workers.test.ts covers them.
        (name) => !exported.has(name) && !name.startsWith('odradek_worker_'),
      );
      assert.deepEqual(missing, []);
    }, WAIT);
  });

  await t.test('security metrics report the certificate and failed authentications', async () => {
    const expirySeconds = Date.parse(new X509Certificate(CERTIFICATE.certificate).validTo) / 1000;
    assert.deepEqual(await valuesOf('odradek_certificate_expiry_timestamp_seconds'), [expirySeconds]);
    const sasl = { mechanism: 'plain', username: 'app', password: 'wrong' } as const;
    for (const options of [{ brokers: [saslAddress], sasl }, { brokers: [tlsAddress] }])
      await assert.rejects(
        new Kafka({ ...options, retry: { retries: 0 }, logLevel: logLevel.NOTHING }).admin().connect(),
      );
    await retryUntilPasses(async () => {
      assert.deepEqual(await valuesOf('sum(odradek_authentication_failures_total{listener="SASL"})'), [1]);
      assert.equal((await valuesOf('odradek_tls_handshake_failures_total{listener="TLS"} > 0')).length, 1);
    }, WAIT);
  });

  await t.test("a stalled consumer fires an alert, and its lag equals ConsumerGroupCommand's", async () => {
    await stopLoad();
    const input = Array.from({ length: 1000 }, (_, i) => `key${i}:value\n`).join('');
    await run('kcat', ['-P', '-b', cluster.bootstrap, '-t', 'orders', '-K:'], { timeoutMs: 30_000, input });
    const args = ['--bootstrap-server', cluster.bootstrap, '--describe', '--group', 'billing'];
    const { stdout } = await tools.run(GROUP_COMMAND, args, { timeoutMs: 60_000 });
    const rows = [...stdout.matchAll(/^billing +orders +(\d+) +(\d+) +(\d+) +(\d+)/gm)];
    assert.equal(rows.length, 6, stdout);
    await alertFires('OdradekConsumerStalled', { consumergroup: 'billing', topic: 'orders' });
    for (const [, partition, ...expected] of rows) {
      const names = ['consumergroup_current_offset', 'topic_partition_current_offset', 'consumergroup_lag'];
      const queries = names.map((name) =>
        valuesOf(`kafka_${name}{topic="orders", partition="${partition}"}`),
      );
      assert.deepEqual((await Promise.all(queries)).flat(), expected.map(Number));
    }
  });

  await t.test("the loss of a mirror's source fires alerts", async () => {
    await source.close();
    await alertFires('OdradekMirrorFailing', { mirror: 'prod' });
    await alertFires('OdradekMirrorBlocked', { mirror: 'prod' });
  });

  await t.test('a killed broker fires alerts', async () => {
    await cluster.node(3).process.kill();
    await alertFires('OdradekNodeDown', { instance: adminAddresses[2] });
    await alertFires('OdradekBrokerFenced');
    await alertFires('OdradekUnderReplicatedPartitions');
    assert.ok(!(await prometheus.firing()).some(({ alertname }) => alertname === 'OdradekQuorumLost'));
  });

  await t.test('a lost quorum fires an alert', async () => {
    await cluster.node(2).process.kill();
    await alertFires('OdradekQuorumLost');
  });
});

/** The nodes authenticate to each other with SASL, and node 1 also has a TLS listener. */
async function startCluster(t: TestContext) {
  const cluster = await prepareCluster(
    t,
    ['broker,controller', 'broker,controller', 'broker,controller'],
    REPLICATED,
  );
  const [saslAddress = ''] = await addSaslListeners(cluster);
  const store = temporaryDirectory('remote');
  t.after(store.remove);
  const adminAddresses: string[] = [];
  for (const node of cluster.nodes) {
    const port = await freePort();
    node.amend({
      'odradek.admin.port': String(port),
      'odradek.remote.storage': store.path,
      'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
      'remote.log.manager.task.interval.ms': '500',
    });
    adminAddresses.push(`127.0.0.1:${port}`);
  }
  const tlsAddress = `127.0.0.1:${await freePort()}`;
  const first = cluster.node(1);
  const keystore = join(first.spec.directory, 'keystore.pem');
  writeFileSync(keystore, CERTIFICATE.key + CERTIFICATE.certificate);
  first.amend({
    listeners: `${first.setting('listeners')},TLS://${tlsAddress}`,
    'listener.security.protocol.map': `${first.setting('listener.security.protocol.map')},TLS:SSL`,
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': keystore,
  });
  await cluster.format();
  await cluster.start();
  await cliOf(cluster, 1).text([
    'topics',
    'create',
    'orders',
    '--partitions',
    '6',
    '-c',
    'remote.storage.enable=true',
  ]);
  return { cluster, adminAddresses, saslAddress, tlsAddress };
}

/** Mirrors one topic from another broker, which it returns, and one from that broker's backup. */
async function startMirrors(t: TestContext, cluster: NodeCluster): Promise<Broker> {
  const store = temporaryDirectory('backup');
  const source = await Broker.start({
    topics: { live: {}, saved: { configs: { 'cleanup.policy': 'compact' } } },
    settings: {
      'odradek.remote.storage': store.path,
      'odradek.remote.backup.interval.ms': 1000,
      'rlmm.config.remote.log.metadata.topic.num.partitions': 1,
    },
  });
  t.after(() => source.close().finally(store.remove));
  for (const topic of ['live', 'saved']) await source.produce(topic, { key: 'a', value: 'b' });
  const cli = cliOf(cluster, 1);
  await cli.text(['mirror', 'create', 'prod', '--source', source.bootstrapServers, '--topic', 'live']);
  const bucket = ['--source', store.path, '--topic', 'saved'];
  await retryUntilPasses(() => cli.text(['mirror', 'check', ...bucket]), WAIT);
  await cli.text(['mirror', 'create', 'restore', ...bucket]);
  for (const mirror of ['prod', 'restore']) await cli.text(['mirror', 'status', mirror, '--wait']);
  return source;
}

/** Starts a producer and the group `billing`. Returns a function that stops them. */
async function startLoad(t: TestContext, cluster: NodeCluster): Promise<() => Promise<void>> {
  const kafka = new Kafka({ brokers: cluster.bootstrap.split(','), logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 200 });
  await Promise.all([producer.connect(), consumer.connect()]);
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({ eachBatch: async () => undefined });
  const stopping = new AbortController();
  const producing = (async () => {
    const messages = Array.from({ length: 60 }, (_, i) => ({ partition: i % 6, value: 'x'.repeat(1000) }));
    while (!stopping.signal.aborted)
      await Promise.all([producer.send({ topic: 'orders', messages }), sleep(100)]);
  })();
  const stop = async () => {
    if (stopping.signal.aborted) return;
    stopping.abort();
    await producing;
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  };
  t.after(stop);
  return stop;
}

async function consumeWithShareGroup(cluster: NodeCluster): Promise<void> {
  const cli = cliOf(cluster, 1);
  await cli.text(['configs', 'alter', 'group', 'workers', '-c', 'share.auto.offset.reset=earliest']);
  await cli.text(['consume', 'orders', '--share-group', 'workers', '-n', '1']);
}

/** Creates a valid and an unusable subscription, and pushes the client metric `sent`. */
async function pushTelemetry(t: TestContext, cluster: NodeCluster): Promise<void> {
  const cli = cliOf(cluster, 1);
  await cli.text(['configs', 'alter', 'client-metrics', 'lookahead', '-c', 'match=client_id=(?!b).*']);
  await cli.text(['configs', 'alter', 'client-metrics', 'all', '-c', 'metrics=*']);
  const { ports, close } = realPorts();
  t.after(close);
  // The broker may not have the subscription yet, and it throttles a client that asks again.
  await retryUntilPasses(async () => {
    const client = new TelemetryClient(ports, cluster.bootstrap.split(',')[0] ?? '', 'test');
    try {
      assert.deepEqual((await client.getSubscription()).requestedMetrics, ['*']);
      assert.equal(await client.push(encodePoints([{ name: 'org.apache.kafka.sent', value: 1 }])), 'NONE');
    } finally {
      client.close();
    }
  }, WAIT);
}
