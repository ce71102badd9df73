import process from 'node:process';

/** `ODRADEK_ROUNDS=full`, which `npm run soak` sets, runs all variants and randomized rounds. */
export const IS_FULL: boolean = process.env['ODRADEK_ROUNDS'] === 'full';

/** Scales a test's full number of randomized rounds for this run, rounding up. */
export function rounds(full: number): number {
  return IS_FULL ? full : Math.ceil(full / 3);
}

/** Seed of the property tests. Fixed, so that a run is reproducible; `npm run soak` sets `ODRADEK_SEED`. */
export const SEED: number = Number(process.env['ODRADEK_SEED'] ?? 1);
