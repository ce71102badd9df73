import { TokenBucket } from '../base/token-bucket.ts';
import type { Clock } from '../io/clock.ts';
import type { SourceThrottle } from './record-source.ts';

const MIN_READ_BYTES = 1024;
/** The unused allowance that is kept, which makes up for the duration of the reads. */
const BURST_SECONDS = 0.5;

/** A token bucket whose debt delays the next read. */
export class ByteThrottle implements SourceThrottle {
  readonly maxReadBytes: number;
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  readonly #bucket: TokenBucket | null;

  /** @param bytesPerSecond may be Infinity */
  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#bucket = bytesPerSecond === Infinity ? null : new TokenBucket(BURST_SECONDS);
    this.maxReadBytes = Math.max(MIN_READ_BYTES, Math.floor(bytesPerSecond * BURST_SECONDS));
  }

  delayMs(): number {
    return this.#bucket?.debtMs(this.#bytesPerSecond, this.#clock.monotonicMs()) ?? 0;
  }

  record(bytes: number): void {
    if (bytes > 0) this.#bucket?.take(bytes, this.#bytesPerSecond, this.#clock.monotonicMs());
  }
}
