/** File in a partition directory with one `Irregularity` per line. Apache Kafka ignores it. */
export const IRREGULARITIES_FILE = 'irregularities-checkpoint';

/**
 * A known deviation from contiguous offsets or increasing epochs:
 * - `epoch-decrease`: imported batches have a higher leader epoch than later batches.
 * - `offset-gap`: the log has offset gaps although its topic is not compacted.
 * - `gap-after N`, `lost-after N`: the gap after segment N is legal, or is a loss. Only earlier releases
 *   write these, and they are read when the log's gaps are adopted.
 */
export type Irregularity = 'epoch-decrease' | 'offset-gap' | `${'gap' | 'lost'}-after ${number}`;

const NO_LINES: ReadonlySet<string> = new Set();

/**
 * Lets recovery and repair distinguish legal offset gaps and epoch decreases from corruption. No CRC covers
 * offsets and leader epochs.
 */
export class Irregularities {
  /** Saves `text` when it has changed. Null while the log is being loaded. */
  store: { saveIrregularities(): void } | null = null;
  /** Copied on write, so that the many logs without irregularities share one set. */
  #lines: ReadonlySet<string>;
  readonly #loadedCount: number;

  /** @param text the content of the file */
  constructor(text = '') {
    this.#lines = text === '' ? NO_LINES : new Set(text.split('\n').filter((line) => line !== ''));
    this.#loadedCount = this.#lines.size;
  }

  /** Whether an irregularity was added since the file was read. */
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
    this.#lines = new Set(this.#lines).add(irregularity);
    this.store?.saveIrregularities();
  }
}
