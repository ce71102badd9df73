import type { Clock } from '../io/clock.ts';
import type { SourceThrottle } from './record-source.ts';

const MIN_READ_BYTES = 1024;
/** The unused allowance that is kept, which makes up for the duration of the reads. */
const MAX_BURST_MS = 500;

/** A token bucket whose debt delays the next read. */
export class ByteThrottle implements SourceThrottle {
  readonly maxReadBytes: number;
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  #paidUntilMs = -Infinity;

  /** @param bytesPerSecond may be Infinity */
  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond / 1000;
    this.maxReadBytes = Math.max(MIN_READ_BYTES, Math.floor(this.#bytesPerMs * MAX_BURST_MS));
  }

  delayMs(): number {
    return Math.max(0, Math.ceil(this.#paidUntilMs - this.#clock.monotonicMs()));
  }

  record(bytes: number): void {
    if (bytes === 0 || this.#bytesPerMs === Infinity) return;
    this.#paidUntilMs =
      Math.max(this.#paidUntilMs, this.#clock.monotonicMs() - MAX_BURST_MS) + bytes / this.#bytesPerMs;
  }
}
