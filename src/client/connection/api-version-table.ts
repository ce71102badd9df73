import type { Call } from '../call.ts';

/** One entry of an ApiVersions response. */
export interface ApiVersionRange {
  readonly apiKey: number;
  /** Both bounds are inclusive. */
  readonly minVersion: number;
  readonly maxVersion: number;
}

/** The API versions that a broker reported when the connection was opened. */
export class ApiVersionTable {
  readonly #ranges = new Map<number, ApiVersionRange>();

  constructor(ranges: readonly ApiVersionRange[]) {
    for (const range of ranges) this.#ranges.set(range.apiKey, range);
  }

  /** Returns the highest version up to `maxAllowed` that both sides support, or -1 if there is none. */
  latestUsableVersion(call: Call<never, unknown>, maxAllowed = Number.POSITIVE_INFINITY): number {
    const range = this.#ranges.get(call.key);
    if (range === undefined) return -1;
    const version = Math.min(call.maxVersion, range.maxVersion, maxAllowed);
    return version >= Math.max(call.minVersion, range.minVersion) ? version : -1;
  }

  /** Formats the broker's version range for error messages. */
  describe(apiKey: number): string {
    const range = this.#ranges.get(apiKey);
    return range === undefined ? 'no version' : `versions ${range.minVersion}..${range.maxVersion}`;
  }
}
