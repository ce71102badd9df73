/** Compares Odradek with Apache Kafka under everyday workloads of the Java client. */
import { join } from 'node:path';
import { PRODUCTION_JVM_FLAGS } from '../../test/harness/brokers/kafka-broker.ts';
import { kafkaProgram, ODRADEK_NODE, odradekProgram } from '../../test/harness/cluster/node-program.ts';
import { type BenchCluster, withCluster } from '../cluster-pair.ts';
import { provideKafka } from '../kafka-peer.ts';
import { isSelected, listOption, numberOf, settingsOf, valuesOf } from '../options.ts';
import { profiled } from '../profiling.ts';
import type { Report } from '../report.ts';
import { type Scope, withAll } from '../scopes.ts';
import { WORKLOADS } from './catalog.ts';
import { JavaClient } from './java-client.ts';
import { type Measurement, measureWorkload } from './measure.ts';
import { baselineReport, type Result, workloadReport } from './results.ts';

const NAMES = WORKLOADS.map(({ name }) => name);

/** The benchmark's command-line options. */
export const WORKLOAD_OPTIONS = {
  ...listOption('workloads', NAMES),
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
/** With the default of 15 s, the cleaner would sleep through most rounds. */
const SETTINGS = { 'log.cleaner.backoff.ms': '250' };

/**
 * Runs the selected workloads. The clusters of a topology and the client stay up across all of them.
 * @param baseline checkout to compare against instead of Apache Kafka
 */
export async function workloadRows(baseline?: string, flags: readonly string[] = []): Promise<Report> {
  const selected = WORKLOADS.filter(({ name }) => isSelected(flags, 'workloads', name));
  const nodeCounts = valuesOf(flags, 'nodes').map(Number);
  const settings: Record<string, string> = { ...SETTINGS, ...settingsOf(flags) };
  const [scrapeSeconds] = valuesOf(flags, 'scrape').map(Number);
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
    for (const nodes of nodeCounts.length === 0 ? [1, 3] : nodeCounts) {
      const workloads = selected.filter(
        ({ isSingleNode }) => !isSingleNode || nodes === 1 || nodeCounts.includes(nodes),
      );
      if (workloads.length === 0) continue;
      const options = { nodes, settings, hasTlsListener: workloads.some(({ usesTls }) => usesTls) };
      const scopes = programs.map(
        (program): Scope<BenchCluster> =>
          (use) =>
            withCluster(program, use, options),
      );
      await withAll(scopes, async (clusters) => {
        for (const [i, workload] of workloads.entries()) {
          const maxWarmUpSeconds =
            i === 0 && workload.recordsPerSecond > 0 ? MAX_FIRST_WARM_UP_SECONDS : MAX_WARM_UP_SECONDS;
          const [odradek, other] = await measureWorkload(client, clusters, workload, {
            rounds: ROUNDS,
            roundSeconds: numberOf(flags, 'seconds', ROUND_SECONDS),
            scrapeSeconds,
            maxWarmUpSeconds: numberOf(flags, 'max-warm-up', maxWarmUpSeconds),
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
