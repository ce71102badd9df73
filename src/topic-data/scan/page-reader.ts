/** Reads the records on one side of a cut into a `PageSelection`, and computes the cut beyond them. */
import { ClientError } from '../../client/client-error.ts';
import { BatchView } from '../../records/batch.ts';
import type { Chunk } from './chunk.ts';
import type { LogRecord } from './log-record.ts';
import { PageSelection } from './page-selection.ts';
import type { ReadPlan } from './read-plan.ts';
import { Scanner } from './scanner.ts';
import { type Fetched, MAX_FETCH_BYTES, type TopicReader } from './topic-reader.ts';

/** A page that has made progress ends after it has fetched and decompressed this much. */
export const MAX_PAGE_READ_BYTES = 512 * 1024 * 1024;
const MAX_ACTIVE_PARTITIONS = 32;
const MIN_FETCH_BYTES = 32 * 1024;
const INITIAL_FETCH_BYTES = 512 * 1024;
const GROWTH_FACTOR = 4;

/** The read state of one partition. */
interface Lane {
  readonly partition: number;
  /** The offset at which reading ends: the end offset, or the log start offset when reading backward. */
  readonly limit: number;
  /** Every record between the cut and this position has been offered. */
  position: number;
  fetchBytes: number;
  /** When reading backward, the number of offsets before `position` that the next fetch tries to cover. */
  span: number;
}

export class PageReader {
  readonly selection: PageSelection;
  readonly errors: Map<number, ClientError>;
  readonly #reader: TopicReader;
  readonly #plan: ReadPlan;
  readonly #scanner: Scanner;
  readonly #isBackward: boolean;
  readonly #limit: number;
  readonly #lanes: Lane[] = [];
  #fetchedBytes = 0;
  #hasAdvanced = false;

  constructor(reader: TopicReader, plan: ReadPlan, limit: number) {
    this.#reader = reader;
    this.#plan = plan;
    this.#scanner = new Scanner(reader.ports, null);
    this.#isBackward = plan.cursor.readsBackward;
    this.#limit = limit;
    this.selection = new PageSelection(limit, this.#isBackward);
    this.errors = new Map(plan.errors);
    const fetchBytes = Math.max(MIN_FETCH_BYTES, Math.floor(INITIAL_FETCH_BYTES / plan.bounds.size));
    for (const [partition, { startOffset, endOffset }] of plan.bounds) {
      const cut = plan.cursor.positions.get(partition) as number;
      const position = this.#isBackward ? Math.min(cut, endOffset) : cut;
      const laneLimit = this.#isBackward ? startOffset : endOffset;
      this.#lanes.push({ partition, limit: laneLimit, position, fetchBytes, span: limit + 1 });
    }
  }

  /** The cut on the far side of the selected records. */
  get farPositions(): Map<number, number> {
    const positions = new Map(this.#plan.cursor.positions);
    for (const { partition, position } of this.#lanes) {
      const excluded = this.selection.firstExcluded(partition);
      positions.set(partition, excluded === undefined ? position : excluded + (this.#isBackward ? 1 : 0));
    }
    return positions;
  }

  async read(): Promise<void> {
    const waiting = this.#lanes.filter((lane) => this.#isOpen(lane)).reverse();
    let active: Lane[] = [];
    while (!this.#isOverBudget) {
      active = active.filter((lane) => this.#isOpen(lane));
      while (active.length < MAX_ACTIVE_PARTITIONS && waiting.length > 0) active.push(waiting.pop() as Lane);
      if (active.length === 0) return;
      const results = await this.#reader.fetch(
        active.map((lane) => ({
          partition: lane.partition,
          offset: this.#fetchOffsetOf(lane),
          maxBytes: lane.fetchBytes,
        })),
      );
      for (const lane of active)
        await this.#advance(lane, results.get(lane.partition) as Fetched | ClientError);
    }
  }

  get #isOverBudget(): boolean {
    return this.#hasAdvanced && this.#fetchedBytes + this.#scanner.scannedBytes >= MAX_PAGE_READ_BYTES;
  }

  #isOpen({ partition, position, limit }: Lane): boolean {
    if (this.errors.has(partition) || this.selection.firstExcluded(partition) !== undefined) return false;
    return this.#isBackward ? position > limit : position < limit;
  }

  #fetchOffsetOf({ position, limit, span }: Lane): number {
    return this.#isBackward ? Math.max(limit, position - span) : position;
  }

  async #advance(lane: Lane, result: Fetched | ClientError): Promise<void> {
    // Another partition of the same fetch may have displaced this one's records.
    if (!this.#isOpen(lane)) return;
    if (result instanceof ClientError) {
      this.errors.set(lane.partition, result);
      return;
    }
    const { position } = lane;
    this.#fetchedBytes += result.bytes.length;
    lane.fetchBytes = Math.min(lane.fetchBytes * GROWTH_FACTOR, MAX_FETCH_BYTES);
    try {
      await (this.#isBackward ? this.#advanceBackward(lane, result) : this.#advanceForward(lane, result));
    } catch (error) {
      if (!(error instanceof ClientError) || error.reason !== 'MALFORMED_RECORDS') throw error;
      this.errors.set(lane.partition, error);
    }
    this.#hasAdvanced ||=
      lane.position !== position && this.selection.firstExcluded(lane.partition) === undefined;
    this.#hasAdvanced ||= this.selection.size > 0;
  }

  async #advanceForward(lane: Lane, chunk: Chunk): Promise<void> {
    for (const step of this.#scanner.scan(chunk, lane.position, lane.limit)) {
      lane.position = this.#scanner.position;
      if (step instanceof Promise) await step;
      else this.selection.offer(step);
      if (!this.#isOpen(lane)) return;
    }
    lane.position = this.#scanner.position;
  }

  /** Kafka reads only forward, so a window is usable only if its chunk reaches the lane's position. */
  async #advanceBackward(lane: Lane, chunk: Chunk): Promise<void> {
    const from = this.#fetchOffsetOf(lane);
    if (chunk.nextOffset === from) return;
    if (chunk.nextOffset < lane.position) {
      // At least halves the span.
      lane.span = Math.min(chunk.nextOffset - from, lane.position - chunk.nextOffset);
      return;
    }
    const batch = new BatchView();
    let windowBytes = 0;
    for (const start of chunk.batches.toReversed()) {
      const { baseOffset, endOffset, sizeBytes } = batch.moveTo(chunk.bytes, start);
      if (baseOffset >= lane.position) continue;
      windowBytes += sizeBytes;
      const first = Math.max(baseOffset, lane.limit);
      const single = { ...chunk, batches: [start], nextOffset: endOffset };
      for (const record of await this.#lastRecords(single, first, lane.position)) {
        this.selection.offer(record);
        if (!this.#isOpen(lane)) return;
      }
      lane.position = first;
    }
    lane.position = Math.min(lane.position, from);
    if (windowBytes * GROWTH_FACTOR <= lane.fetchBytes) lane.span *= GROWTH_FACTOR;
  }

  /** Returns the last records in `[from, to)`, newest first: all of them, or more than a page holds. */
  async #lastRecords(chunk: Chunk, from: number, to: number): Promise<LogRecord[]> {
    const count = this.#limit + 1;
    let records: LogRecord[] = [];
    for (const step of this.#scanner.scan(chunk, from, to)) {
      if (step instanceof Promise) await step;
      else if (records.push(step) === 2 * count) records = records.slice(count);
    }
    return records.reverse();
  }
}
