/** Finds out whether a mirror writes the schemas topic, which can begin or end while the registry runs. */
import type { Clock } from '../../../io/clock.ts';
import type { SchemasPartition } from './schemas-partition.ts';
import type { SchemasTopic } from './schemas-topic.ts';
import type { StoreImage } from './store-image.ts';

const CHECK_INTERVAL_MS = 1_000;

export class SchemasMirror {
  readonly #clock: Clock;
  readonly #topic: SchemasTopic;
  readonly #partition: SchemasPartition;
  #nextCheckMs = -Infinity;

  constructor(clock: Clock, topic: SchemasTopic, partition: SchemasPartition) {
    this.#clock = clock;
    this.#topic = topic;
    this.#partition = partition;
  }

  /**
   * Returns the value for `image.mirror` once the image has been read to the end again.
   * @throws ClientError
   */
  async check({ mirror: known, offset, isLoaded }: StoreImage): Promise<StoreImage['mirror']> {
    const nowMs = this.#clock.monotonicMs();
    const isDue = !isLoaded || nowMs >= this.#nextCheckMs;
    // Only a failback adopts a topic that has records, and the leader rejects writes until the next check.
    if (known === null && offset > 0 && !isDue) return null;
    const name = await this.#partition.mirror();
    if (isDue) this.#nextCheckMs = nowMs + CHECK_INTERVAL_MS;
    if (name === null) return null;
    if (name === known?.name && (known.isCopied || !isDue)) return known;
    const isCopied = (await this.#topic.isCopiedBy(name)) ?? (await this.#partition.offset('LATEST')) > 0;
    return { name, isCopied };
  }
}
