/**
 * Measures the CPU cost of traffic accounting, which is smaller than the noise between two runs.
 *
 * A broker with accounting and one without it therefore run at the same time on the same CPU, so that both
 * see the same clock speed and neighbors. Their load generators share another CPU. Processes also differ by
 * chance, in compiled code and memory layout, so the interval is computed over many fresh pairs.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Uuid } from '../../src/base/uuid.ts';
import {
  type LoadOptions,
  measureLoad,
  median,
  output,
  type Row,
  type Server,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { apiVersionsFrame, batchOfSize, fetchFrame, framed, produceFrame } from '../requests.ts';
import { createTopic, fillTopic } from '../topics.ts';

export const TRAFFIC_OPTIONS = {
  '--pairs=N': /^--pairs=([6-9]|[1-9]\d+)$/,
  '--only=versions|produce|topics|fetch': /^--only=(versions|produce|topics|fetch)$/,
  '--control': /^--control$/,
};

const DEFAULT_PAIRS = 20;
const WARM_UP_SLICES = 6;
const SLICES = 9;
const MAX_SLICE_SECONDS = 60;
const MAX_OVERHEAD = 0.02;
const SMALL_BYTES = 200;
const LARGE_BYTES = 16 << 10;
const TOPICS = Array.from({ length: 20 }, (_, i) => `topic-${i}`);
const DISABLED = ['--set', 'odradek.traffic.accounting.max.bytes=0'];

interface Workload {
  readonly name: string;
  readonly label: string;
  /** Requests in a slice. A fixed duration would leave the code cold on a busy machine. */
  readonly responses: number;
  load(filledTopicId: Uuid): Omit<LoadOptions, 'seconds'>;
}

/** CPU microseconds per request. */
interface Costs {
  readonly on: number;
  readonly off: number;
}

const smallProduce = (topic: string): Buffer =>
  produceFrame(topic, 0, batchOfSize(SMALL_BYTES, SMALL_BYTES).batch);

const WORKLOADS: readonly Workload[] = [
  {
    name: 'versions',
    responses: 50_000,
    label: 'ApiVersions, 64 connections, depth 5',
    load: () => ({ frames: [framed(apiVersionsFrame())], connections: 64, depth: 5 }),
  },
  {
    name: 'produce',
    responses: 20_000,
    label: 'produce one record, 64 connections, depth 5',
    load: () => ({ frames: [smallProduce('topic-0')], connections: 64, depth: 5 }),
  },
  {
    name: 'topics',
    responses: 10_000,
    label: `produce one record to ${TOPICS.length} topics in turn, 64 connections`,
    load: () => ({ frames: TOPICS.map(smallProduce), connections: 64 }),
  },
  {
    name: 'fetch',
    responses: 10_000,
    label: 'fetch 16 KiB, 64 connections',
    load: (topicId) => ({
      frames: [fetchFrame({ topicId, partition: 0, offset: 0, maxBytes: LARGE_BYTES })],
      connections: 64,
      discard: 1,
    }),
  },
];

/** With `--control`, accounting is off in both brokers, so the intervals should include 0. */
export async function trafficRows(_baseline?: string, flags: readonly string[] = []): Promise<Row[]> {
  const option = (name: string): string | undefined =>
    flags.find((flag) => flag.startsWith(`--${name}=`))?.split('=')[1];
  const pairCount = Number(option('pairs') ?? DEFAULT_PAIRS);
  const workloads = WORKLOADS.filter(({ name }) => name === (option('only') ?? name));
  const allowedCpus =
    /Cpus_allowed_list:\s*(\S+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0';
  const cpus = allowedCpus.split(/[,-]/);
  const pairs: Costs[][] = [];
  pin(process.pid, cpus[0] as string);
  try {
    for (let i = 0; i < pairCount; i++)
      pairs.push(
        await measurePair(
          workloads,
          flags.includes('--control') ? DISABLED : [],
          cpus.at(-1) as string,
          i % 2,
        ),
      );
  } finally {
    pin(process.pid, allowedCpus);
  }
  return workloads.map(({ label }, i) =>
    toRow(
      label,
      pairs.map((costs) => costs[i] as Costs),
    ),
  );
}

/** @param onIndex which broker has accounting; it alternates to cancel any effect of order */
function measurePair(
  workloads: readonly Workload[],
  settings: readonly string[],
  cpu: string,
  onIndex: number,
): Promise<Costs[]> {
  return withDirectory(async (directory) => {
    const brokers: Server[] = [];
    try {
      for (const i of [0, 1])
        brokers.push(await startBroker(join(directory, `${i}`), i === onIndex ? settings : DISABLED));
      const topicIds = await Promise.all(brokers.map(prepareTopics));
      for (const { pid } of brokers) pin(pid, cpu);
      const results: Costs[] = [];
      for (const workload of workloads) {
        const run = async (): Promise<Costs> => {
          const costs = await Promise.all(
            brokers.map(async (broker, i) => {
              const report = await measureLoad(broker, {
                ...workload.load(topicIds[i] as Uuid),
                responses: workload.responses,
                seconds: MAX_SLICE_SECONDS,
              });
              return (1e6 * report.cpuSeconds) / report.responses;
            }),
          );
          return { on: costs[onIndex] as number, off: costs[1 - onIndex] as number };
        };
        for (let i = 0; i < WARM_UP_SLICES; i++) await run();
        const slices: Costs[] = [];
        for (let i = 0; i < SLICES; i++) slices.push(await run());
        results.push(slices.sort((a, b) => a.on / a.off - b.on / b.off)[SLICES >> 1] as Costs);
      }
      return results;
    } finally {
      for (const broker of brokers) await broker.stop();
    }
  });
}

async function prepareTopics(broker: Server): Promise<Uuid> {
  for (const topic of TOPICS) await createTopic(broker, topic, 1);
  const topicId = await createTopic(broker, 'filled', 1);
  await fillTopic(broker, 'filled', LARGE_BYTES, LARGE_BYTES);
  return topicId;
}

function pin(pid: number, cpus: string): void {
  output('taskset', ['--all-tasks', '--cpu-list', '--pid', cpus, String(pid)]);
}

/** Reports the geometric mean of the pairs' ratios with its 95% confidence interval. */
function toRow(label: string, pairs: readonly Costs[]): Row {
  const logs = pairs.map(({ on, off }) => Math.log(on / off));
  const mean = logs.reduce((sum, value) => sum + value, 0) / logs.length;
  const variance = logs.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (logs.length - 1);
  // Approximates Student's t for five or more degrees of freedom.
  const margin = (1.96 + 2.4 / (logs.length - 2)) * Math.sqrt(variance / logs.length);
  const [low, high] = [Math.expm1(mean - margin), Math.expm1(mean + margin)];
  const percent = (fraction: number): string => `${fraction < 0 ? '' : '+'}${(100 * fraction).toFixed(1)}%`;
  const verdict = high <= MAX_OVERHEAD ? 'met' : low > MAX_OVERHEAD ? 'MISSED' : 'inconclusive';
  return {
    label,
    measured: `${median(pairs.map(({ on }) => on)).toFixed(2)} µs CPU`,
    reference: `without accounting ${median(pairs.map(({ off }) => off)).toFixed(2)} µs CPU`,
    ratio: `${percent(Math.expm1(mean))} (${percent(low)} to ${percent(high)}) ${verdict}`,
  };
}
