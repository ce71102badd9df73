import type { Logger } from '../base/logger.ts';

/** Failures are logged only after they persist this long, since a peer may still be starting. */
const WARN_AFTER_MS = 5_000;

/** How long `isDown` reports a peer as down after a connection failure. */
const DOWN_INTERVAL_MS = 1000;

interface PeerFailure {
  readonly sinceMs: number;
  /** When the last request failed to connect, or -Infinity if it failed for another reason. */
  connectFailedMs: number;
  /** Describes the last failure. */
  reason: string;
  isLogged: boolean;
}

/**
 * Tracks failing quorum members. Logs once when a member has been failing for `WARN_AFTER_MS`, and once more
 * when it recovers.
 */
export class PeerMonitor {
  readonly #logger: Logger;
  readonly #monotonicMs: () => number;
  /** Keyed by address. */
  readonly #failures = new Map<string, PeerFailure>();

  constructor(logger: Logger, monotonicMs: () => number) {
    this.#logger = logger;
    this.#monotonicMs = monotonicMs;
  }

  recordSuccess(address: string): void {
    const failure = this.#failures.get(address);
    if (failure === undefined) return;
    this.#failures.delete(address);
    if (failure.isLogged)
      this.#logger.info('Requests to a quorum member are succeeding again', {
        event: 'quorum.peer_reachable',
        address,
      });
  }

  /** The last failure of each peer that has had no successful request since. */
  get failures(): string[] {
    return [...this.#failures.values()].map(({ reason }) => reason);
  }

  /** Whether the last request to the peer failed. */
  isFailing(address: string): boolean {
    return this.#failures.has(address);
  }

  /** Whether the last request to the peer failed to connect, within the last `DOWN_INTERVAL_MS`. */
  isDown(address: string): boolean {
    return (
      this.#monotonicMs() - (this.#failures.get(address)?.connectFailedMs ?? -Infinity) < DOWN_INTERVAL_MS
    );
  }

  /** @param reason a human-readable description of the failure */
  recordFailure(address: string, reason: string, isConnectFailure: boolean): void {
    const nowMs = this.#monotonicMs();
    const failure = this.#failures.get(address) ?? {
      sinceMs: nowMs,
      connectFailedMs: -Infinity,
      reason,
      isLogged: false,
    };
    failure.reason = reason;
    failure.connectFailedMs = isConnectFailure ? nowMs : -Infinity;
    this.#failures.set(address, failure);
    if (failure.isLogged || nowMs < failure.sinceMs + WARN_AFTER_MS) return;
    failure.isLogged = true;
    this.#logger.warn('Requests to a quorum member keep failing; check that it is running and reachable', {
      event: 'quorum.peer_unreachable',
      address,
      why: reason,
    });
  }
}
