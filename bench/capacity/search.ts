/** Finds the highest rate at which a server meets the latency limit. */

export const MAX_P99_MS = 50;
/** The search ends when a failed rate is within this factor of a passed one. */
const RESOLUTION = 1.05;
/** The largest factor between two trials. A descending search gives up there, at 5% of the first rate. */
const MAX_STEP = 5;
/** A core that is busy for this share of the time counts as saturated. */
const SATURATED = 0.95;

/** One run of a load. */
export interface Trial {
  /** The achieved rate. */
  readonly recordsPerSecond: number;
  /** Until the acknowledgment or until a consumer has the record, whichever is higher. */
  readonly p99Ms: number;
  /** CPU time per record of all threads, and of the busiest one. */
  readonly cpuUs: number;
  readonly busiestThreadUs: number;
  /** Share of the time for which the generator was running or waiting for its core. */
  readonly generatorUtilization: number;
  readonly generatorPauseMs: number;
}

/** The fastest trial that met the limit. */
export interface Capacity extends Trial {
  /** True if the generator may have caused the next faster trial to fail, so the rate is a lower bound. */
  readonly isGeneratorLimited: boolean;
}

/** Takes growing steps from `firstRate` until the outcome changes, then bisects. Null if every rate fails. */
export async function findCapacity(
  firstRate: number,
  runTrial: (recordsPerSecond: number) => Promise<Trial>,
): Promise<Capacity | null> {
  const bounds: Partial<Record<'passed' | 'failed', { readonly rate: number; readonly trial: Trial }>> = {};
  for (let rate = firstRate, step = RESOLUTION; ; step *= step) {
    const trial = await runTrial(rate);
    bounds[trial.p99Ms < MAX_P99_MS ? 'passed' : 'failed'] = { rate, trial };
    const { passed, failed } = bounds;
    if (passed !== undefined && failed !== undefined) {
      // The factor is a power of the resolution, apart from rounding errors.
      if (failed.rate / passed.rate < RESOLUTION ** 1.5)
        return { ...passed.trial, isGeneratorLimited: isGeneratorLimited(failed.trial) };
      rate = Math.sqrt(passed.rate * failed.rate);
    } else if (passed !== undefined) rate *= Math.min(step, MAX_STEP);
    else if (step > MAX_STEP) return null;
    else rate /= step;
  }
}

/** Returns true if the server had time to spare, while the generator had none or was paused. */
export function isGeneratorLimited(trial: Trial): boolean {
  const isGeneratorBehind =
    trial.generatorUtilization >= SATURATED || trial.generatorPauseMs >= MAX_P99_MS / 2;
  return isGeneratorBehind && serverUtilization(trial) < SATURATED;
}

export function serverUtilization({ cpuUs, recordsPerSecond }: Trial): number {
  return (cpuUs * recordsPerSecond) / 1e6;
}
