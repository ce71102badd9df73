import { partitionKey } from '../../base/partition-key.ts';
import type { FetchedRecords } from '../../client/consumer/consumer.ts';
import type { OffsetToCommit } from '../../client/consumer/group-member.ts';
import { writeBytes } from '../../io/process/output.ts';
import { type ConsumedRecord, exactRecord } from './format.ts';

/** Returns null for a record that is consumed without being printed. */
export type RecordFormatter = (consumed: ConsumedRecord) => Buffer | Promise<Buffer | null>;

export interface Formatted {
  /** One for each record up to the limit or the failure. */
  readonly lines: readonly (Buffer | null)[];
  readonly failure: { readonly error: unknown } | null;
}

/** Returns a failure instead of throwing it, so that the records before it can still be consumed. */
export async function formatRecords<T>(
  records: readonly T[],
  format: (record: T) => ReturnType<RecordFormatter>,
  maxPrinted: number,
): Promise<Formatted> {
  const lines: (Buffer | null)[] = [];
  let count = 0;
  try {
    for (const record of records) {
      const formatted = format(record);
      const line = formatted instanceof Promise ? await formatted : formatted;
      lines.push(line);
      if (line !== null && ++count === maxPrinted) break;
    }
  } catch (error) {
    return { lines, failure: { error } };
  }
  return { lines, failure: null };
}

/** Prints records up to an optional limit and tracks the next offset to commit for each partition. */
export class RecordPrinter {
  readonly #signal: AbortSignal;
  readonly #formatRecord: RecordFormatter;
  /** Null if there is no limit. */
  readonly #maxRecords: number | null;
  readonly #uncommitted = new Map<string, OffsetToCommit>();
  #count = 0;
  #isPrinting = false;
  #isOpen = true;

  constructor(signal: AbortSignal, formatRecord: RecordFormatter, maxRecords: number | null) {
    this.#signal = signal;
    this.#formatRecord = formatRecord;
    this.#maxRecords = maxRecords;
  }

  /** Number of records printed so far. */
  get count(): number {
    return this.#count;
  }

  /** Whether the limit has been reached or the output has been closed. */
  get isDone(): boolean {
    return !this.#isOpen || (this.#maxRecords !== null && this.#count >= this.#maxRecords);
  }

  /** Whether the last call of `print` threw because its records could not be decoded or written. */
  get hasFailed(): boolean {
    return this.#isPrinting;
  }

  /** Prints the fetched records of one partition, up to the remaining limit. */
  async print({ topic, partition, records, leaderEpoch: epoch }: FetchedRecords): Promise<void> {
    if (this.isDone || records.length === 0) return;
    this.#isPrinting = true;
    const { lines, failure } = await formatRecords(
      records,
      (record) => this.#formatRecord({ topic, partition, record: exactRecord(record) }),
      (this.#maxRecords ?? Number.POSITIVE_INFINITY) - this.#count,
    );
    const printed = lines.filter((line) => line !== null);
    this.#count += printed.length;
    this.#isOpen = await writeBytes(Buffer.concat(printed), this.#signal);
    const last = records[lines.length - 1];
    // The leader epoch is known only for the last fetched record.
    const leaderEpoch = last === records.at(-1) ? epoch : -1;
    // If the output was closed, the records may not have been printed and must not be committed.
    if (this.#isOpen && last !== undefined)
      this.#uncommitted.set(partitionKey(topic, partition), {
        topic,
        partition,
        offset: last.offset + 1,
        leaderEpoch,
      });
    if (failure !== null) throw failure.error;
    this.#isPrinting = false;
  }

  /** Returns the offsets to commit for the records printed since the previous call. */
  takeOffsetsToCommit(): OffsetToCommit[] {
    const offsets = [...this.#uncommitted.values()];
    this.#uncommitted.clear();
    return offsets;
  }
}
