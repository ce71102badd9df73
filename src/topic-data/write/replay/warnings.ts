import { type Destinations, warningsFor } from './destinations.ts';
import type { OutgoingRecord } from './source.ts';

export interface ReplayWarning {
  readonly message: string;
  readonly records: number;
}

/** Counts the warnings of a replay's source and destinations by their text. */
export class WarningCounts {
  readonly #destinations: Destinations;
  readonly #counts = new Map<string, number>();

  constructor(destinations: Destinations) {
    this.#destinations = destinations;
  }

  async add(record: OutgoingRecord, sourceWarnings: readonly string[] = []): Promise<void> {
    const destination = await this.#destinations.require(record.topic);
    for (const message of [...sourceWarnings, ...warningsFor(record, destination)])
      this.#counts.set(message, (this.#counts.get(message) ?? 0) + 1);
  }

  list(): ReplayWarning[] {
    return Array.from(this.#counts, ([message, records]) => ({ message, records }));
  }
}
