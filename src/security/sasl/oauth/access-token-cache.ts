import type { Secrets, SecurityPorts } from '../../../io/secrets.ts';
import { ownField, parseJwt } from './jwt.ts';

/** The `sasl.login.refresh.*` settings, which control when a token is refreshed. */
export interface RefreshPolicy {
  /** The fraction of the token's lifetime after which it is refreshed. */
  readonly windowFactor: number;
  /** The maximum random amount added to `windowFactor`. */
  readonly windowJitter: number;
  /**
   * The minimum time before a refresh and the minimum lifetime left at a refresh. Ignored unless both fit.
   */
  readonly minPeriodMs: number;
  readonly bufferMs: number;
}

interface CachedToken {
  readonly text: string;
  readonly refreshAtMs: number;
  readonly expiresAtMs: number;
}

/** Backoff after a failed refresh. */
const RETRY_BACKOFF_MS = 10_000;

/**
 * Caches a client's access token. Once a refresh is due, the next authentication starts it in the background
 * and uses the cached token if that is still valid. No timer is needed, because a session re-authenticates
 * before its token expires.
 */
export class AccessTokenCache {
  readonly #ports: SecurityPorts;
  readonly #retrieve: () => Promise<string>;
  readonly #policy: RefreshPolicy;
  #cached: CachedToken | null = null;
  #pendingRefresh: Promise<CachedToken> | null = null;

  constructor(ports: SecurityPorts, retrieve: () => Promise<string>, policy: RefreshPolicy) {
    this.#ports = ports;
    this.#retrieve = retrieve;
    this.#policy = policy;
  }

  /**
   * Returns a token that has not expired.
   * @throws Error if no token can be obtained.
   */
  async current(): Promise<string> {
    const nowMs = this.#ports.clock.wallMs();
    const cached = this.#cached;
    if (cached === null || nowMs >= cached.expiresAtMs) return (await this.#refresh()).text;
    if (nowMs >= cached.refreshAtMs)
      this.#refresh().catch(() => {
        this.#cached = { ...cached, refreshAtMs: nowMs + RETRY_BACKOFF_MS };
      });
    return cached.text;
  }

  #refresh(): Promise<CachedToken> {
    this.#pendingRefresh ??= this.#retrieve()
      .then((text) => (this.#cached = toCachedToken(this.#ports, text, this.#policy)))
      .finally(() => (this.#pendingRefresh = null));
    return this.#pendingRefresh;
  }
}

function toCachedToken({ clock, secrets }: SecurityPorts, text: string, policy: RefreshPolicy): CachedToken {
  const claims = parseJwt(text)?.claims;
  if (claims === undefined) throw new Error('the identity provider did not return a JSON Web Token');
  const expires = ownField(claims, 'exp');
  const issued = ownField(claims, 'iat');
  if (typeof expires !== 'number')
    throw new Error('the token from the identity provider has no expiration time');
  const nowMs = clock.wallMs();
  const expiresAtMs = expires * 1000;
  if (expiresAtMs <= nowMs) throw new Error('the token from the identity provider has expired');
  const issuedAtMs = typeof issued === 'number' ? Math.min(issued * 1000, nowMs) : nowMs;
  return { text, expiresAtMs, refreshAtMs: refreshTime(secrets, { nowMs, issuedAtMs, expiresAtMs }, policy) };
}

/**
 * Returns when to refresh a token, in epoch milliseconds. As in Kafka, `minPeriodMs` and `bufferMs` apply
 * only if the token's remaining lifetime covers both.
 */
export function refreshTime(
  secrets: Secrets,
  {
    nowMs,
    issuedAtMs,
    expiresAtMs,
  }: { readonly nowMs: number; readonly issuedAtMs: number; readonly expiresAtMs: number },
  { windowFactor, windowJitter, minPeriodMs, bufferMs }: RefreshPolicy,
): number {
  const fraction = windowFactor + windowJitter * (secrets.random(4).readUInt32BE() / 2 ** 32);
  if (nowMs + minPeriodMs + bufferMs > expiresAtMs) return nowMs + (expiresAtMs - nowMs) * fraction;
  const proposedMs = issuedAtMs + (expiresAtMs - issuedAtMs) * fraction;
  return Math.max(nowMs + minPeriodMs, Math.min(expiresAtMs - bufferMs, proposedMs));
}
