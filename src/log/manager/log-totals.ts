import { finishSteps } from '../../base/steps.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { LogRegistry } from './log-registry.ts';

/** Aggregates over the loaded logs. */
export interface LogSummary {
  readonly sizeBytes: number;
  /** Increases whenever a log goes offline on its own, rather than with its directory. */
  readonly failureCount: number;
  readonly logsWithOpenTransactions: ReadonlySet<PartitionLog>;
}

/** Maintains a `LogSummary` from the changes of the logs, so that sampling it visits no idle log. */
export class LogTotals {
  readonly #registry: LogRegistry;
  /** What each log that is not empty contributes to `#sizeBytes`. */
  readonly #sizes = new Map<PartitionLog, number>();
  readonly #failed = new WeakSet<PartitionLog>();
  readonly #withOpenTransactions = new Set<PartitionLog>();
  #sizeBytes = 0;
  #failureCount = 0;

  constructor(registry: LogRegistry) {
    this.#registry = registry;
    for (const log of registry.openLogs()) this.#update(log);
    registry.changes.subscribe((log) => this.#update(log));
  }

  sample(): LogSummary {
    finishSteps(this.#registry.changes.publish());
    return {
      sizeBytes: this.#sizeBytes,
      failureCount: this.#failureCount,
      logsWithOpenTransactions: this.#withOpenTransactions,
    };
  }

  #update(log: PartitionLog): void {
    const isRegistered = this.#registry.has(log);
    const sizeBytes = isRegistered ? log.sizeBytes : 0;
    this.#sizeBytes += sizeBytes - (this.#sizes.get(log) ?? 0);
    if (sizeBytes > 0) this.#sizes.set(log, sizeBytes);
    else this.#sizes.delete(log);
    if (isRegistered && log.earliestTransactionMs >= 0) this.#withOpenTransactions.add(log);
    else this.#withOpenTransactions.delete(log);
    if (!isRegistered || !log.offline || this.#failed.has(log)) return;
    this.#failed.add(log);
    this.#failureCount++;
  }
}
