import type { SaslResponseCallback, SaslClient } from '../peer-security.ts';

/** The client side of PLAIN (RFC 4616). */
export class PlainClient implements SaslClient {
  readonly mechanism = 'PLAIN';
  readonly #user: string;
  readonly #password: string;

  constructor(user: string, password: string) {
    this.#user = user;
    this.#password = password;
  }

  initialResponse(): Buffer {
    return Buffer.from(`\0${this.#user}\0${this.#password}`);
  }

  evaluateChallenge(challenge: Buffer, done: SaslResponseCallback): void {
    done(challenge.length === 0 ? null : new Error('the server sent an unexpected challenge for PLAIN'));
  }
}
