import { CallbackTimer, type TimerWheel } from '../../base/timer-wheel.ts';
import type { Network } from '../../io/network.ts';
import type { Connection } from './connection.ts';

/** While draining, a connection whose client reads nothing for this long is closed forcibly. */
const DRAIN_IDLE_MS = 500;
/** Minimum interval between sweeps for idle connections. */
const IDLE_SWEEP_MS = 1000;

export interface IdleConnectionReaperOptions {
  readonly network: Network;
  readonly timerWheel: TimerWheel;
  readonly monotonicMs: () => number;
  /** `connections.max.idle.ms`; negative disables the timeout. */
  readonly maxIdleMs: number;
  /** All open connections, including those that are closing. */
  readonly connections: ReadonlyMap<number, Connection>;
  readonly close: (connection: Connection) => void;
}

/** Closes idle connections. */
export class IdleConnectionReaper {
  readonly #options: IdleConnectionReaperOptions;
  readonly #idleTimer = new CallbackTimer(() => this.#closeIdle());
  readonly #drainTimer = new CallbackTimer(() => this.#abortStalled());

  constructor(options: IdleConnectionReaperOptions) {
    this.#options = options;
  }

  onOpened(connection: Connection): void {
    if (!this.#idleTimer.scheduled) this.#scheduleSweep(connection.lastActiveMs);
  }

  /**
   * Called when draining starts. From then on, closing connections are aborted if their client stops reading.
   */
  drain(): void {
    this.#options.timerWheel.cancel(this.#idleTimer);
    this.#abortStalled();
  }

  /** Called when all connections have closed. */
  onDrained(): void {
    this.#options.timerWheel.cancel(this.#drainTimer);
  }

  /**
   * Schedules the next sweep for when the longest-idle connection would expire.
   * @param oldestMs the time of that connection's last activity.
   */
  #scheduleSweep(oldestMs: number): void {
    const { maxIdleMs, timerWheel, monotonicMs } = this.#options;
    if (maxIdleMs < 0) return;
    // A short timeout is checked more often, so that it is exceeded by at most about a quarter.
    const earliestMs = monotonicMs() + Math.min(IDLE_SWEEP_MS, maxIdleMs / 4 + 1);
    timerWheel.schedule(this.#idleTimer, Math.max(earliestMs, oldestMs + maxIdleMs));
  }

  /**
   * Closes connections that have been idle too long and have no request in flight. As in Kafka, partial
   * requests and outgoing responses count as activity.
   */
  #closeIdle(): void {
    const { connections, maxIdleMs, monotonicMs, network } = this.#options;
    const nowMs = monotonicMs();
    let oldestMs = nowMs;
    for (const connection of connections.values()) {
      if (connection.closing) continue;
      const expired = nowMs - connection.lastActiveMs >= maxIdleMs;
      // `lastActiveMs` covers only complete requests, so ask the network before closing.
      if (expired) connection.lastActiveMs = nowMs - network.idleMs(connection.id);
      const idle = expired && nowMs - connection.lastActiveMs >= maxIdleMs;
      if (idle && connection.pendingCount === 0) this.#options.close(connection);
      else oldestMs = Math.min(oldestMs, connection.lastActiveMs);
    }
    if (connections.size > 0) this.#scheduleSweep(oldestMs);
  }

  #abortStalled(): void {
    const { connections, monotonicMs, network, timerWheel } = this.#options;
    for (const { closing, id } of connections.values())
      if (closing && network.idleMs(id) >= DRAIN_IDLE_MS) network.close(id, 'now');
    if (connections.size > 0) timerWheel.schedule(this.#drainTimer, monotonicMs() + DRAIN_IDLE_MS / 2);
  }
}
