/** Measures two sides in alternating rounds, and formats the results. */
import { median, type Row } from '../harness.ts';
import { formatRatio, formatTarget, ratiosOf, type Target } from '../ratios.ts';

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);

export type Pair<T> = readonly [measured: T, reference: T];

export interface Figure<Result> {
  readonly label: string;
  readonly unit: 'MB/s' | 'cpu-s/GB' | 'ms';
  readonly referenceName: string;
  readonly target: Target;
  readonly of: (result: Result) => number;
}

export async function alternate<Side, Result>(
  sides: Pair<Side>,
  measure: (side: Side) => Promise<Result>,
): Promise<Pair<Result[]>> {
  const results: Pair<Result[]> = [[], []];
  for (let round = 0; round < ROUNDS; round++)
    for (const i of round % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const))
      results[i].push(await measure(sides[i]));
  return results;
}

export function rowOf<Result>(
  results: Pair<Result[]>,
  { label, unit, referenceName, target, of }: Figure<Result>,
): Row {
  const [measured, reference] = [results[0].map(of), results[1].map(of)];
  const format = (values: number[]): string => `${median(values).toFixed(unit === 'MB/s' ? 0 : 2)} ${unit}`;
  return {
    label,
    measured: format(measured),
    reference: `${referenceName} ${format(reference)}, ${formatTarget(target)}`,
    ratio: formatRatio(ratiosOf(measured, reference), target),
  };
}
