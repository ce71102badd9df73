/** Recognizes a file that was edited and saved under another name, by the smallest hashes of its records. */
import type { Compute } from '../../../io/compute.ts';
import type { OutgoingRecord } from '../destination.ts';

const SIZE = 16;

export class Fingerprint {
  readonly #compute: Compute;
  /** Ascending. */
  readonly #smallest: number[] = [];

  constructor(compute: Compute) {
    this.#compute = compute;
  }

  /** Too few bits of each hash to reveal a record. */
  get values(): number[] {
    return this.#smallest.map((hash) => hash & 0xffff);
  }

  add({ key, value }: OutgoingRecord): void {
    let hash = 0;
    for (const part of [key, value])
      if (part !== null) hash = this.#compute.crc32c(part, 0, part.length, hash);
    const smallest = this.#smallest;
    if (hash >= (smallest[SIZE - 1] ?? Infinity) || smallest.includes(hash)) return;
    smallest.push(hash);
    smallest.sort((a, b) => a - b).splice(SIZE);
  }
}

/** Whether two files probably share at least half of their records. */
export function areSimilar(a: readonly number[] = [], b: readonly number[] = []): boolean {
  return 2 * a.filter((value) => b.includes(value)).length >= Math.max(a.length, b.length, 1);
}
