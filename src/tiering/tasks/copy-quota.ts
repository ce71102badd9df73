import type { Steps } from '../../base/steps.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Clock } from '../../io/clock.ts';
import { TaskPool } from './task-pool.ts';

/** The limit may be raised meanwhile. */
const MAX_WAIT_MS = 1000;

/**
 * Limits the average upload rate, and allows a burst of one quota window. A sampled rate would not do: it
 * drops a segment that is larger than the window's quota before that has been paid for.
 */
export class CopyQuota {
  readonly #clock: Clock;
  readonly #config: () => BrokerConfig;
  readonly #queue: TaskPool;
  #debtBytes = 0;
  #updatedMs = 0;

  constructor(clock: Clock, config: () => BrokerConfig) {
    this.#clock = clock;
    this.#config = config;
    this.#queue = new TaskPool(clock, () => 1);
  }

  /** Waits, in FIFO order, until `bytes` may be uploaded or the upload is no longer wanted. */
  acquire(bytes: number, isWanted: () => boolean): Steps<void> {
    return this.#queue.run(this.#wait(bytes, isWanted));
  }

  *#wait(bytes: number, isWanted: () => boolean): Steps<void> {
    while (isWanted()) {
      const bytesPerMs = this.#config().get('remote.log.manager.copy.max.bytes.per.second') / 1000;
      const sampleMs = 1000 * this.#config().get('remote.log.manager.copy.quota.window.size.seconds');
      const burstMs = sampleMs * (this.#config().get('remote.log.manager.copy.quota.window.num') - 1);
      const nowMs = this.#clock.monotonicMs();
      this.#debtBytes = Math.max(0, this.#debtBytes - bytesPerMs * (nowMs - this.#updatedMs));
      this.#updatedMs = nowMs;
      const waitMs = Math.min(Math.ceil(this.#debtBytes / bytesPerMs - burstMs), MAX_WAIT_MS);
      if (waitMs <= 0) return void (this.#debtBytes += bytes);
      yield (resume) => void this.#clock.schedule(nowMs + waitMs, resume);
    }
  }
}
