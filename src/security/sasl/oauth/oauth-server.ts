import { refused, type ServerMechanism, type ServerStep } from '../server-mechanism.ts';
import { parseClientMessage } from './client-message.ts';
import type { BadToken, CheckToken, GoodToken } from './token-check.ts';

const NOTHING = Buffer.alloc(0);

/**
 * The server side of OAUTHBEARER (RFC 7628). A rejected token is reported in a JSON challenge, the client
 * acknowledges it with one byte, and then authentication fails. Extensions are accepted but ignored.
 */
export class OAuthServer implements ServerMechanism {
  readonly #check: CheckToken;
  #refusal: ServerStep | null = null;

  constructor(check: CheckToken) {
    this.#check = check;
  }

  step(bytes: Buffer, done: (step: ServerStep) => void): void {
    if (this.#refusal !== null) return done(this.#refusal);
    const message = parseClientMessage(bytes);
    if (typeof message === 'string') return done({ kind: 'refused', message: null, detail: message });
    return this.#check(message.token, (outcome) => {
      done('status' in outcome ? this.#refuse(outcome) : accept(outcome, message.authorizationId));
    });
  }

  #refuse({ status, scope, detail }: BadToken): ServerStep {
    const fields = [
      `"status":"${status}"`,
      ...(scope === undefined ? [] : [`"scope":${JSON.stringify(scope)}`]),
    ];
    const message = `{${fields.join(', ')}}`;
    this.#refusal = { kind: 'refused', message, detail };
    return { kind: 'challenge', token: Buffer.from(message), failure: detail };
  }
}

function accept({ subject, expiresAtMs }: GoodToken, authorizationId: string): ServerStep {
  if (authorizationId !== '' && authorizationId !== subject)
    return refused(
      `Authentication failed: Client requested an authorization id (${authorizationId}) that is different from the token's principal name (${subject})`,
    );
  const identity = { principal: `User:${subject}`, isTokenAuthenticated: false, expiresAtMs };
  return { kind: 'complete', token: NOTHING, identity };
}
