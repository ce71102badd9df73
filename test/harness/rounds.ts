import process from 'node:process';

/** With `ODRADEK_ROUNDS=full` all random runs are made, as by `.ci/run`; a plain `npm test` makes a third. */
export const IS_FULL: boolean = process.env['ODRADEK_ROUNDS'] === 'full';

/** Of the `full` number of random runs of a test, how many are to be made now; at least one. */
export function rounds(full: number): number {
  return IS_FULL ? full : Math.ceil(full / 3);
}

/** Seed of the property tests. Fixed, so that a run is reproducible; `npm run soak` sets `ODRADEK_SEED`. */
export const SEED: number = Number(process.env['ODRADEK_SEED'] ?? 1);
