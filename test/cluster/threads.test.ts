// Tests the replication of large batches between nodes with and without network and I/O threads.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { THREADS_OFF, THREADS_ON } from '../harness/system/threads.ts';
import { cliOf, metricsOf, REPLICATED, waitForIsr } from './odradek-cluster.ts';

const RECORDS = 12;
const RECORD_BYTES = 900_000;

test('threads carry large batches between clients, leaders and followers, unless they are disabled', async (t) => {
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: { ...REPLICATED, 'odradek.admin.port': '0' },
    nodes: [THREADS_ON, THREADS_ON, THREADS_OFF].map((settings, i) => ({
      id: i + 1,
      roles: 'broker,controller',
      program: ODRADEK_NODE,
      settings,
    })),
  });
  const lines = Array.from({ length: RECORDS }, (_, i) => `${i} `.padEnd(RECORD_BYTES, `${i}abcdefg`));
  // Each node leads one partition.
  await cliOf(cluster, 1).text(['topics', 'create', 'orders', '--partitions', '3']);
  await waitForIsr(cluster, 1, 'orders');
  const input = `${lines.join('\n')}\n`;
  for (const partition of ['0', '1', '2'])
    await cliOf(cluster, 1).text(['produce', 'orders', '--partition', partition], { input });

  const threadBytes = async (id: number): Promise<number[]> =>
    Object.values(await metricsOf(cluster, id, /network_thread_bytes_total/)).map(Number);
  const partitionBytes = RECORDS * RECORD_BYTES;
  for (const id of [1, 2]) {
    const [received = 0, sent = 0] = await threadBytes(id);
    // Producers account for at most one partition, so the rest was received as a follower.
    assert.ok(received > 1.5 * partitionBytes, `node ${id} received ${received} bytes on threads`);
    assert.ok(sent > partitionBytes, `node ${id} sent ${sent} bytes on threads`);
  }
  assert.deepEqual(await threadBytes(3), [0, 0]);

  // The followers' copies are read once the leadership has moved to them.
  await cluster.node(3).process.stop();
  const read = (await cliOf(cluster, 1).text(['consume', 'orders'])).trimEnd().split('\n');
  assert.ok(read.sort().join() === [...lines, ...lines, ...lines].sort().join());
});
