import process from 'node:process';

/** `ODRADEK_ROUNDS=full`, which `npm run soak` sets, runs all variants and randomized rounds. */
export const IS_FULL: boolean = process.env['ODRADEK_ROUNDS'] === 'full';

/** Scales a test's full number of randomized rounds for this run, rounding up. */
export function rounds(full: number): number {
  return IS_FULL ? full : Math.ceil(full / 3);
}

/**
 * Returns all of a sweep's variants in a full run, and every third otherwise.
 * @param shift selects the third. Pass the index of an enclosing loop, so that every variant occurs.
 */
export function variants<T>(all: readonly T[], shift = 0): readonly T[] {
  return IS_FULL ? all : all.filter((_, index) => (index + shift) % 3 === 0);
}

/** Seed of the property tests. Fixed, so that a run is reproducible; `npm run soak` sets `ODRADEK_SEED`. */
export const SEED: number = Number(process.env['ODRADEK_SEED'] ?? 1);

/**
 * A test's nodes live for seconds, and would spend a fifth of their CPU time in V8's top-tier compiler.
 * Full runs, chaos runs and benchmarks keep it.
 */
export const NODE_FLAGS: readonly string[] =
  'NODE_TEST_CONTEXT' in process.env && !IS_FULL ? ['--no-turbofan'] : [];
