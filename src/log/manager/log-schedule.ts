import { PriorityQueue } from '../../base/priority-queue.ts';
import type { Steps } from '../../base/steps.ts';
import type { PartitionLog } from '../partition-log.ts';
import { LOGS_PER_STEP } from './log-changes.ts';
import type { LogRegistry } from './log-registry.ts';

/**
 * Decides which logs a periodic task must visit: those that have changed since their last visit, and those
 * whose deadline has passed. An idle log costs nothing until then.
 */
export class LogSchedule {
  readonly #registry: LogRegistry;
  /** Due regardless of the time. A set entry takes a quarter of the memory of a deadline. */
  readonly #changed = new Set<PartitionLog>();
  readonly #deadlines = new PriorityQueue<PartitionLog>();

  /**
   * Create the schedule before the first log is registered.
   * @param isRelevant whether the task applies to a log in its current state
   */
  constructor(registry: LogRegistry, isRelevant: (log: PartitionLog) => boolean) {
    this.#registry = registry;
    registry.changes.subscribe((log) => {
      this.#deadlines.delete(log);
      if (isRelevant(log) && registry.has(log)) this.#changed.add(log);
      else this.#changed.delete(log);
    });
  }

  /** Returns the logs to visit. None of them is due again until it changes or is passed to `revisitAt`. */
  *takeDue(nowMs: number): Steps<PartitionLog[]> {
    yield* this.#registry.changes.publish();
    const due = [...this.#changed];
    this.#changed.clear();
    // Limited to the current size, because logs may become due again between steps.
    for (let remaining = this.#deadlines.size; remaining > 0; remaining -= LOGS_PER_STEP) {
      const logs = this.#deadlines.takeUpTo(nowMs, LOGS_PER_STEP);
      due.push(...logs);
      if (logs.length < LOGS_PER_STEP) break;
      yield;
    }
    return due;
  }

  /** Makes `log` due at `deadlineMs` even if it does not change. Infinity means never. */
  revisitAt(log: PartitionLog, deadlineMs: number): void {
    if (deadlineMs < Number.POSITIVE_INFINITY && !this.#changed.has(log) && this.#registry.has(log))
      this.#deadlines.add(log, deadlineMs);
  }
}
