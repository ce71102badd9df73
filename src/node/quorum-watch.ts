import type { Logger } from '../base/logger.ts';
import type { Clock, TimerHandle } from '../io/clock.ts';

const CHECK_INTERVAL_MS = 1000;
/** An outage that lasts this long needs an operator; the error is repeated at this interval. */
const ERROR_AFTER_MS = 60_000;

/** What is watched, and where it is reported. */
export interface QuorumWatchOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Shorter outages are elections. */
  readonly toleranceMs: number;
  /** True while this node leads the quorum or fetches from its leader. */
  readonly hasLeader: () => boolean;
  /** The likely reason for which it does not. */
  readonly diagnose: () => string;
}

/** Reports a node that has had no contact with a leader of the metadata quorum for too long. */
export class QuorumWatch {
  readonly #options: QuorumWatchOptions;
  #timer: TimerHandle;
  /** The first check without a leader; null while there is one. */
  #lostSinceMs: number | null = null;
  #nextErrorMs = Infinity;
  #problem: string | null = null;

  constructor(options: QuorumWatchOptions) {
    this.#options = options;
    this.#timer = this.#checkLater();
  }

  /** Why the quorum is unavailable; null unless it has been for longer than the tolerance. */
  get problem(): string | null {
    return this.#problem;
  }

  close(): void {
    this.#options.clock.cancel(this.#timer);
  }

  #checkLater(): TimerHandle {
    const { clock, hasLeader } = this.#options;
    return clock.schedule(clock.monotonicMs() + CHECK_INTERVAL_MS, () => {
      this.#timer = this.#checkLater();
      if (hasLeader()) this.#available();
      else this.#unavailable(clock.monotonicMs());
    });
  }

  #available(): void {
    if (this.#problem !== null)
      this.#options.logger.info('Metadata quorum is available again', { event: 'quorum.available' });
    this.#problem = null;
    this.#lostSinceMs = null;
  }

  #unavailable(nowMs: number): void {
    const { logger, toleranceMs, diagnose } = this.#options;
    this.#lostSinceMs ??= nowMs;
    const forMs = Math.round(nowMs - this.#lostSinceMs);
    if (forMs < toleranceMs) return;
    const why = diagnose();
    if (this.#problem === null) {
      logger.warn('No contact with the metadata quorum leader', {
        event: 'quorum.leader_unreachable',
        forMs,
        why,
      });
      this.#nextErrorMs = this.#lostSinceMs + ERROR_AFTER_MS;
    } else if (nowMs >= this.#nextErrorMs) {
      logger.error('Metadata quorum is unavailable; leader elections and topic changes are blocked', {
        event: 'quorum.unavailable',
        forMs,
        why,
      });
      this.#nextErrorMs = nowMs + ERROR_AFTER_MS;
    }
    this.#problem = why;
  }
}
