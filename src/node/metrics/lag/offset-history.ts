const MAX_POINTS = 48;
/** A longer pause between scrapes says too little about when its records were written. */
const MAX_GAP_MS = 3 * 60_000;
/** Age of the first timestamp lookup. Each later one doubles the age that the history covers. */
const FIRST_LOOKUP_AGE_MS = 2000;

/** At `timeMs`, the next record to be written had this offset. */
interface Point {
  readonly timeMs: number;
  readonly offset: number;
}

/**
 * How a partition's end offset grew, for estimating when a record was written. Scrapes extend the history
 * forward, and timestamp lookups extend it backward.
 */
export class OffsetHistory {
  /** Ordered by time and by offset. Never empty. */
  #points: Point[];
  /** The first scrape. All records below its offset are older, whatever their timestamps say. */
  #first: Point;

  constructor(timeMs: number, endOffset: number) {
    this.#first = { timeMs, offset: endOffset };
    this.#points = [this.#first];
  }

  get #oldest(): Point {
    return this.#points[0] as Point;
  }

  get #newest(): Point {
    return this.#points.at(-1) as Point;
  }

  /** @param neededOffset the lowest offset that will be looked up; older points are dropped */
  record(timeMs: number, endOffset: number, neededOffset: number): void {
    const point = { timeMs, offset: endOffset };
    const newest = this.#newest;
    const hasGap = timeMs - newest.timeMs > MAX_GAP_MS && endOffset > newest.offset;
    if (hasGap || endOffset < newest.offset || timeMs < newest.timeMs) {
      this.#first = point;
      this.#points = [point];
      return;
    }
    const points = this.#points;
    // An idle period needs only its first and last point.
    if (points.at(-2)?.offset === endOffset) points.pop();
    points.push(point);
    while ((points[1]?.offset ?? Number.POSITIVE_INFINITY) <= neededOffset) points.shift();
    while (points.length > MAX_POINTS) this.#dropLeastUsefulPoint();
  }

  /** Returns the timestamp to look up for `extend`, or null if the history reaches `offset` or never can. */
  nextLookupMs(offset: number): number | null {
    const oldest = this.#oldest;
    if (oldest.offset <= offset || oldest.timeMs <= 0) return null;
    const ageMs = Math.max(FIRST_LOOKUP_AGE_MS, 2 * (this.#newest.timeMs - oldest.timeMs));
    return Math.max(0, Math.floor(this.#newest.timeMs - ageMs));
  }

  /** @param found the first record with a timestamp of at least `lookupMs`, or null if there is none */
  extend(lookupMs: number, found: { readonly offset: number; readonly timestampMs: number } | null): void {
    const points = this.#points;
    const oldest = this.#oldest;
    if (found !== null && found.offset < oldest.offset)
      points.unshift({ timeMs: Math.min(found.timestampMs, oldest.timeMs), offset: found.offset });
    const { offset } = this.#oldest;
    if (points[1]?.offset === offset) points.shift();
    points.unshift({ timeMs: lookupMs, offset });
  }

  /**
   * Estimates the age of the record at `offset`, as of the newest point. For an offset below the history, the
   * age of the oldest known record is a lower bound.
   */
  ageMs(offset: number): number {
    const minAgeMs = offset < this.#first.offset ? this.#newest.timeMs - this.#first.timeMs : 0;
    return Math.max(minAgeMs, this.#interpolateAgeMs(offset));
  }

  #interpolateAgeMs(offset: number): number {
    const known = Math.max(offset, this.#oldest.offset);
    const index = this.#points.findIndex((point) => point.offset > known);
    const before = this.#points[index - 1];
    const after = this.#points[index];
    if (before === undefined || after === undefined)
      return offset < known && this.#oldest.timeMs > 0 ? this.#newest.timeMs - this.#oldest.timeMs : 0;
    const fraction = (known - before.offset) / (after.offset - before.offset);
    return this.#newest.timeMs - (before.timeMs + fraction * (after.timeMs - before.timeMs));
  }

  /** Drops the point whose removal leaves the smallest gap relative to its age. */
  #dropLeastUsefulPoint(): void {
    const points = this.#points;
    const nowMs = this.#newest.timeMs;
    let best = 1;
    let bestCost = Number.POSITIVE_INFINITY;
    for (let i = 1; i < points.length - 1; i++) {
      const afterMs = (points[i + 1] as Point).timeMs;
      const cost = (afterMs - (points[i - 1] as Point).timeMs) / (nowMs - afterMs + 1);
      if (cost >= bestCost) continue;
      best = i;
      bestCost = cost;
    }
    points.splice(best, 1);
  }
}
