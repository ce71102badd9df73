/** The sum of the values recorded in one sample period. */
interface Sample {
  readonly startMs: number;
  lastMs: number;
  sum: number;
}

/** A sliding window of fixed-length samples, as used by Kafka to measure quotas. */
class SampleWindow {
  readonly sampleMs: number;
  /** Total length of all samples. */
  readonly windowMs: number;
  /** Oldest first. May hold one extra sample, because the oldest can straddle the start of the window. */
  readonly samples: Sample[] = [];
  /** Running total of `samples`, maintained incrementally because rates are read on every request. */
  sum = 0;

  constructor(sampleCount: number, sampleMs: number) {
    this.sampleMs = sampleMs;
    this.windowMs = sampleCount * sampleMs;
  }

  record(value: number, nowMs: number): void {
    let sample = this.samples.at(-1);
    if (sample === undefined || nowMs - sample.startMs >= this.sampleMs) {
      this.evictExpired(nowMs);
      sample = { startMs: nowMs, lastMs: nowMs, sum: 0 };
      this.samples.push(sample);
    }
    sample.sum += value;
    sample.lastMs = nowMs;
    this.sum += value;
  }

  /** Evicts samples that have left the window, and returns the oldest remaining sample. */
  evictExpired(nowMs: number): Sample | undefined {
    let oldest = this.samples[0];
    while (oldest !== undefined && nowMs - oldest.lastMs >= this.windowMs) {
      this.samples.shift();
      this.sum -= oldest.sum;
      oldest = this.samples[0];
    }
    // Discard accumulated floating-point error.
    if (oldest === undefined) this.sum = 0;
    return oldest;
  }
}

/**
 * A rate over a sliding window. Missing samples are treated as empty, which allows a burst after an idle
 * period.
 */
export class SampledRate {
  readonly #sampleCount: number;
  readonly #window: SampleWindow;

  /** @param sampleCount number of samples in the window (`quota.window.num`) */
  constructor(sampleCount: number, sampleMs: number) {
    this.#sampleCount = sampleCount;
    this.#window = new SampleWindow(sampleCount, sampleMs);
  }

  /** `nowMs` must not decrease between calls. */
  record(value: number, nowMs: number): void {
    this.#window.record(value, nowMs);
  }

  /**
   * Returns the time until the rate drops to `perSecond` if nothing more is recorded, or 0 if within the
   * limit.
   */
  delayMs(perSecond: number, nowMs: number): number {
    const { sampleMs } = this.#window;
    const oldest = this.#window.evictExpired(nowMs);
    if (oldest === undefined) return 0;
    const elapsedMs = nowMs - oldest.startMs;
    // Pad the window with empty samples; otherwise the rate would be overestimated after an idle period.
    const missingSamples = Math.max(0, this.#sampleCount - 1 - Math.floor(elapsedMs / sampleMs));
    const windowMs = Math.max(1, elapsedMs + missingSamples * sampleMs);
    const rate = (this.#window.sum * 1000) / windowMs;
    return rate <= perSecond ? 0 : Math.round(((rate - perSecond) / perSecond) * windowMs);
  }
}

/**
 * A rate measured from the start of the oldest sample. Unlike `SampledRate`, it does not pad the window, so a
 * burst after an idle period is limited to one sample's quota. Used to throttle replication.
 */
export class SteadyRate {
  readonly #window: SampleWindow;

  /** @param sampleCount number of samples in the window (`replication.quota.window.num`) */
  constructor(sampleCount: number, sampleMs: number) {
    this.#window = new SampleWindow(sampleCount, sampleMs);
  }

  /** `nowMs` must not decrease between calls. */
  record(value: number, nowMs: number): void {
    this.#window.record(value, nowMs);
  }

  /** Returns the current rate. The elapsed time counts as at least one sample period. */
  perSecond(nowMs: number): number {
    const oldest = this.#window.evictExpired(nowMs);
    if (oldest === undefined) return 0;
    return (this.#window.sum * 1000) / Math.max(nowMs - oldest.startMs, this.#window.sampleMs);
  }

  /**
   * Returns the time until the rate drops to `perSecond` if nothing more is recorded, or 0 if within the
   * limit.
   */
  delayMs(perSecond: number, nowMs: number): number {
    const { samples, sampleMs, windowMs } = this.#window;
    this.#window.evictExpired(nowMs);
    let { sum } = this.#window;
    let fromMs = nowMs;
    // The rate decays over time, and also drops each time the oldest sample expires.
    for (const sample of samples) {
      // The time span over which `sum` would be exactly at the limit.
      const neededMs = (sum * 1000) / perSecond;
      const withinLimitAtMs = neededMs <= sampleMs ? fromMs : Math.max(fromMs, sample.startMs + neededMs);
      const expiryMs = sample.lastMs + windowMs;
      if (withinLimitAtMs < expiryMs) return withinLimitAtMs - nowMs;
      fromMs = Math.max(fromMs, expiryMs);
      sum -= sample.sum;
    }
    return fromMs - nowMs;
  }
}
