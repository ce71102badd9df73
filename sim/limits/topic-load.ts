import { ClientError } from '../../src/client/client-error.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { type ClientHost, scheduleRandomly } from '../replication/client-host.ts';
import { CommittedRecords } from './committed-records.ts';
import type { LimitsTopic } from './limits-scenario.ts';

/** Overwritten all the time. Every other key is written once. */
export const HOT_KEY = 'hot';
const WRITE_INTERVAL_MS = 100;
const MAX_OUTSTANDING = 40;
const MAX_BATCH_BYTES = 1_000;
const POLL_MS = 1_000;

/** A producer that never pauses and a consumer that rereads the topic, both checked against its history. */
export class TopicLoad {
  readonly topic: LimitsTopic;
  readonly committed: CommittedRecords;
  acknowledged = 0;
  observed = 0;
  /** The offset of the latest acknowledged record. */
  lastOffset = -1;
  /** The consumer's next offset. */
  position = 0;
  readonly #host: ClientHost;
  #producer: Producer | null = null;
  #consumer: Consumer | null = null;
  #written = 0;

  constructor(topic: LimitsTopic, host: ClientHost) {
    this.topic = topic;
    this.committed = new CommittedRecords(topic.name);
    this.#host = host;
  }

  /** Replaces both clients, so that responses that were sent before a fault are ignored. */
  restart(): void {
    const { ports, options } = this.#host;
    const previous = this.#producer;
    this.#producer = new Producer(ports, {
      ...options,
      ...this.topic.producer,
      maxInFlight: 5,
      batchBytes: MAX_BATCH_BYTES,
      deliveryTimeoutMs: 5_000,
    });
    previous?.close();
    this.#write(this.#producer);
    this.rewind();
  }

  rewind(): void {
    const { ports, options } = this.#host;
    const previous = this.#consumer;
    this.#consumer = new Consumer(ports, { ...options, ...this.topic.consumer, offsetReset: 'earliest' });
    previous?.close();
    this.position = 0;
    this.#consumer.assign([{ topic: this.topic.name, partition: 0, offset: 0 }]);
    this.#poll(this.#consumer);
  }

  #write(producer: Producer): void {
    if (producer !== this.#producer) return;
    const { world, random } = this.#host;
    const isHot = this.topic.name === 'compacted' && random.chance(0.7);
    for (
      let count = random.between(1, 3);
      count > 0 && producer.outstandingCount < MAX_OUTSTANDING;
      count--
    ) {
      const key = isHot ? HOT_KEY : `k${this.#written++}`;
      producer.produce(
        { topic: this.topic.name, partition: 0, key, value: random.bytes(120) },
        (error, offset) => {
          if (producer !== this.#producer || error !== null || offset < 0) return;
          this.acknowledged++;
          this.lastOffset = offset;
          this.#record(offset, key);
        },
      );
    }
    world.clock.schedule(world.clock.monotonicMs() + WRITE_INTERVAL_MS, () => this.#write(producer));
  }

  #poll(consumer: Consumer): void {
    if (consumer !== this.#consumer) return;
    const { world, name } = this.#host;
    consumer.poll(POLL_MS, (outcome) => {
      if (consumer !== this.#consumer) return;
      if (outcome instanceof ClientError) world.note(`${name}: ${outcome.message}`);
      else
        for (const { offset, key } of outcome.flatMap(({ records }) => records)) {
          world.guard(() => this.committed.checkSkipped(this.position, offset));
          this.#record(offset, String(key));
          this.position = offset + 1;
          this.observed++;
        }
      const isIdle = outcome instanceof ClientError || this.position > this.lastOffset;
      scheduleRandomly(this.#host, isIdle ? 300 : 2, () => this.#poll(consumer));
    });
  }

  #record(offset: number, key: string): void {
    const { world } = this.#host;
    if (world.failure === null)
      world.guard(() => this.committed.add(offset, key, key !== HOT_KEY && this.topic.name !== 'expiring'));
  }
}
