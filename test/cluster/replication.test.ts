// Tests leader failover, the survival of acknowledged records when a node is killed, and replication metrics.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { eventually, retryUntilPasses } from '../harness/wait.ts';
import {
  waitForIsr,
  cliOf,
  metricsOf,
  partitionsOf,
  prepareCluster,
  REPLICATED,
  CLUSTER_WAIT,
} from './odradek-cluster.ts';

test('leadership fails over before the session of a killed node expires, even for the active controller', async (t) => {
  const cluster = await prepareCluster(t, ['broker,controller', 'broker,controller', 'broker,controller'], {
    ...REPLICATED,
    // Longer than any timeout in this test.
    'broker.session.timeout.ms': '600000',
  });
  await cluster.format();
  await cluster.start();
  await cliOf(cluster, 1).text(['topics', 'create', 'orders', '--partitions', '6']);
  const { controllerId } = (await cliOf(cluster, 1).json(['cluster'])) as { readonly controllerId: number };
  for (const id of [(controllerId % 3) + 1, controllerId]) {
    await waitForIsr(cluster, id, 'orders');
    const other = [1, 2, 3].find((candidate) => candidate !== id) ?? 0;
    await cluster.node(id).process.kill();
    await eventually(
      `leadership has moved away from node ${id}`,
      async () =>
        (await partitionsOf(cluster, other, 'orders')).every(
          ({ leader, isr }) => leader !== null && leader !== id && isr.length === 2,
        ),
      CLUSTER_WAIT,
    );
    await cliOf(cluster, other).text(['produce', 'orders'], { input: 'still\n' });
    await cluster.start([id]);
  }
});

test('acknowledged records remain readable after each node in turn is killed', async (t) => {
  const cluster = await prepareCluster(
    t,
    ['broker,controller', 'broker,controller', 'broker,controller'],
    REPLICATED,
  );
  await cluster.format();
  await cluster.start();
  await cliOf(cluster, 1).text(['topics', 'create', 'orders', '--partitions', '6']);
  for (const { replicas } of await partitionsOf(cluster, 1, 'orders')) assert.equal(replicas.length, 3);
  const written: string[] = [];
  for (const [round, id] of [1, 2, 3].entries()) {
    // Record sizes range from a few bytes to almost a megabyte.
    const lines = Array.from(
      { length: 300 },
      (_, i) => `${round}-${i} ${'x'.repeat(i === 7 ? 900_000 : i * 10)}`,
    );
    const other = (id % 3) + 1;
    await cliOf(cluster, other).text(['produce', 'orders'], { input: `${lines.join('\n')}\n` });
    written.push(...lines);
    await cluster.node(id).process.kill();
    const read = await cliOf(cluster, other).text(['consume', 'orders']);
    assert.deepEqual(read.trimEnd().split('\n').sort(), [...written].sort());
    await cluster.start([id]);
    await waitForIsr(cluster, other, 'orders');
  }
});

const REPLICATION_METRICS =
  /_(under_replicated_partitions|(under|at)_min_isr_partition_count|leader_partitions|isr_\w+_total|replica_fetcher_max_lag|\w*leader_elections_total|failed_replica_fetches_total|replication_bytes_in_total) /;

/** Sums each replication metric over the given nodes. */
async function sumMetrics(cluster: NodeCluster, ids: readonly number[]): Promise<Record<string, number>> {
  const sums: Record<string, number> = {};
  for (const id of ids)
    for (const [name, value] of Object.entries(await metricsOf(cluster, id, REPLICATION_METRICS)))
      sums[name] = (sums[name] ?? 0) + Number(value);
  return sums;
}

test('metrics report under-replicated partitions, replicated bytes and leader elections', async (t) => {
  const cluster = await prepareCluster(t, ['broker,controller', 'broker,controller', 'broker,controller'], {
    ...REPLICATED,
    'odradek.admin.port': '0',
  });
  await cluster.format();
  await cluster.start();
  const cli = cliOf(cluster, 1);
  await cli.text(['topics', 'create', 'min-isr-2', '--partitions', '6']);
  await cli.text(['topics', 'create', 'min-isr-3', '--partitions', '3', '--config', 'min.insync.replicas=3']);
  const lines = Array.from({ length: 500 }, (_, i) => `${i} ${'x'.repeat(i)}`);
  await cli.text(['produce', 'min-isr-2'], { input: `${lines.join('\n')}\n` });

  const healthy = await retryUntilPasses(async () => {
    const metrics = await sumMetrics(cluster, [1, 2, 3]);
    assert.equal(metrics.leader_partitions, 9);
    assert.equal(metrics.replica_fetcher_max_lag, 0);
    return metrics;
  });
  assert.equal(healthy.under_replicated_partitions, 0);
  assert.equal(healthy.under_min_isr_partition_count, 0);
  assert.equal(healthy.at_min_isr_partition_count, 3);
  assert.equal(healthy.leader_elections_total, 0);
  const bytes = lines.join('').length;
  const { replication_bytes_in_total: copied = 0 } = healthy;
  assert.ok(copied > 2 * bytes && copied < 3 * bytes, `${copied} bytes were replicated to two followers`);

  await cluster.node(3).process.kill();
  const underReplicated = await eventually(
    'all partitions are under-replicated',
    async () => {
      const metrics = await sumMetrics(cluster, [1, 2]);
      const { under_replicated_partitions: partitions, leader_elections_total: elections } = metrics;
      // Node 3 led three of the nine partitions, and each of the two remaining nodes counts those elections.
      return partitions === 9 && elections === 2 * 3 ? metrics : null;
    },
    CLUSTER_WAIT,
  );
  assert.equal(underReplicated.under_min_isr_partition_count, 3);
  assert.equal(underReplicated.at_min_isr_partition_count, 6);
  assert.equal(underReplicated.unclean_leader_elections_total, 0);
  assert.ok((underReplicated.failed_replica_fetches_total ?? 0) > 0);

  await cluster.start([3]);
  await waitForIsr(cluster, 1, 'min-isr-2');
  await waitForIsr(cluster, 1, 'min-isr-3');
  await retryUntilPasses(async () => {
    const recovered = await sumMetrics(cluster, [1, 2]);
    assert.equal(recovered.under_replicated_partitions, 0);
    assert.equal(recovered.isr_expands_total, 9);
  });
});
