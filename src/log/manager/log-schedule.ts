import { PriorityQueue } from '../../base/priority-queue.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { LogRegistry } from './log-registry.ts';

/**
 * Decides which logs a periodic task must visit: those that have changed since their last visit, and those
 * whose deadline has passed. An idle log costs nothing until then.
 */
export class LogSchedule {
  readonly #registry: LogRegistry;
  readonly #deadlines = new PriorityQueue<PartitionLog>();

  /**
   * Create the schedule before the first log is registered.
   * @param isRelevant whether the task applies to a log in its current state
   */
  constructor(registry: LogRegistry, isRelevant: (log: PartitionLog) => boolean) {
    this.#registry = registry;
    registry.changes.subscribe((log) => {
      if (isRelevant(log) && registry.has(log)) this.#deadlines.add(log, Number.NEGATIVE_INFINITY);
      else this.#deadlines.delete(log);
    });
  }

  /** Returns the logs to visit. None of them is due again until it changes or is passed to `revisitAt`. */
  takeDue(nowMs: number): PartitionLog[] {
    this.#registry.changes.publish();
    return this.#deadlines.takeUpTo(nowMs);
  }

  /** Makes `log` due at `deadlineMs` even if it does not change. Infinity means never. */
  revisitAt(log: PartitionLog, deadlineMs: number): void {
    if (deadlineMs < Number.POSITIVE_INFINITY && this.#registry.has(log))
      this.#deadlines.add(log, deadlineMs);
  }
}
