/** Shares one `Caller` among the requests that present the same credentials. */
import type { TimerHandle } from '../../io/clock.ts';
import type { Credentials } from '../api/session-model.ts';
import { ApiError } from '../http/api-error.ts';
import type { Authenticator } from './authenticator.ts';
import type { Caller, GatewayPorts } from './caller.ts';

export const MAX_CALLERS = 512;
/** Bounds the connections and password hashing that unauthenticated requests can cause. */
export const MAX_PENDING_AUTHENTICATIONS = 32;
export const MAX_IDLE_MS = 120_000;
/**
 * An open Kafka connection outlives a changed password or an expired token, so the credentials in use are
 * verified again at this interval.
 */
export const REVERIFY_INTERVAL_MS = 60_000;

export interface CallerLease {
  readonly caller: Caller;
  /** Idempotent. */
  release(): void;
}

interface Entry {
  readonly credentials: Credentials;
  readonly caller: Caller;
  leaseCount: number;
  lastUsedMs: number;
}

export class CallerPool {
  readonly #authenticator: Authenticator;
  readonly #ports: GatewayPorts;
  readonly #hashKey: Buffer;
  /** Keyed by a hash of the credentials, so that lookup time reveals nothing about them. */
  readonly #entries = new Map<string, Entry>();
  readonly #pending = new Map<string, Promise<Entry>>();
  #timer: TimerHandle | null = null;
  #isClosed = false;

  constructor(authenticator: Authenticator, ports: GatewayPorts) {
    this.#authenticator = authenticator;
    this.#ports = ports;
    this.#hashKey = ports.secrets.random(32);
  }

  /**
   * @param mustVerify whether to verify the credentials even if they are already in use
   * @throws ApiError 401 or 429, or ClientError
   */
  async acquire(credentials: Credentials, mustVerify = false): Promise<CallerLease> {
    const key = this.#keyOf(credentials);
    const entry = (mustVerify ? undefined : this.#entries.get(key)) ?? (await this.#verify(key, credentials));
    entry.leaseCount++;
    let isReleased = false;
    return {
      caller: entry.caller,
      release: () => {
        if (!isReleased) entry.leaseCount--;
        isReleased = true;
        entry.lastUsedMs = this.#ports.clock.monotonicMs();
      },
    };
  }

  /** Subjects the caller to the idle timeout again. */
  endKeepAlive(credentials: Credentials): void {
    this.#entries.get(this.#keyOf(credentials))?.caller.keepAlive(0);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#ports.clock.cancel(this.#timer);
    for (const key of this.#entries.keys()) this.#remove(key);
  }

  #keyOf(credentials: Credentials): string {
    return this.#ports.secrets
      .hmac('sha256', this.#hashKey, Buffer.from(JSON.stringify(credentials)))
      .toString('base64');
  }

  #verify(key: string, credentials: Credentials): Promise<Entry> {
    let pending = this.#pending.get(key);
    if (pending !== undefined) return pending;
    if (this.#pending.size >= MAX_PENDING_AUTHENTICATIONS)
      throw new ApiError(429, 'TOO_MANY_REQUESTS', 'Too many authentications are in progress; retry later');
    pending = this.#authenticate(key, credentials).finally(() => this.#pending.delete(key));
    this.#pending.set(key, pending);
    return pending;
  }

  /** Adds or confirms the entry, or removes it if the cluster rejects the credentials. */
  async #authenticate(key: string, credentials: Credentials): Promise<Entry> {
    const caller = await this.#authenticator.authenticate(credentials).catch((error: unknown) => {
      if (error instanceof ApiError) this.#remove(key);
      throw error;
    });
    const existing = this.#entries.get(key);
    if (existing !== undefined) {
      caller.close();
      return existing;
    }
    if (this.#isClosed || (this.#entries.size >= MAX_CALLERS && !this.#evictLeastRecentlyUsed())) {
      caller.close();
      throw new ApiError(429, 'TOO_MANY_REQUESTS', `More than ${MAX_CALLERS} users are active; retry later`);
    }
    const entry = { credentials, caller, leaseCount: 0, lastUsedMs: this.#ports.clock.monotonicMs() };
    this.#entries.set(key, entry);
    this.#scheduleSweep();
    return entry;
  }

  #evictLeastRecentlyUsed(): boolean {
    const [oldest] = [...this.#entries]
      .filter(([, { leaseCount }]) => leaseCount === 0)
      .sort(([, a], [, b]) => a.lastUsedMs - b.lastUsedMs);
    if (oldest !== undefined) this.#remove(oldest[0]);
    return oldest !== undefined;
  }

  #remove(key: string): void {
    this.#entries.get(key)?.caller.close();
    this.#entries.delete(key);
  }

  #scheduleSweep(): void {
    const { clock } = this.#ports;
    if (this.#isClosed || this.#entries.size === 0) return;
    this.#timer ??= clock.schedule(clock.monotonicMs() + REVERIFY_INTERVAL_MS, () => void this.#sweep());
  }

  /** Verifies one entry at a time. An entry stays valid if the cluster is unreachable. */
  async #sweep(): Promise<void> {
    for (const [key, { credentials, caller, leaseCount, lastUsedMs }] of this.#entries) {
      const isIdle = leaseCount === 0 && this.#ports.clock.monotonicMs() - lastUsedMs >= MAX_IDLE_MS;
      if (isIdle && !caller.isKeptAlive) this.#remove(key);
      else await this.#authenticate(key, credentials).catch(() => undefined);
    }
    this.#timer = null;
    this.#scheduleSweep();
  }
}
