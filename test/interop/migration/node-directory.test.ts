// Starts Odradek on the data directory of a stopped Apache Kafka node, and vice versa. The directory contains
// topic data and every type of metadata record in RECORD_TYPES.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { ErrorCode } from '../../../src/base/errors.ts';
import { ConfigResourceType } from '../../../src/metadata/configs/configurations-image.ts';
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from '../../../src/protocol/messages/init-producer-id.ts';
import type { TestClient } from '../../broker/helpers/test-client.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { waitUntilApplied } from '../../harness/brokers/applied-metadata.ts';
import { registerAndUnregisterBroker } from '../../harness/brokers/unregistered-broker.ts';
import { type KafkaBroker, prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import {
  createTokens,
  createTopics,
  deleteTopic,
  describeSecurity,
  describeTopics,
  populateMetadata,
  SASL_USER,
  setConfig,
  withClient,
} from '../../harness/brokers/metadata-fixtures.ts';
import {
  type NumberedTopic,
  produceWithBuiltInClient,
  readWithBuiltInClient,
} from '../../harness/clients/numbered-clients.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

const METADATA_LOG = '__cluster_metadata-0';
const TOOL_TIMEOUT_MS = 120_000;
const COUNT = 2_000;

/** Makes the metadata log roll and snapshot frequently. */
const FREQUENT_SNAPSHOTS = {
  'metadata.log.max.record.bytes.between.snapshots': '1000',
  'internal.metadata.log.segment.bytes': '20000',
};

const SECURITY = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': `User:ANONYMOUS;User:${SASL_USER.name}`,
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required user_${SASL_USER.name}="${SASL_USER.password}";`,
  'delegation.token.secret.key': 'token-key',
};

for (const [version, voters] of [
  ['4.2.1', 'configured'],
  ['4.2.1', 'in-log'],
  ['4.4.0', 'configured'],
] as const) {
  test(`a node keeps its metadata and records when it switches from Apache Kafka ${version} to Odradek and back (voters: ${voters})`, async (t) => {
    const tools = await KafkaTools.orSkip(t, 'pom.xml', version);
    if (tools === null) return;
    const directory = temporaryDirectory('kafka-node');
    t.after(directory.remove);
    const saslPort = await freePort();
    const kafka = await prepareKafka(
      tools,
      directory.path,
      { ...FREQUENT_SNAPSHOTS, ...SECURITY },
      { voters, saslPort },
    );
    t.after(() => kafka.process.dispose());
    const odradek = odradekReplacing(kafka);
    t.after(() => odradek.dispose());
    await switchBackAndForth(t, { tools, kafka, odradek, saslPort });
  });
}

/**
 * Every metadata record type that Apache Kafka 4.2.1 writes, except ABORT_TRANSACTION, which requires a
 * controller to fail in the middle of a metadata transaction.
 */
const RECORD_TYPES = [
  'ACCESS_CONTROL_ENTRY',
  'BEGIN_TRANSACTION',
  'BROKER_REGISTRATION_CHANGE',
  'CLEAR_ELR',
  'CLIENT_QUOTA',
  'CONFIG',
  'DELEGATION_TOKEN',
  'END_TRANSACTION',
  'FEATURE_LEVEL',
  'NO_OP',
  'PARTITION',
  'PARTITION_CHANGE',
  'PRODUCER_IDS',
  'REGISTER_BROKER',
  'REGISTER_CONTROLLER',
  'REMOVE_ACCESS_CONTROL_ENTRY',
  'REMOVE_DELEGATION_TOKEN',
  'REMOVE_TOPIC',
  'REMOVE_USER_SCRAM_CREDENTIAL',
  'TOPIC',
  'UNREGISTER_BROKER',
  'USER_SCRAM_CREDENTIAL',
];

interface Fixture {
  readonly tools: KafkaTools;
  readonly kafka: KafkaBroker;
  readonly odradek: BrokerProcess;
  readonly saslPort: number;
}

/**
 * Switches the node from Kafka to Odradek, back to Kafka and, after a crash, to Odradek again. Each phase
 * depends on the previous one, so they are not subtests and the first failure ends the test.
 */
async function switchBackAndForth(t: TestContext, fixture: Fixture): Promise<void> {
  const { tools, kafka, odradek, saslPort } = fixture;
  const { port } = kafka.process;

  t.diagnostic('Kafka writes records and every type of metadata');
  await kafka.process.start();
  await withClient(port, populateMetadata);
  await withClient(saslPort, createTokens, true);
  await registerAndUnregisterBroker(kafka);
  await withClient(port, allocateProducerId);
  await produceWithBuiltInClient(numberedTopic(kafka.process, 'spool'));
  await waitUntilApplied(port);
  const fromKafka = await withClient(port, describeTopics);
  const security = await withClient(saslPort, describeSecurity, true);
  await stopCleanly(kafka.process);
  assert.ok(snapshotsIn(kafka.dataDirectory).length > 0, 'Kafka must have written a snapshot');
  const types = [...(await dumpMetadata(tools, kafka.dataDirectory)).matchAll(/"type":"([A-Z_]+)_RECORD"/g)];
  const written = new Set(types.map(([, type]) => type));
  assert.deepEqual(
    RECORD_TYPES.filter((type) => !written.has(type)),
    [],
    'Kafka did not write these record types',
  );

  t.diagnostic('Odradek serves the same topics, configs and records, then modifies them');
  await odradek.start();
  await retryUntilPasses(async () => assert.deepEqual(await withClient(port, describeTopics), fromKafka));
  assert.equal(await readWithBuiltInClient(numberedTopic(odradek, 'spool')), null);
  await withClient(port, async (client) => {
    for (let i = 0; i < 30; i++) await createTopics(client, [`added-${i}`], { 'segment.bytes': '1048576' });
    for (let i = 0; i < 10; i++) await deleteTopic(client, `added-${i}`);
    await setConfig(client, [ConfigResourceType.TOPIC, 'spool'], 'max.message.bytes', '345678');
  });
  await produceWithBuiltInClient(numberedTopic(odradek, 'added-10'));
  const fromOdradek = await withClient(port, describeTopics);
  await stopCleanly(odradek);

  t.diagnostic("Kafka's tools read the metadata that Odradek wrote");
  await verifyWithKafkaTools(tools, kafka.dataDirectory);

  t.diagnostic("Kafka restarts with Odradek's changes");
  await kafka.process.start();
  await retryUntilPasses(async () => assert.deepEqual(await withClient(port, describeTopics), fromOdradek));
  await retryUntilPasses(async () =>
    assert.deepEqual(await withClient(saslPort, describeSecurity, true), security),
  );
  for (const topic of ['spool', 'added-10']) {
    assert.equal(await readWithBuiltInClient(numberedTopic(kafka.process, topic)), null, topic);
  }
  await withClient(port, (client) => createTopics(client, ['late']));
  await waitUntilApplied(port);
  const beforeKill = await withClient(port, describeTopics);
  await kafka.process.kill();

  t.diagnostic('Odradek starts after Kafka is killed');
  await odradek.start();
  await retryUntilPasses(async () => assert.deepEqual(await withClient(port, describeTopics), beforeKill));
  assert.equal(await readWithBuiltInClient(numberedTopic(odradek, 'spool')), null);
  await stopCleanly(odradek);
}

/**
 * Makes the broker allocate a producer ID block from the controller. The first request gets a retriable
 * error.
 */
async function allocateProducerId(client: TestClient): Promise<void> {
  const initProducerId = () =>
    client.call({ request: InitProducerIdRequest, response: InitProducerIdResponse }, 5, {
      transactionalId: null,
      transactionTimeoutMs: 60_000,
    });
  await eventually(
    'the broker can allocate producer IDs',
    async () => (await initProducerId()).errorCode === ErrorCode.NONE,
    {
      timeoutMs: 10_000,
    },
  );
}

function numberedTopic(process: BrokerProcess, topic: string): NumberedTopic {
  return { bootstrap: process.bootstrap, topic, count: COUNT, file: '', workDirectory: '' };
}

async function stopCleanly(process: BrokerProcess): Promise<void> {
  const { code, signal } = await process.stop();
  // The JVM exits with 143 (128 + SIGTERM) after a clean shutdown.
  assert.ok(code === 0 || code === 143, `${code} ${signal}\n${process.lines.slice(-20).join('\n')}`);
}

/**
 * Creates an Odradek process with Kafka's directory, ports and configuration, minus the security settings.
 */
function odradekReplacing(kafka: KafkaBroker): BrokerProcess {
  const lines = readFileSync(kafka.propertiesFile, 'utf8')
    .split('\n')
    .filter((line) => !Object.keys(SECURITY).some((name) => line.startsWith(`${name}=`)))
    .map((line) => line.replace(/,SASL_PLAINTEXT:[^,]*/, ''));
  const file = kafka.propertiesFile.replace('server', 'odradek');
  writeFileSync(file, lines.join('\n'));
  return new BrokerProcess({
    name: 'Odradek',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'start', '--config', file],
    port: kafka.process.port,
    startTimeoutMs: 30_000,
  });
}

/** Returns snapshot file names, oldest first, excluding the bootstrap snapshot at offset 0. */
function snapshotsIn(dataDirectory: string): string[] {
  return readdirSync(join(dataDirectory, METADATA_LOG))
    .filter((name) => name.endsWith('.checkpoint') && !name.startsWith('00000000000000000000-'))
    .sort();
}

/** Decodes the metadata log and its snapshots with DumpLogSegments. */
async function dumpMetadata(tools: KafkaTools, dataDirectory: string): Promise<string> {
  const directory = join(dataDirectory, METADATA_LOG);
  const files = readdirSync(directory).filter((name) => /\.(log|checkpoint)$/.test(name));
  const { stdout } = await tools.run(
    tools.dumpLogSegments,
    ['--cluster-metadata-decoder', '--files', files.map((name) => join(directory, name)).join(',')],
    { timeoutMs: TOOL_TIMEOUT_MS },
  );
  return stdout;
}

async function verifyWithKafkaTools(tools: KafkaTools, dataDirectory: string): Promise<void> {
  const directory = join(dataDirectory, METADATA_LOG);
  const dump = await dumpMetadata(tools, dataDirectory);
  assert.match(dump, /"name":"added-10"/);
  assert.match(dump, /SnapshotHeader/);
  assert.doesNotMatch(dump, /isvalid: false|Could not|Exception/i);
  const newest = join(directory, snapshotsIn(dataDirectory).at(-1) as string);
  const shell = ['--snapshot', newest, 'ls', '/image/topics/byName'];
  let listed = '';
  // The shell may run the command before it has loaded the snapshot.
  await eventually(
    'the shell lists topics',
    async () => {
      const { stdout } = await tools.run('org.apache.kafka.shell.MetadataShell', shell, {
        timeoutMs: TOOL_TIMEOUT_MS,
      });
      listed = stdout;
      return stdout.includes('added');
    },
    { timeoutMs: TOOL_TIMEOUT_MS },
  );
  assert.match(listed, /spool/);
  assert.doesNotMatch(listed, /doomed/);
}
