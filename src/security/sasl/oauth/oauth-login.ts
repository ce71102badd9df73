import type { LoginStep, SaslLogin } from '../../peer-security.ts';
import { formatClientMessage } from './client-message.ts';

const ACKNOWLEDGED = Buffer.from([1]);

/** The client side of OAUTHBEARER (RFC 7628). */
export class OAuthLogin implements SaslLogin {
  readonly mechanism = 'OAUTHBEARER';
  readonly #token: () => string;
  readonly #extensions: ReadonlyMap<string, string>;

  constructor(token: () => string, extensions: ReadonlyMap<string, string>) {
    this.#token = token;
    this.#extensions = extensions;
  }

  first(): Buffer {
    return formatClientMessage(this.#token(), this.#extensions);
  }

  /**
   * A non-empty challenge is an error report. After it is acknowledged, the server fails the authentication.
   */
  next(challenge: Buffer, done: LoginStep): void {
    done(challenge.length === 0 ? null : ACKNOWLEDGED);
  }
}
