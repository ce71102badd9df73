/**
 * Measures how a node's workers divide a load, and how much CPU time they add. They share one core, so the
 * benchmark runs on a small machine, but it can only estimate the gain on a large one.
 */
import { median, residentBytes } from '../harness.ts';
import { isSelected, numberOf, settingsOf } from '../options.ts';
import { formatRatio, formatTarget, ratiosOf, type Target } from '../ratios.ts';
import type { Report } from '../report.ts';
import { withAll } from '../scopes.ts';
import { warmUpNote } from '../warm-up.ts';
import type { Trial } from './search.ts';
import { type PinnedServer, workersServer } from './servers.ts';
import { SHAPES } from './shapes.ts';
import {
  formatCount,
  formatPercent,
  measureShape,
  type Side,
  TRIAL_OPTIONS,
  type TrialRunner,
} from './trials.ts';

export const WORKER_OPTIONS = { ...TRIAL_OPTIONS, '--workers=4': /^--workers=([2-9]|1[0-6])$/ };

const DEFAULT_WORKERS = 4;
const MAX_CPU_RATIO = 1.4;
/** The share of a node's own saturation rate at which its second trial runs. */
const PACED_LOAD = 0.8;

type Round = Readonly<Record<'saturated' | 'paced', Trial>>;

interface Cost {
  readonly metric: keyof Trial;
  readonly title: string;
  readonly target: Target;
}

export async function workerRows(_baseline?: string, flags: readonly string[] = []): Promise<Report> {
  const workers = numberOf(flags, 'workers', DEFAULT_WORKERS);
  const costs: readonly Cost[] = [
    { metric: 'busiestThreadUs', title: 'Busiest thread (µs)', target: { atMost: MAX_CPU_RATIO / workers } },
    { metric: 'cpuUs', title: 'All processes (µs)', target: { atMost: MAX_CPU_RATIO } },
  ];
  const costTitles = costs.flatMap(({ title, target }) => [title, `Ratio, ${formatTarget(target)}`]);
  const cells = [['Load', 'Rate', 'Records/s', ...costTitles]];
  const scopes = [workers, 1].map((count) => workersServer(count, settingsOf(flags)));
  return await withAll(scopes, async (servers) => {
    const megabytes = servers.map(residentMegabytes).map(formatCount).join(' / ');
    for (const shape of SHAPES.filter(({ name }) => isSelected(flags, 'loads', name))) {
      const sides = await measureShape(servers, shape, flags, measureRound);
      const note = warmUpNote(Object.fromEntries(sides.map(({ name, isWarm }) => [name, isWarm])));
      const rows = [
        [`${shape.label}${note}`, 'saturated', ...trialCells(sides, 'saturated', costs)],
        ['', `${formatPercent(PACED_LOAD)} of that`, ...trialCells(sides, 'paced', costs)],
      ];
      // Printed now, so that a later failure does not lose them.
      for (const row of rows) console.error(row.join(' | '));
      cells.push(...rows);
    }
    const caption = [
      `Each pair of figures is ${workers} workers / 1 worker, on one core. CPU times are per record.`,
      `After startup, the RSS of all processes adds up to ${megabytes} MB, counting shared pages in each.`,
    ];
    return { cells, caption: caption.join('\n') };
  });
}

async function measureRound(runner: TrialRunner): Promise<Round> {
  const saturated = await runner.run(0);
  return { saturated, paced: await runner.run(PACED_LOAD * saturated.recordsPerSecond) };
}

function trialCells(sides: readonly Side<Round>[], trial: keyof Round, costs: readonly Cost[]): string[] {
  const valuesOf = (metric: keyof Trial): number[][] =>
    sides.map(({ rounds }) => rounds.map((round) => round[trial][metric]));
  return [
    valuesOf('recordsPerSecond').map(median).map(formatCount).join(' / '),
    ...costs.flatMap(({ metric, target }) => {
      const [several = [], one = []] = valuesOf(metric);
      return [
        `${median(several).toFixed(2)} / ${median(one).toFixed(2)}`,
        formatRatio(ratiosOf(several, one), target),
      ];
    }),
  ];
}

function residentMegabytes({ pids }: PinnedServer): number {
  return pids.reduce((sum, pid) => sum + residentBytes(pid), 0) / 1e6;
}
