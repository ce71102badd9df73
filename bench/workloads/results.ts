/** Turns the measurements of the `workloads` benchmark into its table, chart and summary. */
import {
  formatFactor,
  formatRatio,
  formatTarget,
  ratiosOf,
  type Spread,
  spreadOf,
  type Target,
} from '../ratios.ts';
import type { Report } from '../report.ts';
import { warmUpNote } from '../warm-up.ts';
import type { Workload } from './catalog.ts';
import { type ChartPanel, ratioChart } from './chart.ts';
import type { Measurement, RoundResult } from './measure.ts';

const CPU_TARGET = { atMost: 0.35 };
/** Applies to fixed rates only. At maximum throughput, latency is the time spent in the producer's buffer. */
const P99_TARGET = { atMost: 0.5 };
const DIGITS: Readonly<Record<Metric, number>> = {
  cpuUs: 1,
  busiestThreadPercent: 0,
  recordsPerSecond: 0,
  p50Ms: 1,
  p99Ms: 1,
};

type Metric = keyof RoundResult;

/** One workload on one topology. */
export interface Result {
  readonly workload: Workload;
  readonly nodes: number;
  readonly odradek: Measurement;
  /** Missing if only Odradek ran. */
  readonly reference: Measurement | undefined;
}

type Comparison = Result & { readonly reference: Measurement };

/** @param referenceName such as `Apache Kafka` */
export function workloadReport(results: readonly Result[], referenceName: string): Report {
  const comparisons = results.filter(isComparison);
  if (comparisons.length === 0) return { cells: odradekCells(results) };
  const panels = [
    panelOf('Server CPU per record', comparisons, 'cpuUs'),
    panelOf('End-to-end p99 latency', comparisons.filter(hasFixedRate), 'p99Ms'),
  ];
  return {
    cells: comparisonCells(comparisons, referenceName, { cpu: CPU_TARGET, p99: P99_TARGET }),
    caption: captionOf(referenceName),
    chart: {
      description: `CPU time per record and p99 latency relative to ${referenceName}`,
      svg: ratioChart(panels, referenceName),
    },
    summary: panels
      .filter(({ bars }) => bars.length > 0)
      .map(({ title, bars }) => {
        const { min, max } = spreadOf(bars.map(({ ratio }) => ratio.median));
        return `- ${title}: ${formatFactor(min)}× to ${formatFactor(max)}× that of ${referenceName}`;
      })
      .join('\n'),
  };
}

/** Compares two commits. The targets do not apply, because they are relative to Kafka. */
export function baselineReport(results: readonly Result[], referenceName: string): Report {
  const comparisons = results.filter(isComparison);
  if (comparisons.length === 0) return { cells: odradekCells(results) };
  const product = comparisons.reduce((total, row) => total * ratioOf(row, 'cpuUs').median, 1);
  const mean = product ** (1 / comparisons.length);
  return {
    cells: comparisonCells(comparisons, referenceName, {}),
    caption: `${captionOf(referenceName)} Geometric mean of the CPU ratios: ${mean.toFixed(3)}×.`,
  };
}

function isComparison(result: Result): result is Comparison {
  return result.reference !== undefined;
}

function captionOf(referenceName: string): string {
  return `Each pair of figures is Odradek / ${referenceName}. A range spans the lowest and highest round.`;
}

function odradekCells(results: readonly Result[]): string[][] {
  const header = [
    'Workload',
    'Nodes',
    'CPU per record (µs)',
    'Busiest thread (%)',
    'Records/s',
    'p50 (ms)',
    'p99 (ms)',
  ];
  const rows = results.map(({ workload, nodes, odradek }) => [
    `${workload.label}${warmUpNote({ Odradek: odradek.isWarm })}`,
    String(nodes),
    ...(['cpuUs', 'busiestThreadPercent', 'recordsPerSecond', 'p50Ms', 'p99Ms'] as const).map((metric) => {
      const { median, min, max } = spreadOf(valuesOf(odradek, metric));
      return `${format(median, metric)} (${format(min, metric)} to ${format(max, metric)})`;
    }),
  ]);
  return [header, ...rows];
}

function comparisonCells(
  comparisons: readonly Comparison[],
  referenceName: string,
  targets: { readonly cpu?: Target; readonly p99?: Target },
): string[][] {
  const titled = (title: string, target?: Target): string =>
    target === undefined ? title : `${title}, ${formatTarget(target)}`;
  const header = [
    'Workload',
    'Nodes',
    'CPU per record (µs)',
    titled('CPU ratio', targets.cpu),
    'Busiest thread (%)',
    'Records/s',
    'p50 (ms)',
    'p99 (ms)',
    titled('p99 ratio', targets.p99),
  ];
  const rows = comparisons.map((comparison) => {
    const { workload, nodes, odradek, reference } = comparison;
    const pair = (metric: Metric): string =>
      [odradek, reference].map((side) => format(spreadOf(valuesOf(side, metric)).median, metric)).join(' / ');
    const ratio = (metric: Metric, target?: Target): string =>
      formatRatio(ratioOf(comparison, metric), target);
    const isFixed = hasFixedRate(comparison);
    const { label, maxCpuRatio } = workload;
    const ownTarget =
      targets.cpu === undefined || maxCpuRatio === undefined ? undefined : { atMost: maxCpuRatio };
    return [
      `${titled(label, ownTarget)}${warmUpNote({ Odradek: odradek.isWarm, [referenceName]: reference.isWarm })}`,
      String(nodes),
      pair('cpuUs'),
      ratio('cpuUs', ownTarget ?? targets.cpu),
      pair('busiestThreadPercent'),
      isFixed ? pair('recordsPerSecond') : `${pair('recordsPerSecond')}, ${ratio('recordsPerSecond')}`,
      pair('p50Ms'),
      pair('p99Ms'),
      isFixed ? ratio('p99Ms', targets.p99) : '',
    ];
  });
  return [header, ...rows];
}

function panelOf(title: string, comparisons: readonly Comparison[], metric: Metric): ChartPanel {
  const bars = comparisons.map((comparison) => ({
    group: comparison.workload.label,
    series: comparison.nodes === 1 ? '1 node' : `${comparison.nodes} nodes, RF ${comparison.nodes}`,
    ratio: ratioOf(comparison, metric),
  }));
  return { title, bars };
}

function hasFixedRate({ workload }: Result): boolean {
  return workload.recordsPerSecond > 0;
}

function ratioOf({ odradek, reference }: Comparison, metric: Metric): Spread {
  return ratiosOf(valuesOf(odradek, metric), valuesOf(reference, metric));
}

function valuesOf({ rounds }: Measurement, metric: Metric): number[] {
  return rounds.map((round) => round[metric]);
}

function format(value: number, metric: Metric): string {
  const digits = DIGITS[metric];
  return value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}
