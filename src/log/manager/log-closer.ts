import { assert } from '../../base/assert.ts';
import type { Clock } from '../../io/clock.ts';
import type { DiskError } from '../../io/disk.ts';
import type { PartitionLog } from '../partition-log.ts';
import { STEP_BUDGET_MS } from '../../base/steps.ts';

/** Maximum logs closed concurrently. */
const MAX_CLOSING = 32;

/**
 * Closes many logs with bounded concurrency. Most logs on a large broker have nothing to flush and close
 * synchronously, so the closer yields to the event loop every few milliseconds.
 */
export class LogCloser {
  readonly #clock: Clock;
  readonly #logs: readonly PartitionLog[];
  readonly #onClosed: (log: PartitionLog, error: DiskError | null) => void;
  readonly #done: () => void;
  #next = 0;
  #inFlight = 0;
  /** Prevents recursion when a log closes synchronously. Stays set while the loop yields. */
  #isLooping = false;

  /**
   * @param onClosed called for each log
   * @param done called once, after the last log
   */
  constructor(
    clock: Clock,
    logs: readonly PartitionLog[],
    onClosed: (log: PartitionLog, error: DiskError | null) => void,
    done: () => void,
  ) {
    this.#clock = clock;
    this.#logs = logs;
    this.#onClosed = onClosed;
    this.#done = done;
  }

  start(): void {
    assert(this.#next === 0, 'start must be called only once');
    this.#closeMore();
  }

  #closeMore(): void {
    if (this.#isLooping) return;
    this.#isLooping = true;
    const deadlineMs = this.#clock.monotonicMs() + STEP_BUDGET_MS;
    while (this.#inFlight < MAX_CLOSING && this.#next < this.#logs.length) {
      this.#close(this.#logs[this.#next++] as PartitionLog);
      if (this.#clock.monotonicMs() < deadlineMs) continue;
      this.#clock.defer(() => {
        this.#isLooping = false;
        this.#closeMore();
      });
      return;
    }
    this.#isLooping = false;
    if (this.#inFlight === 0 && this.#next === this.#logs.length) this.#done();
  }

  #close(log: PartitionLog): void {
    this.#inFlight++;
    log.close((error) => {
      this.#inFlight--;
      this.#onClosed(log, error);
      this.#closeMore();
    });
  }
}
