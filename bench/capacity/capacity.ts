/** Measures the highest rate that a server on one core sustains within the latency limit. */
import { join } from 'node:path';
import { PRODUCTION_JVM_FLAGS } from '../../test/harness/brokers/kafka-broker.ts';
import { kafkaProgram, ODRADEK_NODE, odradekProgram } from '../../test/harness/cluster/node-program.ts';
import { median } from '../harness.ts';
import { KAFKA_NAME, provideKafka } from '../kafka-peer.ts';
import { isSelected, listOption, settingsOf, valuesOf } from '../options.ts';
import { profiled } from '../profiling.ts';
import { formatRatio, formatTarget, ratiosOf } from '../ratios.ts';
import type { Report } from '../report.ts';
import { type Scope, withAll } from '../scopes.ts';
import { type Capacity, findCapacity, isGeneratorLimited, MAX_P99_MS, serverUtilization } from './search.ts';
import { bareServer, brokerServer, kfakeServer, type PinnedServer } from './servers.ts';
import { SHAPES } from './shapes.ts';
import {
  formatCount,
  formatPercent,
  measureShape,
  type Side,
  TRIAL_OPTIONS,
  type TrialRunner,
} from './trials.ts';

export const CAPACITY_OPTIONS = {
  ...listOption('peers', ['kafka', 'kfake', 'ingest', 'echo', 'none']),
  ...TRIAL_OPTIONS,
  '--kafka-set=NAME=VALUE': /^--kafka-set=[^=]+=/,
  // Replaces the search with one trial. 0 saturates the server.
  '--rate=RECORDS_PER_SECOND': /^--rate=\d+$/,
};

const KAFKA_TARGET = { atLeast: 3 };
const HEADER = [
  'Load',
  'Server',
  'Records/s',
  'Odradek’s rate to this',
  'p99 (ms)',
  'Busiest thread (µs)',
  'All threads (µs)',
  'Server / generator busy',
];

/** @param baseline checkout to compare against instead of the peers */
export async function capacityRows(baseline?: string, flags: readonly string[] = []): Promise<Report> {
  const [fixedRate] = valuesOf(flags, 'rate').map(Number);
  const measureRound = async (runner: TrialRunner): Promise<Capacity | null> => {
    if (fixedRate === undefined)
      return await findCapacity((await runner.saturate()).recordsPerSecond, (rate) => runner.run(rate));
    const trial = await runner.run(fixedRate);
    return { ...trial, isGeneratorLimited: isGeneratorLimited(trial) };
  };
  const cells = [HEADER];
  await withAll(await selectServers(baseline, flags), async (servers) => {
    for (const shape of SHAPES.filter(({ name }) => isSelected(flags, 'loads', name))) {
      const sides = await measureShape(servers, shape, flags, measureRound);
      const rows = capacityCells(sides, fixedRate === undefined).map((row, i) => [
        i === 0 ? shape.label : '',
        ...row,
      ]);
      // Printed now, so that a later failure does not lose them.
      for (const row of rows) console.error(row.join(' | '));
      cells.push(...rows);
    }
  });
  const rate =
    fixedRate === undefined
      ? `The highest rate with a p99 under ${MAX_P99_MS} ms`
      : 'The achieved rate, without a latency limit';
  return {
    cells,
    caption: `${rate}, and the CPU time per record at that rate.\n≥ marks a rate that the load generator limited in at least one round.`,
  };
}

async function selectServers(
  baseline: string | undefined,
  flags: readonly string[],
): Promise<Scope<PinnedServer>[]> {
  const settings = settingsOf(flags);
  const servers = [brokerServer(profiled(ODRADEK_NODE), settings)];
  if (baseline !== undefined)
    return [
      ...servers,
      brokerServer(odradekProgram(join(baseline, 'dist/odradek.mjs'), 'baseline'), settings),
    ];
  if (isSelected(flags, 'peers', 'kafka')) {
    const program = { ...kafkaProgram(await provideKafka(), PRODUCTION_JVM_FLAGS), name: KAFKA_NAME };
    servers.push(brokerServer(program, { ...settings, ...settingsOf(flags, 'kafka-set') }));
  }
  if (isSelected(flags, 'peers', 'kfake')) servers.push(kfakeServer());
  for (const name of ['ingest', 'echo'] as const)
    if (isSelected(flags, 'peers', name)) servers.push(bareServer(name));
  return servers;
}

/** Returns a row for each server. The first is Odradek. A round in which no rate passed counts as 0. */
function capacityCells(sides: readonly Side<Capacity | null>[], hasTarget: boolean): string[][] {
  const rates = sides.map(({ rounds }) => rounds.map((round) => round?.recordsPerSecond ?? 0));
  return sides.map(({ name, isWarm, rounds }, i) => {
    const [odradekRates = [], ownRates = []] = [rates[0], rates[i]];
    const passed = rounds.filter((round) => round !== null);
    const target = hasTarget && name === KAFKA_NAME ? KAFKA_TARGET : undefined;
    const label = `${name}${isWarm ? '' : ' (NOT WARM)'}${target === undefined ? '' : `, ${formatTarget(target)}`}`;
    if (passed.length === 0) return [label, 'no rate passed', '', '', '', '', ''];
    const medianOf = (value: (round: Capacity) => number): number => median(passed.map(value));
    return [
      label,
      `${passed.some((round) => round.isGeneratorLimited) ? '≥ ' : ''}${formatCount(median(ownRates))}`,
      i === 0 ? '' : formatRatio(ratiosOf(odradekRates, ownRates), target),
      medianOf(({ p99Ms }) => p99Ms).toFixed(1),
      medianOf(({ busiestThreadUs }) => busiestThreadUs).toFixed(2),
      medianOf(({ cpuUs }) => cpuUs).toFixed(2),
      [medianOf(serverUtilization), medianOf((round) => round.generatorUtilization)]
        .map(formatPercent)
        .join(' / '),
    ];
  });
}
