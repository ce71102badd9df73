/**
 * Measures CPU time per small request (ApiVersions and a one-record Produce), compared with a bare echo
 * server or a baseline commit.
 */
import { type Row, type Server, startBare, startBroker, startBaseline, withDirectory } from '../harness.ts';
import { compare } from '../comparison.ts';
import { apiVersionsFrame, batchOfSize, framed, produceFrame } from '../requests.ts';
import { createTopic } from '../topics.ts';

const SECONDS = 1;
const ONE_RECORD_BYTES = 200;
const SHAPES = [
  { connections: 16, depth: 1 },
  { connections: 64, depth: 5 },
] as const;

/**
 * Reports CPU time per request and latency for each request type and load shape.
 * @param baseline checkout to compare against instead of the bare server
 */
export async function smallRows(baseline?: string): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const broker = await startBroker(directory);
    const other = await (baseline === undefined ? startBare('echo') : startBaseline(baseline));
    const servers = { broker, other, name: baseline === undefined ? 'bare echo' : 'baseline' };
    try {
      await createTopic(broker, 'small', 1);
      if (baseline !== undefined) await createTopic(other, 'small', 1);
      const { batch } = batchOfSize(ONE_RECORD_BYTES, ONE_RECORD_BYTES);
      const rows: Row[] = [];
      for (const shape of SHAPES) {
        rows.push(await row(servers, 'ApiVersions', framed(apiVersionsFrame()), shape));
        rows.push(await row(servers, 'produce one record, acks=1', produceFrame('small', 0, batch), shape));
      }
      return rows;
    } finally {
      await other.stop();
      await broker.stop();
    }
  });
}

interface Servers {
  readonly broker: Server;
  readonly other: Server;
  /** Label of `other` in the table. */
  readonly name: string;
}

async function row(
  { broker, other, name }: Servers,
  label: string,
  frame: Buffer,
  shape: (typeof SHAPES)[number],
): Promise<Row> {
  const load = { ...shape, frames: [frame], seconds: SECONDS };
  // The unit is a million responses, so that the cost (CPU seconds per unit) equals microseconds per request.
  const units = ({ responses }: { responses: number }): number => responses / 1e6;
  const result = await compare({ server: broker, load, units }, { server: other, load, units });
  return {
    label: `${label}, ${shape.connections} connections, depth ${shape.depth}`,
    measured: `${result.broker.cost.toFixed(2)} µs CPU (p99 ${result.broker.p99Us.toFixed(0)} µs)`,
    reference: `${name} ${result.other.cost.toFixed(2)} µs CPU (p99 ${result.other.p99Us.toFixed(0)} µs)`,
    ratio: `${result.ratio.toFixed(2)}×`,
  };
}
