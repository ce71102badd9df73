// Sends valid and invalid admin requests to Apache Kafka and Odradek, then compares the responses and the
// resulting topics, except for the cases in DEVIATIONS.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { CLUSTER_CASES } from '../../harness/tables/admin-broker-cases.ts';
import { CONFIG_CASES } from '../../harness/tables/admin-config-cases.ts';
import type { AdminCase } from '../../harness/tables/admin-requests.ts';
import {
  runAdminCase,
  describeRemainingTopics,
  withOdradekDefaults,
} from '../../harness/tables/admin-table.ts';
import { TOPIC_CASES } from '../../harness/tables/admin-topic-cases.ts';
import type { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { RawConnection } from '../../harness/clients/raw-connection.ts';
import { THREADS_ON } from '../../harness/system/threads.ts';
import { waitForGroupCoordinator } from '../../harness/tables/table-member.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

/** Maximum number of independent cases that run concurrently. */
const CONCURRENCY = 10;

/** The valid updates of a thread count depend on its value, and Odradek's default depends on the host. */
const SETTINGS = {
  'offsets.topic.num.partitions': '1',
  ...THREADS_ON,
  // Odradek's development profile sets these, and they are the defaults of group configs.
  'group.consumer.assignment.interval.ms': '0',
  'group.share.assignment.interval.ms': '0',
  'group.streams.assignment.interval.ms': '0',
  'group.streams.initial.rebalance.delay.ms': '0',
};

/** Known differences from Kafka and their reasons, keyed by case name. */
const DEVIATIONS: Readonly<Record<string, string>> = {
  'IncrementalAlterConfigs: an unknown operation': 'Kafka fails with UNKNOWN_SERVER_ERROR',
  'AlterConfigs: one topic twice': 'Kafka never responds',
  'Produce: one partition twice': 'Kafka silently drops all but the last batch for the partition',
  'Fetch: one partition twice': 'Kafka uses only the last entry; Odradek responds to each',
  'UpdateFeatures: one feature twice': 'Kafka uses the last level; Odradek rejects conflicting levels',
  'a broker ID with a sign or a leading zero': 'Kafka stores the config under a name that no broker reads',
  'one broker: socket configs after startup': "Kafka's defaults limit bursts and throughput",
  'one broker: thread counts after startup': 'the defaults depend on the number of cores',
  'all brokers: log.cleanup.policy=delete,delete': 'Odradek ignores the duplicate, as Kafka 4.2 does',
  'one broker: log.cleanup.policy=delete,delete': 'Odradek ignores the duplicate, as Kafka 4.2 does',
  'all brokers: config.providers=x': 'providers are loaded at startup, so a change would have no effect',
  'one broker: config.providers=x': 'providers are loaded at startup, so a change would have no effect',
  'one broker: sasl.enabled.mechanisms=PLAIN':
    'SASL is configured at startup, so a change would have no effect',
  'one broker: sasl.jaas.config=secret': 'SASL is configured at startup, so a change would have no effect',
  'one broker: listener.name.plaintext.sasl.enabled.mechanisms=PLAIN':
    'SASL is configured at startup, so a change would have no effect',
  'one broker: listener.name.internal.plain.sasl.jaas.config=secret':
    'SASL is configured at startup, so a change would have no effect',
};

test('Odradek responds to admin requests the same way as Apache Kafka, except for the listed deviations', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('admin-table');
  t.after(directory.remove);
  const odradek = await prepareOdradek(join(directory.path, 'odradek'), SETTINGS);
  const actual = await collectResponses(odradek.process, odradek.dataDirectory);
  const kafka = await prepareKafka(tools, directory.path, SETTINGS);
  const expected = await collectResponses(kafka.process, kafka.dataDirectory);
  assert.ok(expected.size > 200);
  for (const [name, responses] of expected) expected.set(name, responses.map(withOdradekDefaults));

  const mismatches = [...expected].filter(
    ([name, responses]) => actual.get(name)?.join() !== responses.join(),
  );
  t.diagnostic(`${expected.size - mismatches.length} of ${expected.size} cases match`);
  const unexpected = mismatches
    .filter(([name]) => DEVIATIONS[name] === undefined)
    .flatMap(([name, responses]) =>
      responses.map((response, i) => ({
        name,
        number: i + 1,
        response,
        actualResponse: actual.get(name)?.[i],
      })),
    )
    .filter(({ response, actualResponse }) => response !== actualResponse)
    .map(
      ({ name, number, response, actualResponse }) =>
        `${name}, ${number}\n    Kafka   ${response}\n    Odradek ${actualResponse}`,
    );
  assert.deepEqual(unexpected, [], unexpected.join('\n'));
  const names = new Set(mismatches.map(([name]) => name));
  const obsolete = Object.keys(DEVIATIONS).filter((name) => !names.has(name));
  assert.deepEqual(obsolete, [], 'these cases now match Kafka; remove them from DEVIATIONS');
});

/** Starts the broker, runs every case and stops it. */
async function collectResponses(broker: BrokerProcess, logDirectory: string): Promise<Map<string, string[]>> {
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [broker.bootstrap] });
  const responses = new Map<string, string[]>();
  await broker.start();
  try {
    const independentCases = Object.entries({ ...TOPIC_CASES, ...CONFIG_CASES });
    const names = independentCases.flatMap((_, i) => [`case${i}-a`, `case${i}-b`]);
    const topics = names.map((name) => ({ name, numPartitions: 2, replicationFactor: 1 }));
    for (const { error } of await admin.createTopics(topics)) assert.equal(error, null);
    // The offsets topic is created last, so once it has a leader the other topics do too.
    await waitForGroupCoordinator(broker.port);
    const described = await admin.describeTopics(names);
    const topicIds = new Map(described.map(({ name, topicId }) => [name, topicId]));
    const run = async (name: string, adminCase: AdminCase, prefix: string): Promise<void> => {
      const connection = await RawConnection.open(broker.port);
      const context = { connection, port: broker.port, prefix, topicIds, logDirectory };
      const failure = (error: unknown) => [String(error)];
      responses.set(name, await runAdminCase(context, adminCase).catch(failure));
      connection.close();
    };
    const recordRemainingTopics = async (name: string, prefix: string): Promise<void> => {
      const connection = await RawConnection.open(broker.port);
      const remaining = await describeRemainingTopics({
        connection,
        port: broker.port,
        prefix,
        topicIds,
        logDirectory,
      });
      responses.get(name)?.push(remaining);
      connection.close();
    };
    const queue = [...independentCases.entries()];
    const runWorker = async (): Promise<void> => {
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
        const [i, [name, adminCase]] = next;
        await run(name, adminCase, `case${i}`);
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, runWorker));
    for (const [name, adminCase] of Object.entries(CLUSTER_CASES)) await run(name, adminCase, 'cluster');
    // Inspect the topics last, because Kafka applies the changes from all cases sequentially.
    for (const [i, [name]] of independentCases.entries()) await recordRemainingTopics(name, `case${i}`);
  } finally {
    admin.close();
    await close();
    await broker.dispose();
  }
  return responses;
}
