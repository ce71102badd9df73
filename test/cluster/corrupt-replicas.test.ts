// Tests that a corrupt replica is detected, repaired from the other replicas and returned to service without
// data loss.
import assert from 'node:assert/strict';
import { statSync, truncateSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { Admin } from '../../src/client/admin/admin.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { replicasAreEqual, corruptBatch, segmentsOf } from '../harness/cluster/replica-files.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { eventually, sleep } from '../harness/wait.ts';
import {
  waitForIsr,
  cliOf,
  metricsOf,
  partitionsOf,
  prepareCluster,
  REPLICATED,
  CLUSTER_WAIT,
} from './odradek-cluster.ts';

expectErrors(
  'replica.corrupt',
  'log.records_missing_in_segment',
  'log.records_missing_at_end',
  'log.records_missing_between_segments',
  'replica.unrepairable',
);

const TOPIC = 'orders';
/** Each batch holds one record, from one byte to almost a megabyte. */
const VALUE_BYTES = [1, 100, 4_000, 66_000, 300_000, 990_000];
/** Limits the size of the log, which the test reads repeatedly. */
const PRODUCE_INTERVAL_MS = 400;

async function startCluster(t: TestContext): Promise<NodeCluster> {
  const cluster = await prepareCluster(t, ['broker,controller', 'broker,controller', 'broker,controller'], {
    ...REPLICATED,
    'odradek.admin.port': '0',
    'auto.leader.rebalance.enable': 'false',
    'log.segment.bytes': '3000000',
  });
  await cluster.format();
  await cluster.start();
  await cliOf(cluster, 1).text(['topics', 'create', TOPIC, '--partitions', '1']);
  await waitForIsr(cluster, 1, TOPIC);
  return cluster;
}

/** Produces lines one at a time in the background until it is stopped. */
class BackgroundProducer {
  readonly written: string[] = [];
  readonly #cluster: NodeCluster;
  readonly #finished: Promise<void>;
  #isStopping = false;

  constructor(cluster: NodeCluster) {
    this.#cluster = cluster;
    this.#finished = this.#run();
  }

  async #run(): Promise<void> {
    const { ports, close } = realPorts();
    const producer = new Producer(ports, { bootstrap: this.#cluster.bootstrap.split(','), lingerMs: 0 });
    try {
      for (let round = 0; !this.#isStopping; round++)
        for (const [i, bytes] of VALUE_BYTES.entries()) {
          const value = `${round}-${i} ${'x'.repeat(bytes)}`;
          await producer.send({ topic: TOPIC, value });
          this.written.push(value);
          await sleep(PRODUCE_INTERVAL_MS);
        }
    } finally {
      producer.close();
      await close();
    }
  }

  async stop(): Promise<readonly string[]> {
    this.#isStopping = true;
    await this.#finished;
    return this.written;
  }
}

async function sumMetric(cluster: NodeCluster, name: string): Promise<number> {
  let sum = 0;
  for (const id of [1, 2, 3])
    for (const value of Object.values(await metricsOf(cluster, id, new RegExp(`_${name} `))))
      sum += Number(value);
  return sum;
}

/** Makes the node the partition's leader, retrying until it is in sync and can be elected. */
async function moveLeadershipTo(cluster: NodeCluster, id: number): Promise<void> {
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [cluster.node(id).process.bootstrap] });
  const replicas = [id, ...[1, 2, 3].filter((other) => other !== id)];
  await eventually(
    `node ${id} is the leader`,
    async () => {
      await alterReassignments(admin, [{ topic: TOPIC, partition: 0, replicas }]);
      await electLeaders(admin, 'preferred', [{ topic: TOPIC, partition: 0 }]);
      return (await partitionsOf(cluster, id, TOPIC))[0]?.leader === id;
    },
    CLUSTER_WAIT,
  );
  admin.close();
  await close();
}

test('corruption at different offsets of every replica is repaired under load, and each record is read once', async (t) => {
  const cluster = await startCluster(t);
  const load = new BackgroundProducer(cluster);
  await eventually('two rounds are written', () => load.written.length >= 12, CLUSTER_WAIT);
  for (const offset of [1, 5, 8]) corruptBatch(cluster, 1, { topic: TOPIC, offset });
  for (const offset of [3, 11]) corruptBatch(cluster, 2, { topic: TOPIC, offset });
  corruptBatch(cluster, 3, { topic: TOPIC, offset: 6 });
  for (const id of [1, 2, 3]) {
    await moveLeadershipTo(cluster, id);
    await eventually(
      'no replica is still corrupt',
      async () => {
        // A leader detects corruption only when the batch is read, so consume from the beginning.
        const { code } = await cliOf(cluster, id).call(['consume', TOPIC]);
        return code === 0 && (await sumMetric(cluster, 'corrupt_replicas')) === 0;
      },
      CLUSTER_WAIT,
    );
  }
  assert.equal(await sumMetric(cluster, 'corrupt_replicas_total'), 3);
  const written = await load.stop();
  await waitForIsr(cluster, 1, TOPIC);
  await eventually('all replicas are identical', () => replicasAreEqual(cluster, TOPIC), CLUSTER_WAIT);
  const read = await cliOf(cluster, 1).text(['consume', TOPIC]);
  assert.deepEqual(read.trimEnd().split('\n'), written);
});

test('a replica whose segment was truncated after a clean shutdown is detected as corrupt and repaired', async (t) => {
  const cluster = await startCluster(t);
  const lines = Array.from({ length: 50 }, (_, i) => `${i} ${'x'.repeat(i * 100)}`);
  for (const half of [lines.slice(0, 25), lines.slice(25)])
    await cliOf(cluster, 1).text(['produce', TOPIC], { input: `${half.join('\n')}\n` });
  await moveLeadershipTo(cluster, 3);
  await cluster.node(3).process.stop();
  const last = segmentsOf(cluster, 3, TOPIC).at(-1) ?? '';
  truncateSync(last, statSync(last).size - 10);
  await cluster.start([3]);
  await waitForIsr(cluster, 1, TOPIC);
  await eventually('all replicas are identical', () => replicasAreEqual(cluster, TOPIC), CLUSTER_WAIT);
  await eventually(
    'the replica is repaired',
    async () => (await sumMetric(cluster, 'corrupt_replicas')) === 0,
    CLUSTER_WAIT,
  );
  assert.equal(await sumMetric(cluster, 'corrupt_replicas_total'), 1);
  await moveLeadershipTo(cluster, 3);
  const read = await cliOf(cluster, 3).text(['consume', TOPIC]);
  assert.deepEqual(read.trimEnd().split('\n'), lines);
});
