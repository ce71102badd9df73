// Moves promoted topics, with their mapped producer IDs, gaps and empty batches, to an Apache Kafka broker.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';
import {
  clusterSettings,
  crash,
  metadataOf,
  odradek,
  produce,
  type Reachable,
  readTopic,
  startOdradek,
  WAIT,
} from './clusters.ts';
import { Guide } from './guide.ts';
import { assertSameRecords, mirrorWithLoss, SourceLoad, TOPICS } from './source-load.ts';

/** In a crash, Kafka loses a log start offset that it has not checkpointed. */
const KAFKA_SETTINGS = {
  'log.flush.start.offset.checkpoint.interval.ms': '200',
  // Kafka's retention task logs an error if its first run overlaps the creation of the log cleaner.
  'log.initial.task.delay.ms': '3000',
};

async function assertCompacts(kafka: Reachable): Promise<void> {
  await produce(kafka, 'compacted', ['first:new']);
  await retryUntilPasses(async () => {
    await produce(kafka, 'compacted', ['roll:x']);
    const records = (await readTopic(kafka, 'compacted')).filter(
      ({ partition, key }) => partition === 0 && key === 'first',
    );
    assert.deepEqual(
      records.map(({ payload }) => payload),
      ['new'],
      'Kafka compacts the log',
    );
  }, WAIT);
}

test('a Kafka broker is rejected while a mirror exists, and serves its topics afterwards', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null || toolOrSkip(t, 'kcat') === null || toolOrSkip(t, 'python3') === null) return;
  const source = await startOdradek(t);
  const load = await SourceLoad.start(t, source);
  await load.stopAndCompact();
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    nodes: [
      // Kafka must get the log as the mirror wrote it.
      {
        id: 1,
        roles: 'broker,controller',
        program: ODRADEK_NODE,
        settings: { 'log.cleaner.enable': 'false' },
      },
      { id: 2, roles: 'broker', program: kafkaProgram(tools), settings: KAFKA_SETTINGS },
    ],
    settings: clusterSettings(1),
  });
  await cluster.format();
  await cluster.start([1]);
  const destination = cluster.node(1).process;
  const kafka = cluster.node(2).process;
  const unexpired = await mirrorWithLoss(source, destination);
  const guide = new Guide(t, { kafka: source.bootstrap, odradek: destination.bootstrap });
  await guide.follow('Migrating', 1);
  await guide.follow('Migrating', 4);

  kafka.launch();
  const isRejected = () => destination.lines.some(isEvent('mirror.node_rejected'));
  await eventually('the controller rejects the Kafka broker', isRejected, WAIT);
  assert.equal((await metadataOf(destination)).brokers.length, 1);
  await kafka.kill();

  await guide.follow('Migrating', 6);
  await cluster.start([2]);
  await odradek(destination, `topics reassign expired ${TOPICS.join(' ')} --brokers 2 -r 1`);
  await assertSameRecords(source, kafka, TOPICS);
  const checkpoint = join(cluster.node(2).dataDirectory, 'log-start-offset-checkpoint');
  const isSaved = () => readFileSync(checkpoint, 'utf8').match(/^plain /gm)?.length === 2;
  await eventually('Kafka has saved the log start offsets', isSaved, WAIT);
  await crash(cluster, 2);
  assert.deepEqual(await readTopic(kafka, 'expired'), unexpired);
  await assertSameRecords(source, kafka, TOPICS);

  await assertCompacts(kafka);
  assert.deepEqual(
    kafka.lines.filter((line) => line.includes(' ERROR ')),
    [],
  );
});
