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
 * tried per position. The output may be larger than the input.
 */
export function* compressBlockHigh(plain: Buffer, level: number): CodecSteps {
  const search = new MatchSearch(plain, Math.min(2 ** (level - 1), MAX_ATTEMPTS));
  const out = new SequenceWriter(plain);
  const matchEnd = plain.length - MATCH_LIMIT_BYTES;
  for (let at = 0; at < matchEnd; ) {
    if (search.tried >= CANDIDATES_PER_STEP) {
      search.tried = 0;
      yield;
    }
    if (!search.find(at)) {
      at++;
      continue;
    }
    let { start, length } = search;
    // Lazy matching: a longer match that starts one byte later is worth an extra literal.
    if (at + 1 < matchEnd && search.find(at + 1) && search.length > length + 1) {
      at++;
      ({ start, length } = search);
    }
    out.match(at, at - start, length);
    at += length;
  }
  return out.finish();
}

/** Finds matches using hash chains keyed on the first four bytes at each position. */
class MatchSearch {
  /** The longest match found. */
  start = NONE;
  length = 0;
  /** Candidates examined since the caller last reset this counter. */
  tried = 0;
  readonly #plain: Buffer;
  readonly #attempts: number;
  readonly #heads = new Int32Array(1 << HASH_BITS).fill(NONE);
  readonly #previous: Int32Array;
  #inserted = 0;

  constructor(plain: Buffer, attempts: number) {
    this.#plain = plain;
    this.#attempts = attempts;
    this.#previous = new Int32Array(plain.length);
  }

  /** Searches for the longest match at `position`, after adding all earlier positions to the chains. */
  find(at: number): boolean {
    this.#insertBefore(at);
    const plain = this.#plain;
    const limit = plain.length - LAST_LITERAL_BYTES;
    this.length = MIN_MATCH_BYTES - 1;
    let candidate = this.#heads[this.#hash(at)] as number;
    for (let left = this.#attempts; left > 0 && candidate !== NONE; left--) {
      this.tried++;
      if (plain[candidate + this.length] === plain[at + this.length]) {
        let length = 0;
        while (at + length < limit && plain[candidate + length] === plain[at + length]) length++;
        if (length > this.length) {
          this.length = length;
          this.start = candidate;
          if (at + length === limit) break;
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

  #hash(at: number): number {
    return Math.imul(this.#plain.readInt32LE(at), 0x9e3779b1) >>> (32 - HASH_BITS);
  }
}

class SequenceWriter {
  readonly #plain: Buffer;
  readonly #out: Buffer;
  #size = 0;
  #literalStart = 0;

  constructor(plain: Buffer) {
    this.#plain = plain;
    this.#out = Buffer.allocUnsafe(plain.length + Math.ceil(plain.length / 255) + 16);
  }

  /**
   * Writes a sequence: the literals since the previous match, followed by a match of `length` bytes at
   * `position`.
   */
  match(at: number, offset: number, length: number): void {
    const extra = length - MIN_MATCH_BYTES;
    this.#literals(at, Math.min(extra, 15));
    this.#size = this.#out.writeUInt16LE(offset, this.#size);
    if (extra >= 15) this.#length(extra - 15);
    this.#literalStart = at + length;
  }

  finish(): Buffer {
    this.#literals(this.#plain.length, 0);
    return this.#out.subarray(0, this.#size);
  }

  #literals(end: number, matchToken: number): void {
    const count = end - this.#literalStart;
    this.#out[this.#size++] = (Math.min(count, 15) << 4) | matchToken;
    if (count >= 15) this.#length(count - 15);
    this.#plain.copy(this.#out, this.#size, this.#literalStart, end);
    this.#size += count;
  }

  #length(rest: number): void {
    let left = rest;
    for (; left >= 255; left -= 255) this.#out[this.#size++] = 255;
    this.#out[this.#size++] = left;
  }
}
