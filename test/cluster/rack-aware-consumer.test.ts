// Tests that the built-in consumer fetches from the replica in its rack and falls back to the leaders when
// that replica is down.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { MIXED, parseSizedValue, sizedValue } from '../harness/data/sized-records.ts';
import { eventually } from '../harness/wait.ts';
import { waitForIsr, cliOf, metricsOf, CLUSTER_WAIT, startInRacks } from './odradek-cluster.ts';

const TOPIC = 'orders';
const PARTITIONS = 3;
const RECORDS = 600;

/** Returns the record bytes that a node has served to consumers. */
async function servedBytes(cluster: NodeCluster, id: number): Promise<number> {
  return Number(
    (await metricsOf(cluster, id, /^odradek_fetched_record_bytes_total /)).fetched_record_bytes_total,
  );
}

test('a consumer fetches from its rack, fails over when that node is killed, and switches back', async (t) => {
  const cluster = await startInRacks(t, { 'odradek.admin.port': '0' });
  await cliOf(cluster, 1).text(['topics', 'create', TOPIC, '--partitions', String(PARTITIONS)]);
  await waitForIsr(cluster, 1, TOPIC);
  const { ports, close } = realPorts();
  const bootstrap = cluster.nodes.map(({ process }) => process.bootstrap);
  const producer = new Producer(ports, { bootstrap });
  // Keep the metadata max age short so that the consumer often returns to the leader for a new preferred
  // replica.
  const consumer = new Consumer(ports, { bootstrap, rack: 'b', metadataMaxAgeMs: 300 });
  t.after(async () => {
    producer.close();
    consumer.close();
    await close();
  });
  let written = 0;
  const write = async (): Promise<void> => {
    const sent = Array.from({ length: RECORDS }, (_, i) =>
      producer.send({ topic: TOPIC, partition: i % PARTITIONS, value: sizedValue(written + i, MIXED) }),
    );
    written += RECORDS;
    await Promise.all(sent);
  };
  // The record number expected next in each partition. Records are distributed round-robin.
  const next = Array.from({ length: PARTITIONS }, (_, partition) => partition);
  const read = async (): Promise<void> => {
    while (next.some((number) => number < written))
      for (const { partition, records } of await consumer.fetch(1_000))
        for (const { value } of records) {
          assert.equal(parseSizedValue(value as Buffer, MIXED), next[partition]);
          next[partition] = (next[partition] ?? 0) + PARTITIONS;
        }
  };
  consumer.assign(next.map((_, partition) => ({ topic: TOPIC, partition, offset: 'earliest' })));

  await write();
  await read();
  // Node 2 is in rack b, and node 3 is in rack c.
  assert.ok((await servedBytes(cluster, 2)) > RECORDS * 100);
  for (const id of [1, 3]) assert.equal(await servedBytes(cluster, id), 0, `node ${id} serves no records`);
  await cliOf(cluster, 1).text(['consume', TOPIC, '--rack', 'c']);
  assert.ok((await servedBytes(cluster, 3)) > RECORDS * 100);
  assert.equal(await servedBytes(cluster, 1), 0);

  const writing = write();
  await Promise.all([cluster.node(2).process.kill(), writing, read()]);
  await write();
  await read();
  assert.ok((await servedBytes(cluster, 1)) > 0);

  await cluster.start([2]);
  await waitForIsr(cluster, 1, TOPIC);
  await eventually(
    'the restarted node serves the consumer again',
    async () => {
      await write();
      await read();
      return (await servedBytes(cluster, 2)) > 0;
    },
    CLUSTER_WAIT,
  );
});
