import { BrokerError } from '../base/broker-error.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import type { Partitions } from '../broker/replicas/partitions.ts';
import type { Clock } from '../io/clock.ts';
import type { LogManager } from '../log/log-manager.ts';
import { sleep } from '../io/sleep.ts';

const LOAD_POLL_MS = 10;

/** Runs retention and compaction on demand, for tests that cannot wait for the schedule. */
export class LogMaintenance {
  readonly #logs: LogManager;
  readonly #partitions: Partitions;
  readonly #clock: Clock;

  constructor(logs: LogManager, partitions: Partitions, clock: Clock) {
    this.#logs = logs;
    this.#partitions = partitions;
    this.#clock = clock;
  }

  /**
   * Applies retention to all logs as if `aheadMs` had passed.
   * @throws DiskError
   */
  async applyRetention(aheadMs: number): Promise<void> {
    if (this.#isLoading()) {
      // A load may be waiting for the disk space that this frees.
      await this.#applyRetentionToOpenLogs(aheadMs);
      await this.#waitForLoads();
    }
    await this.#applyRetentionToOpenLogs(aheadMs);
  }

  async #applyRetentionToOpenLogs(aheadMs: number): Promise<void> {
    const logs = [...this.#logs.all()];
    const nowMs = this.#clock.wallMs() + aheadMs;
    const steps = (function* (): Steps<void> {
      for (const log of logs) {
        // An append in flight would prevent the active segment from being deleted.
        yield (resume) => log.whenAppendsDrained(resume);
        yield* log.applyRetentionInSteps(nowMs);
      }
    })();
    await new Promise<void>((resolve, reject) => {
      runSteps(this.#clock, steps, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  /**
   * Compacts the logs of one topic, or of all compacted topics.
   * @throws BrokerError if this node has no replica of the topic, the topic is not compacted, or the cleaner
   * is disabled
   */
  async compact(topic?: string): Promise<void> {
    if (this.#isLoading(topic)) await this.#waitForLoads(topic);
    const { cleaner } = this.#logs;
    const logs = [...this.#logs.all()].filter((log) => topic === undefined || log.topic === topic);
    const compacted = logs.filter(({ config }) => config.cleanupPolicy.includes('compact'));
    if (topic !== undefined && logs.length === 0)
      throw new BrokerError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${topic} does not exist`);
    if (cleaner === null) throw new BrokerError('NOT_COMPACTED', 'log.cleaner.enable is false');
    if (topic !== undefined && compacted.length === 0)
      throw new BrokerError('NOT_COMPACTED', `cleanup.policy of topic ${topic} is not compact`);
    await new Promise<void>((resolve, reject) => {
      cleaner.cleanNow(compacted, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  /** After a clean restart, the broker serves requests before it has loaded every log. */
  #isLoading(topic?: string): boolean {
    const logs = this.#logs;
    if (!this.#partitions.settled) return true;
    for (const log of logs.lazyLogs())
      if ((topic === undefined || log.topic === topic) && logs.isLoading(log.topic, log.partition))
        return true;
    return false;
  }

  /** Polls, because a shutdown abandons the loads without notifying their waiters. */
  async #waitForLoads(topic?: string): Promise<void> {
    do {
      await sleep(this.#clock, LOAD_POLL_MS);
      if (!this.#partitions.isStarted) throw new BrokerError('CLOSED', 'the broker is closed');
    } while (this.#isLoading(topic));
  }
}
