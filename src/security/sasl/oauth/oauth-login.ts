import type { LoginStep, SaslLogin } from '../../peer-security.ts';
import { formatClientMessage } from './client-message.ts';

const ACKNOWLEDGED = Buffer.from([1]);

/** OAUTHBEARER as the client speaks it (RFC 7628). */
export class OAuthLogin implements SaslLogin {
  readonly mechanism = 'OAUTHBEARER';
  readonly #token: () => string;
  readonly #extensions: ReadonlyMap<string, string>;

  constructor(token: () => string, extensions: ReadonlyMap<string, string>) {
    this.#token = token;
    this.#extensions = extensions;
  }

  /** See `SaslLogin`. */
  first(): Buffer {
    return formatClientMessage(this.#token(), this.#extensions);
  }

  /** See `SaslLogin`. The server tells why it refuses a token, and again after this answer. */
  next(challenge: Buffer, done: LoginStep): void {
    done(challenge.length === 0 ? null : ACKNOWLEDGED);
  }
}
