/** Measures the cost of 10,000 connections, either idle or each with a delayed fetch. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  cpuSeconds,
  holdConnections,
  runLoad,
  type Row,
  residentBytes,
  type Server,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { apiVersionsFrame, batchOfSize, fetchFrame, framed, produceFrame } from '../requests.ts';
import { createTopic } from '../topics.ts';

const CONNECTIONS = 10_000;
const MAX_IDLE_BYTES = 100e6;
const PARTITIONS = 100;
const SETTLE_MS = 3000;
const CPU_SAMPLE_MS = 5000;

/**
 * Reports memory and CPU usage, and the time to complete all delayed fetches after one record per partition.
 */
export async function manyRows(): Promise<Row[]> {
  return [...(await idleRows()), ...(await delayedFetchRows())];
}

async function idleRows(): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const broker = await startBroker(directory);
    const before = residentBytes(broker.pid);
    const frames = [framed(apiVersionsFrame())];
    const held = await holdConnections(broker.port, {
      connections: CONNECTIONS,
      frames,
      expectResponses: true,
    });
    await sleep(SETTLE_MS);
    const bytes = residentBytes(broker.pid);
    const share = await cpuShare(broker);
    await held.end();
    await broker.stop();
    return [
      {
        label: '10,000 idle connections, RSS',
        measured: `${(bytes / 1e6).toFixed(0)} MB (${(before / 1e6).toFixed(0)} MB before connecting)`,
        reference: `at most ${MAX_IDLE_BYTES / 1e6} MB`,
        ratio: bytes <= MAX_IDLE_BYTES ? 'met' : 'MISSED',
      },
      { label: '10,000 idle connections, CPU', measured: percent(share), reference: '', ratio: '' },
    ];
  });
}

async function delayedFetchRows(): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const broker = await startBroker(directory, { watchLoop: true });
    const topicId = await createTopic(broker, 'waited', PARTITIONS);
    const before = residentBytes(broker.pid);
    const fetchOptions = { topicId, offset: 0, maxBytes: 1 << 20, maxWaitMs: 60_000 };
    const frames = Array.from({ length: PARTITIONS }, (_, partition) =>
      fetchFrame({ ...fetchOptions, partition }),
    );
    const held = await holdConnections(broker.port, {
      connections: CONNECTIONS,
      frames,
      expectResponses: false,
    });
    await sleep(SETTLE_MS);
    const bytes = residentBytes(broker.pid);
    const share = await cpuShare(broker);
    await broker.takeLoopReport();
    const { tookMs, lastUs } = await completeDelayedFetches(broker, held);
    const { longestStallMs } = await broker.takeLoopReport();
    await held.end();
    await broker.stop();
    return [
      {
        label: '10,000 delayed fetches, RSS',
        measured: `${(bytes / 1e6).toFixed(0)} MB (${(before / 1e6).toFixed(0)} MB before connecting)`,
        reference: '',
        ratio: '',
      },
      { label: '10,000 delayed fetches, CPU', measured: percent(share), reference: '', ratio: '' },
      {
        label: '10,000 delayed fetches, all completed',
        measured: `${tookMs.toFixed(0)} ms (${((tookMs * 1000) / CONNECTIONS).toFixed(1)} µs each)`,
        reference: `last response at ${(lastUs / 1000).toFixed(0)} ms`,
        ratio: '',
        stall: `${longestStallMs.toFixed(1)} ms`,
      },
    ];
  });
}

/**
 * Produces one record to each partition. Returns the time until the last fetch response, measured from the
 * first response (`tookMs`) and from the start of the load generator (`lastUs`).
 */
async function completeDelayedFetches(
  broker: Server,
  held: Awaited<ReturnType<typeof holdConnections>>,
): Promise<{ readonly tookMs: number; readonly lastUs: number }> {
  const { batch } = batchOfSize(200, 200);
  const frames = Array.from({ length: PARTITIONS }, (_, partition) =>
    produceFrame('waited', partition, batch),
  );
  const startedUs = Number(process.hrtime.bigint()) / 1000;
  await runLoad(broker.port, { frames, connections: 1, depth: 64, seconds: 20, responses: PARTITIONS });
  const { firstUs, lastUs } = await held.awaitResponses();
  return { tookMs: (lastUs - firstUs) / 1000, lastUs: lastUs - startedUs };
}

async function cpuShare(broker: Server): Promise<number> {
  const before = cpuSeconds(broker.pid);
  await sleep(CPU_SAMPLE_MS);
  return (cpuSeconds(broker.pid) - before) / (CPU_SAMPLE_MS / 1000);
}

function percent(share: number): string {
  return `${(share * 100).toFixed(2)} % of a core`;
}
