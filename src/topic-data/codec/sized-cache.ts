import { LRUCache } from 'lru-cache';

/**
 * An LRU cache that is bounded in bytes. It always has room for two entries, however large, so that the
 * schemas of a record's key and value do not evict each other.
 */
export class SizedCache<K extends string | number, V extends object> {
  readonly #entries: LRUCache<K, V>;

  constructor(maxBytes: number) {
    this.#entries = new LRUCache({ maxSize: maxBytes });
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  set(key: K, value: V, sizeBytes: number): void {
    this.#entries.set(key, value, { size: Math.min(sizeBytes, this.#entries.maxSize / 2) });
  }
}
