import type { Clock } from '../../io/clock.ts';
import type { TopicIdPartition } from '../metadata/remote-segment.ts';

/** A partition counts as active for one to two periods after a read. */
const PERIOD_MS = 30_000;

/** Estimates how many partitions share the cache. */
export class ActivePartitions {
  readonly #clock: Clock;
  readonly #periods = new WeakMap<TopicIdPartition, number>();
  #period = 0;
  #count = 0;
  #previousCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** At least 1. */
  get count(): number {
    this.#advance();
    return Math.max(this.#count, this.#previousCount, 1);
  }

  add(log: TopicIdPartition): void {
    this.#advance();
    if (this.#periods.get(log) !== this.#period) this.#count++;
    this.#periods.set(log, this.#period);
  }

  #advance(): void {
    const period = Math.floor(this.#clock.monotonicMs() / PERIOD_MS);
    if (period === this.#period) return;
    this.#previousCount = period === this.#period + 1 ? this.#count : 0;
    this.#count = 0;
    this.#period = period;
  }
}
