import type { SaslResponseCallback, SaslClient } from '../../peer-security.ts';
import { formatClientMessage } from './client-message.ts';

const ERROR_ACKNOWLEDGMENT = Buffer.from([1]);

/** The client side of OAUTHBEARER (RFC 7628). */
export class OAuthClient implements SaslClient {
  readonly mechanism = 'OAUTHBEARER';
  readonly #getToken: () => string;
  readonly #extensions: ReadonlyMap<string, string>;

  constructor(getToken: () => string, extensions: ReadonlyMap<string, string>) {
    this.#getToken = getToken;
    this.#extensions = extensions;
  }

  initialResponse(): Buffer {
    return formatClientMessage(this.#getToken(), this.#extensions);
  }

  /**
   * A non-empty challenge is an error report. After it is acknowledged, the server fails the authentication.
   */
  evaluateChallenge(challenge: Buffer, done: SaslResponseCallback): void {
    done(challenge.length === 0 ? null : ERROR_ACKNOWLEDGMENT);
  }
}
