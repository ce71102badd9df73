// Tests that the built-in producer keeps running transactions while each node in turn is killed, which moves
// the coordinator and the partition leaders.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientError } from '../../src/client/client-error.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { retryUntilPasses } from '../harness/wait.ts';
import { cliOf, rollingKill, prepareCluster, REPLICATED } from './odradek-cluster.ts';

const TOPIC = 'rounds';
const PARTITIONS = 3;
const SETTINGS = {
  ...REPLICATED,
  'transaction.state.log.replication.factor': '3',
  'transaction.state.log.min.isr': '2',
};

/**
 * Runs transactions, aborting every fifth, until stopped and more than ten have committed. Returns the
 * committed rounds and the number of failures.
 */
async function write(producer: Producer, isStopped: () => boolean) {
  const committed: number[] = [];
  let failed = 0;
  for (let round = 0; !isStopped() || committed.length <= 10; round++) {
    await producer.begin();
    for (let partition = 0; partition < PARTITIONS; partition++)
      producer.produce({ topic: TOPIC, partition, value: String(round) }, () => undefined);
    try {
      if (round % 5 === 4) await producer.abort();
      else {
        await producer.commit();
        committed.push(round);
      }
    } catch (error) {
      if (!(error instanceof ClientError) || error.reason !== 'TRANSACTION_FAILED') throw error;
      failed++;
      await producer.abort();
    }
  }
  return { committed, failed };
}

test('transactions stay atomic while nodes are killed', async (t) => {
  const roles = ['broker,controller', 'broker,controller', 'broker,controller'] as const;
  const cluster = await prepareCluster(t, roles, SETTINGS);
  await cluster.format();
  await cluster.start();
  await cliOf(cluster, 1).text(['topics', 'create', TOPIC, '--partitions', String(PARTITIONS)]);
  const { ports, close } = realPorts();
  const bootstrap = cluster.nodes.map(({ process }) => process.bootstrap);
  const producer = new Producer(ports, { bootstrap, transactionalId: 'steady', lingerMs: 0 });
  let isStopped = false;
  try {
    const killing = rollingKill(cluster, TOPIC).finally(() => {
      isStopped = true;
    });
    const [{ committed, failed }] = await Promise.all([write(producer, () => isStopped), killing]);
    t.diagnostic(`${committed.length} transactions committed, ${failed} failed`);
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const args = ['consume', TOPIC, '-p', String(partition), '--isolation', 'read_committed'];
      // The EndTxn response is sent before the markers have reached all partitions.
      await retryUntilPasses(async () => {
        const values = (await cliOf(cluster, 1).text(args)).split('\n').slice(0, -1);
        assert.deepEqual(values.map(Number), committed);
      });
    }
  } finally {
    isStopped = true;
    producer.close();
    await close();
  }
});
