// Kills a node that has open transactions and starts the other implementation on its directory, alternating
// between Apache Kafka and Odradek.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Kafka, logLevel, type Transaction } from 'kafkajs';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { KAFKAJS_RETRY, sendOffsets } from '../../harness/clients/transactional-clients.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

const SETTINGS = { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': '500' };
const WAIT = { timeoutMs: 40_000, intervalMs: 200 };
const LONG_TIMEOUT_MS = 600_000;
const SHORT_TIMEOUT_MS = 12_000;

/** The values and the group offset committed so far. */
interface Expected {
  readonly values: string[];
  offset: number;
}

test('after a crash, the other implementation aborts open transactions and keeps committed ones', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const kafka = kafkaProgram(tools);
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: SETTINGS,
    nodes: [{ id: 1, roles: 'broker,controller', program: kafka }],
  });
  const node = cluster.node(1);
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', 'orders', '--partitions', '2']);
  const expected: Expected = { values: [], offset: 0 };
  for (const [round, next] of [ODRADEK_NODE, kafka, ODRADEK_NODE].entries()) {
    t.diagnostic(`killing ${node.program.name} and starting ${next.name}`);
    await leaveTransactionsOpen(t, cluster.bootstrap, round, expected);
    await node.process.kill();
    node.changeProgram(next);
    await node.process.start();
    await verifyRecovery(t, cluster.bootstrap, cli, round, expected);
  }
});

async function beginTransaction(
  t: TestContext,
  bootstrap: string,
  transactionalId: string,
  transactionTimeout: number,
): Promise<Transaction> {
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING, retry: KAFKAJS_RETRY });
  const producer = kafka.producer({
    transactionalId,
    transactionTimeout,
    idempotent: true,
    maxInFlightRequests: 1,
  });
  await producer.connect();
  t.after(() => producer.disconnect());
  return await producer.transaction();
}

/** Writes `value` to both partitions and adds a group offset to the transaction. */
async function write(transaction: Transaction, value: string, offset: number): Promise<void> {
  for (const partition of [0, 1])
    await transaction.send({ topic: 'orders', messages: [{ value, partition }] });
  const partitions = [{ partition: 0, offset: String(offset) }];
  await sendOffsets(transaction, { consumerGroupId: 'billing', topics: [{ topic: 'orders', partitions }] });
}

/**
 * Commits one transaction and leaves two open: one to be aborted by a new producer instance, and one to time
 * out.
 */
async function leaveTransactionsOpen(
  t: TestContext,
  bootstrap: string,
  round: number,
  expected: Expected,
): Promise<void> {
  const committed = await beginTransaction(t, bootstrap, `done-${round}`, LONG_TIMEOUT_MS);
  await write(committed, `committed ${round}`, ++expected.offset);
  await committed.commit();
  expected.values.push(`committed ${round}`, `committed ${round}`);
  for (const [name, timeoutMs] of [
    ['fenced', LONG_TIMEOUT_MS],
    ['expiring', SHORT_TIMEOUT_MS],
  ] as const)
    await write(
      await beginTransaction(t, bootstrap, `${name}-${round}`, timeoutMs),
      `${name} ${round}`,
      1000,
    );
}

async function verifyRecovery(
  t: TestContext,
  bootstrap: string,
  cli: Cli,
  round: number,
  expected: Expected,
): Promise<void> {
  const states = async (): Promise<string> => await cli.text(['transactions', 'list']);
  await eventually(
    'the transaction state is loaded',
    async () => (await states()).includes(`fenced-${round}`),
    WAIT,
  );
  assert.match(await states(), new RegExp(`fenced-${round} .* Ongoing`));
  // A new producer with the same transactional ID aborts the open transaction.
  const successor = await beginTransaction(t, bootstrap, `fenced-${round}`, LONG_TIMEOUT_MS);
  await write(successor, `successor ${round}`, ++expected.offset);
  await successor.commit();
  expected.values.push(`successor ${round}`, `successor ${round}`);
  const read = async (): Promise<string[]> =>
    (await cli.text(['consume', 'orders', '--isolation', 'read_committed'])).trimEnd().split('\n');
  await eventually(
    'the last open transaction is aborted and the last stable offset advances',
    async () => (await read()).length >= expected.values.length,
    WAIT,
  );
  assert.deepEqual((await read()).sort(), [...expected.values].sort());
  assert.doesNotMatch(await states(), /Ongoing/);
  // The offset becomes visible only after a separate transaction marker reaches the group coordinator.
  const offset = new RegExp(` orders +0 +${expected.offset} `);
  await retryUntilPasses(async () => assert.match(await cli.text(['groups', 'describe', 'billing']), offset));
}
