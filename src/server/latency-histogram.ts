/** Inclusive upper bounds of the buckets. A last bucket has no bound. */
export const LATENCY_BOUNDS_MS: readonly number[] = [
  0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000, 30_000,
];

export class LatencyHistogram {
  /** Not cumulative. */
  readonly counts = new Float64Array(LATENCY_BOUNDS_MS.length + 1);

  record(durationMs: number): void {
    let bucket = 0;
    while (bucket < LATENCY_BOUNDS_MS.length && durationMs > (LATENCY_BOUNDS_MS[bucket] as number)) bucket++;
    this.counts[bucket] = (this.counts[bucket] as number) + 1;
  }
}
