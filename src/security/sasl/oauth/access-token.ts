import type { Secrets, SecurityPorts } from '../../../io/secrets.ts';
import { fieldOf, tokenParts } from './token-parts.ts';

/** The `sasl.login.refresh.*` settings, which control when a token is refreshed. */
export interface RenewalRules {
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

interface HeldToken {
  readonly text: string;
  readonly renewMs: number;
  readonly expiresMs: number;
}

/** Backoff after a failed refresh. */
const RETRY_MS = 10_000;

/**
 * Caches a client's access token. Refreshes are triggered by authentication, which keeps using the cached
 * token while it is valid. No timer is needed, because sessions expire with their token and re-authenticate
 * before that.
 */
export class AccessToken {
  readonly #ports: SecurityPorts;
  readonly #retrieve: () => Promise<string>;
  readonly #rules: RenewalRules;
  #held: HeldToken | null = null;
  #renewal: Promise<HeldToken> | null = null;

  constructor(ports: SecurityPorts, retrieve: () => Promise<string>, rules: RenewalRules) {
    this.#ports = ports;
    this.#retrieve = retrieve;
    this.#rules = rules;
  }

  /**
   * Returns a token that has not expired.
   * @throws Error if no token can be obtained.
   */
  async current(): Promise<string> {
    const nowMs = this.#ports.clock.wallMs();
    const held = this.#held;
    if (held === null || nowMs >= held.expiresMs) return (await this.#renew()).text;
    if (nowMs >= held.renewMs)
      this.#renew().catch(() => {
        this.#held = { ...held, renewMs: nowMs + RETRY_MS };
      });
    return held.text;
  }

  #renew(): Promise<HeldToken> {
    this.#renewal ??= this.#retrieve()
      .then((text) => (this.#held = hold(this.#ports, text, this.#rules)))
      .finally(() => (this.#renewal = null));
    return this.#renewal;
  }
}

function hold({ clock, secrets }: SecurityPorts, text: string, rules: RenewalRules): HeldToken {
  const claims = tokenParts(text)?.claims;
  if (claims === undefined) throw new Error('the identity provider did not return a JSON Web Token');
  const expires = fieldOf(claims, 'exp');
  const issued = fieldOf(claims, 'iat');
  if (typeof expires !== 'number')
    throw new Error('the token from the identity provider has no expiration time');
  const nowMs = clock.wallMs();
  const expiresMs = expires * 1000;
  if (expiresMs <= nowMs) throw new Error('the token from the identity provider has expired');
  const beganMs = typeof issued === 'number' ? Math.min(issued * 1000, nowMs) : nowMs;
  return { text, expiresMs, renewMs: renewalTime(secrets, { nowMs, beganMs, expiresMs }, rules) };
}

/** As in Kafka, `minPeriodMs` and `bufferMs` apply only if the token's remaining lifetime covers both. */
export function renewalTime(
  secrets: Secrets,
  {
    nowMs,
    beganMs,
    expiresMs,
  }: { readonly nowMs: number; readonly beganMs: number; readonly expiresMs: number },
  { windowFactor, windowJitter, minPeriodMs, bufferMs }: RenewalRules,
): number {
  const share = windowFactor + windowJitter * (secrets.random(4).readUInt32BE() / 2 ** 32);
  if (nowMs + minPeriodMs + bufferMs > expiresMs) return nowMs + (expiresMs - nowMs) * share;
  const proposedMs = beganMs + (expiresMs - beganMs) * share;
  return Math.max(nowMs + minPeriodMs, Math.min(expiresMs - bufferMs, proposedMs));
}
