/**
 * Measures CPU time per request when every request goes to another of many partitions. The reference is the
 * same broker with few partitions, or a baseline commit with as many.
 */
import { ErrorCode } from '../../src/base/errors.ts';
import { eventually } from '../../test/harness/wait.ts';
import { compare } from '../comparison.ts';
import {
  logBytes,
  ROOT,
  type Row,
  runLoad,
  type Server,
  sendRequest,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { batchOfSize, fetchFrame, produceErrorCode, produceFrame } from '../requests.ts';
import { createTopic } from '../topics.ts';

export const ACTIVE_PARTITION_OPTIONS = { '--active=10000': /^--active=([1-9]\d{0,3}|10000)$/ };

const DEFAULT_PARTITIONS = 10_000;
const FEW_PARTITIONS = 100;
const TOPIC = 'active';
const BATCH_BYTES = 1024;
/** A single connection visits the partitions strictly in turn, which is the worst case for a cache. */
const LOAD = { connections: 1, depth: 32, seconds: 2 };

interface Target {
  readonly server: Server;
  readonly frames: Readonly<Record<'produce' | 'fetch', readonly Buffer[]>>;
}

export async function activePartitionRows(baseline?: string, flags: readonly string[] = []): Promise<Row[]> {
  const count = Number(
    flags.find((flag) => flag.startsWith('--active='))?.split('=')[1] ?? DEFAULT_PARTITIONS,
  );
  const name = baseline === undefined ? `${FEW_PARTITIONS} partitions` : 'baseline';
  return await withTarget(ROOT, count, (target) =>
    withTarget(baseline ?? ROOT, baseline === undefined ? FEW_PARTITIONS : count, async (reference) => {
      const rows: Row[] = [];
      // Fetch goes first, while the logs of both brokers have the same length.
      for (const api of ['fetch', 'produce'] as const) {
        const contender = ({ server, frames }: Target): Parameters<typeof compare>[0] => ({
          server,
          load: { ...LOAD, frames: frames[api] },
          units: ({ responses }) => responses / 1e6,
        });
        const { broker, other, ratio } = await compare(contender(target), contender(reference));
        rows.push({
          label: `${api} 1 KB, ${count.toLocaleString('en-US')} partitions in turn`,
          measured: `${broker.cost.toFixed(1)} µs CPU`,
          reference: `${name}: ${other.cost.toFixed(1)} µs CPU`,
          ratio: `${ratio.toFixed(2)}×`,
        });
      }
      return rows;
    }),
  );
}

/** Starts a broker with `count` partitions, each of which has a batch. */
async function withTarget<T>(
  checkout: string,
  count: number,
  use: (target: Target) => Promise<T>,
): Promise<T> {
  return await withDirectory(async (directory) => {
    const server = await startBroker(directory, { checkout });
    try {
      const topicId = await createTopic(server, TOPIC, count);
      const { batch } = batchOfSize(BATCH_BYTES, BATCH_BYTES);
      const partitions = Array.from({ length: count }, (_, partition) => partition);
      const produce = partitions.map((partition) => produceFrame(TOPIC, partition, batch));
      const fetch = partitions.map((partition) =>
        fetchFrame({ topicId, partition, offset: 0, maxBytes: BATCH_BYTES }),
      );
      const isLastWritable = async (): Promise<boolean> => {
        const response = await sendRequest(server.port, produce.at(-1) as Buffer);
        return response !== null && produceErrorCode(response) === ErrorCode.NONE;
      };
      await eventually('the last log is created', isLastWritable, { timeoutMs: 120_000, intervalMs: 100 });
      await runLoad(server.port, { ...LOAD, frames: produce, seconds: 300, responses: count });
      // The load generator does not decode responses, and rejected requests would be cheap.
      const empty = partitions.find((partition) => logBytes(directory, `${TOPIC}-${partition}`) === 0);
      if (empty !== undefined) throw new Error(`partition ${empty} was not written`);
      return await use({ server, frames: { produce, fetch } });
    } finally {
      await server.stop();
    }
  });
}
