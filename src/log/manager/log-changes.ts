import { Fifo } from '../../base/fifo.ts';
import type { Steps } from '../../base/steps.ts';
import type { PartitionLog } from '../partition-log.ts';

/** Logs handled between yields. A broker-wide config change makes every log change at once. */
export const LOGS_PER_STEP = 256;

/**
 * Collects the logs whose offsets, segments or config have changed, so that periodic tasks need not visit the
 * others. A log reports only its first change after each `publish`.
 */
export class LogChanges {
  readonly #subscribers: ((log: PartitionLog) => void)[] = [];
  readonly #changed = new Fifo<PartitionLog>();
  #addedCount = 0;
  #publishedCount = 0;

  subscribe(onChanged: (log: PartitionLog) => void): void {
    this.#subscribers.push(onChanged);
  }

  /** Starts collecting the changes of `log`, which counts as changed. */
  watch(log: PartitionLog): void {
    log.offsets.onNextChange(null, log);
    this.#add(log);
  }

  /**
   * Passes every log that changed before the first step to the subscribers. Concurrent calls share the work,
   * and later changes do not prolong a call.
   */
  *publish(): Steps<void> {
    const targetCount = this.#addedCount;
    for (let count = 1; this.#publishedCount < targetCount; count++) {
      const log = this.#changed.shift() as PartitionLog;
      this.#publishedCount++;
      log.offsets.onNextChange(this.#add, log);
      for (const onChanged of this.#subscribers) onChanged(log);
      if (count % LOGS_PER_STEP === 0) yield;
    }
  }

  readonly #add = (log: PartitionLog): void => {
    this.#changed.push(log);
    this.#addedCount++;
  };
}
