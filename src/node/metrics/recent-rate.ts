const WINDOW_MS = 30_000;
const MIN_SAMPLE_INTERVAL_MS = 1000;

/**
 * Derives a rate from a total that is read only on scrapes. The rate covers the time since the last scrape
 * that is at least 30 s old, or since startup, so additional scrapers do not shorten the window.
 */
export class RecentRate {
  readonly #samples = [{ elapsedMs: 0, total: 0 }];

  /** Returns the increase per millisecond. `total` was 0 when `elapsedMs` was. */
  update(elapsedMs: number, total: number): number {
    const samples = this.#samples;
    while ((samples[1]?.elapsedMs ?? elapsedMs) <= elapsedMs - WINDOW_MS) samples.shift();
    const [oldest = { elapsedMs, total }] = samples;
    if (elapsedMs - (samples.at(-1)?.elapsedMs ?? 0) >= MIN_SAMPLE_INTERVAL_MS)
      samples.push({ elapsedMs, total });
    const durationMs = elapsedMs - oldest.elapsedMs;
    return durationMs > 0 ? Math.max(0, total - oldest.total) / durationMs : 0;
  }
}
