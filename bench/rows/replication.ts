/** Compares three-node replication with Apache Kafka, and a follower's CPU time with a bare program. */
import { performance } from 'node:perf_hooks';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { Producer } from '../../src/client/producer/producer.ts';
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
const PARTITIONS = 6;
const MEGABYTE = 1024 * 1024;
/** Each byte is written to three replicas; the fourth share is a margin. */
const PREFAULT_FACTOR = 4;
/** Unmeasured rounds that let the JIT compilers of both systems warm up. */
const WARM_UP_ROUNDS = 3;
/** Large batches need more bytes per round for the round to last long enough. */
const SHAPES = [
  { recordBytes: 1024, batchBytes: 16_384, roundBytes: 64 * MEGABYTE },
  { recordBytes: 100, batchBytes: 16_384, roundBytes: 64 * MEGABYTE },
  { recordBytes: 1024, batchBytes: 1_024_000, roundBytes: 256 * MEGABYTE },
] as const;

/** The Produce requests for the partitions led by one broker. */
interface Stream {
  readonly port: number;
  readonly frames: readonly Buffer[];
}

/** Reports replication CPU time, end-to-end latency, follower CPU time and failover time. */
export async function replicationRows(): Promise<Row[]> {
  return await withClusters(async (odradek, kafka) => {
    const rows: Row[] = [];
    for (const shape of SHAPES) rows.push(await costRow([odradek, kafka], shape));
    rows.push(await latencyRow([odradek, kafka]));
    rows.push(await followerRow(odradek));
    rows.push(...(await failoverRows([odradek, kafka])));
    return rows;
  });
}

async function costRow(
  clusters: readonly [BenchCluster, BenchCluster],
  { recordBytes, batchBytes, roundBytes }: (typeof SHAPES)[number],
): Promise<Row> {
  const topic = `records-${recordBytes}-${batchBytes}`;
  const { batch } = batchOfSize(batchBytes, recordBytes);
  const sides = await Promise.all(
    clusters.map(async (cluster) => {
      await cluster.createTopic({ name: topic, numPartitions: PARTITIONS });
      return { cluster, streams: await streamsOf(cluster, topic, batch), rounds: [] as RoundResult[] };
    }),
  );
  for (const { cluster, streams } of sides)
    await produceBytes(cluster, streams, WARM_UP_ROUNDS * roundBytes, batchBytes);
  for (let round = 0; round < ROUNDS; round++)
    for (const { cluster, streams, rounds } of round % 2 === 0 ? sides : sides.toReversed())
      rounds.push(await produceBytes(cluster, streams, roundBytes, batchBytes));
  const [odradek, kafka] = sides.map(({ rounds }) => medians(rounds)) as [RoundResult, RoundResult];
  const text = ({ cost, rate }: RoundResult): string =>
    `${cost.toFixed(2)} cpu-s/GB (${rate.toFixed(2)} GB/s)`;
  return {
    label: `acks=all, records of ${recordBytes} bytes in batches of ${batchBytes >> 10} KB, all nodes`,
    measured: text(odradek),
    reference: `Apache Kafka ${text(kafka)}`,
    ratio: `${(odradek.cost / kafka.cost).toFixed(2)}×`,
  };
}

interface RoundResult {
  /** CPU seconds per GB. */
  readonly cost: number;
  /** GB per second. */
  readonly rate: number;
}

function medians(rounds: readonly RoundResult[]): RoundResult {
  return { cost: median(rounds.map(({ cost }) => cost)), rate: median(rounds.map(({ rate }) => rate)) };
}

async function streamsOf(cluster: BenchCluster, topic: string, batch: Buffer): Promise<Stream[]> {
  return [...(await cluster.leaders(topic))]
    .filter(([, partitions]) => partitions.length > 0)
    .map(([node, partitions]) => ({
      port: node.spec.port ?? 0,
      frames: partitions.map((partition) => produceFrame(topic, partition, batch, ACKS_ALL)),
    }));
}

/** Produces `bytes` across all streams, using one connection per partition. */
async function produceBytes(
  cluster: BenchCluster,
  streams: readonly Stream[],
  bytes: number,
  batchBytes: number,
): Promise<RoundResult> {
  const responsesPerPartition = Math.ceil(bytes / batchBytes / PARTITIONS);
  prefaultMemory(PREFAULT_FACTOR * bytes);
  const startMs = performance.now();
  const before = cluster.cpuSeconds;
  const reports = await Promise.all(
    streams.map(async ({ port, frames }) => {
      const connections = frames.length;
      const load = {
        frames,
        connections,
        depth: 5,
        seconds: 300,
        responses: responsesPerPartition * connections,
      };
      return await runLoad(port, load);
    }),
  );
  const acknowledged = reports.reduce((sum, report) => sum + report.responses, 0);
  if (acknowledged !== responsesPerPartition * PARTITIONS)
    throw new Error(
      `${cluster.name} acknowledged only ${acknowledged} of ${responsesPerPartition * PARTITIONS} batches`,
    );
  const gigabytes = (acknowledged * batchBytes) / 1e9;
  return {
    cost: (cluster.cpuSeconds - before) / gigabytes,
    rate: gigabytes / ((performance.now() - startMs) / 1000),
  };
}

const RECORDS_PER_MS = 1;
const LATENCY_ROUND_MS = 5_000;

/** Measures end-to-end latency, from `send` until a consumer receives the record. */
async function latencyRow(clusters: readonly [BenchCluster, BenchCluster]): Promise<Row> {
  const samples: number[][] = [[], []];
  for (const cluster of clusters) {
    await cluster.createTopic({ name: 'paced', numPartitions: 1 });
    // Warm-up.
    await measureP99Ms(cluster);
  }
  for (let round = 0; round < ROUNDS; round++)
    for (const [i, cluster] of clusters.entries()) samples[i]?.push(await measureP99Ms(cluster));
  const [odradek, kafka] = samples.map((rounds) => median(rounds)) as [number, number];
  return {
    label: 'acks=all, 1,000 records/s of 1 KB, end-to-end p99',
    measured: `${odradek.toFixed(2)} ms`,
    reference: `Apache Kafka ${kafka.toFixed(2)} ms`,
    ratio: `${(odradek / kafka).toFixed(2)}×`,
  };
}

/** Returns the 99th percentile of end-to-end latency, in ms. */
async function measureP99Ms({ ports, bootstrap }: BenchCluster): Promise<number> {
  const producer = new Producer(ports, { bootstrap, lingerMs: 0 });
  const consumer = new Consumer(ports, { bootstrap });
  const latenciesMs: number[] = [];
  try {
    consumer.assign([{ topic: 'paced', partition: 0, offset: 'latest' }]);
    const total = RECORDS_PER_MS * LATENCY_ROUND_MS;
    // This record only establishes the connection. Its send time of 0 excludes it from the samples.
    const first = producer.send({ topic: 'paced', value: Buffer.from('0'.padEnd(1024)) });
    const reading = (async () => {
      while (latenciesMs.length < total)
        for (const { records } of await consumer.fetch(1000))
          for (const { value } of records) {
            const sentMs = Number(value?.toString('latin1', 0, 24));
            if (sentMs > 0) latenciesMs.push(performance.now() - sentMs);
          }
    })();
    await first;
    // Give the consumer time to resolve its starting offset.
    await new Promise((done) => setTimeout(done, 500));
    const sent: Promise<unknown>[] = [];
    const startMs = performance.now();
    while (sent.length < total) {
      const due = Math.min(total, Math.floor((performance.now() - startMs) * RECORDS_PER_MS));
      while (sent.length < due)
        sent.push(
          producer.send({ topic: 'paced', value: Buffer.from(String(performance.now()).padEnd(1024)) }),
        );
      await new Promise((done) => setTimeout(done, 1));
    }
    await Promise.all([...sent, reading]);
    return latenciesMs.sort((a, b) => a - b)[Math.floor(latenciesMs.length * 0.99)] ?? Number.NaN;
  } finally {
    producer.close();
    consumer.close();
  }
}

const FOLLOWER_BATCH_BYTES = 1_024_000;
const FOLLOWER_ROUND_BYTES = 256 * MEGABYTE;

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
      for (let round = 0; round <= ROUNDS; round++) {
        prefaultMemory(PREFAULT_FACTOR * FOLLOWER_ROUND_BYTES);
        const before = cpuSeconds(follower.process.pid);
        await runLoad(leader.spec.port ?? 0, load);
        const odradek = cpuSeconds(follower.process.pid) - before;
        prefaultMemory(PREFAULT_FACTOR * FOLLOWER_ROUND_BYTES);
        const reference = (await measureLoad(bare, load)).cpuSeconds;
        // The first round is a warm-up.
        if (round === 0) continue;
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
