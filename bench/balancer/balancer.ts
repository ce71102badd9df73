/** Measures how long the controller's placement check blocks the event loop. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { Report } from '../report.ts';
import type { CheckCost, Shape } from './check.ts';

const SHAPES: readonly Shape[] = [
  { topics: 1, brokers: 4, change: 'added' },
  { topics: 1, brokers: 4, change: 'drained' },
  { topics: 1000, brokers: 12, change: 'added' },
  { topics: 1000, brokers: 100, change: 'added' },
  { topics: 100_000, brokers: 12, change: 'added' },
  { topics: 100_000, brokers: 12, change: 'drained' },
];

export function balancerReport(): Promise<Report> {
  const rows = SHAPES.map((shape) => {
    const costs = check(shape);
    const worst = (field: keyof CheckCost): number => Math.max(...costs.map((cost) => cost[field]));
    return [
      shape.topics.toLocaleString('en'),
      `${shape.brokers}, one of them ${shape.change}`,
      String(costs.length),
      costs.reduce((sum, { moveCount }) => sum + moveCount, 0).toLocaleString('en'),
      `${(worst('ms') / 1000).toFixed(1)} s`,
      `${worst('longestStallMs').toFixed(0)} ms`,
      `${worst('longestPauseMs').toFixed(0)} ms`,
    ];
  });
  return Promise.resolve({
    cells: [
      ['Topics', 'Brokers', 'Checks', 'Moves', 'Longest check', 'Longest stall', 'Longest GC pause'],
      ...rows,
    ],
    caption:
      'Partitions have three replicas and skewed sizes. A check lasts from the first disk report to the status ' +
      'response, and proposes moves for one of 12 groups. These are applied until every goal is met.',
  });
}

function check(shape: Shape): CheckCost[] {
  const args = ['--expose-gc', join(import.meta.dirname, 'check.ts'), JSON.stringify(shape)];
  return JSON.parse(
    execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 300_000 }),
  ) as CheckCost[];
}
