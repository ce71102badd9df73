import {
  type AcceptedContext,
  type KerberosAcceptor,
  KerberosError,
  type KerberosFailure,
} from '../../../io/kerberos.ts';
import { authenticatedAs, type ServerMechanism, type ServerStep } from '../server-mechanism.ts';
import type { ShortNamer } from './principal-rules.ts';
import { NO_SECURITY_LAYER, selectsNoLayer } from './security-layer.ts';

/** The library's own messages name files and keys, so they go only to the log. */
const CLIENT_MESSAGES: Partial<Record<KerberosFailure, string>> = {
  'clock-skew': 'Authentication failed due to clock skew between the client, the broker and the KDC',
  'wrong-key': "Authentication failed: the broker's keytab has no key that matches the service ticket",
};

/** The server side of GSSAPI (RFC 4752). As in Kafka, a session outlives the ticket that started it. */
export class GssapiServer implements ServerMechanism {
  readonly #accept: KerberosAcceptor;
  readonly #shortName: ShortNamer;
  #context: AcceptedContext | null = null;
  #hasSentOffer = false;

  constructor(accept: KerberosAcceptor, shortName: ShortNamer) {
    this.#accept = accept;
    this.#shortName = shortName;
  }

  step(token: Buffer, done: (step: ServerStep) => void): void {
    this.#evaluate(token).then(done, (error: Error) => done(rejectionOf(error)));
  }

  async #evaluate(token: Buffer): Promise<ServerStep> {
    if (this.#context === null) {
      this.#context = await this.#accept(token);
      // Mutual authentication takes an extra round. librdkafka requests it, and Java does not.
      if (this.#context.token.length > 0) return { kind: 'challenge', token: this.#context.token };
    }
    const context = this.#context;
    if (!this.#hasSentOffer) {
      this.#hasSentOffer = true;
      return { kind: 'challenge', token: await context.wrap(NO_SECURITY_LAYER) };
    }
    if (!selectsNoLayer(await context.unwrap(token)))
      return { kind: 'rejected', message: 'Authentication failed: SASL security layers are not supported' };
    const user = this.#shortName(context.client, context.defaultRealm);
    if (user !== null) return authenticatedAs(user, null);
    return {
      kind: 'rejected',
      message: `Authentication failed: sasl.kerberos.principal.to.local.rules does not map ${context.client} to a user name`,
    };
  }
}

function rejectionOf(error: Error): ServerStep {
  const failure = error instanceof KerberosError ? error.code : 'other';
  if (failure === 'transient') return { kind: 'aborted', detail: error.message };
  return { kind: 'rejected', message: CLIENT_MESSAGES[failure] ?? null, detail: error.message };
}
