/** Compares three-node replication with Apache Kafka, and a follower's CPU time with a bare program. */
import { performance } from 'node:perf_hooks';
import { Consumer } from '../../src/client/consumer.ts';
import { Producer } from '../../src/client/producer.ts';
import { type BenchCluster, withClusters } from '../cluster-pair.ts';
import {
  cpuSeconds,
  loadBeside,
  measureLoad,
  median,
  type Row,
  startBare,
  touchMemory,
  withDirectory,
} from '../harness.ts';
import { batchOfSize, produceFrame } from '../requests.ts';
import { failoverRows } from './failover.ts';

const ALL = -1;
const TURNS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
const PARTITIONS = 6;
const MEGABYTE = 1024 * 1024;
/** Each byte is written to three replicas; the fourth share is a margin. */
const TOUCHED_PER_BYTE = 4;
/** Unmeasured rounds that let the JIT compilers of both systems warm up. */
const WARM_UP_TURNS = 3;
/** Large batches need more bytes per round for the round to last long enough. */
const SHAPES = [
  { recordBytes: 1024, batchBytes: 16_384, turnBytes: 64 * MEGABYTE },
  { recordBytes: 100, batchBytes: 16_384, turnBytes: 64 * MEGABYTE },
  { recordBytes: 1024, batchBytes: 1_024_000, turnBytes: 256 * MEGABYTE },
] as const;

/** The Produce requests for the partitions led by one broker. */
interface Stream {
  readonly port: number;
  readonly frames: readonly Buffer[];
}

/** Reports replication CPU time, end-to-end latency, follower CPU time and failover time. */
export async function replicationRows(): Promise<Row[]> {
  return await withClusters(async (own, other) => {
    const rows: Row[] = [];
    for (const shape of SHAPES) rows.push(await costRow([own, other], shape));
    rows.push(await latencyRow([own, other]));
    rows.push(await followerRow(own));
    rows.push(...(await failoverRows([own, other])));
    return rows;
  });
}

async function costRow(
  clusters: readonly [BenchCluster, BenchCluster],
  { recordBytes, batchBytes, turnBytes }: (typeof SHAPES)[number],
): Promise<Row> {
  const topic = `records-${recordBytes}-${batchBytes}`;
  const { batch } = batchOfSize(batchBytes, recordBytes);
  const sides = await Promise.all(
    clusters.map(async (cluster) => {
      await cluster.createTopic({ name: topic, numPartitions: PARTITIONS });
      return { cluster, streams: await streamsOf(cluster, topic, batch), turns: [] as Figures[] };
    }),
  );
  for (const { cluster, streams } of sides)
    await take(cluster, streams, WARM_UP_TURNS * turnBytes, batchBytes);
  for (let turn = 0; turn < TURNS; turn++)
    for (const { cluster, streams, turns } of turn % 2 === 0 ? sides : sides.toReversed())
      turns.push(await take(cluster, streams, turnBytes, batchBytes));
  const [own, other] = sides.map(({ turns }) => middle(turns)) as [Figures, Figures];
  const text = ({ cost, rate }: Figures): string => `${cost.toFixed(2)} cpu-s/GB (${rate.toFixed(2)} GB/s)`;
  return {
    what: `acks=all, records of ${recordBytes} bytes in batches of ${batchBytes >> 10} KB, all nodes`,
    measured: text(own),
    beside: `Apache Kafka ${text(other)}`,
    ratio: `${(own.cost / other.cost).toFixed(2)}×`,
  };
}

interface Figures {
  /** CPU seconds per GB. */
  readonly cost: number;
  /** GB per second. */
  readonly rate: number;
}

function middle(turns: readonly Figures[]): Figures {
  return { cost: median(turns.map(({ cost }) => cost)), rate: median(turns.map(({ rate }) => rate)) };
}

async function streamsOf(cluster: BenchCluster, topic: string, batch: Buffer): Promise<Stream[]> {
  return [...(await cluster.leaders(topic))]
    .filter(([, partitions]) => partitions.length > 0)
    .map(([node, partitions]) => ({
      port: node.place.port ?? 0,
      frames: partitions.map((partition) => produceFrame(topic, partition, batch, ALL)),
    }));
}

/** Produces `bytes` across all streams, using one connection per partition. */
async function take(
  cluster: BenchCluster,
  streams: readonly Stream[],
  bytes: number,
  batchBytes: number,
): Promise<Figures> {
  const answers = Math.ceil(bytes / batchBytes / PARTITIONS);
  touchMemory(TOUCHED_PER_BYTE * bytes);
  const startMs = performance.now();
  const before = cluster.cpuSeconds;
  const reports = await Promise.all(
    streams.map(async ({ port, frames }) => {
      const connections = frames.length;
      const load = { frames, connections, depth: 5, seconds: 300, answers: answers * connections };
      return await loadBeside(port, load);
    }),
  );
  const taken = reports.reduce((sum, report) => sum + report.answers, 0);
  if (taken !== answers * PARTITIONS)
    throw new Error(`${cluster.name} acknowledged only ${taken} of ${answers * PARTITIONS} batches`);
  const gigabytes = (taken * batchBytes) / 1e9;
  return {
    cost: (cluster.cpuSeconds - before) / gigabytes,
    rate: gigabytes / ((performance.now() - startMs) / 1000),
  };
}

const PACE_PER_MS = 1;
const PACED_MS = 5_000;

/** Measures end-to-end latency, from `send` until a consumer receives the record. */
async function latencyRow(clusters: readonly [BenchCluster, BenchCluster]): Promise<Row> {
  const figures: number[][] = [[], []];
  for (const cluster of clusters) {
    await cluster.createTopic({ name: 'paced', numPartitions: 1 });
    await latencies(cluster);
  }
  for (let turn = 0; turn < TURNS; turn++)
    for (const [i, cluster] of clusters.entries()) figures[i]?.push(await latencies(cluster));
  const [own, other] = figures.map((turns) => median(turns)) as [number, number];
  return {
    what: 'acks=all, 1,000 records of 1 KB a second, from send to the consumer, p99',
    measured: `${own.toFixed(2)} ms`,
    beside: `Apache Kafka ${other.toFixed(2)} ms`,
    ratio: `${(own / other).toFixed(2)}×`,
  };
}

/** Returns the 99th percentile of end-to-end latency, in ms. */
async function latencies({ ports, bootstrap }: BenchCluster): Promise<number> {
  const producer = new Producer(ports, { bootstrap, lingerMs: 0 });
  const consumer = new Consumer(ports, { bootstrap });
  const found: number[] = [];
  try {
    consumer.assign([{ topic: 'paced', partition: 0, offset: 'latest' }]);
    const total = PACE_PER_MS * PACED_MS;
    const first = producer.send({ topic: 'paced', value: Buffer.from('0'.padEnd(1024)) });
    const reading = (async () => {
      while (found.length < total)
        for (const { records } of await consumer.fetch(1000))
          for (const { value } of records) {
            const sentMs = Number(value?.toString('latin1', 0, 24));
            if (sentMs > 0) found.push(performance.now() - sentMs);
          }
    })();
    await first;
    // Give the consumer time to resolve its starting offset.
    await new Promise((done) => setTimeout(done, 500));
    const sent: Promise<unknown>[] = [];
    const startMs = performance.now();
    while (sent.length < total) {
      const due = Math.min(total, Math.floor((performance.now() - startMs) * PACE_PER_MS));
      while (sent.length < due)
        sent.push(
          producer.send({ topic: 'paced', value: Buffer.from(String(performance.now()).padEnd(1024)) }),
        );
      await new Promise((done) => setTimeout(done, 1));
    }
    await Promise.all([...sent, reading]);
    return found.sort((a, b) => a - b)[Math.floor(found.length * 0.99)] ?? Number.NaN;
  } finally {
    producer.close();
    consumer.close();
  }
}

const FOLLOWED_BATCH_BYTES = 1_024_000;
const FOLLOWED_TURN_BYTES = 256 * MEGABYTE;

/** Compares a node that only follows with a bare program that ingests the same bytes. */
async function followerRow(cluster: BenchCluster): Promise<Row> {
  const [leader, follower] = cluster.nodes;
  if (leader === undefined || follower === undefined) throw new Error('expected a cluster of three nodes');
  const partitions = Array.from({ length: 4 }, (_, partitionIndex) => partitionIndex);
  const brokerIds = [leader.id, follower.id];
  const assignments = partitions.map((partitionIndex) => ({ partitionIndex, brokerIds }));
  await cluster.createTopic({ name: 'followed', assignments });
  const { batch } = batchOfSize(FOLLOWED_BATCH_BYTES, 1024);
  const frames = partitions.map((partition) => produceFrame('followed', partition, batch, ALL));
  const answers = Math.ceil(FOLLOWED_TURN_BYTES / FOLLOWED_BATCH_BYTES / frames.length) * frames.length;
  const load = { frames, connections: frames.length, depth: 2, seconds: 60, answers };
  const gigabytes = (answers * FOLLOWED_BATCH_BYTES) / 1e9;
  return await withDirectory(async (directory) => {
    const bare = await startBare('ingest', [directory]);
    try {
      const costs: [number[], number[]] = [[], []];
      for (let turn = 0; turn <= TURNS; turn++) {
        touchMemory(TOUCHED_PER_BYTE * FOLLOWED_TURN_BYTES);
        const before = cpuSeconds(follower.process.pid);
        await loadBeside(leader.place.port ?? 0, load);
        const own = cpuSeconds(follower.process.pid) - before;
        touchMemory(TOUCHED_PER_BYTE * FOLLOWED_TURN_BYTES);
        const other = (await measureLoad(bare, load)).cpuSeconds;
        if (turn === 0) continue;
        costs[0].push(own / gigabytes);
        costs[1].push(other / gigabytes);
      }
      const [own, other] = [median(costs[0]), median(costs[1])];
      return {
        what: 'a follower of four partitions, batches of 1,000 KB',
        measured: `${own.toFixed(2)} cpu-s/GB`,
        beside: `bare receive + CRC-32C + append ${other.toFixed(2)} cpu-s/GB`,
        ratio: `${(own / other).toFixed(2)}×`,
      };
    } finally {
      await bare.stop();
    }
  });
}
