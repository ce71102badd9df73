// Apache Kafka does not report how far it has compacted, so the cleaner must not wait for it.
import { test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { kafkajsClient } from '../../harness/clients/group-topics.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { contentOf } from '../../harness/cluster/replica-files.ts';
import { eventually } from '../../harness/wait.ts';

const TOPIC = 'users';
const KEY = 'deleted-key';
const CONFIGS = [
  'cleanup.policy=compact',
  'delete.retention.ms=500',
  'segment.ms=200',
  'min.cleanable.dirty.ratio=0',
];

test('a tombstone expires although a replica is on Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const other = kafkaProgram(tools);
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: { 'log.cleaner.backoff.ms': '200' },
    nodes: [
      { id: 4, roles: 'controller', program: other },
      ...[ODRADEK_NODE, ODRADEK_NODE, other].map(
        (program, i) => ({ id: i + 1, roles: 'broker', program }) as const,
      ),
    ],
  });
  const options = ['--replication-factor', '3', ...CONFIGS.flatMap((config) => ['--config', config])];
  await new Cli(cluster.bootstrap).text(['topics', 'create', TOPIC, '--partitions', '1', ...options]);
  const producer = kafkajsClient(cluster.node(1).process.bootstrap, 'writer').producer();
  await producer.connect();
  const send = (key: string, value: string | null) =>
    producer.send({ topic: TOPIC, messages: [{ key, value }] });
  try {
    await send(KEY, 'value');
    await send(KEY, null);
    await eventually(
      'both Odradek replicas have removed the tombstone',
      async () => {
        await send('filler', 'value');
        const contents = [1, 2].map((id) => contentOf(cluster, id, TOPIC));
        return contents.every((bytes) => bytes !== null && bytes.includes('filler') && !bytes.includes(KEY));
      },
      { timeoutMs: 30_000, intervalMs: 300 },
    );
  } finally {
    await producer.disconnect();
  }
});
