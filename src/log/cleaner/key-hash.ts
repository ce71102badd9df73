/**
 * SipHash-2-4 with 128-bit output (Aumasson and Bernstein, "SipHash: a fast short-input PRF"). Each offset
 * map uses a random secret key, so clients cannot craft colliding record keys. 64-bit words are stored as
 * pairs of 32-bit words, low word first.
 */
export class KeyHash {
  /** The result of the last `hash` call. */
  readonly out = new Int32Array(4);
  readonly #key: Int32Array;
  /** The state words v0 to v3 of the paper. */
  readonly #v = new Int32Array(8);

  /** @param key 16 bytes; copied */
  constructor(key: Uint8Array) {
    this.#key = new Int32Array(4);
    for (let i = 0; i < 4; i++) this.#key[i] = wordAt(key, i * 4);
  }

  /** Hashes `[start, end)` of `bytes` into `out`. */
  hash(bytes: Uint8Array, start: number, end: number): void {
    const v = this.#v;
    this.#initialize();
    // Absorb the 8-byte words, then a final word with the remaining bytes and the length in its top byte.
    let position = start;
    for (const last = end - 7; position < last; position += 8) {
      this.#compress(wordAt(bytes, position), wordAt(bytes, position + 4));
    }
    this.#compress(
      tailWord(bytes, position, end),
      tailWord(bytes, position + 4, end) | ((end - start) << 24),
    );
    // Finalization. The constants 0xee and 0xdd are those of the 128-bit variant.
    v[4] = (v[4] as number) ^ 0xee;
    rounds(v, 4);
    this.#writeOutput(0);
    v[2] = (v[2] as number) ^ 0xdd;
    rounds(v, 4);
    this.#writeOutput(2);
  }

  #initialize(): void {
    const key = this.#key;
    const v = this.#v;
    for (let i = 0; i < 8; i++) v[i] = (key[i & 3] as number) ^ (INITIAL_STATE[i] as number);
    v[2] = (v[2] as number) ^ 0xee;
  }

  #compress(low: number, high: number): void {
    const v = this.#v;
    v[6] = (v[6] as number) ^ low;
    v[7] = (v[7] as number) ^ high;
    rounds(v, 2);
    v[0] = (v[0] as number) ^ low;
    v[1] = (v[1] as number) ^ high;
  }

  #writeOutput(index: number): void {
    const v = this.#v;
    this.out[index] = (v[0] as number) ^ (v[2] as number) ^ (v[4] as number) ^ (v[6] as number);
    this.out[index + 1] = (v[1] as number) ^ (v[3] as number) ^ (v[5] as number) ^ (v[7] as number);
  }
}

/** SipHash's initialization constants: "somepseudorandomlygeneratedbytes" in ASCII. */
const INITIAL_STATE = new Int32Array([
  0x70736575, 0x736f6d65, 0x6e646f6d, 0x646f7261, 0x6e657261, 0x6c796765, 0x79746573, 0x74656462,
]);

function wordAt(bytes: Uint8Array, position: number): number {
  return (
    (bytes[position] as number) |
    ((bytes[position + 1] as number) << 8) |
    ((bytes[position + 2] as number) << 16) |
    ((bytes[position + 3] as number) << 24)
  );
}

/** Returns the little-endian word at `position`, zero-padded from `end` on. */
function tailWord(bytes: Uint8Array, position: number, end: number): number {
  let word = 0;
  for (let i = Math.min(end - position, 4) - 1; i >= 0; i--)
    word = (word << 8) | (bytes[position + i] as number);
  return word;
}

/**
 * Applies `count` SipRounds. `a` to `d` are the low halves of v0 to v3, and `A` to `D` the high halves.
 * Swapping the halves of a word rotates it by 32 bits.
 */
function rounds(v: Int32Array, count: number): void {
  let a = v[0] as number;
  let A = v[1] as number;
  let b = v[2] as number;
  let B = v[3] as number;
  let c = v[4] as number;
  let C = v[5] as number;
  let d = v[6] as number;
  let D = v[7] as number;
  for (let i = 0; i < count; i++) {
    let sum = (a >>> 0) + (b >>> 0);
    A = (A + B + (sum > 0xffffffff ? 1 : 0)) | 0;
    a = sum | 0;
    let low = ((b << 13) | (B >>> 19)) ^ a;
    B = ((B << 13) | (b >>> 19)) ^ A;
    b = low;
    [a, A] = [A, a];
    sum = (c >>> 0) + (d >>> 0);
    C = (C + D + (sum > 0xffffffff ? 1 : 0)) | 0;
    c = sum | 0;
    low = ((d << 16) | (D >>> 16)) ^ c;
    D = ((D << 16) | (d >>> 16)) ^ C;
    d = low;
    sum = (a >>> 0) + (d >>> 0);
    A = (A + D + (sum > 0xffffffff ? 1 : 0)) | 0;
    a = sum | 0;
    low = ((d << 21) | (D >>> 11)) ^ a;
    D = ((D << 21) | (d >>> 11)) ^ A;
    d = low;
    sum = (c >>> 0) + (b >>> 0);
    C = (C + B + (sum > 0xffffffff ? 1 : 0)) | 0;
    c = sum | 0;
    low = ((b << 17) | (B >>> 15)) ^ c;
    B = ((B << 17) | (b >>> 15)) ^ C;
    b = low;
    [c, C] = [C, c];
  }
  v[0] = a;
  v[1] = A;
  v[2] = b;
  v[3] = B;
  v[4] = c;
  v[5] = C;
  v[6] = d;
  v[7] = D;
}
