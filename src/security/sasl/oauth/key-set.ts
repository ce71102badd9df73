import type { JSONWebKeySet, JWTVerifyGetKey } from 'jose';
import { readResource, type ResourceRequest, type Resources } from '../../../io/resources.ts';
import type { SecurityPorts } from '../../../io/secrets.ts';

/** What a running listener provides to its key set. */
export interface KeySetHost {
  /** Calls back after the delay, unless the listener has been closed. */
  readonly schedule: (delayMs: number, callback: () => void) => void;
  /** Called with the reason for each failed fetch. */
  readonly onProblem: (problem: string) => void;
}

export interface KeySetSettings {
  readonly request: ResourceRequest;
  /** How long fetched keys are used before they are refreshed. */
  readonly refreshMs: number;
  /** Omitted if the configuration is only being validated. */
  readonly host?: KeySetHost | undefined;
}

/** A key set with more keys than this is rejected. Providers normally publish only a few. */
const MAX_KEYS = 100;
/** Minimum time between fetches triggered by an unknown key ID, since clients can make up key IDs. */
const MIN_REFETCH_INTERVAL_MS = 5000;
const RETRY_INTERVAL_MS = 10_000;
const MIN_REFRESH_MS = 1000;

/**
 * Caches an identity provider's public keys (JWKS). They are fetched at startup and on a timer, so only
 * clients that need a missing key wait. Cached keys remain in use while the provider is unavailable.
 */
export class KeySet {
  readonly #ports: SecurityPorts;
  readonly #settings: KeySetSettings;
  #keys: JWTVerifyGetKey | null = null;
  #pendingFetch: Promise<void> | null = null;
  #lastFetchMs = 0;
  #problem = '';

  constructor(ports: SecurityPorts, settings: KeySetSettings) {
    this.#ports = ports;
    this.#settings = settings;
    if (settings.host !== undefined) void this.#refreshPeriodically(settings.host);
  }

  /** The error of the last fetch, or empty if it succeeded. */
  get problem(): string {
    return this.#problem;
  }

  /** Returns the keys, or null if none could be fetched. Waits for a fetch only if there are none. */
  async current(): Promise<JWTVerifyGetKey | null> {
    if (this.#keys === null) await this.#fetch();
    return this.#keys;
  }

  /** Fetches and returns the keys. Returns null if the last fetch was too recent or this one fails. */
  async refresh(): Promise<JWTVerifyGetKey | null> {
    const ageMs = Math.abs(this.#ports.clock.wallMs() - this.#lastFetchMs);
    if (this.#pendingFetch === null && ageMs < Math.min(MIN_REFETCH_INTERVAL_MS, this.#settings.refreshMs))
      return null;
    await this.#fetch();
    return this.#problem === '' ? this.#keys : null;
  }

  async #refreshPeriodically(host: KeySetHost): Promise<void> {
    await this.#fetch();
    const { refreshMs } = this.#settings;
    const delayMs = this.#problem === '' ? refreshMs : Math.min(refreshMs, RETRY_INTERVAL_MS);
    host.schedule(Math.max(delayMs, MIN_REFRESH_MS), () => void this.#refreshPeriodically(host));
  }

  #fetch(): Promise<void> {
    this.#pendingFetch ??= this.#load().then(() => {
      this.#pendingFetch = null;
      this.#lastFetchMs = this.#ports.clock.wallMs();
    });
    return this.#pendingFetch;
  }

  async #load(): Promise<void> {
    try {
      const jwks = await fetchKeys(this.#ports.resources, this.#settings.request);
      const { createLocalJWKSet } = await import('jose');
      this.#keys = createLocalJWKSet(jwks);
      this.#problem = '';
    } catch (error) {
      this.#problem = `cannot load the JWKS: ${(error as Error).message}`;
      this.#settings.host?.onProblem(this.#problem);
    }
  }
}

/** @throws Error if the key set cannot be fetched or is invalid. */
async function fetchKeys(resources: Resources, request: ResourceRequest): Promise<JSONWebKeySet> {
  const { status, text } = await readResource(resources, request);
  if (status !== 200) throw new Error(`the endpoint responded with status ${status}`);
  const keys = parseKeys(text);
  if (keys === null) throw new Error('expected a JSON object with a "keys" array');
  if (keys.length === 0) throw new Error('the "keys" array is empty');
  if (keys.length > MAX_KEYS) throw new Error(`found ${keys.length} keys; the maximum is ${MAX_KEYS}`);
  // RFC 7517 allows "sign" together with "verify", but WebCrypto does not import such a public key.
  for (const key of keys)
    if (Array.isArray(key.key_ops) && key.key_ops.includes('verify')) key.key_ops = ['verify'];
  return { keys };
}

function parseKeys(text: string): JSONWebKeySet['keys'] | null {
  try {
    const { keys } = JSON.parse(text) as Partial<JSONWebKeySet>;
    const isValid = Array.isArray(keys) && keys.every((key) => typeof key === 'object' && key !== null);
    return isValid ? keys : null;
  } catch {
    return null;
  }
}
