import type { LoginStep, SaslLogin } from '../peer-security.ts';

/** PLAIN as the client speaks it (RFC 4616). */
export class PlainLogin implements SaslLogin {
  readonly mechanism = 'PLAIN';
  readonly #user: string;
  readonly #password: string;

  constructor(user: string, password: string) {
    this.#user = user;
    this.#password = password;
  }

  /** See `SaslLogin`. */
  first(): Buffer {
    return Buffer.from(`\0${this.#user}\0${this.#password}`);
  }

  /** See `SaslLogin`. */
  next(challenge: Buffer, done: LoginStep): void {
    done(challenge.length === 0 ? null : new Error('the server goes on where PLAIN is complete'));
  }
}
