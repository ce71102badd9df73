import type { Logger } from '../base/logger.ts';
import type { Clock, TimerHandle } from '../io/clock.ts';

const CHECK_INTERVAL_MS = 1000;
/** An outage that lasts this long needs an operator; the error is repeated at this interval. */
const ERROR_AFTER_MS = 60_000;

export interface QuorumWatchOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Shorter outages are treated as ordinary elections. */
  readonly toleranceMs: number;
  /** Whether this node is the quorum leader or is fetching from it. */
  readonly hasLeader: () => boolean;
  /** Returns the likely reason why there is no leader. */
  readonly diagnose: () => string;
}

/** Logs when this node has had no contact with the metadata quorum leader for too long. */
export class QuorumWatch {
  readonly #options: QuorumWatchOptions;
  #timer: TimerHandle;
  /** Time of the first check that found no leader in the current outage; null while there is a leader. */
  #lostSinceMs: number | null = null;
  #nextErrorMs = Infinity;
  #problem: string | null = null;

  constructor(options: QuorumWatchOptions) {
    this.#options = options;
    this.#timer = this.#scheduleCheck();
  }

  /** Why the quorum is unavailable; null until an outage exceeds `toleranceMs`. */
  get problem(): string | null {
    return this.#problem;
  }

  close(): void {
    this.#options.clock.cancel(this.#timer);
  }

  #scheduleCheck(): TimerHandle {
    const { clock, hasLeader } = this.#options;
    return clock.schedule(clock.monotonicMs() + CHECK_INTERVAL_MS, () => {
      this.#timer = this.#scheduleCheck();
      if (hasLeader()) this.#onAvailable();
      else this.#onUnavailable(clock.monotonicMs());
    });
  }

  #onAvailable(): void {
    if (this.#problem !== null)
      this.#options.logger.info('Restored contact with the metadata quorum leader', {
        event: 'quorum.available',
      });
    this.#problem = null;
    this.#lostSinceMs = null;
  }

  #onUnavailable(nowMs: number): void {
    const { logger, toleranceMs, diagnose } = this.#options;
    this.#lostSinceMs ??= nowMs;
    const durationMs = Math.round(nowMs - this.#lostSinceMs);
    if (durationMs < toleranceMs) return;
    const reason = diagnose();
    if (this.#problem === null) {
      logger.warn('No contact with the metadata quorum leader', {
        event: 'quorum.leader_unreachable',
        durationMs,
        reason,
      });
      this.#nextErrorMs = this.#lostSinceMs + ERROR_AFTER_MS;
    } else if (nowMs >= this.#nextErrorMs) {
      logger.error(
        'Still no contact with the metadata quorum leader; check the controllers and the network',
        {
          event: 'quorum.unavailable',
          durationMs,
          reason,
        },
      );
      this.#nextErrorMs = nowMs + ERROR_AFTER_MS;
    }
    this.#problem = reason;
  }
}
