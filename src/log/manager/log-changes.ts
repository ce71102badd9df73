import type { PartitionLog } from '../partition-log.ts';

/**
 * Collects the logs whose offsets, segments or config have changed, so that periodic tasks need not visit the
 * others. A log reports only its first change after each `publish`.
 */
export class LogChanges {
  readonly #subscribers: ((log: PartitionLog) => void)[] = [];
  #changed: PartitionLog[] = [];

  subscribe(onChanged: (log: PartitionLog) => void): void {
    this.#subscribers.push(onChanged);
  }

  /** Starts collecting the changes of `log`, which counts as changed. */
  watch(log: PartitionLog): void {
    log.offsets.onNextChange = null;
    this.#changed.push(log);
  }

  /** Passes the logs that have changed since the previous call to every subscriber. */
  publish(): void {
    const changed = this.#changed;
    this.#changed = [];
    for (const log of changed) {
      this.#arm(log);
      for (const onChanged of this.#subscribers) onChanged(log);
    }
  }

  #arm(log: PartitionLog): void {
    log.offsets.onNextChange = () => void this.#changed.push(log);
  }
}
