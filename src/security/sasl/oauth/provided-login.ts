import { OAuthLogin } from './oauth-login.ts';
import type { GetToken } from './token-source.ts';

/** An OAUTHBEARER client that fetches its token from an identity provider before the exchange. */
export class ProvidedLogin extends OAuthLogin {
  readonly #getToken: GetToken;
  readonly #held: { token: string };

  constructor(getToken: GetToken, extensions: ReadonlyMap<string, string>) {
    const held = { token: '' };
    super(() => held.token, extensions);
    this.#getToken = getToken;
    this.#held = held;
  }

  prepare(done: (error: Error | null) => void): void {
    this.#getToken().then((token) => {
      this.#held.token = token;
      done(null);
    }, done);
  }
}
