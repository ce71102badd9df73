/**
 * A seeded 32-bit pseudorandom number generator (sfc32). All randomness in the broker comes from an injected
 * instance, so that the simulator can replay a run.
 */
export class Random {
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /** @param seed up to three 32-bit words */
  constructor(...seed: number[]) {
    this.#a = (seed[0] ?? 0) | 0;
    // The defaults are arbitrary nonzero constants: the fractional bits of the golden ratio and of pi.
    this.#b = (seed[1] ?? 0x9e3779b9) | 0;
    this.#c = (seed[2] ?? 0x243f6a88) | 0;
    // Discard the first outputs, so that similar seeds yield unrelated sequences.
    for (let i = 0; i < 12; i++) this.uint32();
  }

  /** Uniform in [0, 2^32). */
  uint32(): number {
    const t = (((this.#a + this.#b) | 0) + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (this.#c << 21) | (this.#c >>> 11);
    this.#c = (this.#c + t) | 0;
    return t >>> 0;
  }

  /** Uniform in [0, bound); `bound` is in 1..2^32. */
  below(bound: number): number {
    return Math.floor((this.uint32() / 0x1_0000_0000) * bound);
  }

  /** Uniform in [low, high], both inclusive. */
  between(low: number, high: number): number {
    return low + this.below(high - low + 1);
  }

  /** Returns true with the given probability (0..1). */
  chance(probability: number): boolean {
    return this.uint32() / 0x1_0000_0000 < probability;
  }

  /** Returns a random element of a non-empty list. */
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  bytes(lengthBytes: number): Buffer {
    const out = Buffer.alloc(lengthBytes);
    for (let i = 0; i < lengthBytes; i++) out[i] = this.uint32() & 0xff;
    return out;
  }

  /**
   * Derives an independent generator, so that a component does not perturb the sequence seen by other
   * components.
   */
  fork(): Random {
    return new Random(this.uint32(), this.uint32(), this.uint32());
  }
}
