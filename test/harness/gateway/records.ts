/** A cluster with a gateway, and clients for the paged and streaming records routes. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import {
  Producer,
  type ProducerOptions,
  type ProducerRecord,
} from '../../../src/client/producer/producer.ts';
import {
  RecordPage,
  SearchEvent,
  TailEvent,
  type TopicRecord,
} from '../../../src/gateway/api/records/model.ts';
import { describeTopic, TopicReader } from '../../../src/topic-data/scan/topic-reader.ts';
import { realPorts } from '../clients/real-ports.ts';
import { waitUntilTopicsVisible } from '../cluster/membership.ts';
import { eventually } from '../wait.ts';
import { ApiCalls } from './api-calls.ts';
import { startTestGateway, type TestGateway } from './in-process.ts';

export const WAIT = { timeoutMs: 20_000 };
export const LARGE_RECORDS = { 'max.message.bytes': '20000000' };
const MAX_PAGES = 1000;

export type TestRecord = Omit<ProducerRecord, 'topic'>;
export type SearchEnd = Extract<SearchEvent, { type: 'end' }>;

export function idOf({ partition, offset }: Pick<TopicRecord, 'partition' | 'offset'>): string {
  return `${partition}@${offset}`;
}

export function valuesOf(records: readonly TopicRecord[]): (string | undefined)[] {
  return records.map(({ value }) => value?.data);
}

export class RecordsFixture {
  readonly gateway: TestGateway;
  readonly api: ApiCalls;
  readonly admin: Admin;
  readonly #bootstrap: string[];
  readonly #client = realPorts();
  readonly #producers: Producer[] = [];
  readonly #defaultProducer: Producer;

  private constructor(bootstrap: string, gateway: TestGateway) {
    this.gateway = gateway;
    this.api = new ApiCalls(gateway);
    this.#bootstrap = bootstrap.split(',');
    this.admin = new Admin(this.#client.ports, { bootstrap: this.#bootstrap });
    this.#defaultProducer = this.producer();
  }

  static async start(bootstrap: string, schemaRegistry = false): Promise<RecordsFixture> {
    return new RecordsFixture(bootstrap, await startTestGateway({ bootstrap, schemaRegistry }));
  }

  async close(): Promise<void> {
    for (const producer of this.#producers) producer.close();
    this.admin.close();
    await this.#client.close();
    await this.gateway.close();
  }

  async createTopic(
    name: string,
    numPartitions: number,
    configs: Readonly<Record<string, string>> = {},
    replicationFactor = 1,
  ): Promise<void> {
    const topic = { name, numPartitions, replicationFactor, configs: { 'retention.ms': '-1', ...configs } };
    assert.ifError((await this.admin.createTopics([topic]))[0]?.error);
    await waitUntilTopicsVisible(this.admin, [name]);
  }

  producer(options: Partial<ProducerOptions> = {}): Producer {
    const settings = { bootstrap: this.#bootstrap, lingerMs: 0, retryBackoffMs: 5, ...options };
    const producer = new Producer(this.#client.ports, settings);
    this.#producers.push(producer);
    return producer;
  }

  /** Writes to partition 0 unless a record specifies another, and returns the records' IDs. */
  write(topic: string, records: readonly TestRecord[], producer = this.#defaultProducer): Promise<string[]> {
    return Promise.all(
      records.map(async ({ partition = 0, ...record }) => {
        const { offset } = await producer.send({ ...record, topic, partition });
        return `${partition}@${offset}`;
      }),
    );
  }

  async openReader(t: TestContext, topic: string): Promise<TopicReader> {
    const cluster = new Cluster(this.#client.ports, { bootstrap: this.#bootstrap });
    t.after(() => cluster.close());
    const options = {
      topic,
      isolation: 'read_committed',
      retryMs: WAIT.timeoutMs,
      signal: t.signal,
    } as const;
    return new TopicReader(cluster, await describeTopic(cluster, topic, WAIT.timeoutMs), options);
  }

  url(topic: string, rest: string): string {
    return `${this.gateway.url}api/v1/topics/${topic}/records${rest}`;
  }

  page(topic: string, query = ''): Promise<RecordPage> {
    return this.api.ok(RecordPage, `GET /topics/${topic}/records?${query}`);
  }

  /** Follows the cursors from `first` to the last page in that direction. */
  async pages(
    topic: string,
    first: RecordPage,
    link: 'next' | 'previous',
    query = '',
  ): Promise<RecordPage[]> {
    const pages = [first];
    for (let page = first; link === 'next' ? page.hasNext : page.hasPrevious; pages.push(page)) {
      assert.ok(pages.length < MAX_PAGES, 'paging does not end');
      page = await this.page(topic, `${query}&cursor=${page[link]}`);
    }
    return pages;
  }

  async readAll(topic: string, query = ''): Promise<TopicRecord[]> {
    const pages = await this.pages(topic, await this.page(topic, query), 'next', query);
    return pages.flatMap(({ records }) => records);
  }

  /** Reads a tail with `follow=false`. */
  async poll(
    topic: string,
    query: string,
  ): Promise<{ records: TopicRecord[]; status: Extract<TailEvent, { type: 'status' }>; cursor: string }> {
    const text = await (await fetch(this.url(topic, `/tail?follow=false&${query}`))).text();
    const matches = [...text.matchAll(/^id: (.+)\ndata: (.+)/gm)];
    const events = matches.map(([, , data = '']) => TailEvent.parse(JSON.parse(data)));
    const status = events.at(-1);
    assert.ok(status?.type === 'status', text);
    const records = events.flatMap((event) => (event.type === 'records' ? event.records : []));
    return { records, status, cursor: matches.at(-1)?.[1] ?? '' };
  }

  async search(topic: string, query: string): Promise<{ matches: TopicRecord[]; end: SearchEnd }> {
    const response = await fetch(this.url(topic, `/search?${query}`));
    const text = await response.text();
    assert.equal(response.status, 200, text);
    const events = text
      .trimEnd()
      .split('\n')
      .map((line) => SearchEvent.parse(JSON.parse(line)));
    const end = events.at(-1);
    assert.equal(events[0]?.type, 'progress');
    assert.ok(end?.type === 'end');
    return { matches: events.flatMap((event) => (event.type === 'match' ? [event.record] : [])), end };
  }
}

/** Reads server-sent events only on demand, so that an idle instance exerts backpressure. */
export class TailClient {
  readonly records: TopicRecord[] = [];
  lastEventId = '';
  readonly #reader: ReadableStreamDefaultReader<string>;
  #buffer = '';

  private constructor(body: ReadableStream<Uint8Array<ArrayBuffer>>) {
    this.#reader = body.pipeThrough(new TextDecoderStream()).getReader();
  }

  static async open(url: string, headers: Readonly<Record<string, string>> = {}): Promise<TailClient> {
    const response = await fetch(url, { headers });
    assert.equal(response.headers.get('content-type'), 'text/event-stream');
    return new TailClient(response.body ?? assert.fail('no body'));
  }

  /** Heartbeats keep events coming, so a condition that never holds fails at the timeout. */
  until(description: string, isDone: (event: TailEvent) => boolean): Promise<TailEvent> {
    const probe = async (): Promise<TailEvent | null> => {
      for (;;) {
        const event = await this.#next();
        if (isDone(event)) return event;
        if (event.type !== 'records') return null;
      }
    };
    return eventually(description, probe, WAIT);
  }

  async untilCount(count: number): Promise<void> {
    await this.until(`the tail has ${count} records`, () => this.records.length >= count);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reader.cancel();
  }

  async #next(): Promise<TailEvent> {
    while (!this.#buffer.includes('\n\n'))
      this.#buffer += (await this.#reader.read()).value ?? assert.fail('the tail has ended');
    const [text = '', name, id = '', data = ''] =
      /^event: (\w+)\nid: (\S+)\ndata: ([^\n]+)\n\n/.exec(this.#buffer) ?? [];
    this.#buffer = this.#buffer.slice(text.length);
    const event = TailEvent.parse(JSON.parse(data));
    assert.equal(event.type, name);
    this.lastEventId = id;
    if (event.type === 'records') this.records.push(...event.records);
    return event;
  }
}
