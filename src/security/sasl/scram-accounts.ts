import type { Secrets, SecurityPorts } from '../../io/secrets.ts';
import { MIN_ITERATIONS, SCRAM_MECHANISMS, scramKeys, type ScramMechanism } from './scram.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { scramKey } from '../../metadata/record-table.ts';
import type { AlterUserScramCredentialsRequest } from '../../protocol/messages/alter-user-scram-credentials.ts';
import type { FindAccount, ScramAccount, ScramCredential, ScramSalting } from './scram-server.ts';
import type { TokenKeys } from './token-keys.ts';

/** Credentials of tokens that are remembered, at most. */
const MAX_REMEMBERED = 1000;
/** Credentials that one of a user which does not exist is made to resemble. */
const MAX_EXAMPLES = 16;

/**
 * Finds the users whose credentials the newest metadata has, and its delegation tokens.
 * @param keys null where there are no tokens
 */
export function scramAccounts(
  ports: SecurityPorts,
  image: () => MetadataImage,
  keys: TokenKeys | null,
): FindAccount {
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
    if (record === undefined) done(null, examplesOf(scram, mechanism));
    else done({ credential: record.value, identity });
  };
}

/** Some credentials that there are for a mechanism. */
function examplesOf({ records }: MetadataImage['scram'], { id }: ScramMechanism): ScramSalting[] {
  const examples: ScramSalting[] = [];
  for (const { value } of records.values()) {
    if (value.mechanism === id) examples.push(value);
    if (examples.length >= MAX_EXAMPLES) break;
  }
  return examples;
}

/** Delegation tokens as accounts: the id is the user, the HMAC in base64 the password. */
class TokenAccounts {
  readonly #ports: SecurityPorts;
  readonly #image: () => MetadataImage;
  readonly #keys: TokenKeys;
  /** By mechanism and id, oldest first. */
  readonly #credentials = new Map<string, ScramCredential>();

  constructor(ports: SecurityPorts, image: () => MetadataImage, keys: TokenKeys) {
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

  #credentialOf(mechanism: ScramMechanism, tokenId: string, done: (found: ScramCredential) => void): void {
    const key = `${mechanism.id}:${tokenId}`;
    const known = this.#credentials.get(key);
    if (known !== undefined) {
      done(known);
      return;
    }
    const { hash } = mechanism;
    const salting = { salt: this.#keys.saltOf(tokenId), iterations: MIN_ITERATIONS };
    const password = this.#keys.hmacOf(tokenId).toString('base64');
    const { secrets } = this.#ports;
    secrets.saltPassword(hash, password, salting, (salted) => {
      const credential = { ...salting, ...scramKeys(secrets, hash, salted) };
      this.#credentials.set(key, credential);
      const [oldest] = this.#credentials.keys();
      if (this.#credentials.size > MAX_REMEMBERED && oldest !== undefined) this.#credentials.delete(oldest);
      done(credential);
    });
  }
}

/**
 * The request with the keys of each salted password beside it. The controller computes no hashes: it is given
 * them by the node that it is on, and they are never sent.
 */
export function withScramKeys(
  secrets: Secrets,
  request: AlterUserScramCredentialsRequest,
): AlterUserScramCredentialsRequest {
  const upsertions = request.upsertions.map((upsertion) => {
    const mechanism = SCRAM_MECHANISMS.find(({ id }) => id === upsertion.mechanism);
    return mechanism === undefined
      ? upsertion
      : { ...upsertion, ...scramKeys(secrets, mechanism.hash, upsertion.saltedPassword) };
  });
  return { ...request, upsertions };
}
