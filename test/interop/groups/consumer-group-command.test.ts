// Runs the same ConsumerGroupCommand steps against Apache Kafka and Odradek and compares the normalized
// output.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { GroupAdmin } from '../../../src/client/admin/group-admin.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { formatDiff, toolOutputOfBoth } from '../../harness/tables/tool-output.ts';
import { eventually } from '../../harness/wait.ts';

const COMMAND = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand';
const SETTINGS = { 'group.initial.rebalance.delay.ms': '0' };
/**
 * Timestamp of the first record, older than any --by-duration value used below. Subsequent records are one
 * second apart.
 */
const FIRST_TIMESTAMP_MS = Date.UTC(2024, 0, 1);

/** Keeps retention from deleting the old records. */
const INFINITE_RETENTION = { 'retention.ms': '-1' };

/** Consumer properties for the member of the group `live`. */
const MEMBER_PROPERTIES = [
  'auto.offset.reset=earliest',
  'client.id=reader',
  'group.instance.id=one',
  'auto.commit.interval.ms=100',
];

/**
 * Tool arguments, one invocation per entry. FILE is replaced with the path of an offsets file. Order matters
 * because some steps change state that later steps read.
 */
const STEPS: readonly string[] = [
  '--list',
  '--list --state',
  '--list --state Empty,Stable --type',
  '--list --type classic',
  '--list --type consumer',
  '--list --state Nonsense',
  '--describe --group read --group other --offsets --verbose',
  '--describe --group read --members',
  '--describe --group read --state',
  '--describe --group live',
  '--describe --group live --offsets --verbose',
  '--describe --group live --members',
  '--describe --group live --members --verbose',
  '--describe --group live --state --verbose',
  '--describe --group modern',
  '--describe --group modern --members --verbose',
  '--describe --group modern --state --verbose',
  '--describe --all-groups --state',
  '--describe --group unknown',
  '--describe --group unknown --members',
  '--describe --group unknown --state',
  '--reset-offsets --group read --topic t --to-earliest --dry-run',
  '--reset-offsets --group read --topic t:0 --to-latest --execute',
  '--reset-offsets --group read --topic t --to-offset 3 --execute',
  '--reset-offsets --group read --topic t --to-offset 99 --dry-run',
  '--reset-offsets --group read --topic t:1 --shift-by -2 --execute',
  '--reset-offsets --group read --topic t --shift-by 50 --dry-run',
  '--reset-offsets --group other --topic t --shift-by 1 --dry-run',
  '--reset-offsets --group read --topic t --to-datetime 2024-01-01T00:00:02.500 --execute',
  '--reset-offsets --group read --topic t --by-duration PT1H --dry-run',
  '--reset-offsets --group read --all-topics --to-current --execute',
  '--reset-offsets --group read --topic t --to-earliest --export --dry-run',
  '--reset-offsets --group read --from-file FILE --execute',
  '--reset-offsets --group fresh --topic t --topic u:0 --to-latest --execute',
  '--reset-offsets --group read --topic missing --to-latest --execute',
  '--reset-offsets --group read --topic t:9 --to-latest --execute',
  '--reset-offsets --group live --topic t --to-earliest --execute',
  '--reset-offsets --group modern --topic t --to-earliest --execute',
  '--describe --group read --group fresh',
  '--delete-offsets --group read --topic t:0',
  '--delete-offsets --group read --topic t',
  '--delete-offsets --group read --topic missing',
  '--delete-offsets --group unknown --topic t',
  '--delete-offsets --group live --topic t',
  '--delete-offsets --group modern --topic t',
  '--delete --group modern',
  '--delete --group other',
  '--delete --group unknown --group fresh',
  '--delete --group live',
  '--list --state',
];

/** A broker with the topics and groups that the steps use. */
interface Fixture {
  readonly bootstrap: string;
  /** Stops the consumers and releases the client resources. */
  readonly close: () => Promise<void>;
}

test('ConsumerGroupCommand prints the same output for Odradek and Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const kcat = toolOrSkip(t, 'kcat');
  if (tools === null || kcat === null) return;
  const directory = temporaryDirectory('group-command');
  t.after(() => directory.remove());
  mkdirSync(join(directory.path, 'kafka'));
  const file = join(directory.path, 'offsets.csv');
  writeFileSync(file, '"t",0,1\n"t",1,2\n');
  const kafka = await prepareKafka(tools, join(directory.path, 'kafka'), SETTINGS);
  const odradek = await prepareOdradek(join(directory.path, 'odradek'), SETTINGS);
  const fixtures: Fixture[] = [];
  t.after(async () => {
    for (const fixture of fixtures) await fixture.close();
    await kafka.process.dispose();
    await odradek.process.dispose();
  });
  await kafka.process.start();
  await odradek.process.start();
  for (const broker of [kafka.process, odradek.process]) {
    fixtures.push(await createFixture(broker.bootstrap, kcat, tools));
  }
  const archive = join(directory.path, 'classes.jsa');
  await tools.archiveClasses(archive, COMMAND, ['--bootstrap-server', kafka.process.bootstrap, '--list']);
  const command = { tools, archive, mainClass: COMMAND };
  const mismatches: string[] = [];
  for (const step of STEPS) {
    const bootstraps = fixtures.map(({ bootstrap }) => bootstrap);
    const [kafkaOutput = '', odradekOutput = ''] = await toolOutputOfBoth(
      command,
      bootstraps,
      step.replace('FILE', file),
    );
    if (kafkaOutput !== odradekOutput) mismatches.push(formatDiff(step, kafkaOutput, odradekOutput));
  }
  t.diagnostic(`${STEPS.length - mismatches.length} of ${STEPS.length} steps have matching output`);
  assert.deepEqual(mismatches.join('\n\n'), '');
});

/**
 * Creates topics with records, the empty groups `read` and `other` with committed offsets, and two active
 * groups: `live` uses the classic protocol and `modern` the consumer protocol.
 */
async function createFixture(bootstrap: string, kcat: string, tools: KafkaTools): Promise<Fixture> {
  const { ports, close } = realPorts();
  const options = { bootstrap: [bootstrap] };
  const admin = new Admin(ports, options);
  await admin.createTopics([
    { name: 't', numPartitions: 2, configs: INFINITE_RETENTION },
    { name: 'u', numPartitions: 1, configs: INFINITE_RETENTION },
  ]);
  const producer = new Producer(ports, options);
  for (let i = 0; i < 10; i++) {
    const timestampMs = FIRST_TIMESTAMP_MS + i * 1000;
    await producer.send({ topic: 't', partition: i % 2, value: String(i), timestampMs });
    await producer.send({ topic: 'u', partition: 0, value: String(i), timestampMs });
  }
  producer.close();
  const groups = new GroupAdmin(ports, options);
  await groups.commitOffsets('read', [
    { topic: 't', partition: 0, offset: 2 },
    { topic: 't', partition: 1, offset: 5 },
  ]);
  await groups.commitOffsets('other', [{ topic: 'u', partition: 0, offset: 10 }]);
  const member = spawn(
    kcat,
    ['-b', bootstrap, '-G', 'live', ...MEMBER_PROPERTIES.flatMap((text) => ['-X', text]), 't'],
    { stdio: 'ignore' },
  );
  const javaMember = spawn(
    tools.java,
    tools.javaArguments(CONSOLE_CONSUMER, consumerProtocolArguments(bootstrap)),
    {
      stdio: 'ignore',
    },
  );
  for (const group of ['live', 'modern']) {
    await eventually(
      `the member of ${group} has committed all records`,
      async () => (await groups.committedOffsets(group)).reduce((sum, { offset }) => sum + offset, 0) === 10,
      { timeoutMs: 60_000 },
    );
  }
  groups.close();
  admin.close();
  return {
    bootstrap,
    close: async () =>
      await Promise.all([killAndWait(member), killAndWait(javaMember), close()]).then(() => undefined),
  };
}

const CONSOLE_CONSUMER = 'org.apache.kafka.tools.consumer.ConsoleConsumer';

/** ConsoleConsumer arguments for a member that uses the consumer protocol (KIP-848). */
function consumerProtocolArguments(bootstrap: string): string[] {
  const properties = [
    'group.protocol=consumer',
    'client.id=modern-reader',
    'auto.offset.reset=earliest',
    'auto.commit.interval.ms=100',
  ];
  return [
    '--bootstrap-server',
    bootstrap,
    '--topic',
    't',
    '--group',
    'modern',
    ...properties.flatMap((text) => ['--command-property', text]),
  ];
}

async function killAndWait(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null) return;
  await new Promise<void>((resolve) => {
    child.once('close', () => resolve());
    child.kill('SIGKILL');
  });
}
