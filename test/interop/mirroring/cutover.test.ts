// Moves Java applications from Apache Kafka 4.4.0 to Odradek with the steps of the mirroring guide.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { MemberProcess } from '../../harness/clients/member-process.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram } from '../../harness/cluster/node-program.ts';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { eventually } from '../../harness/wait.ts';
import { clusterSettings, odradek, produce, type Reachable, readTopic, startOdradek } from './clusters.ts';
import { Guide } from './guide.ts';

const WORDS = Array.from({ length: 20 }, (_, i) => `word${i}`);
const SLOW_WAIT = { timeoutMs: 60_000, intervalMs: 1000 };

/** A word producer, a consumer group that prints the keys, and a Streams application that counts them. */
class Applications {
  readonly #t: TestContext;
  readonly #consumers: MemberProcess[] = [];
  #running: MemberProcess[] = [];
  /** How often each word was produced. */
  #rounds = 0;

  constructor(t: TestContext) {
    this.#t = t;
  }

  async start({ bootstrap }: Reachable, protocol: string, stateDirectory: string): Promise<void> {
    const tools = await KafkaTools.provide('4.4.0');
    const streams = await KafkaTools.provide('4.4.0', 'streams.xml');
    const consumerArgs = tools.javaArguments('org.apache.kafka.tools.consumer.ConsoleConsumer', [
      `--bootstrap-server=${bootstrap}`,
      '--topic=words',
      '--group=readers',
      '--from-beginning',
      `--command-property=group.protocol=${protocol === 'classic' ? 'classic' : 'consumer'}`,
      '--formatter-property=print.key=true',
      '--formatter-property=print.value=false',
    ]);
    const streamsArgs = streams.javaArguments(join(ROOT_DIRECTORY, 'test/java/StreamsCount.java'), [
      `bootstrap.servers=${bootstrap}`,
      'application.id=count',
      `group.protocol=${protocol}`,
      'processing.guarantee=exactly_once_v2',
      ...(protocol === 'classic' ? ['session.timeout.ms=10000'] : []),
      'statestore.cache.max.bytes=0',
      'repartition.purge.interval.ms=100',
      `state.dir=${stateDirectory}`,
    ]);
    const consumer = new MemberProcess(this.#t, tools.java, consumerArgs);
    this.#consumers.push(consumer);
    this.#running = [consumer, new MemberProcess(this.#t, tools.java, streamsArgs)];
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    await Promise.all(this.#running.map((process) => process.terminate(signal)));
  }

  async send(cluster: Reachable, rounds: number): Promise<void> {
    for (let i = 0; i < rounds; i++, this.#rounds++) {
      const lines = WORDS.map((word, index) => `${this.#rounds * WORDS.length + index}:${word}`);
      await produce(cluster, 'words', lines, i % 2);
    }
  }

  async assertProcessedOnce(cluster: Reachable): Promise<void> {
    const total = this.#rounds * WORDS.length;
    const keys = () => this.#consumers.flatMap((consumer) => consumer.numbers()).sort((a, b) => a - b);
    const isDone = async () => {
      for (const { running, output } of this.#running) assert.ok(running, output);
      return keys().length >= total && (await readTopic(cluster, 'counts')).length >= total;
    };
    await eventually('the applications have processed every word', isDone, SLOW_WAIT);
    assert.deepEqual(
      keys(),
      Array.from({ length: total }, (_, i) => i),
    );
    const counts = await readTopic(cluster, 'counts');
    for (const word of WORDS)
      assert.deepEqual(
        counts.filter(({ key }) => key === word).map(({ payload }) => Number(payload)),
        Array.from({ length: this.#rounds }, (_, i) => i + 1),
      );
  }
}

for (const [protocol, state] of [
  ['classic', 'kept'],
  ['streams', 'restored'],
] as const) {
  test(`a consumer group and a Streams application move exactly once (${protocol} protocol, ${state} state)`, async (t) => {
    const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
    if (tools === null || toolOrSkip(t, 'kcat') === null) return;
    const source = await NodeCluster.start(t, {
      voters: 'configured',
      nodes: [{ id: 1, roles: 'broker,controller', program: kafkaProgram(tools) }],
      settings: clusterSettings(1),
    });
    await odradek(source, 'topics create words counts -p 2');
    // The committed offsets then have a higher leader epoch than the destination's.
    await source.node(1).process.stop();
    await source.start();
    const destination = await startOdradek(t, [1, 2, 3]);
    const applications = new Applications(t);
    t.after(() => applications.stop('SIGKILL'));
    const guide = new Guide(t, { kafka: source.bootstrap, odradek: destination.bootstrap });
    await applications.start(source, protocol, join(guide.directory, 'kept'));
    await applications.send(source, 10);
    await applications.assertProcessedOnce(source);

    await Promise.all([guide.follow('Migrating', 1), applications.send(source, 50)]);
    await applications.send(source, 50);
    await applications.stop('SIGTERM');
    // With the classic protocol, Streams stays in its group until its session times out.
    const hasLeft = async () => /^count .*empty/im.test(await odradek(source, 'groups list'));
    await eventually('the Streams group is empty', hasLeft, SLOW_WAIT);
    // Leaves a backlog, however fast the applications were.
    await applications.send(source, 4);
    await guide.follow('Migrating', 4);
    await source.kill();
    await applications.start(destination, protocol, join(guide.directory, state));
    await guide.follow('Migrating', 6);
    await applications.send(destination, 10);
    await applications.assertProcessedOnce(destination);
  });
}
