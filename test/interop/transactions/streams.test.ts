// Runs StreamsEosTest from Apache Kafka's system tests with exactly_once_v2. It computes sums, counts,
// minimums and maximums over a stream, and its verifier recomputes them from the input.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { MemberProcess } from '../../harness/clients/member-process.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually, sleep } from '../../harness/wait.ts';

const PROGRAM = 'org.apache.kafka.streams.tests.StreamsEosTest';
/** The topics that StreamsEosTest requires. */
const TOPICS = ['data', 'echo', 'max', 'min', 'sum', 'repartition', 'cnt'];
/** Of `data` and `repartition`. */
const INPUT_PARTITIONS = 10;
const JAVA_FLAGS = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];

const SETTINGS = {
  'broker.heartbeat.interval.ms': '500',
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
  'transaction.state.log.min.isr': '2',
  'group.initial.rebalance.delay.ms': '0',
  'group.min.session.timeout.ms': '3000',
};

/** The verifier crashes on an input partition that has records but no committed offset. */
async function waitForCommits(cli: Cli): Promise<void> {
  const isCommitted = async (): Promise<boolean> => {
    const [{ offsets }] = (await cli.json(['groups', 'describe', 'EosTest'])) as [
      { offsets: { committedOffset: unknown }[] },
    ];
    return offsets.filter(({ committedOffset }) => committedOffset !== null).length === INPUT_PARTITIONS;
  };
  await eventually('every input partition has an offset', isCommitted, {
    timeoutMs: 90_000,
    intervalMs: 500,
  });
}

test('Kafka Streams processes every record exactly once while brokers and Streams instances are killed', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'streams.xml');
  if (tools === null) return;
  const nodes = [1, 2, 3].map((id) => ({ id, roles: 'broker,controller', program: ODRADEK_NODE }) as const);
  const cluster = await NodeCluster.start(t, { voters: 'configured', settings: SETTINGS, nodes });
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', ...TOPICS, '--partitions', '5']);
  const directory = temporaryDirectory('streams');
  t.after(directory.remove);

  const argumentsOf = (command: string, name: string): string[] => {
    const file = join(directory.path, `${name}.properties`);
    const lines = [
      `bootstrap.servers=${cluster.bootstrap}`,
      'processing.guarantee=exactly_once_v2',
      `state.dir=${join(directory.path, name)}`,
      'session.timeout.ms=6000',
      'group.protocol=classic',
    ];
    writeFileSync(file, lines.join('\n'));
    return tools.javaArguments(PROGRAM, [file, command], JAVA_FLAGS);
  };
  const start = (command: string, name: string): MemberProcess =>
    new MemberProcess(t, tools.java, argumentsOf(command, name));
  const echoedCount = async (): Promise<number> =>
    (await cli.text(['consume', 'echo', '--isolation', 'read_committed', '--format', '%o\\n'])).split('\n')
      .length;

  const generator = start('run', 'generator');
  let instance = start('process-complex', 'first');
  const other = start('process-complex', 'second');
  await eventually('the application produces output', async () => (await echoedCount()) > 100, {
    timeoutMs: 90_000,
    intervalMs: 1000,
  });
  for (const id of [1, 2, 3]) {
    await cluster.node(id).process.kill();
    await sleep(3000);
    await cluster.start([id]);
    if (id === 2) {
      await instance.terminate('SIGKILL');
      instance = start('process-complex', 'first');
    }
    const before = await echoedCount();
    await eventually(
      `processing resumes after node ${id} was killed`,
      async () => (await echoedCount()) > before + 100,
      {
        timeoutMs: 60_000,
        intervalMs: 500,
      },
    );
  }
  await generator.terminate('SIGTERM');
  await waitForCommits(cli);
  await Promise.all([instance.terminate('SIGTERM'), other.terminate('SIGTERM')]);
  const { stdout, stderr } = await tools.run(
    'org.apache.kafka.streams.tests.StreamsEosTest',
    [join(directory.path, 'generator.properties'), 'verify-complex'],
    { timeoutMs: 180_000 },
  );
  assert.match(stdout, /^ALL-RECORDS-DELIVERED$/m, `${stdout}\n${stderr}`.slice(-4000));
  t.diagnostic(
    /Producer closed: (\d+ records produced)/.exec(generator.output)?.[1] ?? 'record count not reported',
  );
});
