/**
 * Measures CPU time per byte fetched from the page cache, compared with a bare server that sends the same
 * ranges with `sendfile`, or with a baseline commit.
 */
import {
  type LoadReport,
  logFiles,
  type Row,
  type Server,
  startBare,
  startBroker,
  startBaseline,
  withDirectory,
} from '../harness.ts';
import { compare } from '../comparison.ts';
import { bareFetchFrame, fetchFrame } from '../requests.ts';
import { createTopic, fillTopic } from '../topics.ts';

const BATCH_BYTES = 16 * 1024;
const DATA_BYTES = 256 * 1024 * 1024;
const SHAPES = [
  { kilobytes: 16, connections: 8 },
  { kilobytes: 64, connections: 8 },
  { kilobytes: 256, connections: 8 },
  { kilobytes: 1024, connections: 1 },
  { kilobytes: 1024, connections: 8 },
  { kilobytes: 1024, connections: 64 },
] as const;
const SECONDS = 0.8;
/** Maximum ratio of the broker's CPU time to the bare server's. */
const MAX_CPU_RATIO = 1.2;

/**
 * Returns one row per combination of fetch size and connection count.
 * @param baseline checkout to compare against instead of the bare server
 */
export async function fetchRows(baseline?: string): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const broker = await brokerSide(await startBroker(directory), 'Odradek');
    const other = await (baseline === undefined
      ? bareSide(directory)
      : brokerSide(await startBaseline(baseline), 'baseline'));
    try {
      const rows: Row[] = [];
      for (const shape of SHAPES) rows.push(await fetchRow(broker, other, shape));
      return rows;
    } finally {
      await other.server.stop();
      await broker.server.stop();
    }
  });
}

/** The size of each fetch, and the number of connections that send them. */
interface Shape {
  readonly kilobytes: number;
  readonly connections: number;
}

/** A server that has the test data, and a builder for its requests. */
export interface Side {
  readonly server: Server;
  /** Label used in the reference column. */
  readonly name: string;
  readonly isBare: boolean;
  /** Builds a request for `maxBytes`, starting at the batch with the given index. */
  readonly frame: (batchIndex: number, maxBytes: number) => Buffer;
}

/** Fills a topic on the broker with the test data. */
export async function brokerSide(server: Server, name: string): Promise<Side> {
  const topicId = await createTopic(server, 'warm', 1);
  const recordsPerBatch = await fillTopic(server, 'warm', BATCH_BYTES, DATA_BYTES);
  return {
    server,
    name,
    isBare: false,
    frame: (batchIndex, maxBytes) =>
      fetchFrame({ topicId, partition: 0, offset: batchIndex * recordsPerBatch, maxBytes }),
  };
}

/** Starts a bare server on the broker's segment file in `directory`. */
async function bareSide(directory: string): Promise<Side> {
  const [file] = logFiles(directory, 'warm-0');
  return {
    server: await startBare('sendfile', [file as string]),
    name: 'bare sendfile',
    isBare: true,
    frame: (batchIndex, maxBytes) => bareFetchFrame(batchIndex * BATCH_BYTES, maxBytes),
  };
}

/**
 * Whether `MAX_CPU_RATIO` applies: only to 1 MB fetches on several connections. With a single connection both
 * ends sleep and wake on every response, so the cost depends on small timing differences and even the bare
 * server varies threefold between runs.
 */
function hasCpuLimit({ kilobytes, connections }: Shape): boolean {
  return kilobytes >= 1024 && connections > 1;
}

/** Runs the same fetches against both sides. */
export async function fetchRow(broker: Side, other: Side, shape: Shape): Promise<Row> {
  const { kilobytes, connections } = shape;
  const maxBytes = kilobytes * 1024;
  // Every fetch starts and ends on a batch boundary.
  const batchIndexes = Array.from({ length: DATA_BYTES / maxBytes }, (_, i) => (i * maxBytes) / BATCH_BYTES);
  // Count gigabytes, and fail on a short response, which would understate the cost.
  const units = ({ responses, smallest }: LoadReport): number => {
    if (smallest < maxBytes)
      throw new Error(`received a ${smallest}-byte response, expected at least ${maxBytes} bytes`);
    return (responses * maxBytes) / 1e9;
  };
  const load = { connections, seconds: SECONDS, depth: 1 };
  const contender = ({ server, frame }: Side) => ({
    server,
    units,
    load: { ...load, frames: batchIndexes.map((batchIndex) => frame(batchIndex, maxBytes)) },
  });
  const result = await compare(contender(broker), contender(other));
  return {
    label: `fetch ${kilobytes} KB, ${connections} connection${connections === 1 ? '' : 's'}`,
    measured: `${result.broker.cost.toFixed(3)} cpu-s/GB (${result.broker.rate.toFixed(1)} GB/s)`,
    reference: `${other.name} ${result.other.cost.toFixed(3)} cpu-s/GB (${result.other.rate.toFixed(1)} GB/s)`,
    ratio: `${result.ratio.toFixed(2)}×${other.isBare && hasCpuLimit(shape) && result.ratio > MAX_CPU_RATIO ? ' MISSED' : ''}`,
  };
}
