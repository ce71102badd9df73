export interface RecentMapOptions<V> {
  /**
   * The time between rotations. An unused entry is kept for at least this long, unless a size limit forces an
   * earlier rotation.
   */
  readonly idleMs: number;
  /** Maximum number of entries per generation. */
  readonly maxEntries: number;
  /** Maximum total key length per generation. Defaults to `MAX_KEY_CHARACTERS`. */
  readonly maxKeyCharacters?: number;
  /** Called before an entry is evicted. Returning true retains it, subject to the size limits. */
  readonly shouldRetain?: (value: V, nowMs: number) => boolean;
}

/** Keys contain client-supplied strings, so their total size must be bounded too. */
const MAX_KEY_CHARACTERS = 8 << 20;

/**
 * A map that evicts idle entries without a timer or an LRU list. It keeps two generations: accessing an entry
 * moves it to the current one, and each rotation drops the previous one.
 */
export class RecentMap<V> {
  readonly #options: RecentMapOptions<V>;
  #current = new Map<string, V>();
  #previous = new Map<string, V>();
  #rotatedAtMs = 0;
  /** The total length of the keys in `#current`. */
  #keyCharacters = 0;

  constructor(options: RecentMapOptions<V>) {
    this.#options = options;
  }

  get size(): number {
    return this.#current.size + this.#previous.size;
  }

  /**
   * Returns the value for `key` and marks it as used.
   * @param nowMs must not decrease between calls.
   */
  get(key: string, nowMs: number): V | undefined {
    if (nowMs - this.#rotatedAtMs >= this.#options.idleMs) this.#rotate(nowMs);
    const current = this.#current.get(key);
    if (current !== undefined) return current;
    const previous = this.#previous.get(key);
    if (previous === undefined) return undefined;
    this.#previous.delete(key);
    return this.add(key, previous, nowMs);
  }

  /** Adds a new entry and returns its value. */
  add(key: string, value: V, nowMs: number): V {
    const { maxEntries, maxKeyCharacters = MAX_KEY_CHARACTERS } = this.#options;
    if (this.#current.size >= maxEntries || this.#keyCharacters >= maxKeyCharacters) this.#rotate(nowMs);
    this.#current.set(key, value);
    this.#keyCharacters += key.length;
    return value;
  }

  clear(): void {
    this.#current.clear();
    this.#previous.clear();
    this.#keyCharacters = 0;
  }

  #rotate(nowMs: number): void {
    const { idleMs, shouldRetain, maxEntries, maxKeyCharacters = MAX_KEY_CHARACTERS } = this.#options;
    // After two idle intervals without a rotation, the current generation has expired too.
    const areBothExpired = nowMs - this.#rotatedAtMs >= 2 * idleMs;
    const dropped = areBothExpired ? [this.#previous, this.#current] : [this.#previous];
    this.#previous = areBothExpired ? new Map() : this.#current;
    this.#current = new Map();
    this.#keyCharacters = 0;
    this.#rotatedAtMs = nowMs;
    if (shouldRetain === undefined) return;
    let count = 0;
    let characters = 0;
    for (const values of dropped)
      for (const [key, value] of values) {
        if (count >= maxEntries || characters >= maxKeyCharacters) return;
        if (!shouldRetain(value, nowMs)) continue;
        this.#previous.set(key, value);
        count++;
        characters += key.length;
      }
  }
}
