import type { Secrets } from '../../io/secrets.ts';
import type { SaslResponseCallback, SaslClient } from '../peer-security.ts';
import { MIN_ITERATIONS, type ScramMechanism, deriveScramKeys } from './scram.ts';

export interface ScramUser {
  readonly user: string;
  readonly password: string;
  /** Whether `user` and `password` are the ID and HMAC of a delegation token. */
  readonly isToken: boolean;
}

const GS2_HEADER = 'n,,';
/** The server-first message: `r=nonce,s=salt,i=iterations`, optionally followed by extensions. */
const SERVER_FIRST = /^r=([!-+\--~]+),s=([A-Za-z0-9+/]+={0,2}),i=(\d{1,7})(?:,|$)/;
const NONCE_BYTES = 18;

/** The client side of SCRAM (RFC 5802), without channel binding. */
export class ScramClient implements SaslClient {
  readonly mechanism: string;
  readonly #secrets: Secrets;
  readonly #mechanism: ScramMechanism;
  readonly #user: ScramUser;
  readonly #nonce: string;
  /** The expected server signature. Null until the client proof has been computed. */
  #serverSignature: Buffer | null = null;

  constructor(secrets: Secrets, mechanism: ScramMechanism, user: ScramUser) {
    this.#secrets = secrets;
    this.mechanism = mechanism.name;
    this.#mechanism = mechanism;
    this.#user = user;
    this.#nonce = secrets.random(NONCE_BYTES).toString('base64url');
  }

  initialResponse(): Buffer {
    return Buffer.from(`${GS2_HEADER}${this.#clientFirstBare()}`);
  }

  evaluateChallenge(challenge: Buffer, done: SaslResponseCallback): void {
    const text = challenge.toString();
    if (this.#serverSignature !== null) done(this.#verifyServerFinal(text, this.#serverSignature));
    else this.#computeClientFinal(text, done);
  }

  #clientFirstBare(): string {
    const { user, isToken } = this.#user;
    const name = user.replaceAll('=', '=3D').replaceAll(',', '=2C');
    return `n=${name},r=${this.#nonce}${isToken ? ',tokenauth=true' : ''}`;
  }

  #computeClientFinal(serverFirst: string, done: SaslResponseCallback): void {
    const [, nonce = '', saltText = '', iterationsText = ''] = SERVER_FIRST.exec(serverFirst) ?? [];
    const iterations = Number(iterationsText);
    if (!nonce.startsWith(this.#nonce) || nonce === this.#nonce)
      return done(
        new Error("the server's challenge is malformed, or its nonce does not extend the client nonce"),
      );
    if (iterations < MIN_ITERATIONS)
      return done(
        new Error(`the server requested ${iterations} iterations, but the minimum is ${MIN_ITERATIONS}`),
      );
    const { hash } = this.#mechanism;
    const salting = { salt: Buffer.from(saltText, 'base64'), iterations };
    const secrets = this.#secrets;
    return secrets.saltPassword(hash, this.#user.password, salting, (salted) => {
      const withoutProof = `c=${Buffer.from(GS2_HEADER).toString('base64')},r=${nonce}`;
      const message = Buffer.from(`${this.#clientFirstBare()},${serverFirst},${withoutProof}`);
      const { storedKey, serverKey } = deriveScramKeys(secrets, hash, salted);
      const clientKey = secrets.hmac(hash, salted, Buffer.from('Client Key'));
      const signature = secrets.hmac(hash, storedKey, message);
      // ClientProof = ClientKey XOR ClientSignature (RFC 5802 §3).
      const proof = Buffer.from(clientKey.map((byte, i) => byte ^ (signature[i] as number)));
      this.#serverSignature = secrets.hmac(hash, serverKey, message);
      done(Buffer.from(`${withoutProof},p=${proof.toString('base64')}`));
    });
  }

  #verifyServerFinal(serverFinal: string, expected: Buffer): null | Error {
    const [, signature = ''] = /^v=([A-Za-z0-9+/]+={0,2})(?:,|$)/.exec(serverFinal) ?? [];
    return this.#secrets.areEqual(Buffer.from(signature, 'base64'), expected)
      ? null
      : new Error('invalid server signature');
  }
}
