/**
 * Measures CPU time per byte produced with acks=1, compared with a baseline commit or with a bare server that
 * computes the CRC-32C and appends to the page cache.
 */
import {
  runLoad,
  logBytes,
  type Row,
  type Server,
  startBare,
  startBroker,
  startBaseline,
  prefaultMemory,
  withDirectory,
} from '../harness.ts';
import { compare } from '../comparison.ts';
import { batchOfSize, produceFrame } from '../requests.ts';
import { createTopic } from '../topics.ts';

const SHAPES = [
  { kilobytes: 16, connections: 8, depth: 4 },
  { kilobytes: 64, connections: 8, depth: 2 },
  { kilobytes: 1000, connections: 1, depth: 1 },
  { kilobytes: 1000, connections: 4, depth: 2 },
] as const;
const RECORD_BYTES = 1024;
const WARM_UP_BATCH_BYTES = 4096;
/** Bytes written per side and round. Limited because they become dirty pages. */
const ROUND_BYTES = 128 * 1024 * 1024;
/** Covers the default number of rounds on both sides, with a margin. */
const PREFAULT_BYTES = 14 * ROUND_BYTES;
/** Maximum ratio of the broker's CPU time to the bare server's. Applies only to the 1000 KB batches. */
const MAX_CPU_RATIO = 1.2;

/**
 * Returns one row per combination of batch size and producer count. Each producer has its own partition.
 * @param baseline checkout to compare against instead of the bare server
 */
export async function ingestRows(baseline?: string): Promise<Row[]> {
  const rows: Row[] = [];
  for (const shape of SHAPES)
    rows.push(await withDirectory(async (directory) => await row(directory, shape, baseline)));
  return rows;
}

/**
 * Creates the topics and warms up the JIT, which needs more requests than the measured rounds send. The
 * segment size prevents rolls, whose fsync would disturb the measurement.
 */
async function prepare(broker: Server, partitions: number): Promise<void> {
  await createTopic(broker, 'taken', partitions, { 'segment.bytes': '2147483647' });
  const { batch } = batchOfSize(WARM_UP_BATCH_BYTES, RECORD_BYTES);
  await createTopic(broker, 'warm-up', 1);
  const frames = [produceFrame('warm-up', 0, batch)];
  await runLoad(broker.port, { frames, connections: 4, depth: 4, seconds: 2 });
}

async function row(directory: string, shape: (typeof SHAPES)[number], baseline?: string): Promise<Row> {
  const { kilobytes, connections, depth } = shape;
  const batchBytes = kilobytes * 1024;
  const broker = await startBroker(directory);
  const other = await (baseline === undefined ? startBare('ingest', [directory]) : startBaseline(baseline));
  try {
    prefaultMemory(PREFAULT_BYTES, directory);
    await prepare(broker, connections);
    if (baseline !== undefined) await prepare(other, connections);
    const { batch } = batchOfSize(batchBytes, RECORD_BYTES);
    const frames = Array.from({ length: connections }, (_, partition) =>
      produceFrame('taken', partition, batch),
    );
    const responses = Math.ceil(ROUND_BYTES / batchBytes / connections) * connections;
    // Both sides receive the same frames the same number of times.
    const load = { frames, connections, depth, seconds: 20, responses };
    let acknowledged = 0;
    const units = (report: { responses: number }): number => {
      if (report.responses !== responses)
        throw new Error(`only ${report.responses} of ${responses} batches were acknowledged`);
      acknowledged += responses;
      return (report.responses * batchBytes) / 1e9;
    };
    const result = await compare({ server: broker, load, units }, { server: other, load, units });
    let bytes = 0;
    for (let partition = 0; partition < connections; partition++)
      bytes += logBytes(directory, `taken-${partition}`);
    // `acknowledged` counts the batches of both sides, so the broker must have stored half of them.
    if (bytes < (acknowledged / 2) * batchBytes)
      throw new Error(
        `the logs contain ${bytes} bytes, expected at least ${(acknowledged / 2) * batchBytes}`,
      );
    return {
      label: `produce ${kilobytes} KB batches, ${connections} producer${connections === 1 ? '' : 's'}`,
      measured: `${result.broker.cost.toFixed(3)} cpu-s/GB (${result.broker.rate.toFixed(2)} GB/s)`,
      reference: `${baseline === undefined ? 'bare receive + CRC-32C + append' : 'baseline'} ${result.other.cost.toFixed(3)} cpu-s/GB (${result.other.rate.toFixed(2)} GB/s)`,
      ratio: `${result.ratio.toFixed(2)}×${baseline === undefined && kilobytes >= 1000 && result.ratio > MAX_CPU_RATIO ? ' MISSED' : ''}`,
    };
  } finally {
    await other.stop();
    await broker.stop();
  }
}
