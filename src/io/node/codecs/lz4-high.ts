// High-compression LZ4 block encoder, for the levels at which Apache Kafka uses its library's "high"
// compressor. No prebuilt npm package supports these levels.
//
//     block := sequences; sequence := token | [literal length] | literals | offset LE16 | [match length]
//     token: literal length (bits 7-4), match length - 4 (bits 3-0)
//     A length of 15 is followed by bytes to add to it; a byte of 255 means that another one follows.
//     The last sequence is literals only; the last 5 bytes are literals; no match begins in the last 12 bytes.

import type { CodecSteps } from './steps.ts';

const MIN_MATCH_BYTES = 4;
const LAST_LITERAL_BYTES = 5;
const MATCH_LIMIT_BYTES = 12;
const HASH_BITS = 15;
const NONE = -1;
/** Yield after this many match candidates; each takes about 10 ns. */
const CANDIDATES_PER_STEP = 150_000;
/** Maximum hash chain length to follow. Longer chains rarely find better matches in a 64 KiB block. */
const MAX_ATTEMPTS = 4096;

/**
 * Compresses one block of at most 64 KiB, yielding periodically. Each `level` in 1..17 doubles the candidates
 * tried per position, up to `MAX_ATTEMPTS`. The output may be larger than the input.
 */
export function* compressBlockHigh(uncompressed: Buffer, level: number): CodecSteps {
  const search = new MatchSearch(uncompressed, Math.min(2 ** (level - 1), MAX_ATTEMPTS));
  const out = new SequenceWriter(uncompressed);
  const matchStartLimit = uncompressed.length - MATCH_LIMIT_BYTES;
  for (let position = 0; position < matchStartLimit;) {
    if (search.candidatesTried >= CANDIDATES_PER_STEP) {
      search.candidatesTried = 0;
      yield;
    }
    if (!search.find(position)) {
      position++;
      continue;
    }
    let { start, length } = search;
    // Lazy matching: a match that starts one byte later and is at least two bytes longer is worth an extra
    // literal.
    if (position + 1 < matchStartLimit && search.find(position + 1) && search.length > length + 1) {
      position++;
      ({ start, length } = search);
    }
    out.writeMatch(position, position - start, length);
    position += length;
  }
  return out.finish();
}

/** Finds matches using hash chains keyed on the first four bytes at each position. */
class MatchSearch {
  /** The longest match found. */
  start = NONE;
  length = 0;
  /** Candidates examined since the caller last reset this counter. */
  candidatesTried = 0;
  readonly #uncompressed: Buffer;
  readonly #attempts: number;
  readonly #heads = new Int32Array(1 << HASH_BITS).fill(NONE);
  readonly #previous: Int32Array;
  #inserted = 0;

  constructor(uncompressed: Buffer, attempts: number) {
    this.#uncompressed = uncompressed;
    this.#attempts = attempts;
    this.#previous = new Int32Array(uncompressed.length);
  }

  /**
   * Searches for the longest match at `position`, after adding all earlier positions to the chains. Returns
   * true and sets `start` and `length` if there is one.
   */
  find(position: number): boolean {
    this.#insertBefore(position);
    const uncompressed = this.#uncompressed;
    const limit = uncompressed.length - LAST_LITERAL_BYTES;
    this.length = MIN_MATCH_BYTES - 1;
    let candidate = this.#heads[this.#hash(position)] as number;
    for (let remaining = this.#attempts; remaining > 0 && candidate !== NONE; remaining--) {
      this.candidatesTried++;
      // A candidate can only beat the best match so far if this byte matches too.
      if (uncompressed[candidate + this.length] === uncompressed[position + this.length]) {
        let length = 0;
        while (
          position + length < limit &&
          uncompressed[candidate + length] === uncompressed[position + length]
        )
          length++;
        if (length > this.length) {
          this.length = length;
          this.start = candidate;
          if (position + length === limit) break;
        }
      }
      candidate = this.#previous[candidate] as number;
    }
    return this.length >= MIN_MATCH_BYTES;
  }

  #insertBefore(end: number): void {
    for (; this.#inserted < end; this.#inserted++) {
      const hash = this.#hash(this.#inserted);
      this.#previous[this.#inserted] = this.#heads[hash] as number;
      this.#heads[hash] = this.#inserted;
    }
  }

  #hash(position: number): number {
    // Multiplicative (Fibonacci) hashing.
    return Math.imul(this.#uncompressed.readInt32LE(position), 0x9e3779b1) >>> (32 - HASH_BITS);
  }
}

class SequenceWriter {
  readonly #uncompressed: Buffer;
  readonly #out: Buffer;
  #size = 0;
  #literalStart = 0;

  constructor(uncompressed: Buffer) {
    this.#uncompressed = uncompressed;
    // Worst-case size for incompressible input, as in `LZ4_compressBound`.
    this.#out = Buffer.allocUnsafe(uncompressed.length + Math.ceil(uncompressed.length / 255) + 16);
  }

  /**
   * Writes a sequence: the literals since the previous match, followed by a match at `position` that repeats
   * `length` bytes from `offset` bytes earlier.
   */
  writeMatch(position: number, offset: number, length: number): void {
    const extra = length - MIN_MATCH_BYTES;
    this.#writeLiterals(position, Math.min(extra, 15));
    this.#size = this.#out.writeUInt16LE(offset, this.#size);
    if (extra >= 15) this.#writeLength(extra - 15);
    this.#literalStart = position + length;
  }

  finish(): Buffer {
    this.#writeLiterals(this.#uncompressed.length, 0);
    return this.#out.subarray(0, this.#size);
  }

  #writeLiterals(end: number, matchToken: number): void {
    const count = end - this.#literalStart;
    this.#out[this.#size++] = (Math.min(count, 15) << 4) | matchToken;
    if (count >= 15) this.#writeLength(count - 15);
    this.#uncompressed.copy(this.#out, this.#size, this.#literalStart, end);
    this.#size += count;
  }

  #writeLength(rest: number): void {
    let remaining = rest;
    for (; remaining >= 255; remaining -= 255) this.#out[this.#size++] = 255;
    this.#out[this.#size++] = remaining;
  }
}
