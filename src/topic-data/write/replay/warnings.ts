import type { Destination, OutgoingRecord } from '../destination.ts';
import type { Destinations } from './destinations.ts';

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

function warningsFor({ value }: OutgoingRecord, { topic, isCompacted }: Destination): string[] {
  if (value === null)
    return [isCompacted ? `A null value deletes its key from ${topic}` : 'The value is null'];
  return isCompacted ? [`${topic} is compacted, so a record replaces its key's current value`] : [];
}
