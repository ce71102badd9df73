import type { SourceOffsets } from '../record-source.ts';

/** Everything that the source had at `timeMs` is below `offset`. */
export interface SyncPoint {
  readonly offset: number;
  readonly timeMs: number;
}

/** The lag is overestimated by about this fraction, and the number of samples grows with its logarithm. */
const RESOLUTION = 1 / 8;

/** Measures how far a partition is behind in time, without trusting record timestamps. */
export class SyncTracker {
  /** Null until the source has been reached. */
  source: SourceOffsets | null = null;
  /** The latest point that is replicated here. */
  synced: SyncPoint | null;
  readonly #samples: SyncPoint[] = [];

  constructor(synced: SyncPoint | null) {
    this.synced = synced;
  }

  /** @param timeMs when `source` was known to be current, or 0 */
  update(timeMs: number, highWatermark: number): void {
    const samples = this.#samples;
    const lastMs = (samples.at(-1) ?? this.synced)?.timeMs ?? 0;
    if (this.source !== null && timeMs > lastMs) {
      const offset = this.source.highWatermark;
      const spanMs = timeMs - (samples[0]?.timeMs ?? timeMs);
      if (offset <= highWatermark || timeMs - lastMs >= spanMs * RESOLUTION) samples.push({ offset, timeMs });
    }
    while ((samples[0]?.offset ?? Infinity) <= highWatermark) this.synced = samples.shift() as SyncPoint;
  }
}
