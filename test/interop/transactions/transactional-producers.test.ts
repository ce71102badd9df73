// Runs transactional producers: Apache Kafka's, which uses transaction protocol v2 (KIP-890), and third-party
// clients, which use v1.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test, type TestContext } from 'node:test';
import { Kafka, logLevel, type Transaction } from 'kafkajs';
import { Cli } from '../../harness/clients/cli.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { MIXED, sizedValue } from '../../harness/data/sized-records.ts';
import {
  kafkajs,
  kcat,
  type OpenTransaction,
  KAFKAJS_RETRY,
  platformatic,
  sendOffsets,
  type TransactionalClient,
} from '../../harness/clients/transactional-clients.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';
import { IS_FULL } from '../../harness/rounds.ts';

const WAIT = { timeoutMs: 30_000, intervalMs: 200 };

const SETTINGS = {
  'broker.heartbeat.interval.ms': '500',
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
  'transaction.state.log.min.isr': '2',
};

async function startCluster(t: TestContext): Promise<NodeCluster> {
  const nodes = [1, 2, 3].map((id) => ({ id, roles: 'broker,controller', program: ODRADEK_NODE }) as const);
  return await NodeCluster.start(t, { voters: 'configured', settings: SETTINGS, nodes });
}

async function readCommitted(cli: Cli, topic: string): Promise<string[]> {
  const text = await cli.text(['consume', topic, '--isolation', 'read_committed']);
  return text === '' ? [] : text.trimEnd().split('\n');
}

function digestOf(lines: readonly string[]): string {
  return createHash('sha256')
    .update([...lines].sort().join('\n'))
    .digest('hex');
}

test("Apache Kafka's producer commits every transaction with transaction protocol v2", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const cluster = await startCluster(t);
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', 'orders', '--partitions', '6']);
  await tools.run(
    'org.apache.kafka.tools.ProducerPerformance',
    [
      '--topic',
      'orders',
      '--num-records',
      '20000',
      '--record-size',
      '700',
      '--throughput',
      '-1',
      '--transactional-id',
      'perf',
      '--transaction-duration-ms',
      '50',
      '--producer-props',
      `bootstrap.servers=${cluster.bootstrap}`,
    ],
    { timeoutMs: 120_000 },
  );
  // The EndTxn response is sent before the markers are written to all partitions.
  await retryUntilPasses(async () => assert.equal((await readCommitted(cli, 'orders')).length, 20_000));
});

/**
 * For each broker in `killed`: aborts one transaction, commits another, kills the broker, checks that exactly
 * the committed records are readable, and restarts the broker.
 */
async function checkCommitAndAbort(
  t: TestContext,
  client: TransactionalClient,
  killed: readonly number[],
): Promise<void> {
  const cluster = await startCluster(t);
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', 'orders', '--partitions', '3']);
  const producer = await client(cluster.bootstrap, 'shop');
  t.after(() => producer.close());
  const write = async (
    first: number,
  ): Promise<{ readonly transaction: OpenTransaction; readonly values: string[] }> => {
    const values = Array.from({ length: 60 }, (_, i) => sizedValue(first + i, MIXED).toString('latin1'));
    const records = values.map((value, i) => ({ partition: i % 3, value }));
    const transaction = await producer.begin('orders', records);
    return { transaction, values };
  };
  const expected: string[] = [];
  for (const id of killed) {
    const aborted = await write(id * 1000);
    await aborted.transaction.abort();
    const toCommit = await write(id * 1000 + 500);
    expected.push(...toCommit.values);
    await toCommit.transaction.commit();
    await cluster.node(id).process.kill();
    const other = new Cli(cluster.node((id % 3) + 1).process.bootstrap);
    // If the coordinator was killed, its successor writes the markers.
    await eventually(
      `all committed records are readable while node ${id} is down`,
      async () => (await readCommitted(other, 'orders')).length >= expected.length,
      WAIT,
    );
    assert.equal(digestOf(await readCommitted(other, 'orders')), digestOf(expected));
    await cluster.start([id]);
  }
}

/**
 * Checks that a new kafkajs producer with the same transactional ID fences the producer created by `client`
 * and aborts its transaction.
 */
async function checkFencing(t: TestContext, client: TransactionalClient): Promise<void> {
  const cluster = await startCluster(t);
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', 'orders', '--partitions', '1']);
  const zombie = await client(cluster.bootstrap, 'shop');
  const zombieTransaction = await zombie.begin('orders', [{ partition: 0, value: 'from the zombie' }]);
  const isListed = async (): Promise<boolean> => (await cli.text(['transactions', 'list'])).includes('shop');
  await eventually("the zombie's transaction has started", isListed, WAIT);
  const successor = await kafkajs(cluster.bootstrap, 'shop');
  const successorTransaction = await successor.begin('orders', [
    { partition: 0, value: 'from the successor' },
  ]);
  await assert.rejects(zombieTransaction.commit());
  await successorTransaction.commit();
  await Promise.all([zombie.close(), successor.close()]);
  await retryUntilPasses(async () =>
    assert.deepEqual(await readCommitted(cli, 'orders'), ['from the successor']),
  );
}

const CLIENTS: readonly {
  readonly name: string;
  readonly client: (t: TestContext) => TransactionalClient | null;
  readonly killed: readonly number[];
}[] = [
  { name: 'kafkajs', client: () => kafkajs, killed: [1, 2, 3] },
  { name: '@platformatic/kafka', client: () => platformatic, killed: [1, 2] },
  {
    name: 'librdkafka',
    client: (t) => {
      const program = toolOrSkip(t, 'kcat');
      return program === null ? null : kcat(program);
    },
    killed: [1, 2],
  },
];

for (const { name, client, killed } of CLIENTS) {
  if (name !== 'librdkafka' && !IS_FULL) continue;
  test(`${name}: aborted records are never read and committed records survive a broker crash`, async (t) => {
    const transactionalClient = client(t);
    if (transactionalClient !== null) await checkCommitAndAbort(t, transactionalClient, killed);
  });

  test(`${name}: a new producer with the same transactional ID fences the old one and aborts its transaction`, async (t) => {
    const transactionalClient = client(t);
    if (transactionalClient !== null) await checkFencing(t, transactionalClient);
  });
}

test('transactional offsets are committed or aborted together with their transaction', async (t) => {
  const cluster = await startCluster(t);
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', 'orders', '--partitions', '2']);
  await cli.text(['produce', 'orders'], { input: 'a\nb\nc\n' });
  const kafka = new Kafka({
    brokers: cluster.bootstrap.split(','),
    logLevel: logLevel.NOTHING,
    retry: KAFKAJS_RETRY,
  });
  const producer = kafka.producer({ transactionalId: 'shop', maxInFlightRequests: 1, idempotent: true });
  const admin = kafka.admin();
  await Promise.all([producer.connect(), admin.connect()]);
  t.after(() => Promise.all([producer.disconnect(), admin.disconnect()]));
  const offsets = async (): Promise<string[]> => {
    const [topicOffsets] = await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] });
    return (topicOffsets?.partitions ?? [])
      .sort((a, b) => a.partition - b.partition)
      .map(({ offset }) => offset);
  };
  const send = async (transaction: Transaction, offset: string): Promise<void> => {
    await transaction.send({ topic: 'orders', messages: [{ value: offset, partition: 1 }] });
    const partitions = [{ partition: 0, offset }];
    await sendOffsets(transaction, { consumerGroupId: 'billing', topics: [{ topic: 'orders', partitions }] });
  };
  const toCommit = await producer.transaction();
  await send(toCommit, '1');
  assert.deepEqual(await offsets(), ['-1', '-1'], 'the offset must not be visible before the commit');
  await toCommit.commit();
  await eventually('the offset is visible', async () => (await offsets())[0] === '1', { timeoutMs: 20_000 });
  const toAbort = await producer.transaction();
  await send(toAbort, '2');
  await toAbort.abort();
  const last = await producer.transaction();
  await last.send({ topic: 'orders', messages: [{ value: 'last', partition: 1 }] });
  await last.commit();
  assert.deepEqual(await offsets(), ['1', '-1']);
  for (const id of [1, 2, 3]) {
    await cluster.node(id).process.kill();
    const other = new Cli(cluster.node((id % 3) + 1).process.bootstrap);
    await eventually(
      `the offset is available while node ${id} is down`,
      async () => / orders +0 +1 /.test(await other.text(['groups', 'describe', 'billing'])),
      { timeoutMs: 30_000, intervalMs: 200 },
    );
    await cluster.start([id]);
  }
});
