import type { Logger } from '../base/logger.ts';

/** Failures are logged only after they persist this long, since a peer may still be starting. */
const TELL_AFTER_MS = 5_000;

/** How long a peer is considered down after a connection failure. A peer that is needed is retried sooner. */
const DOWN_MS = 1000;

interface Trouble {
  readonly sinceMs: number;
  /** When the last request failed to connect, or -Infinity if it failed for another reason. */
  refusedMs: number;
  /** Describes the last failure. */
  why: string;
  isTold: boolean;
}

/** Tracks failing quorum members, and logs once when each becomes unreachable and once when it recovers. */
export class PeerWatch {
  readonly #logger: Logger;
  readonly #monotonicMs: () => number;
  /** Keyed by address. */
  readonly #troubles = new Map<string, Trouble>();

  constructor(logger: Logger, monotonicMs: () => number) {
    this.#logger = logger;
    this.#monotonicMs = monotonicMs;
  }

  answered(address: string): void {
    const trouble = this.#troubles.get(address);
    if (trouble === undefined) return;
    this.#troubles.delete(address);
    if (trouble.isTold)
      this.#logger.info('Requests to a quorum member are succeeding again', {
        event: 'quorum.peer_reachable',
        address,
      });
  }

  /** The last failure of each peer that has not responded since. */
  get failures(): string[] {
    return [...this.#troubles.values()].map(({ why }) => why);
  }

  /** Whether the last request to the peer failed. */
  isFailing(address: string): boolean {
    return this.#troubles.has(address);
  }

  /** Whether a recent attempt to connect to the peer failed. */
  isDown(address: string): boolean {
    return this.#monotonicMs() - (this.#troubles.get(address)?.refusedMs ?? -Infinity) < DOWN_MS;
  }

  /** @param reason a human-readable description of the failure */
  failed(address: string, why: string, isRefused: boolean): void {
    const nowMs = this.#monotonicMs();
    const trouble = this.#troubles.get(address) ?? {
      sinceMs: nowMs,
      refusedMs: -Infinity,
      why,
      isTold: false,
    };
    trouble.why = why;
    trouble.refusedMs = isRefused ? nowMs : -Infinity;
    this.#troubles.set(address, trouble);
    if (trouble.isTold || nowMs < trouble.sinceMs + TELL_AFTER_MS) return;
    trouble.isTold = true;
    this.#logger.warn('Requests to a quorum member keep failing', {
      event: 'quorum.peer_unreachable',
      address,
      why,
    });
  }
}
