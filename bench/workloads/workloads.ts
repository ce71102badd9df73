/** Compares Odradek with Apache Kafka under everyday workloads of the Java client. */
import { join } from 'node:path';
import { PRODUCTION_JVM_FLAGS } from '../../test/harness/brokers/kafka-broker.ts';
import {
  kafkaProgram,
  type NodeProgram,
  ODRADEK_NODE,
  odradekProgram,
} from '../../test/harness/cluster/node-program.ts';
import { type BenchCluster, type ClusterOptions, withCluster } from '../cluster-pair.ts';
import { provideKafka } from '../kafka-peer.ts';
import { profiled } from '../profiling.ts';
import type { Report } from '../report.ts';
import { WORKLOADS } from './catalog.ts';
import { JavaClient } from './java-client.ts';
import { type Measurement, measureWorkload } from './measure.ts';
import { baselineReport, type Result, workloadReport } from './results.ts';

const NAMES = WORKLOADS.map(({ name }) => name);

/** The benchmark's command-line options. */
export const WORKLOAD_OPTIONS = {
  [`--workloads=${NAMES.join(',')}`]: new RegExp(`^--workloads=((${NAMES.join('|')})(,(?!$)|$))+$`),
  '--nodes=1|3': /^--nodes=[13]$/,
  '--odradek-only': /^--odradek-only$/,
  '--scrape=SECONDS': /^--scrape=[1-9]\d*$/,
  '--seconds=3': /^--seconds=[1-9]\d?$/,
  '--max-warm-up=SECONDS': /^--max-warm-up=\d+$/,
  '--set=NAME=VALUE': /^--set=[^=]+=/,
};

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 3);
const ROUND_SECONDS = 3;
/** The first workload pays for most of the JIT compilation. At an unlimited rate, it would fill the disk. */
const MAX_FIRST_WARM_UP_SECONDS = 240;
const MAX_WARM_UP_SECONDS = 45;

/**
 * Runs the selected workloads. The clusters of a topology and the client stay up across all of them.
 * @param baseline checkout to compare against instead of Apache Kafka
 */
export async function workloadRows(baseline?: string, flags: readonly string[] = []): Promise<Report> {
  const valuesOf = (name: string): string[] =>
    flags.filter((flag) => flag.startsWith(`--${name}=`)).map((flag) => flag.slice(`--${name}=`.length));
  const names = valuesOf('workloads').flatMap((list) => list.split(','));
  const workloads = WORKLOADS.filter(({ name }) => names.length === 0 || names.includes(name));
  const nodeCounts = valuesOf('nodes').length === 0 ? [1, 3] : valuesOf('nodes').map(Number);
  const settings = Object.fromEntries(
    valuesOf('set').map((pair) => pair.split(/=(.*)/, 2) as [string, string]),
  );
  const scrapeSeconds = valuesOf('scrape').map(Number)[0];
  if (scrapeSeconds !== undefined) settings['odradek.admin.port'] = '0';
  const tools = await provideKafka();
  const reference =
    baseline === undefined
      ? kafkaProgram(tools, PRODUCTION_JVM_FLAGS)
      : odradekProgram(join(baseline, 'dist/odradek.mjs'), 'baseline');
  const programs = [profiled(ODRADEK_NODE), ...(flags.includes('--odradek-only') ? [] : [reference])];
  const report = baseline === undefined ? workloadReport : baselineReport;
  const client = new JavaClient(tools);
  const results: Result[] = [];
  try {
    for (const nodes of nodeCounts) {
      const options = { nodes, settings, hasTlsListener: workloads.some(({ usesTls }) => usesTls) };
      await withEach(programs, options, async (clusters) => {
        for (const [i, workload] of workloads.entries()) {
          const maxWarmUpSeconds =
            i === 0 && workload.recordsPerSecond > 0 ? MAX_FIRST_WARM_UP_SECONDS : MAX_WARM_UP_SECONDS;
          const [odradek, other] = await measureWorkload(client, clusters, workload, {
            rounds: ROUNDS,
            roundSeconds: Number(valuesOf('seconds')[0] ?? ROUND_SECONDS),
            scrapeSeconds,
            maxWarmUpSeconds: Number(valuesOf('max-warm-up')[0] ?? maxWarmUpSeconds),
          });
          const result = { workload, nodes, odradek: odradek as Measurement, reference: other };
          results.push(result);
          // Printed now, so that a later failure does not lose it.
          console.error(report([result], reference.name).cells[1]?.join(' | '));
        }
      });
    }
    return report(results, reference.name);
  } finally {
    client.close();
  }
}

/** Starts a cluster of each program, runs `use`, then shuts them down. */
async function withEach(
  [program, ...rest]: readonly NodeProgram[],
  options: ClusterOptions,
  use: (clusters: readonly BenchCluster[]) => Promise<void>,
): Promise<void> {
  if (program === undefined) return await use([]);
  await withCluster(
    program,
    (first) => withEach(rest, options, (others) => use([first, ...others])),
    options,
  );
}
