/**
 * Measures how much work the network and I/O threads take off the main thread, and what that costs in total.
 * Two brokers, one with threads and one without, run the same load in alternating rounds.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { PortableCompute } from '../../src/io/node/portable/compute.ts';
import { buildCompressedBatch } from '../../src/records/builder.ts';
import { Codec } from '../../test/harness/data/codecs.ts';
import { certificateFor, testCa } from '../../test/harness/security/tls.ts';
import { runFrameLoad } from '../frame-load.ts';
import {
  cpuSeconds,
  freePort,
  logBytes,
  median,
  prefaultMemory,
  type Row,
  type Server,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { batchOfSize, fetchFrame, produceFrame } from '../requests.ts';
import { createTopic, deleteTopic } from '../topics.ts';
import { generateLogLines } from './codec.ts';

export const THREAD_OPTIONS = {
  '--batch-kb=1000': /^--batch-kb=[1-9]\d{0,2}0?$/,
  '--only=plain|zstd|tls': /^--only=(plain|zstd|tls)$/,
};

const VARIANTS = ['plain', 'zstd', 'tls'] as const;
type Variant = (typeof VARIANTS)[number];

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
/** The default on four cores. */
const THREADS = 2;
const BATCH_KB = 1000;
const RECORD_BYTES = 1024;
/** Each connection has its own partition. */
const CONNECTIONS = 4;
const PRODUCE_DEPTH = 2;
/** Bytes produced per round. A zstd batch takes several times as long to validate. */
const ROUND_BYTES: Readonly<Record<Variant, number>> = { plain: 256e6, zstd: 64e6, tls: 256e6 };
const MAX_ROUND_REQUESTS = 20_000;
/** The number of times that a round fetches its data. */
const FETCH_PASSES: Readonly<Record<Variant, number>> = { plain: 10, zstd: 40, tls: 2 };
/**
 * The rounds send too few requests to warm up the JIT. Small batches do that cheaply, and the larger size is
 * the smallest that takes the same paths as the measured batches.
 */
const WARM_UP_BATCH_BYTES = [8 * 1024, 600 * 1024];
const MAX_MAIN_THREAD_RATIO = 0.25;
const MAX_TOTAL_RATIO = 1.15;

interface Side {
  readonly server: Server;
  readonly tlsPort: number;
  readonly directory: string;
}

interface Batch {
  readonly batch: Buffer;
  readonly records: number;
}

/** CPU seconds per GB on the wire. */
interface Cost {
  readonly main: number;
  readonly total: number;
}

interface RoundCosts {
  readonly produce: Cost;
  readonly fetch: Cost;
}

/** Returns two rows, for the main thread and for all threads, per variant and direction. */
export async function threadRows(_baseline?: string, flags: readonly string[] = []): Promise<Row[]> {
  const option = (name: string) => flags.find((flag) => flag.startsWith(`--${name}=`))?.split('=')[1];
  const batchKb = Number(option('batch-kb') ?? BATCH_KB);
  const variants = VARIANTS.filter((variant) => variant === (option('only') ?? variant));
  return await withSide(THREADS, (threaded) =>
    withSide(0, async (unthreaded) => {
      const rows: Row[] = [];
      for (const variant of variants) rows.push(...(await compare(threaded, unthreaded, variant, batchKb)));
      return rows;
    }),
  );
}

async function withSide<T>(threads: number, use: (side: Side) => Promise<T>): Promise<T> {
  return await withDirectory(async (root) => {
    const { key, certificate } = certificateFor('node');
    writeFileSync(join(root, 'node.pem'), key + certificate);
    const tlsPort = await freePort();
    const settings = Object.entries({
      listeners: `PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:${tlsPort}`,
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': join(root, 'node.pem'),
      'num.network.threads': threads,
      'num.io.threads': threads,
      // Each round then reuses the page cache of the previous one, and little is written back.
      'log.segment.delete.delay.ms': 0,
      'log.initial.task.delay.ms': 0,
    }).flatMap(([name, value]) => ['--set', `${name}=${value}`]);
    const directory = join(root, 'data');
    const server = await startBroker(directory, settings);
    try {
      return await use({ server, tlsPort, directory });
    } finally {
      await server.stop();
    }
  });
}

async function compare(threaded: Side, unthreaded: Side, variant: Variant, batchKb: number): Promise<Row[]> {
  const batch = await batchFor(variant, batchKb * 1024);
  prefaultMemory(3 * ROUND_BYTES[variant]);
  const warmUps = await Promise.all(WARM_UP_BATCH_BYTES.map((sizeBytes) => batchFor(variant, sizeBytes)));
  for (const warmUp of [...warmUps, batch])
    for (const side of [threaded, unthreaded]) await runRound(side, variant, warmUp);
  const withThreads: RoundCosts[] = [];
  const without: RoundCosts[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    for (const side of round % 2 === 0 ? [threaded, unthreaded] : [unthreaded, threaded])
      (side === threaded ? withThreads : without).push(await runRound(side, variant, batch));
  }
  return (['produce', 'fetch'] as const).flatMap((direction) =>
    costRows(
      `${direction} ${batchKb} KB batches, ${variant === 'tls' ? 'TLS' : variant}`,
      withThreads.map((costs) => costs[direction]),
      without.map((costs) => costs[direction]),
      batchKb === BATCH_KB,
    ),
  );
}

function costRows(label: string, withThreads: Cost[], without: Cost[], hasTargets: boolean): Row[] {
  const row = (kind: keyof Cost, title: string, note: string, maxRatio: number): Row => {
    const medianOf = (costs: Cost[]): string => median(costs.map((cost) => cost[kind])).toFixed(3);
    const ratios = withThreads.map((cost, i) => cost[kind] / (without[i] as Cost)[kind]);
    const spread = `${Math.min(...ratios).toFixed(2)}–${Math.max(...ratios).toFixed(2)}`;
    const isMissed = hasTargets && median(ratios) > maxRatio;
    return {
      label: `${label}: ${title}`,
      measured: `${medianOf(withThreads)} cpu-s/GB (${note})`,
      reference: `without threads ${medianOf(without)} cpu-s/GB`,
      ratio: `${median(ratios).toFixed(2)}× (${spread})${isMissed ? ' MISSED' : ''}`,
    };
  };
  const share = median(withThreads.map(({ main, total }) => main / total));
  // Assumes enough cores for the other threads, and that nothing else limits the throughput.
  const ceiling = 1 / median(withThreads.map(({ main }) => main));
  return [
    row('main', 'main thread', `saturated at an estimated ${ceiling.toFixed(1)} GB/s`, MAX_MAIN_THREAD_RATIO),
    row('total', 'all threads', `${(100 * share).toFixed(0)} % on the main thread`, MAX_TOTAL_RATIO),
  ];
}

let topicCount = 0;

/** Produces copies of the batch to a new topic, and fetches them one at a time. */
async function runRound(side: Side, variant: Variant, content: Batch): Promise<RoundCosts> {
  const { server, tlsPort, directory } = side;
  const { batch, records } = content;
  const topic = `round-${topicCount++}`;
  const topicId = await createTopic(server, topic, CONNECTIONS);
  const target =
    variant === 'tls' ? { port: tlsPort, ca: testCa.certificate } : { port: server.port, ca: null };
  const partitions = Array.from({ length: CONNECTIONS }, (_, partition) => partition);
  const count = Math.ceil(Math.min(ROUND_BYTES[variant] / batch.length, MAX_ROUND_REQUESTS) / CONNECTIONS);
  const totalBytes = CONNECTIONS * count * batch.length;
  const produces = partitions.map((partition) => [produceFrame(topic, partition, batch)]);
  const produce = await measure(server.pid, totalBytes, async () => {
    await runFrameLoad({ ...target, frames: produces, requestsPerConnection: count, depth: PRODUCE_DEPTH });
    return partitions.reduce((sum, partition) => sum + logBytes(directory, `${topic}-${partition}`), 0);
  });
  const fetches = partitions.map((partition) =>
    Array.from({ length: count }, (_, i) =>
      fetchFrame({ topicId, partition, offset: i * records, maxBytes: batch.length }),
    ),
  );
  const passes = Math.min(FETCH_PASSES[variant], Math.ceil(MAX_ROUND_REQUESTS / CONNECTIONS / count));
  const fetch = await measure(server.pid, passes * totalBytes, () =>
    runFrameLoad({ ...target, frames: fetches, requestsPerConnection: passes * count, depth: 1 }),
  );
  await deleteTopic(server, topic, directory);
  return { produce, fetch };
}

/** @param run returns the number of bytes that it transferred, which must be at least `bytes` */
async function measure(pid: number, bytes: number, run: () => Promise<number>): Promise<Cost> {
  const mainSeconds = (): number =>
    Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e9;
  const before = { main: mainSeconds(), total: cpuSeconds(pid) };
  const transferred = await run();
  if (transferred < bytes) throw new Error(`only ${transferred} of ${bytes} bytes were transferred`);
  const gigabytes = bytes / 1e9;
  return {
    main: (mainSeconds() - before.main) / gigabytes,
    total: (cpuSeconds(pid) - before.total) / gigabytes,
  };
}

/** Returns a batch whose size on the wire is `sizeBytes`, or a little less if it is compressed. */
async function batchFor(variant: Variant, sizeBytes: number): Promise<Batch> {
  if (variant !== 'zstd') return batchOfSize(sizeBytes, RECORD_BYTES);
  const sample = await zstdBatch(Math.ceil(sizeBytes / RECORD_BYTES));
  return await zstdBatch(Math.ceil((0.98 * sample.records * sizeBytes) / sample.batch.length));
}

function zstdBatch(count: number): Promise<Batch> {
  const text = generateLogLines(count * RECORD_BYTES);
  const timestampMs = Date.now();
  const records = Array.from({ length: count }, (_, i) => ({
    key: null,
    value: text.subarray(i * RECORD_BYTES, (i + 1) * RECORD_BYTES),
    timestampMs,
  }));
  return new Promise((resolve, reject) =>
    buildCompressedBatch(
      { records },
      { codec: Codec.ZSTD, level: null },
      new PortableCompute(),
      (error, batch) =>
        batch === null ? reject(error ?? new Error('no output')) : resolve({ batch, records: count }),
    ),
  );
}
