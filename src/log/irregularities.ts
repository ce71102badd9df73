/** In a partition's directory: one `Irregularity` per line. Apache Kafka ignores the file. */
export const IRREGULARITIES_FILE = 'irregularities-checkpoint';

/**
 * - `epoch-decrease`: batches were imported with a higher leader epoch than later ones have.
 * - `offset-gap`: the log has offset gaps although its topic is not compacted.
 * - `gap-after N`: the segment with base offset N ends early, by truncation or like the leader's.
 * - `lost-after N`: records after that segment were lost; the indexes that showed it are gone.
 */
export type Irregularity = 'epoch-decrease' | 'offset-gap' | `${'gap' | 'lost'}-after ${number}`;

/**
 * Lets recovery and repair distinguish legal offset gaps and epoch decreases from corruption. No CRC covers
 * offsets and leader epochs.
 */
export class Irregularities {
  /** Called when `text` has changed. */
  onChange: (() => void) | null = null;
  readonly #lines: Set<string>;
  readonly #loadedCount: number;

  /** @param text the content of the file */
  constructor(text = '') {
    this.#lines = new Set(text.split('\n').filter((line) => line !== ''));
    this.#loadedCount = this.#lines.size;
  }

  /** True if something was added since the file was read. */
  get hasChanged(): boolean {
    return this.#lines.size > this.#loadedCount;
  }

  get text(): string {
    return [...this.#lines].map((line) => `${line}\n`).join('');
  }

  has(irregularity: Irregularity): boolean {
    return this.#lines.has(irregularity);
  }

  add(irregularity: Irregularity): void {
    if (this.has(irregularity)) return;
    this.#lines.add(irregularity);
    this.onChange?.();
  }
}
