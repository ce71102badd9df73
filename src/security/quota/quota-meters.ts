import type { ResolvedQuota } from './resolve-quota.ts';
import { RecentMap } from './recent-map.ts';

/** Maximum number of recently used meters per quota type. The least recently used are evicted first. */
const MAX_METERS = 100_000;

/** A quota limit and the meter that tracks usage against it. */
export interface Metered<M> {
  /** Per second. */
  readonly limit: number;
  /** Shared by all clients that share the quota. */
  readonly meter: M;
}

export interface QuotaMetersOptions<M> {
  readonly createMeter: () => M;
  /**
   * A meter that is idle for this long is equivalent to a new one and may be evicted, unless `shouldRetain`
   * returns true.
   */
  readonly idleMs: number;
  readonly shouldRetain?: (meter: M, nowMs: number) => boolean;
}

/** The usage meters of all clients for one quota type. */
export class QuotaMeters<M> {
  readonly #createMeter: () => M;
  readonly #meters: RecentMap<M>;

  constructor({ createMeter, ...options }: QuotaMetersOptions<M>) {
    this.#createMeter = createMeter;
    this.#meters = new RecentMap({ ...options, maxEntries: MAX_METERS });
  }

  get size(): number {
    return this.#meters.size;
  }

  /**
   * Returns the meter for a quota and marks it as used.
   * @param nowMs must not decrease between calls.
   */
  meterFor({ meterKey }: ResolvedQuota, nowMs: number): M {
    return this.#meters.get(meterKey, nowMs) ?? this.#meters.add(meterKey, this.#createMeter(), nowMs);
  }

  clear(): void {
    this.#meters.clear();
  }
}
