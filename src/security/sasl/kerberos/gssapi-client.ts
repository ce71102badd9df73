import { assert } from '../../../base/assert.ts';
import type { InitiatedContext, KerberosContext, KerberosInitiator } from '../../../io/kerberos.ts';
import type { SaslClient, SaslResponseCallback } from '../../peer-security.ts';
import { NO_SECURITY_LAYER, offersNoLayer } from './security-layer.ts';

/**
 * The client side of GSSAPI (RFC 4752). Like Kafka's client, it requests no mutual authentication. The server
 * still proves its identity, because it signs its offer with a key from the ticket.
 */
export class GssapiClient implements SaslClient {
  readonly mechanism = 'GSSAPI';
  readonly #initiate: KerberosInitiator;
  readonly #service: string;
  #context: InitiatedContext | null = null;
  #isServerVerified = false;

  constructor(initiate: KerberosInitiator, service: string) {
    this.#initiate = initiate;
    this.#service = service;
  }

  prepare(done: (error: Error | null) => void, host: string): void {
    this.#initiate(this.#service, host.toLowerCase().replace(/\.$/, '')).then((context) => {
      this.#context = context;
      done(null);
    }, done);
  }

  onRejected(): void {
    this.#context?.discardTicket?.();
  }

  initialResponse(): Buffer {
    return this.#preparedContext().token;
  }

  evaluateChallenge(challenge: Buffer, done: SaslResponseCallback): void {
    if (this.#isServerVerified) done(null);
    // A server may send its empty context token in a round of its own.
    else if (challenge.length === 0) done(challenge);
    else this.#selectLayer(this.#preparedContext(), challenge).then(done, done);
  }

  async #selectLayer(context: KerberosContext, offer: Buffer): Promise<Buffer> {
    if (!offersNoLayer(await context.unwrap(offer)))
      throw new Error('the server requires a SASL security layer');
    this.#isServerVerified = true;
    return await context.wrap(NO_SECURITY_LAYER);
  }

  #preparedContext(): KerberosContext {
    assert(this.#context !== null, 'the client must have been prepared');
    return this.#context;
  }
}
