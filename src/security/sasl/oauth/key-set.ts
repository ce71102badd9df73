import type { JSONWebKeySet, JWTVerifyGetKey } from 'jose';
import { readResource, type ResourceRequest, type Resources } from '../../../io/resources.ts';
import type { SecurityPorts } from '../../../io/secrets.ts';

/** Where the keys are, and how often they are fetched. */
export interface KeySetSettings {
  readonly request: ResourceRequest;
  /** Age at which they are fetched again. */
  readonly refreshMs: number;
  /** Told why they cannot be fetched, each time. */
  readonly onProblem?: ((problem: string) => void) | undefined;
}

/** A provider publishes its keys of a few months. */
const MAX_KEYS = 100;
/**
 * Clients can invent key ids: for one that is not in the set, the keys are fetched again only this long after
 * the last time.
 */
const MIN_AGE_MS = 5000;

/**
 * The public keys of an identity provider. They are fetched when somebody logs in: only who needs a key that
 * is not there waits for the provider, and keys that are there remain while it does not answer.
 */
export class KeySet {
  readonly #ports: SecurityPorts;
  readonly #settings: KeySetSettings;
  #keys: JWTVerifyGetKey | null = null;
  #fetching: Promise<void> | null = null;
  #endedMs = 0;
  #problem = '';

  constructor(ports: SecurityPorts, settings: KeySetSettings) {
    this.#ports = ports;
    this.#settings = settings;
  }

  /** Why there are no keys, or why the last ones are old; empty if nothing is wrong. */
  get problem(): string {
    return this.#problem;
  }

  /** The keys; waits for them only where there are none, or none that were looked at lately. */
  async current(): Promise<JWTVerifyGetKey | null> {
    const { refreshMs, request } = this.#settings;
    const ageMs = Math.abs(this.#ports.clock.wallMs() - this.#endedMs);
    const isDue = ageMs >= (this.#problem === '' ? refreshMs : Math.min(refreshMs, request.maxRetryMs));
    if (this.#keys === null || ageMs > 2 * refreshMs) await this.#fetch();
    else if (isDue) void this.#fetch();
    return this.#keys;
  }

  /** The keys with those that are new; null if the provider was asked a moment ago, or has failed. */
  async renewed(): Promise<JWTVerifyGetKey | null> {
    const ageMs = Math.abs(this.#ports.clock.wallMs() - this.#endedMs);
    if (this.#fetching === null && ageMs < Math.min(MIN_AGE_MS, this.#settings.refreshMs)) return null;
    await this.#fetch();
    return this.#problem === '' ? this.#keys : null;
  }

  #fetch(): Promise<void> {
    this.#fetching ??= this.#load().then(() => {
      this.#fetching = null;
      this.#endedMs = this.#ports.clock.wallMs();
    });
    return this.#fetching;
  }

  async #load(): Promise<void> {
    try {
      const found = await fetchKeys(this.#ports.resources, this.#settings.request);
      const { createLocalJWKSet } = await import('jose');
      this.#keys = createLocalJWKSet(found);
      this.#problem = '';
    } catch (error) {
      this.#problem = `the key set cannot be used: ${(error as Error).message}`;
      this.#settings.onProblem?.(this.#problem);
    }
  }
}

/** @throws Error that says why there are no keys */
async function fetchKeys(resources: Resources, request: ResourceRequest): Promise<JSONWebKeySet> {
  const { status, text } = await readResource(resources, request);
  if (status !== 200) throw new Error(`the answer has status ${status}`);
  const keys = keysOf(text);
  if (keys === null) throw new Error('it is no JSON with "keys"');
  if (keys.length === 0 || keys.length > MAX_KEYS) throw new Error(`it has ${keys.length} keys`);
  return { keys };
}

function keysOf(text: string): JSONWebKeySet['keys'] | null {
  try {
    const { keys } = JSON.parse(text) as Partial<JSONWebKeySet>;
    const isGood = Array.isArray(keys) && keys.every((key) => typeof key === 'object' && key !== null);
    return isGood ? keys : null;
  } catch {
    return null;
  }
}
