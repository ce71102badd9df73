/** Reads a fixed range of offsets forward, a few partitions at a time, with one fetch of read-ahead. */
import { ClientError } from '../../client/client-error.ts';
import type { RecordFilter } from '../filter/record-filter.ts';
import { encodeCursor } from './cursor.ts';
import type { LogRecord } from './log-record.ts';
import type { ReadPlan } from './read-plan.ts';
import { Scanner } from './scanner.ts';
import { type ByPartition, type Fetched, MAX_FETCH_BYTES, type TopicReader } from './topic-reader.ts';

const MAX_ACTIVE_PARTITIONS = 8;
/** Holds a batch of the default `max.message.bytes`. */
const MIN_PARTITION_FETCH_BYTES = 1024 * 1024 + 1024;

interface Range {
  readonly partition: number;
  readonly end: number;
  fetchOffset: number;
}

export class RangeScan {
  readonly scanner: Scanner;
  readonly errors: Map<number, ClientError>;
  readonly totalOffsets: number;
  scannedOffsets = 0;
  readonly #reader: TopicReader;
  readonly #plan: ReadPlan;
  readonly #positions: Map<number, number>;
  /** The ranges that are not being read yet, in reverse order. */
  readonly #waiting: Range[];
  #active: Range[] = [];

  constructor(reader: TopicReader, plan: ReadPlan, filter: RecordFilter | null) {
    this.scanner = new Scanner(reader.ports, filter);
    this.errors = new Map(plan.errors);
    this.#reader = reader;
    this.#plan = plan;
    this.#positions = new Map(plan.cursor.positions);
    this.#waiting = [...plan.bounds]
      .map(([partition, { endOffset: end }]) => ({
        partition,
        end,
        fetchOffset: this.#positionOf(partition),
      }))
      .filter(({ fetchOffset, end }) => fetchOffset < end)
      .reverse();
    this.totalOffsets = this.#waiting.reduce((sum, { fetchOffset, end }) => sum + end - fetchOffset, 0);
  }

  get isComplete(): boolean {
    return this.scannedOffsets === this.totalOffsets && this.errors.size === 0;
  }

  /** Continues after the record last yielded. */
  get cursor(): string {
    const cursor = { ...this.#plan.cursor, listsBackward: false, readsBackward: false };
    return encodeCursor({ ...cursor, positions: this.#positions });
  }

  /**
   * Yields the matching records, and null whenever the scan has waited, to let the caller report progress.
   * A partition that fails is added to `errors`, and the scan continues with the others.
   */
  async *records(): AsyncGenerator<LogRecord | null, void, void> {
    for (let fetching = this.#fetchNext(); fetching !== null; ) {
      const results = await fetching;
      const ranges = this.#active;
      for (const range of ranges) {
        const result = results.get(range.partition) as Fetched | ClientError;
        range.fetchOffset = result instanceof ClientError ? range.end : result.nextOffset;
      }
      fetching = this.#fetchNext();
      for (const range of ranges) {
        const result = results.get(range.partition) as Fetched | ClientError;
        if (this.errors.has(range.partition)) continue;
        if (result instanceof ClientError) this.errors.set(range.partition, result);
        else yield* this.#scanChunk(result, range.end);
        if (this.scanner.scannedBytes >= this.scanner.maxScannedBytes) return;
      }
      yield null;
    }
  }

  async *#scanChunk(chunk: Fetched, end: number): AsyncGenerator<LogRecord | null, void, void> {
    const { partition } = chunk;
    try {
      for (const step of this.scanner.scan(chunk, this.#positionOf(partition), end)) {
        this.#savePosition(partition);
        if (step instanceof Promise) await step;
        this.#reader.throwIfCancelled();
        yield step instanceof Promise ? null : step;
      }
    } catch (error) {
      if (!(error instanceof ClientError) || error.reason !== 'MALFORMED_RECORDS') throw error;
      this.errors.set(partition, error);
    } finally {
      this.#savePosition(partition);
    }
  }

  #savePosition(partition: number): void {
    this.scannedOffsets += this.scanner.position - this.#positionOf(partition);
    this.#positions.set(partition, this.scanner.position);
  }

  #positionOf(partition: number): number {
    return this.#positions.get(partition) as number;
  }

  #fetchNext(): Promise<ByPartition<Fetched>> | null {
    const active = this.#active.filter(
      ({ partition, fetchOffset, end }) => fetchOffset < end && !this.errors.has(partition),
    );
    while (active.length < MAX_ACTIVE_PARTITIONS && this.#waiting.length > 0)
      active.push(this.#waiting.pop() as Range);
    this.#active = active;
    if (active.length === 0) return null;
    const maxBytes = Math.max(MIN_PARTITION_FETCH_BYTES, Math.floor(MAX_FETCH_BYTES / active.length));
    const fetching = this.#reader.fetch(
      active.map(({ partition, fetchOffset }) => ({ partition, offset: fetchOffset, maxBytes })),
    );
    // The scan may end before it awaits its read-ahead.
    fetching.catch(() => undefined);
    return fetching;
  }
}
