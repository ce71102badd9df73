import type { RenewalPolicy } from '../../kerberos.ts';
import { KdcQueue } from './call-queue.ts';
import { callLibrary } from './library.ts';

/** Ticket times are whole seconds, and a ticket must outlast the exchange that uses it. */
const EXPIRY_MARGIN_MS = 2000;
/** Limits the load on the KDC while a service rejects every ticket. */
const MIN_DISCARD_INTERVAL_MS = 1000;

/**
 * Keeps a ticket-granting ticket in an in-memory cache. It uses the wall clock, because tickets also expire
 * while the machine is suspended.
 */
export class KeytabLogin {
  /** The library's name for the cache. */
  readonly cache: string;
  readonly #principal: string;
  readonly #keytab: string;
  readonly #queue = new KdcQueue();
  #attemptedAtMs = 0;
  #renewAtMs = 0;
  #expiresAtMs = 0;

  /** @param keytab the library's name for it */
  constructor(principal: string, keytab: string) {
    this.cache = `MEMORY:odradek:${principal}:${keytab}`;
    this.#principal = principal;
    this.#keytab = keytab;
  }

  /** Waits for the KDC only if there is no valid ticket. An aging ticket is replaced in the background. */
  async ensureTicket(policy: RenewalPolicy): Promise<void> {
    const nowMs = Date.now();
    if (nowMs >= this.#expiresAtMs) await this.#logIn(policy);
    else if (nowMs >= Math.max(this.#renewAtMs, this.#attemptedAtMs + policy.minIntervalMs))
      // A failure that lasts until the ticket expires is reported then.
      this.#logIn(policy).catch(() => undefined);
  }

  /** Makes renewal due, for a ticket that the KDC may no longer honor. */
  renewEarly(): void {
    this.#renewAtMs = 0;
  }

  /** Logs in again in the background, which empties the cache. If that fails, the tickets stay in use. */
  discardServiceTickets(policy: RenewalPolicy): void {
    if (Date.now() >= this.#attemptedAtMs + MIN_DISCARD_INTERVAL_MS)
      this.#logIn(policy).catch(() => undefined);
  }

  #logIn({ windowFactor, jitter }: RenewalPolicy): Promise<void> {
    const replacedExpiryMs = this.#expiresAtMs;
    this.#attemptedAtMs = Date.now();
    return this.#queue.run(async () => {
      if (this.#expiresAtMs !== replacedExpiryMs) return;
      const startedAtMs = Date.now();
      const { lifetimeSeconds } = await callLibrary(
        `log in as ${this.#principal} with keytab ${this.#keytab || '(default)'}`,
        { operation: 'login', principal: this.#principal, keytab: this.#keytab, cache: this.cache },
      );
      const lifetimeMs = lifetimeSeconds * 1000;
      this.#renewAtMs = startedAtMs + lifetimeMs * (windowFactor + jitter * Math.random());
      this.#expiresAtMs = startedAtMs + lifetimeMs - EXPIRY_MARGIN_MS;
    });
  }
}
