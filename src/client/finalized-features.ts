import type { ApiVersionsResponse } from '../protocol/messages/api-versions.ts';

/** Tracks the cluster's finalized features and the API versions that all contacted brokers support. */
export class FinalizedFeatures {
  #epoch = -1;
  readonly #levels = new Map<string, number>();
  /**
   * For each API key, the highest version common to all brokers contacted since the features last changed.
   */
  readonly #maxVersions = new Map<number, number>();

  /** Records a new connection's ApiVersions response. Features from a stale epoch are ignored. */
  update({ finalizedFeaturesEpoch, finalizedFeatures, apiKeys }: ApiVersionsResponse): void {
    if (finalizedFeaturesEpoch > this.#epoch) {
      this.#epoch = finalizedFeaturesEpoch;
      this.#levels.clear();
      this.#maxVersions.clear();
      for (const { name, maxVersionLevel } of finalizedFeatures) this.#levels.set(name, maxVersionLevel);
    }
    for (const { apiKey, maxVersion } of apiKeys) {
      const current = this.#maxVersions.get(apiKey) ?? maxVersion;
      this.#maxVersions.set(apiKey, Math.min(current, maxVersion));
    }
  }

  /** Returns the finalized level of a feature, or 0 if no broker has reported it. */
  level(name: string): number {
    return this.#levels.get(name) ?? 0;
  }

  /**
   * Whether this API version is within the maximum of every contacted broker that lists the API. False if no
   * broker has listed it.
   */
  isSupportedByAll(apiKey: number, version: number): boolean {
    return (this.#maxVersions.get(apiKey) ?? -1) >= version;
  }
}
