// Runs test/java/StreamsCount.java with Kafka Streams 4.4.0, the streams protocol and exactly_once_v2.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Producer } from '../../../src/client/producer/producer.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { MemberProcess } from '../../harness/clients/member-process.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually, sleep } from '../../harness/wait.ts';

const PROGRAM = join(ROOT_DIRECTORY, 'test/java/StreamsCount.java');
const WORDS = Array.from({ length: 20 }, (_, i) => `word${i}`);
/** Longer than the broker session, so that leadership moves away from a frozen broker. */
const OUTAGE_MS = 5_000;
const SEND_INTERVAL_MS = 100;

const SETTINGS = {
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '3000',
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
  'transaction.state.log.min.isr': '2',
  'group.streams.num.standby.replicas': '1',
  'group.streams.min.heartbeat.interval.ms': '500',
  'group.streams.heartbeat.interval.ms': '500',
  'group.streams.min.session.timeout.ms': '10000',
  'group.streams.session.timeout.ms': '10000',
};

const STREAMS_PROPERTIES = [
  'application.id=count',
  'group.protocol=streams',
  'processing.guarantee=exactly_once_v2',
  // Without a cache, every input record produces one output record.
  'statestore.cache.max.bytes=0',
  'request.timeout.ms=5000',
];

/** Sends each word once per round until it is stopped. */
function startInput(t: TestContext, bootstrap: string): { stop(): Promise<number> } {
  const { ports, close } = realPorts();
  const producer = new Producer(ports, { bootstrap: bootstrap.split(',') });
  const stopped = new AbortController();
  const sendRounds = async (): Promise<number> => {
    let roundCount = 0;
    for (; !stopped.signal.aborted; roundCount++) {
      await Promise.all(
        WORDS.map((value, i) => producer.send({ topic: 'words', key: `${roundCount + i}`, value })),
      );
      await sleep(SEND_INTERVAL_MS);
    }
    return roundCount;
  };
  const rounds = sendRounds();
  t.after(async () => {
    stopped.abort();
    producer.close();
    await close();
  });
  return {
    stop: () => {
      stopped.abort();
      return rounds;
    },
  };
}

/** Returns the lowest count of any word. Fails if a count was skipped or repeated. */
async function readCounts(cli: Cli): Promise<number> {
  const text = await cli.text(['consume', 'counts', '--isolation', 'read_committed', '--format', '%k %s\\n']);
  const counts = new Map(WORDS.map((word) => [word, 0]));
  for (const line of text.split('\n').slice(0, -1)) {
    const [word = '', count] = line.split(' ');
    assert.equal(Number(count), (counts.get(word) ?? Number.NaN) + 1, `wrong count for ${word}`);
    counts.set(word, Number(count));
  }
  return Math.min(...counts.values());
}

test('Kafka Streams with the streams protocol counts exactly once while brokers are killed and frozen', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'streams.xml', '4.4.0');
  if (tools === null) return;
  const nodes = [1, 2, 3].map((id) => ({ id, roles: 'broker,controller', program: ODRADEK_NODE }) as const);
  const cluster = await NodeCluster.start(t, { voters: 'configured', settings: SETTINGS, nodes });
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', 'words', 'counts', '--partitions', '3']);
  const directory = temporaryDirectory('streams');
  const instances: MemberProcess[] = [];
  const start = (name: string): MemberProcess => {
    const own = [`bootstrap.servers=${cluster.bootstrap}`, `state.dir=${join(directory.path, name)}`];
    const instance = new MemberProcess(
      t,
      tools.java,
      tools.javaArguments(PROGRAM, [...STREAMS_PROPERTIES, ...own]),
    );
    instances.push(instance);
    return instance;
  };
  t.after(async () => {
    for (const instance of instances) await instance.terminate('SIGKILL');
    directory.remove();
  });
  const waitForCount = async (description: string, count: number): Promise<void> => {
    const isReached = async (): Promise<boolean> => {
      for (const { output } of instances) assert.doesNotMatch(output, /Exception/);
      return (await readCounts(cli)) >= count;
    };
    await eventually(description, isReached, { timeoutMs: 90_000, intervalMs: 1_000 });
  };
  const waitForProgress = async (description: string): Promise<void> =>
    await waitForCount(description, (await readCounts(cli)) + 10);

  const input = startInput(t, cluster.bootstrap);
  const first = start('first');
  start('second');
  await waitForProgress('the application produces output');
  for (const { id, process } of cluster.nodes) {
    await process.kill();
    await sleep(OUTAGE_MS);
    await cluster.start([id]);
    await waitForProgress(`processing resumes after node ${id} was killed`);
  }
  // Tasks move, and a new instance restores its state from the changelog, while brokers are frozen.
  await first.terminate('SIGKILL');
  start('third');
  for (const { id, process } of cluster.nodes) {
    process.signal('SIGSTOP');
    await sleep(OUTAGE_MS);
    process.signal('SIGCONT');
    await waitForProgress(`processing resumes after node ${id} was frozen`);
  }
  const roundCount = await input.stop();
  await waitForCount('all input is counted', roundCount);
  assert.equal(await readCounts(cli), roundCount);
  assert.match(await cli.text(['topics', 'list']), /count-.*-repartition/);
  t.diagnostic(`${roundCount * WORDS.length} records were counted`);
});
