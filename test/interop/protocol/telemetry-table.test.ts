// Sends the same telemetry requests to Apache Kafka 4.4.0 and Odradek, and compares the responses.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { alterSubscription, TelemetryClient } from '../../harness/clients/telemetry-client.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import {
  runTelemetryTable,
  SUBSCRIPTIONS,
  TELEMETRY_SETTINGS,
} from '../../harness/tables/telemetry-table.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

test('telemetry responses match those of Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('telemetry');
  t.after(directory.remove);
  const settings = { ...TELEMETRY_SETTINGS, 'metric.reporters': 'TelemetryExporter' };
  const kafka = await prepareKafka(tools, directory.path, settings);
  const expected = await collectOutcomes(
    new BrokerProcess({
      name: 'Apache Kafka',
      command: tools.java,
      args: tools.javaArguments(join(ROOT_DIRECTORY, 'test/java/TelemetryExporter.java'), [
        kafka.propertiesFile,
      ]),
      port: kafka.process.port,
      startTimeoutMs: 60_000,
    }),
  );
  const odradek = await prepareOdradek(join(directory.path, 'odradek'), TELEMETRY_SETTINGS);
  const actual = await collectOutcomes(odradek.process);
  // Kafka reports these as INVALID_RECORD, after which clients stop pushing until they restart.
  for (const codec of [1, 2, 3, 4]) {
    const name = `too large after decompression, codec ${codec}`;
    assert.equal(expected[name], 'NONE INVALID_RECORD');
    expected[name] = 'NONE TELEMETRY_TOO_LARGE';
  }
  assert.deepEqual(actual, expected);
  t.diagnostic(`${Object.keys(actual).length} cases`);
});

async function collectOutcomes(broker: BrokerProcess): Promise<Record<string, unknown>> {
  await broker.start();
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [broker.bootstrap] });
  const connect = (clientId: string) => new TelemetryClient(ports, broker.bootstrap, clientId);
  const probe = connect('probe');
  try {
    const subscriptions = { ...SUBSCRIPTIONS, last: { metrics: 'last', match: 'client_id=probe' } };
    for (const [name, configs] of Object.entries(subscriptions))
      await alterSubscription(admin, name, configs);
    const isApplied = async () => {
      probe.instanceId = ZERO_UUID;
      return (await probe.getSubscription()).requestedMetrics.includes('last');
    };
    await eventually('the broker has applied the subscriptions', isApplied, { timeoutMs: 10_000 });
    return await runTelemetryTable(connect, ports.compute);
  } finally {
    probe.close();
    admin.close();
    await close();
    await broker.kill();
  }
}
