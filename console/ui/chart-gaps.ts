/** Samples are taken only while someone is watching, and a line across the time between would invent data. */

/** Over twice the longest regular interval in a small cluster. */
const MIN_GAP_MS = 25_000;
/** A large cluster is sampled less often, so a gap must also be this many times the median interval. */
const MIN_GAP_FACTOR = 3;

/** Returns the sample indexes in order, with a null between two samples that must not be connected. */
export function withGaps(timesMs: readonly number[]): { timeMs: number; index: number | null }[] {
  const intervalsMs = timesMs.slice(1).map((timeMs, i) => timeMs - (timesMs[i] as number));
  const medianMs =
    intervalsMs.length < 3
      ? 0
      : (intervalsMs.toSorted((a, b) => a - b)[(intervalsMs.length - 1) >> 1] as number);
  const gapMs = Math.max(MIN_GAP_MS, MIN_GAP_FACTOR * medianMs);
  return timesMs.flatMap((timeMs, index) => {
    const intervalMs = intervalsMs[index - 1] ?? 0;
    const point = { timeMs, index };
    return intervalMs > gapMs ? [{ timeMs: timeMs - intervalMs / 2, index: null }, point] : [point];
  });
}
