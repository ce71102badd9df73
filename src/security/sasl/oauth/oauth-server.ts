import { rejected, type ServerMechanism, type ServerStep } from '../server-mechanism.ts';
import { parseClientMessage } from './client-message.ts';
import type { TokenRejection, TokenValidator, ValidToken } from './token-validator.ts';

const EMPTY_TOKEN = Buffer.alloc(0);

/**
 * The server side of OAUTHBEARER (RFC 7628). A rejected token is reported in a JSON challenge, the client
 * acknowledges it with one byte, and then authentication fails. Extensions are accepted but ignored.
 */
export class OAuthServer implements ServerMechanism {
  readonly #validateToken: TokenValidator;
  #rejection: ServerStep | null = null;

  constructor(validateToken: TokenValidator) {
    this.#validateToken = validateToken;
  }

  step(bytes: Buffer, done: (step: ServerStep) => void): void {
    if (this.#rejection !== null) return done(this.#rejection);
    const message = parseClientMessage(bytes);
    if (typeof message === 'string') return done({ kind: 'rejected', message: null, detail: message });
    return this.#validateToken(message.token, (result) => {
      done('status' in result ? this.#reject(result) : accept(result, message.authorizationId));
    });
  }

  #reject({ status, scope, detail }: TokenRejection): ServerStep {
    const fields = [
      `"status":"${status}"`,
      ...(scope === undefined ? [] : [`"scope":${JSON.stringify(scope)}`]),
    ];
    const message = `{${fields.join(', ')}}`;
    this.#rejection = { kind: 'rejected', message, detail };
    return { kind: 'challenge', token: Buffer.from(message), failure: detail };
  }
}

function accept({ subject, expiresAtMs }: ValidToken, authorizationId: string): ServerStep {
  if (authorizationId !== '' && authorizationId !== subject)
    return rejected(
      `Authentication failed: Client requested an authorization id (${authorizationId}) that is different from the token's principal name (${subject})`,
    );
  const identity = { principal: `User:${subject}`, isTokenAuthenticated: false, expiresAtMs };
  return { kind: 'complete', token: EMPTY_TOKEN, identity };
}
