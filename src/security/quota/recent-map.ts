export interface RecentMapOptions<V> {
  /** An unused entry is evicted after between one and two times this interval. */
  readonly idleMs: number;
  /** Maximum number of entries per generation. */
  readonly maxValues: number;
  /** Maximum total key length per generation. Defaults to `MAX_KEY_CHARACTERS`. */
  readonly maxKeyCharacters?: number;
  /** Called before an entry is evicted. Returning true retains it, subject to the size limits. */
  readonly isNeeded?: (value: V, nowMs: number) => boolean;
}

/** Keys contain client-supplied strings, so their total size must be bounded too. */
const MAX_KEY_CHARACTERS = 8 << 20;

/**
 * A map that evicts idle entries without a timer or an LRU list. It keeps two generations: accessing an entry
 * moves it to the current one, and each rotation drops the previous one.
 */
export class RecentMap<V> {
  readonly #options: RecentMapOptions<V>;
  #recent = new Map<string, V>();
  #former = new Map<string, V>();
  #sinceMs = 0;
  /** The total length of the keys in `#current`. */
  #keyCharacters = 0;

  constructor(options: RecentMapOptions<V>) {
    this.#options = options;
  }

  get size(): number {
    return this.#recent.size + this.#former.size;
  }

  /**
   * Returns the value for `key` and marks it as used.
   * @param nowMs must not decrease between calls.
   */
  get(key: string, nowMs: number): V | undefined {
    if (nowMs - this.#sinceMs >= this.#options.idleMs) this.#turn(nowMs);
    const recent = this.#recent.get(key);
    if (recent !== undefined) return recent;
    const former = this.#former.get(key);
    if (former === undefined) return undefined;
    this.#former.delete(key);
    return this.add(key, former, nowMs);
  }

  /** Adds a new entry and returns its value. */
  add(key: string, value: V, nowMs: number): V {
    const { maxValues, maxKeyCharacters = MAX_KEY_CHARACTERS } = this.#options;
    if (this.#recent.size >= maxValues || this.#keyCharacters >= maxKeyCharacters) this.#turn(nowMs);
    this.#recent.set(key, value);
    this.#keyCharacters += key.length;
    return value;
  }

  clear(): void {
    this.#recent.clear();
    this.#former.clear();
    this.#keyCharacters = 0;
  }

  #turn(nowMs: number): void {
    const { idleMs, isNeeded, maxValues, maxKeyCharacters = MAX_KEY_CHARACTERS } = this.#options;
    const isLong = nowMs - this.#sinceMs >= 2 * idleMs;
    const dropped = isLong ? [this.#former, this.#recent] : [this.#former];
    this.#former = isLong ? new Map() : this.#recent;
    this.#recent = new Map();
    this.#keyCharacters = 0;
    this.#sinceMs = nowMs;
    if (isNeeded === undefined) return;
    let count = 0;
    let characters = 0;
    for (const values of dropped)
      for (const [key, value] of values) {
        if (count >= maxValues || characters >= maxKeyCharacters) return;
        if (!isNeeded(value, nowMs)) continue;
        this.#former.set(key, value);
        count++;
        characters += key.length;
      }
  }
}
