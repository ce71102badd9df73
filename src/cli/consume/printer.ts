import type { FetchedRecords } from '../../client/consumer.ts';
import type { OffsetToCommit } from '../../client/group-member.ts';
import type { ByteSink } from '../../io/node/streams.ts';
import type { PlacedRecord } from './format.ts';

/** Prints records up to an optional limit and tracks the next offset to commit for each partition. */
export class Printer {
  readonly #sink: ByteSink;
  readonly #write: (placed: PlacedRecord) => Buffer;
  /** Null if there is no limit. */
  readonly #max: number | null;
  readonly #next = new Map<string, OffsetToCommit>();
  #count = 0;

  constructor(sink: ByteSink, write: (placed: PlacedRecord) => Buffer, max: number | null) {
    this.#sink = sink;
    this.#write = write;
    this.#max = max;
  }

  /** Number of records printed so far. */
  get count(): number {
    return this.#count;
  }

  /** Whether the limit has been reached or the output has been closed. */
  get over(): boolean {
    return !this.#sink.open || (this.#max !== null && this.#count >= this.#max);
  }

  /** Prints the fetched records of one partition, up to the remaining limit. */
  async print({ topic, partition, records, leaderEpoch: epoch }: FetchedRecords): Promise<void> {
    const wanted = this.#max === null ? records : records.slice(0, this.#max - this.#count);
    const last = wanted.at(-1);
    if (last === undefined) return;
    this.#count += wanted.length;
    await this.#sink.write(Buffer.concat(wanted.map((record) => this.#write({ topic, partition, record }))));
    // The leader epoch is known only for the last fetched record.
    const leaderEpoch = wanted.length === records.length ? epoch : -1;
    if (this.#sink.open)
      this.#next.set(`${topic}-${partition}`, { topic, partition, offset: last.offset + 1, leaderEpoch });
  }

  /** Returns the offsets to commit for the records printed since the previous call. */
  takeProgress(): OffsetToCommit[] {
    const progress = [...this.#next.values()];
    this.#next.clear();
    return progress;
  }
}
