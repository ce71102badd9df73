/** Compares a follower's CPU time with a bare program, and failover time with Apache Kafka. */
import { type BenchCluster, withClusters } from '../cluster-pair.ts';
import {
  cpuSeconds,
  runLoad,
  measureLoad,
  median,
  type Row,
  startBare,
  prefaultMemory,
  withDirectory,
} from '../harness.ts';
import { batchOfSize, produceFrame } from '../requests.ts';
import { failoverRows } from './failover.ts';

const ACKS_ALL = -1;
const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
const MEGABYTE = 1024 * 1024;
/** Each byte is written to two replicas; the rest is a margin. */
const PREFAULT_FACTOR = 4;
const FOLLOWER_BATCH_BYTES = 1_024_000;
const FOLLOWER_ROUND_BYTES = 256 * MEGABYTE;
/** Unmeasured rounds that let V8 optimize the replication path. */
const WARM_UP_ROUNDS = 4;

/** The `workloads` benchmark compares the CPU time and latency of replication with Apache Kafka. */
export async function replicationRows(): Promise<Row[]> {
  return await withClusters(async (odradek, kafka) => [
    await followerRow(odradek),
    ...(await failoverRows([odradek, kafka])),
  ]);
}

/** Compares a node that only follows with a bare program that ingests the same bytes. */
async function followerRow(cluster: BenchCluster): Promise<Row> {
  const [leader, follower] = cluster.nodes;
  if (leader === undefined || follower === undefined) throw new Error('expected a cluster of three nodes');
  const partitions = Array.from({ length: 4 }, (_, partitionIndex) => partitionIndex);
  const brokerIds = [leader.id, follower.id];
  const assignments = partitions.map((partitionIndex) => ({ partitionIndex, brokerIds }));
  await cluster.createTopic({ name: 'followed', assignments });
  const { batch } = batchOfSize(FOLLOWER_BATCH_BYTES, 1024);
  const frames = partitions.map((partition) => produceFrame('followed', partition, batch, ACKS_ALL));
  const responses = Math.ceil(FOLLOWER_ROUND_BYTES / FOLLOWER_BATCH_BYTES / frames.length) * frames.length;
  const load = { frames, connections: frames.length, depth: 2, seconds: 60, responses };
  const gigabytes = (responses * FOLLOWER_BATCH_BYTES) / 1e9;
  return await withDirectory(async (directory) => {
    const bare = await startBare('ingest', [directory]);
    try {
      const costs: [number[], number[]] = [[], []];
      for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
        prefaultMemory(PREFAULT_FACTOR * FOLLOWER_ROUND_BYTES);
        const before = cpuSeconds(follower.process.pid);
        await runLoad(leader.spec.port ?? 0, load);
        const odradek = cpuSeconds(follower.process.pid) - before;
        prefaultMemory(PREFAULT_FACTOR * FOLLOWER_ROUND_BYTES);
        const reference = (await measureLoad(bare, load)).cpuSeconds;
        if (round < 0) continue;
        costs[0].push(odradek / gigabytes);
        costs[1].push(reference / gigabytes);
      }
      const [odradek, reference] = [median(costs[0]), median(costs[1])];
      return {
        label: 'follower replicating four partitions, batches of 1,000 KB',
        measured: `${odradek.toFixed(2)} cpu-s/GB`,
        reference: `bare receive + CRC-32C + append ${reference.toFixed(2)} cpu-s/GB`,
        ratio: `${(odradek / reference).toFixed(2)}×`,
      };
    } finally {
      await bare.stop();
    }
  });
}
