import { OAuthClient } from './oauth-client.ts';
import type { TokenSource } from './token-source.ts';

/** An OAUTHBEARER client that fetches its token from an identity provider before the exchange. */
export class ProviderOAuthClient extends OAuthClient {
  readonly #fetchToken: TokenSource;
  readonly #tokenHolder: { token: string };

  constructor(fetchToken: TokenSource, extensions: ReadonlyMap<string, string>) {
    // `this` is not available before `super`, so the token is shared through a separate object.
    const tokenHolder = { token: '' };
    super(() => tokenHolder.token, extensions);
    this.#fetchToken = fetchToken;
    this.#tokenHolder = tokenHolder;
  }

  prepare(done: (error: Error | null) => void): void {
    this.#fetchToken().then((token) => {
      this.#tokenHolder.token = token;
      done(null);
    }, done);
  }
}
