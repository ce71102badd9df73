import type { Clock } from '../../io/clock.ts';
import type { SourceOffsets } from '../record-source.ts';

/** Everything that the source had at `timeMs` is below `offset`. */
export interface SyncPoint {
  readonly offset: number;
  readonly timeMs: number;
}

/** The lag is overestimated by about this fraction, and the number of samples grows with its logarithm. */
const RESOLUTION = 1 / 8;
const MIN_CLOCK_STEP_MS = 1000;

/** Measures how far a partition is behind in time, without trusting record timestamps. */
export class SyncTracker {
  /** Null until the source has been reached. */
  source: SourceOffsets | null = null;
  /** The latest point that is replicated here. */
  synced: SyncPoint | null;
  /** The highest time that `synced` has had, which a clock that is set back does not lower. */
  maxSyncedMs: number;
  #samples: SyncPoint[] = [];
  readonly #clock: Clock;
  /** The wall clock minus the monotonic clock, as of the last update. */
  #clockOffsetMs: number;

  constructor(clock: Clock, synced: SyncPoint | null) {
    this.#clock = clock;
    this.#clockOffsetMs = clock.wallMs() - clock.monotonicMs();
    // The previous leader's clock may have been ahead.
    this.synced = synced && { ...synced, timeMs: Math.min(synced.timeMs, clock.wallMs()) };
    this.maxSyncedMs = this.synced?.timeMs ?? 0;
  }

  /** @param timeMs when `source` was known to be current, or 0 */
  update(timeMs: number, highWatermark: number): void {
    const nowMs = this.#clock.wallMs();
    this.#followClock(nowMs);
    const samples = this.#samples;
    const lastMs = (samples.at(-1) ?? this.synced)?.timeMs ?? 0;
    if (this.source !== null && timeMs > lastMs && timeMs <= nowMs) {
      const offset = this.source.highWatermark;
      const spanMs = timeMs - (samples[0]?.timeMs ?? timeMs);
      if (offset <= highWatermark || timeMs - lastMs >= spanMs * RESOLUTION) samples.push({ offset, timeMs });
    }
    while ((samples[0]?.offset ?? Infinity) <= highWatermark) this.synced = samples.shift() as SyncPoint;
    this.maxSyncedMs = Math.max(this.maxSyncedMs, this.synced?.timeMs ?? 0);
  }

  /** Keeps the age of the points if the wall clock was set back. */
  #followClock(nowMs: number): void {
    const offsetMs = nowMs - this.#clock.monotonicMs();
    const stepMs = Math.round(this.#clockOffsetMs - offsetMs);
    this.#clockOffsetMs = offsetMs;
    if (stepMs < MIN_CLOCK_STEP_MS) return;
    const shift = (point: SyncPoint): SyncPoint => ({ ...point, timeMs: Math.max(0, point.timeMs - stepMs) });
    this.synced &&= shift(this.synced);
    this.#samples = this.#samples.map(shift);
  }
}
