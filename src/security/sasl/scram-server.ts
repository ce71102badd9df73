import type { Secrets } from '../../io/secrets.ts';
import type { ScramMechanism } from './scram.ts';
import { MIN_ITERATIONS } from './scram.ts';
import { type Identity, rejected, type ServerMechanism, type ServerStep } from './server-mechanism.ts';

/** What the server stores instead of a password. */
export interface ScramCredential {
  readonly salt: Buffer;
  readonly storedKey: Buffer;
  readonly serverKey: Buffer;
  readonly iterations: number;
}

/** A SCRAM user or a delegation token. */
export interface ScramAccount {
  readonly credential: ScramCredential;
  readonly identity: Identity;
  /**
   * Yields the reason to refuse the login, or null. It runs only after a valid proof, so that its duration
   * tells nothing to a client without the password.
   */
  readonly checkLogin?: (done: (refusal: string | null) => void) => void;
}

/** The part of a credential that the server reveals to the client. */
export type ScramSalting = Pick<ScramCredential, 'salt' | 'iterations'>;

/**
 * Looks up a user or delegation token and calls `done`, possibly synchronously, with null if it does not
 * exist. In that case, `samples` are real credentials that the fake challenge should resemble.
 */
export type AccountLookup = (
  mechanism: ScramMechanism,
  user: string,
  isToken: boolean,
  done: (account: ScramAccount | null, samples?: readonly ScramSalting[]) => void,
) => void;

// RFC 5802 reserves `m=` for mandatory extensions, so it must fail the authentication.
/** The client-first message: `n,[a=authorization ID],n=user,r=nonce[,extension=value]…`. */
const CLIENT_FIRST =
  /^(n,(?:a=((?:[^,=\0]|=2C|=3D)+))?,)(n=((?:[^,=\0]|=2C|=3D)+),r=([!-+\--~]+)((?:,(?!m=)[A-Za-z]+=[^,\0]+)*))$/;
/** The client-final message: `c=header,r=nonce[,extension=value]…,p=proof`. */
const CLIENT_FINAL =
  /^(c=([A-Za-z0-9+/=]*),r=([!-+\--~]+)(?:,(?!m=)[A-Za-z]+=[^,\0]+)*),p=([A-Za-z0-9+/]+={0,2})$/;

const DUPLICATED_NONCE_DETAIL =
  'the client prepended its nonce to the server nonce, as librdkafka does before version 2.6.1';
const NONCE_BYTES = 18;
const SALT_BYTES = 20;
/** Matches the alphanumeric salts that Kafka's tools generate. */
const TEXT_SALT = /^[\da-z]+$/;
/**
 * The random key from which fake salts for unknown users are derived, one per `Secrets` instance. A fake salt
 * must be the same on every attempt and every listener of the node, or it would reveal that the user does not
 * exist.
 */
const fakeSaltKeys = new WeakMap<Secrets, Buffer>();

/**
 * The state kept between the server-first and client-final messages. `account` is null for an unknown user,
 * whose `credential` is fake.
 */
interface Challenge {
  readonly account: ScramAccount | null;
  readonly credential: ScramCredential;
  readonly header: string;
  readonly firstBare: string;
  readonly serverFirst: string;
  readonly nonce: string;
}

/**
 * The server side of SCRAM (RFC 5802), without channel binding. An unknown user gets a normal-looking
 * challenge, which prevents user enumeration.
 */
export class ScramServer implements ServerMechanism {
  readonly #secrets: Secrets;
  readonly #mechanism: ScramMechanism;
  readonly #findAccount: AccountLookup;
  #challenge: Challenge | null = null;

  constructor(secrets: Secrets, mechanism: ScramMechanism, findAccount: AccountLookup) {
    this.#secrets = secrets;
    this.#mechanism = mechanism;
    this.#findAccount = findAccount;
  }

  step(token: Buffer, done: (step: ServerStep) => void): void {
    const text = token.toString();
    if (this.#challenge === null) return this.#handleClientFirst(text, done);
    const step = this.#handleClientFinal(text, this.#challenge);
    const checkLogin = this.#challenge.account?.checkLogin;
    if (step.kind !== 'complete' || checkLogin === undefined) return done(step);
    return checkLogin((refusal) => done(refusal === null ? step : rejected(refusal)));
  }

  #handleClientFirst(text: string, done: (step: ServerStep) => void): void {
    const match = CLIENT_FIRST.exec(text);
    if (match === null) return done(rejected());
    const [, header = '', authorizationId, firstBare = '', saslName = '', clientNonce = '', extensions = ''] =
      match;
    const user = decodeSaslName(saslName);
    const isToken = extensions.split(',').includes('tokenauth=true');
    if (authorizationId !== undefined && decodeSaslName(authorizationId) !== user)
      return done(
        rejected(
          'Authentication failed: Client requested an authorization id that is different from username',
        ),
      );
    return this.#findAccount(this.#mechanism, user, isToken, (account, samples = []) => {
      const credential = account?.credential ?? fakeCredential(this.#secrets, this.#mechanism, user, samples);
      done(this.#createChallenge(account, credential, { header, firstBare, clientNonce }));
    });
  }

  #createChallenge(
    account: ScramAccount | null,
    credential: ScramCredential,
    clientFirst: {
      readonly header: string;
      readonly firstBare: string;
      readonly clientNonce: string;
    },
  ): ServerStep {
    const { header, firstBare, clientNonce } = clientFirst;
    const nonce = clientNonce + this.#secrets.random(NONCE_BYTES).toString('base64url');
    const serverFirst = `r=${nonce},s=${credential.salt.toString('base64')},i=${credential.iterations}`;
    this.#challenge = { account, credential, header, firstBare, serverFirst, nonce };
    return { kind: 'challenge', token: Buffer.from(serverFirst) };
  }

  #handleClientFinal(text: string, challenge: Challenge): ServerStep {
    const { hash } = this.#mechanism;
    const { account, credential, header, firstBare, serverFirst } = challenge;
    const [, withoutProof = '', binding = '', nonce = '', proofText = ''] = CLIENT_FINAL.exec(text) ?? [];
    const secrets = this.#secrets;
    const message = Buffer.from(`${firstBare},${serverFirst},${withoutProof}`);
    const signature = secrets.hmac(hash, credential.storedKey, message);
    const proof = Buffer.from(proofText, 'base64');
    // Recover the client key from the proof. Its hash must equal the stored key (RFC 5802 §3).
    const clientKey = Buffer.from(signature.map((byte, i) => byte ^ (proof[i] ?? 0)));
    const isProofValid = secrets.areEqual(secrets.hash(hash, clientKey), credential.storedKey);
    const isWellFormed =
      proof.length === signature.length &&
      nonce === challenge.nonce &&
      Buffer.from(binding, 'base64').toString() === header;
    // This is invalid like any other wrong nonce, but it is a known client bug, so the log names the cause.
    if (nonce.endsWith(challenge.nonce) && nonce !== challenge.nonce)
      return { kind: 'rejected', message: null, detail: DUPLICATED_NONCE_DETAIL };
    if (!isProofValid || !isWellFormed || account === null) return rejected();
    const token = Buffer.from(`v=${secrets.hmac(hash, credential.serverKey, message).toString('base64')}`);
    return { kind: 'complete', token, identity: account.identity };
  }
}

/** Derives a plausible credential for an unknown user. No proof can match it. */
function fakeCredential(
  secrets: Secrets,
  { hash }: ScramMechanism,
  user: string,
  samples: readonly ScramSalting[],
): ScramCredential {
  const fakeSaltKey = fakeSaltKeys.get(secrets) ?? secrets.random(32);
  fakeSaltKeys.set(secrets, fakeSaltKey);
  const key = secrets.hmac(hash, fakeSaltKey, Buffer.from(user));
  // The choice depends on the key, so the same user keeps getting the same salt length and iteration count.
  const sample = samples[key.readUInt8(key.length - 1) % samples.length];
  const saltBytes = key.subarray(0, sample?.salt.length ?? SALT_BYTES);
  const isText = sample !== undefined && TEXT_SALT.test(sample.salt.toString('latin1'));
  const salt = isText
    ? Buffer.from(Array.from(saltBytes, (byte) => (byte % 36).toString(36)).join(''))
    : saltBytes;
  return { salt, storedKey: key, serverKey: key, iterations: sample?.iterations ?? MIN_ITERATIONS };
}

function decodeSaslName(saslName: string): string {
  return saslName.replaceAll('=2C', ',').replaceAll('=3D', '=');
}
