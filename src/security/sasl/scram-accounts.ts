import type { Secrets, SecurityPorts } from '../../io/secrets.ts';
import { MIN_ITERATIONS, SCRAM_MECHANISMS, deriveScramKeys, type ScramMechanism } from './scram.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { scramKey } from '../../metadata/record-table.ts';
import type { AlterUserScramCredentialsRequest } from '../../protocol/messages/alter-user-scram-credentials.ts';
import type { AccountLookup, ScramAccount, ScramCredential, ScramSalting } from './scram-server.ts';
import type { DelegationTokenKeys } from './delegation-token-keys.ts';

/** Maximum number of cached delegation token credentials. */
const MAX_CACHED_CREDENTIALS = 1000;
/** How many real credentials are sampled as templates for the fake credential of an unknown user. */
const MAX_SAMPLES = 16;

/**
 * Returns a lookup over the SCRAM users and delegation tokens in the latest metadata image.
 * @param keys null if delegation tokens are disabled.
 */
export function createAccountLookup(
  ports: SecurityPorts,
  image: () => MetadataImage,
  keys: DelegationTokenKeys | null,
): AccountLookup {
  const tokens = keys === null ? null : new TokenAccounts(ports, image, keys);
  return (mechanism, user, isToken, done) => {
    if (isToken) {
      if (tokens === null) done(null);
      else tokens.find(mechanism, user, done);
      return;
    }
    const { scram } = image();
    const record = scram.records.get(scramKey({ mechanism: mechanism.id, name: user }));
    const identity = { principal: `User:${user}`, isTokenAuthenticated: false, expiresAtMs: null };
    if (record === undefined) done(null, sampleCredentials(scram, mechanism));
    else done({ credential: record.value, identity });
  };
}

/** Returns a sample of the existing credentials for a mechanism. */
function sampleCredentials({ records }: MetadataImage['scram'], { id }: ScramMechanism): ScramSalting[] {
  const samples: ScramSalting[] = [];
  for (const { value } of records.values()) {
    if (value.mechanism === id) samples.push(value);
    if (samples.length >= MAX_SAMPLES) break;
  }
  return samples;
}

/**
 * Presents delegation tokens as SCRAM accounts, with the token ID as username and the base64 HMAC as
 * password.
 */
class TokenAccounts {
  readonly #ports: SecurityPorts;
  readonly #image: () => MetadataImage;
  readonly #keys: DelegationTokenKeys;
  /** Keyed by mechanism and token ID, oldest first. */
  readonly #credentials = new Map<string, ScramCredential>();

  constructor(ports: SecurityPorts, image: () => MetadataImage, keys: DelegationTokenKeys) {
    this.#ports = ports;
    this.#image = image;
    this.#keys = keys;
  }

  find(mechanism: ScramMechanism, tokenId: string, done: (account: ScramAccount | null) => void): void {
    const token = this.#image().delegationTokens.records.get(tokenId)?.value;
    const expiresAtMs = Math.min(Number(token?.expirationTimestamp), Number(token?.maxTimestamp));
    if (token === undefined || expiresAtMs <= this.#ports.clock.wallMs()) {
      done(null);
      return;
    }
    const identity = { principal: token.owner, isTokenAuthenticated: true, expiresAtMs };
    this.#credentialOf(mechanism, tokenId, (credential) => done({ credential, identity }));
  }

  #credentialOf(
    mechanism: ScramMechanism,
    tokenId: string,
    done: (credential: ScramCredential) => void,
  ): void {
    const key = `${mechanism.id}:${tokenId}`;
    const cached = this.#credentials.get(key);
    if (cached !== undefined) {
      done(cached);
      return;
    }
    const { hash } = mechanism;
    const salting = { salt: this.#keys.saltOf(tokenId), iterations: MIN_ITERATIONS };
    const password = this.#keys.hmacOf(tokenId).toString('base64');
    const { secrets } = this.#ports;
    secrets.saltPassword(hash, password, salting, (salted) => {
      const credential = { ...salting, ...deriveScramKeys(secrets, hash, salted) };
      this.#credentials.set(key, credential);
      const [oldest] = this.#credentials.keys();
      if (this.#credentials.size > MAX_CACHED_CREDENTIALS && oldest !== undefined)
        this.#credentials.delete(oldest);
      done(credential);
    });
  }
}

/**
 * Adds the derived SCRAM keys to each upsertion. The controller's state machine does no hashing, so the
 * request handler computes the keys. They are not part of the wire format.
 */
export function withScramKeys(
  secrets: Secrets,
  request: AlterUserScramCredentialsRequest,
): AlterUserScramCredentialsRequest {
  const upsertions = request.upsertions.map((upsertion) => {
    const mechanism = SCRAM_MECHANISMS.find(({ id }) => id === upsertion.mechanism);
    return mechanism === undefined
      ? upsertion
      : { ...upsertion, ...deriveScramKeys(secrets, mechanism.hash, upsertion.saltedPassword) };
  });
  return { ...request, upsertions };
}
