import { partitionKey } from '../../base/partition-key.ts';
import type { FetchedRecords } from '../../client/consumer/consumer.ts';
import type { OffsetToCommit } from '../../client/consumer/group-member.ts';
import { writeBytes } from '../../io/process/output.ts';
import type { ConsumedRecord, RecordDecoder } from './format.ts';

/** Prints records up to an optional limit and tracks the next offset to commit for each partition. */
export class RecordPrinter {
  readonly #signal: AbortSignal;
  readonly #formatRecord: (consumed: ConsumedRecord) => Buffer;
  /** Null if there is no limit. */
  readonly #maxRecords: number | null;
  readonly #decode: RecordDecoder | null;
  readonly #uncommitted = new Map<string, OffsetToCommit>();
  #count = 0;
  #isPrinting = false;
  #isOpen = true;

  constructor(
    signal: AbortSignal,
    formatRecord: (consumed: ConsumedRecord) => Buffer,
    maxRecords: number | null,
    decode: RecordDecoder | null,
  ) {
    this.#decode = decode;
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
    const toPrint = this.#maxRecords === null ? records : records.slice(0, this.#maxRecords - this.#count);
    const last = toPrint.at(-1);
    if (last === undefined || !this.#isOpen) return;
    this.#count += toPrint.length;
    const consumed = toPrint.map((record) => ({ topic, partition, record }));
    this.#isPrinting = true;
    const decoded = this.#decode === null ? consumed : await this.#decode(consumed);
    this.#isOpen = await writeBytes(Buffer.concat(decoded.map(this.#formatRecord)), this.#signal);
    this.#isPrinting = false;
    // The leader epoch is known only for the last fetched record.
    const leaderEpoch = toPrint.length === records.length ? epoch : -1;
    // If the output was closed, the records may not have been printed and must not be committed.
    if (this.#isOpen)
      this.#uncommitted.set(partitionKey(topic, partition), {
        topic,
        partition,
        offset: last.offset + 1,
        leaderEpoch,
      });
  }

  /** Returns the offsets to commit for the records printed since the previous call. */
  takeOffsetsToCommit(): OffsetToCommit[] {
    const offsets = [...this.#uncommitted.values()];
    this.#uncommitted.clear();
    return offsets;
  }
}
