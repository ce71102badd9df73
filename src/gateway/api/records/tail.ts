/** Streams new records as server-sent events. */
import { BatchView } from '../../../records/batch.ts';
import { SchemaEpoch } from '../../../topic-data/codec/schema-epoch.ts';
import { filterOf } from '../../../topic-data/filter/record-filter.ts';
import { BatchScanner } from '../../../topic-data/scan/batch-scanner.ts';
import type { Omission } from '../../../topic-data/scan/omissions.ts';
import { cursorOf, planRead, type StartQuery } from '../../../topic-data/scan/read-plan.ts';
import { MAX_TAIL_PARTITIONS, TopicFollower } from '../../../topic-data/scan/topic-follower.ts';
import type { Fetched, TopicReader } from '../../../topic-data/scan/topic-reader.ts';
import type { StreamBody, StreamEvents } from '../../http/route.ts';
import { PAGE_RETRY_MS, type ReadContext, withSharedReader, withStreamReader } from './clients.ts';
import { codecOf } from './codec.ts';
import { ListRenderer, renderedBytes } from './list-renderer.ts';
import type { TailEvent, TailQuery, TopicRecord } from './model.ts';
import { omittedOf, partitionErrors, problemOf } from './problem.ts';

export const HEARTBEAT_INTERVAL_MS = 2000;
export const MAX_EVENT_RECORDS = 100;
const MAX_EVENT_BYTES = 256 * 1024;
/** With `follow=false`, no fetch starts after this time. */
const MAX_POLL_MS = 1000;

interface Checkpoint {
  readonly cursor: string;
  readonly scannedRecords: number;
  readonly omissions: readonly Omission[];
}

export async function openTail(context: ReadContext<TailQuery>): Promise<StreamBody> {
  const { params, query } = context;
  const { follow = true } = query;
  const schemaEpoch = new SchemaEpoch(context.caller.ports.clock);
  const codec = codecOf(context, params.topic, query, { schemaEpoch });
  const filter = filterOf(query, codec);
  const renderer = new ListRenderer(codec, query.field);
  const saved = context.checkpoint as Checkpoint | undefined;
  const open = async (reader: TopicReader): Promise<StreamBody> => {
    const cursor = await cursorOf(reader, saved ?? startOf(context), MAX_TAIL_PARTITIONS);
    const plan = await planRead(reader, cursor);
    const omissions = [...(saved?.omissions ?? []), ...plan.omissions];
    const scanner = new BatchScanner(reader, filter);
    scanner.scannedRecords = saved?.scannedRecords ?? 0;
    const follower = new TopicFollower(reader, { ...plan, omissions }, follow);
    const tail = new Tail(reader, follower, scanner, renderer);
    return { checkpoint: tail.checkpoint, chunks: tail.events(follow, schemaEpoch) };
  };
  return await (follow ? withStreamReader(context, PAGE_RETRY_MS, open) : withSharedReader(context, open));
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
  readonly #scanner: BatchScanner;
  readonly #renderer: ListRenderer;
  /** The follower's positions are already past these, so they must be sent before any other event. */
  #records: TopicRecord[] = [];
  #recordsBytes = 0;
  #heartbeatAtMs = 0;
  #reportedState = '';
  /** Up to the follower's positions, which the scanner may have passed. */
  #scannedRecords: number;
  #hasAdvanced = false;

  constructor(reader: TopicReader, follower: TopicFollower, scanner: BatchScanner, renderer: ListRenderer) {
    this.#reader = reader;
    this.#follower = follower;
    this.#scanner = scanner;
    this.#renderer = renderer;
    this.#scannedRecords = scanner.scannedRecords;
  }

  get checkpoint(): Checkpoint {
    const { cursor, omissions } = this.#follower;
    return { cursor, scannedRecords: this.#scannedRecords, omissions: omissions.list() };
  }

  async *events(follow: boolean, schemaEpoch: SchemaEpoch): AsyncGenerator<StreamEvents, void, void> {
    const { topic, ports } = this.#reader;
    const { clock } = ports;
    const deadlineMs = clock.monotonicMs() + MAX_POLL_MS;
    // A response that ended before its first fetch would make no progress against a slow broker.
    const isDone = (): boolean =>
      !follow &&
      this.#follower.hasFetchedAll &&
      (this.#follower.lag === 0 || clock.monotonicMs() >= deadlineMs);
    try {
      do {
        yield* this.#flush();
        const chunks = await this.#follower.poll();
        // A single poll ends too soon to flood the registry, so it is never delayed.
        if (follow) await schemaEpoch.onFetch(chunks.map((chunk) => ({ ...chunk, topic })));
        else await schemaEpoch.advance({ isCaughtUp: false });
        for (const chunk of chunks) yield* this.#process(chunk);
        this.#hasAdvanced ||= this.#follower.hasFetchedAll;
      } while (!isDone());
      this.#heartbeatAtMs = 0;
      yield { text: Array.from(this.#flush(), ({ text }) => text).join(''), state: 'ended' };
    } catch (error) {
      if (this.#records.length > 0) yield this.#takeRecords();
      yield { ...this.#format({ type: 'end', error: problemOf(error) }), state: 'ended' };
    }
  }

  async *#process({
    partition,
    bytes,
    batches,
    nextOffset,
  }: Fetched): AsyncGenerator<StreamEvents, void, void> {
    const follower = this.#follower;
    const batch = new BatchView();
    const range = {
      partition,
      from: follower.positionOf(partition),
      to: nextOffset,
      isBackward: false,
      time: null,
    };
    for (const start of batches) {
      for (const step of this.#scanner.scan(batch.moveTo(bytes, start), range)) {
        if (step instanceof Promise) {
          await step;
          this.#reader.throwIfCancelled();
        } else {
          if ('bytes' in step.outcome) this.#add(await this.#renderer.render(step.outcome));
          else follower.omissions.addRecord(partition, step.offset, step.outcome);
          this.#advance(partition, step.offset + 1, this.#scanner.scannedRecords + 1);
        }
        const isFull = this.#records.length >= MAX_EVENT_RECORDS || this.#recordsBytes >= MAX_EVENT_BYTES;
        if (isFull || step instanceof Promise) yield* this.#flush();
      }
    }
    this.#advance(partition, nextOffset, this.#scanner.scannedRecords);
  }

  #advance(partition: number, offset: number, scannedRecords: number): void {
    this.#follower.positions.set(partition, offset);
    this.#scannedRecords = scannedRecords;
    this.#hasAdvanced = true;
  }

  #add(record: TopicRecord): void {
    this.#records.push(record);
    this.#recordsBytes += renderedBytes(record);
  }

  /** Sends the pending records, and the status if it is due or has changed. */
  *#flush(): Generator<StreamEvents, void, void> {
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
      omitted: omittedOf(this.#follower.omitted),
    });
  }

  #takeRecords(): StreamEvents {
    const records = this.#records;
    this.#records = [];
    this.#recordsBytes = 0;
    return this.#format({ type: 'records', records });
  }

  #format(event: TailEvent): StreamEvents {
    const { checkpoint } = this;
    return {
      text: `event: ${event.type}\nid: ${checkpoint.cursor}\ndata: ${JSON.stringify(event)}\n\n`,
      checkpoint,
      state: this.#follower.lag === 0 ? 'idle' : this.#hasAdvanced ? 'advanced' : undefined,
    };
  }
}
