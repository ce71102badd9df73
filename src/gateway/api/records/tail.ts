/** Streams new records as server-sent events. */
import type { StreamBody } from '../../http/route.ts';
import { PAGE_RETRY_MS, type ReadContext, withStreamReader } from './clients.ts';
import { codecOf } from './codec.ts';
import { filterOf } from '../../../topic-data/filter/record-filter.ts';
import type { TailEvent, TailQuery, TopicRecord } from './model.ts';
import { partitionErrors, problemOf } from './problem.ts';
import type { Chunk } from '../../../topic-data/scan/chunk.ts';
import { cursorOf, planRead, type StartQuery } from '../../../topic-data/scan/read-plan.ts';
import { Scanner } from '../../../topic-data/scan/scanner.ts';
import { MAX_TAIL_PARTITIONS, TopicFollower } from '../../../topic-data/scan/topic-follower.ts';
import type { TopicReader } from '../../../topic-data/scan/topic-reader.ts';
import { LIST_LIMITS, RecordRenderer, renderedLength } from './render.ts';

export const HEARTBEAT_INTERVAL_MS = 2000;
export const MAX_EVENT_RECORDS = 100;
const MAX_EVENT_LENGTH = 256 * 1024;

export function openTail(context: ReadContext<TailQuery>): Promise<StreamBody> {
  const { query } = context;
  const codec = codecOf(context, context.params.topic, context.query);
  const scanner = new Scanner(context.caller.ports, filterOf(query, codec));
  return withStreamReader(context, PAGE_RETRY_MS, async (reader) => {
    const plan = await planRead(reader, await cursorOf(reader, startOf(context), MAX_TAIL_PARTITIONS));
    const renderer = new RecordRenderer(codec, LIST_LIMITS);
    return new Tail(reader, new TopicFollower(reader, plan), scanner, renderer).events();
  });
}

/** An EventSource reconnects with its original URL, so `Last-Event-ID` overrides the query. */
function startOf({ query, headers }: ReadContext<TailQuery>): StartQuery {
  const lastEventId = headers.get('last-event-id');
  if (lastEventId) return { cursor: lastEventId };
  const hasStart = (query.from ?? query.offset ?? query.timestamp) !== undefined;
  return hasStart ? query : { ...query, from: 'end' };
}

class Tail {
  readonly #reader: TopicReader;
  readonly #follower: TopicFollower;
  readonly #scanner: Scanner;
  readonly #renderer: RecordRenderer;
  /** The follower's positions are already past these, so they must be sent before any other event. */
  #records: TopicRecord[] = [];
  #recordsLength = 0;
  #heartbeatAtMs = 0;
  #reportedState = '';

  constructor(reader: TopicReader, follower: TopicFollower, scanner: Scanner, renderer: RecordRenderer) {
    this.#reader = reader;
    this.#follower = follower;
    this.#scanner = scanner;
    this.#renderer = renderer;
  }

  async *events(): AsyncGenerator<string, void, void> {
    try {
      for (;;) {
        yield* this.#flush();
        for (const chunk of await this.#follower.poll()) yield* this.#process(chunk);
      }
    } catch (error) {
      if (this.#records.length > 0) yield this.#takeRecords();
      yield this.#format({ type: 'end', error: problemOf(error) });
    }
  }

  async *#process(chunk: Chunk): AsyncGenerator<string, void, void> {
    const { partition } = chunk;
    const follower = this.#follower;
    for (const step of this.#scanner.scan(chunk, follower.positionOf(partition), Number.POSITIVE_INFINITY)) {
      if (step instanceof Promise) {
        await step;
        this.#reader.throwIfCancelled();
      } else {
        const record = await this.#renderer.render(step);
        this.#records.push(record);
        this.#recordsLength += renderedLength(record);
      }
      follower.positions.set(partition, this.#scanner.position);
      const isFull = this.#records.length >= MAX_EVENT_RECORDS || this.#recordsLength >= MAX_EVENT_LENGTH;
      if (isFull || step instanceof Promise) yield* this.#flush();
    }
    follower.positions.set(partition, this.#scanner.position);
  }

  /** Sends the pending records, and the status if it is due or has changed. */
  *#flush(): Generator<string, void, void> {
    if (this.#records.length > 0) yield this.#takeRecords();
    const { errors, positions } = this.#follower;
    const state = `${positions.size}/${[...errors.keys()].join()}`;
    const nowMs = this.#reader.ports.clock.monotonicMs();
    if (state === this.#reportedState && nowMs < this.#heartbeatAtMs) return;
    this.#reportedState = state;
    this.#heartbeatAtMs = nowMs + HEARTBEAT_INTERVAL_MS;
    yield this.#format({
      type: 'status',
      partitions: positions.size,
      scannedRecords: this.#scanner.scannedRecords,
      lag: String(this.#follower.lag),
      errors: partitionErrors(errors),
      omitted: [],
    });
  }

  #takeRecords(): string {
    const records = this.#records;
    this.#records = [];
    this.#recordsLength = 0;
    return this.#format({ type: 'records', records });
  }

  #format(event: TailEvent): string {
    return `event: ${event.type}\nid: ${this.#follower.cursor}\ndata: ${JSON.stringify(event)}\n\n`;
  }
}
