import { assert } from '../../base/assert.ts';
import type { OffsetTable } from '../../io/compaction.ts';
import { KeyHash } from './key-hash.ts';

/**
 * As in Kafka, a slot holds a 16-byte key hash and an offset. The offset is stored plus 1, as a double, so
 * that 0 marks an empty slot.
 */
export const SLOT_BYTES = 24;
const SLOT_WORDS = 6;
const SLOT_DOUBLES = 3;
/** Index of the offset among a slot's doubles. The key hash takes the first two. */
const OFFSET_INDEX = 2;

/**
 * Maps each key in the dirty section of a log to its latest offset. Keys are represented by a 128-bit keyed
 * hash. The table is one fixed-size buffer that uses open addressing with linear probing.
 * `native/records/offset-map.c` operates on the same memory.
 */
export class OffsetMap implements OffsetTable {
  readonly memory: Uint8Array;
  readonly secret: Uint8Array;
  readonly capacity: number;
  size = 0;
  latestOffset = -1;
  readonly #slots: number;
  readonly #words: Int32Array;
  readonly #offsets: Float64Array;
  readonly #hash: KeyHash;

  /**
   * @param bytes size of the table
   * @param loadFactor fraction of the slots that may be used, strictly between 0 and 1
   * @param secret 16 random bytes
   */
  constructor(bytes: number, loadFactor: number, secret: Uint8Array) {
    this.#slots = Math.max(Math.floor(bytes / SLOT_BYTES), 2);
    this.capacity = Math.max(Math.min(Math.floor(this.#slots * loadFactor), this.#slots - 1), 1);
    // The operating system zeroes pages lazily, so a large table costs nothing until it is used.
    const buffer = new ArrayBuffer(this.#slots * SLOT_BYTES);
    this.memory = new Uint8Array(buffer);
    this.secret = secret;
    this.#words = new Int32Array(buffer);
    this.#offsets = new Float64Array(buffer);
    this.#hash = new KeyHash(secret);
  }

  /** Fraction of the slots in use. */
  get utilization(): number {
    return this.size / this.#slots;
  }

  put(bytes: Uint8Array, start: number, end: number, offset: number): boolean {
    const slot = this.#find(bytes, start, end);
    const offsetIndex = slot * SLOT_DOUBLES + OFFSET_INDEX;
    if (this.#offsets[offsetIndex] === 0) {
      if (this.size >= this.capacity) return false;
      this.size++;
      this.#words.set(this.#hash.out, slot * SLOT_WORDS);
    }
    assert((this.#offsets[offsetIndex] as number) <= offset, 'the offsets of a key must increase');
    this.#offsets[offsetIndex] = offset + 1;
    return true;
  }

  get(bytes: Uint8Array, start: number, end: number): number {
    return (this.#offsets[this.#find(bytes, start, end) * SLOT_DOUBLES + OFFSET_INDEX] as number) - 1;
  }

  /** Returns the key's slot, or the empty slot where it belongs. At least one slot is always empty. */
  #find(bytes: Uint8Array, start: number, end: number): number {
    this.#hash.hash(bytes, start, end);
    const { out } = this.#hash;
    const words = this.#words;
    let slot = ((out[0] as number) >>> 0) % this.#slots;
    for (;;) {
      const wordIndex = slot * SLOT_WORDS;
      if (this.#offsets[slot * SLOT_DOUBLES + OFFSET_INDEX] === 0) return slot;
      if (
        words[wordIndex] === out[0] &&
        words[wordIndex + 1] === out[1] &&
        words[wordIndex + 2] === out[2] &&
        words[wordIndex + 3] === out[3]
      )
        return slot;
      if (++slot === this.#slots) slot = 0;
    }
  }
}
