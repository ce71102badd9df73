/** Summarizes the ratios of paired rounds and checks them against a target. */
import { median } from './harness.ts';

export type Target = { readonly atMost: number } | { readonly atLeast: number };

/** The median and range of a value over several rounds. */
export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

export function spreadOf(values: readonly number[]): Spread {
  return { median: median(values), min: Math.min(...values), max: Math.max(...values) };
}

/** Returns the spread of the per-round ratios. Both lists have one value per round. */
export function ratiosOf(values: readonly number[], references: readonly number[]): Spread {
  return spreadOf(values.map((value, round) => value / (references[round] as number)));
}

/** Formats ratios as `0.51× (0.43 to 0.64)`, followed by `MISSED` if the median misses the target. */
export function formatRatio({ median: ratio, min, max }: Spread, target?: Target): string {
  const isMet =
    target === undefined || ('atMost' in target ? ratio <= target.atMost : ratio >= target.atLeast);
  return `${formatFactor(ratio)}× (${formatFactor(min)} to ${formatFactor(max)})${isMet ? '' : ' MISSED'}`;
}

/** Two decimals, without rounding a small ratio to zero. */
export function formatFactor(ratio: number): string {
  return ratio > 0 && ratio < 0.005 ? '<0.01' : ratio.toFixed(2);
}

/** Formats a target as `target ≤ 0.4×`. */
export function formatTarget(target: Target): string {
  const [sign, limit] = 'atMost' in target ? ['≤', target.atMost] : ['≥', target.atLeast];
  return `target ${sign} ${limit.toLocaleString('en', { minimumFractionDigits: 1 })}×`;
}
