import type { JSONWebKeySet, JWTVerifyGetKey } from 'jose';
import { readResource, type ResourceRequest, type Resources } from '../../../io/resources.ts';
import type { SecurityPorts } from '../../../io/secrets.ts';

export interface KeySetSettings {
  readonly request: ResourceRequest;
  /** How long fetched keys are used before they are refreshed. */
  readonly refreshMs: number;
  /** Called with the reason for each failed fetch. */
  readonly onProblem?: ((problem: string) => void) | undefined;
}

/** A key set with more keys than this is rejected. Providers normally publish only a few. */
const MAX_KEYS = 100;
/** Minimum time between fetches triggered by an unknown key ID, since clients can make up key IDs. */
const MIN_REFETCH_INTERVAL_MS = 5000;

/**
 * Caches an identity provider's public keys (JWKS). Fetches are triggered by authentication and normally
 * block only clients that need a missing key. Cached keys remain in use while the provider is unavailable.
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
  }

  /** The error of the last fetch, or empty if it succeeded. */
  get problem(): string {
    return this.#problem;
  }

  /**
   * Returns the keys, or null if none could be fetched. Waits for a fetch only if there are no keys or the
   * last fetch is more than two refresh intervals old; otherwise refreshes in the background.
   */
  async current(): Promise<JWTVerifyGetKey | null> {
    const { refreshMs, request } = this.#settings;
    // The absolute value also triggers a refresh if the wall clock has been set back.
    const ageMs = Math.abs(this.#ports.clock.wallMs() - this.#lastFetchMs);
    // After a failed fetch, try again sooner than the regular refresh interval.
    const isDue = ageMs >= (this.#problem === '' ? refreshMs : Math.min(refreshMs, request.maxRetryMs));
    if (this.#keys === null || ageMs > 2 * refreshMs) await this.#fetch();
    else if (isDue) void this.#fetch();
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
      this.#settings.onProblem?.(this.#problem);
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
