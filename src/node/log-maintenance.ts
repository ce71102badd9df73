import { BrokerError } from '../base/broker-error.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import type { Clock } from '../io/clock.ts';
import type { LogManager } from '../log/log-manager.ts';

/** Runs retention and compaction on demand, for tests that cannot wait for the schedule. */
export class LogMaintenance {
  readonly #logs: LogManager;
  readonly #clock: Clock;

  constructor(logs: LogManager, clock: Clock) {
    this.#logs = logs;
    this.#clock = clock;
  }

  /**
   * Applies retention to all logs as if `aheadMs` had passed.
   * @throws DiskError
   */
  applyRetention(aheadMs: number): Promise<void> {
    const logs = [...this.#logs.all()];
    const nowMs = this.#clock.wallMs() + aheadMs;
    const steps = (function* (): Steps<void> {
      for (const log of logs) {
        // An append in flight would prevent the active segment from being deleted.
        yield (resume) => log.whenAppendsDrained(resume);
        yield* log.applyRetentionInSteps(nowMs);
      }
    })();
    return new Promise((resolve, reject) => {
      runSteps(this.#clock, steps, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  /**
   * Compacts the logs of one topic, or of all compacted topics.
   * @throws BrokerError if this node has no replica of the topic, the topic is not compacted, or the cleaner
   * is disabled
   */
  compact(topic?: string): Promise<void> {
    const { cleaner } = this.#logs;
    const logs = [...this.#logs.all()].filter((log) => topic === undefined || log.topic === topic);
    const compacted = logs.filter(({ config }) => config.cleanupPolicy.includes('compact'));
    if (topic !== undefined && logs.length === 0)
      throw new BrokerError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${topic} does not exist`);
    if (cleaner === null) throw new BrokerError('NOT_COMPACTED', 'log.cleaner.enable is false');
    if (topic !== undefined && compacted.length === 0)
      throw new BrokerError('NOT_COMPACTED', `cleanup.policy of topic ${topic} is not compact`);
    return new Promise((resolve, reject) => {
      cleaner.cleanNow(compacted, (error) => (error === null ? resolve() : reject(error)));
    });
  }
}
