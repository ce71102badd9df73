const MAX_RETAINED_LINES = 200;

/**
 * The event log of a run. Keeps a running hash of all lines, which must match between runs of the same seed,
 * and the most recent lines for diagnosing failures.
 */
export class Trace {
  readonly #recentLines: string[] = [];
  readonly #print: ((line: string) => void) | null;
  /** The two 32-bit halves of the hash, initialized with FNV offset bases. */
  #low = 0x811c9dc5;
  #high = 0xcbf29ce4;
  #lineCount = 0;

  /** @param print if set, receives each line as it is added */
  constructor(print: ((line: string) => void) | null = null) {
    this.#print = print;
  }

  /** Number of lines added so far. */
  get lines(): number {
    return this.#lineCount;
  }

  /** Hash of all lines so far, as 16 hex digits. */
  get hash(): string {
    return (this.#high >>> 0).toString(16).padStart(8, '0') + (this.#low >>> 0).toString(16).padStart(8, '0');
  }

  add(nowMs: number, message: string): void {
    const line = `${nowMs.toFixed(3).padStart(12)}  ${message}`;
    this.#lineCount++;
    this.#mix(line);
    this.#recentLines.push(line);
    if (this.#recentLines.length > MAX_RETAINED_LINES) this.#recentLines.shift();
    this.#print?.(line);
  }

  /** Returns the last `count` lines, oldest first. At most 200 are retained. */
  last(count: number): readonly string[] {
    return this.#recentLines.slice(-count);
  }

  /**
   * Adds a line to the hash. Uses two FNV-1a-style lanes with different multipliers, which is enough to
   * distinguish runs.
   */
  #mix(line: string): void {
    for (let i = 0; i < line.length; i++) {
      const code = line.charCodeAt(i);
      this.#low = Math.imul(this.#low ^ code, 0x01000193);
      this.#high = Math.imul(this.#high ^ code, 0x85ebca6b) ^ (this.#low >>> 13);
    }
  }
}
