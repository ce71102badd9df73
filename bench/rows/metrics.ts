/** Measures a scrape of one node with 30,000 partitions, all of which a group has committed. */
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { apiVersionsRequest, RawConnection } from '../../test/harness/clients/raw-connection.ts';
import type { ClusterNode } from '../../test/harness/cluster/cluster-node.ts';
import { ODRADEK_NODE } from '../../test/harness/cluster/node-program.ts';
import { fetchMetrics } from '../../test/harness/metrics-page.ts';
import { eventually, sleep } from '../../test/harness/wait.ts';
import { type BenchCluster, withCluster } from '../cluster-pair.ts';
import { median, type Row } from '../harness.ts';
import { profiled } from '../profiling.ts';

const TOPICS = 30;
const PARTITIONS_PER_TOPIC = 1000;
const WARM_UP_ROUNDS = 3;
const ROUNDS = 7;
const SCRAPE_INTERVAL_MS = 15_000;
const PING_INTERVAL_MS = 1;
const TIMEOUT_MS = 60_000;

export async function metricsRows(): Promise<Row[]> {
  const options = { nodes: 1, settings: { 'odradek.admin.port': '0' } };
  return await withCluster(profiled(ODRADEK_NODE), measure, options);
}

async function measure(cluster: BenchCluster): Promise<Row[]> {
  const { process: node } = cluster.nodes[0] as ClusterNode;
  await createPartitions(cluster);
  const isComplete = async (): Promise<boolean> =>
    !/^odradek_consumer_group_unknown_lag_partitions.* [1-9]/m.test(await fetchMetrics(node));
  await eventually('all partitions have a leader', isComplete, { timeoutMs: TIMEOUT_MS, intervalMs: 1000 });
  const connection = await RawConnection.open(node.port);
  const rounds = [];
  for (let round = 0; round < WARM_UP_ROUNDS + ROUNDS; round++) {
    const [startMs, startCpuSeconds] = [performance.now(), cluster.cpuSeconds];
    const { length } = await fetchMetrics(node);
    const durationMs = performance.now() - startMs;
    const cpuMs = 1000 * (cluster.cpuSeconds - startCpuSeconds);
    const scrapedMs = await longestRoundTripMs(connection, fetchMetrics(node));
    const aloneMs = await longestRoundTripMs(connection, sleep(durationMs));
    rounds.push({ length, durationMs, cpuMs, scrapedMs, aloneMs });
  }
  connection.close();
  const measured = rounds.slice(WARM_UP_ROUNDS);
  const of = (field: keyof (typeof measured)[number]): number =>
    median(measured.map((round) => round[field]));
  return [
    {
      label: `CPU time of a scrape of 30,000 partitions (${(of('length') / 1e6).toFixed(0)} MB)`,
      measured: `${of('cpuMs').toFixed(0)} ms`,
      reference: 'scrape interval 15 s',
      ratio: `${((100 * of('cpuMs')) / SCRAPE_INTERVAL_MS).toFixed(1)}% of a core`,
    },
    {
      label: `Slowest request during a scrape, which takes ${of('durationMs').toFixed(0)} ms`,
      measured: `${of('scrapedMs').toFixed(1)} ms`,
      reference: `without a scrape ${of('aloneMs').toFixed(1)} ms`,
      ratio: `${(of('scrapedMs') / of('aloneMs')).toFixed(1)}×`,
    },
  ];
}

async function createPartitions(cluster: BenchCluster): Promise<void> {
  const groups = new GroupAdmin(cluster.ports, { bootstrap: cluster.bootstrap });
  for (let i = 0; i < TOPICS; i++) {
    const topic = `topic-${i}`;
    await cluster.createTopic({ name: topic, numPartitions: PARTITIONS_PER_TOPIC });
    const offsets = Array.from({ length: PARTITIONS_PER_TOPIC }, (_, partition) => ({
      topic,
      partition,
      offset: 0,
    }));
    const failed = (await groups.commitOffsets('readers', offsets)).find(({ error }) => error !== null);
    if (failed !== undefined) throw failed.error;
  }
  groups.close();
}

/** Sends ApiVersions requests until `work` completes, and returns the longest time to a response. */
async function longestRoundTripMs(connection: RawConnection, work: Promise<unknown>): Promise<number> {
  const done = work.then(() => true);
  let longestMs = 0;
  do {
    const startMs = performance.now();
    connection.writeFrame(apiVersionsRequest(1));
    await connection.readFrame(TIMEOUT_MS);
    longestMs = Math.max(longestMs, performance.now() - startMs);
  } while (!(await Promise.race([done, sleep(PING_INTERVAL_MS)])));
  return longestMs;
}
