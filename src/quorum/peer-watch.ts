import type { Logger } from '../base/logger.ts';

/** Peers that do not answer for so long are told: others are only starting. */
const TELL_AFTER_MS = 5_000;

/** A refused connection says that a peer is down for this long; a peer that is needed is retried sooner. */
const DOWN_MS = 1000;

interface Trouble {
  readonly sinceMs: number;
  /** When its last request failed because there was no connection. */
  refusedMs: number;
  /** The last failure. */
  why: string;
  isTold: boolean;
}

/** Tells which other members of the quorum do not answer, once each, and when they do again. */
export class PeerWatch {
  readonly #logger: Logger;
  readonly #monotonicMs: () => number;
  /** By address. */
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

  /** True from a failure until the next answer. */
  isFailing(address: string): boolean {
    return this.#troubles.has(address);
  }

  /** True if connecting to it has just failed. */
  isDown(address: string): boolean {
    return this.#monotonicMs() - (this.#troubles.get(address)?.refusedMs ?? -Infinity) < DOWN_MS;
  }

  /** @param why the last failure, for people */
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
