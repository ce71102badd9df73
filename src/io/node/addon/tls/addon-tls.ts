import type { TlsClient, TlsServer } from '../../../tls.ts';
import { DEFAULT_HANDSHAKE_LIMITS, type HandshakeLimits } from '../../tls/server-policy.ts';
import type { TlsBinding } from '../binding.ts';
import type { Connection } from '../connection.ts';
import { AddonTlsAcceptor } from './acceptor.ts';
import { AddonTlsConnector } from './connector.ts';
import type { TlsHost } from './host.ts';

export interface AddonTlsOptions {
  /** If set, TLS is left to Node even if the addon could perform it. */
  readonly disabled?: boolean;
  readonly handshakeLimits?: HandshakeLimits;
}

/** The TLS side of an `AddonNetwork`. It does not touch OpenSSL until a listener or connection needs it. */
export class AddonTls {
  readonly #host: TlsHost;
  readonly #options: AddonTlsOptions;
  #connector: AddonTlsConnector | null = null;
  #problem: string | null | undefined;

  constructor(host: TlsHost, options: AddonTlsOptions = {}) {
    this.#host = host;
    this.#options = options;
  }

  /** Whether the addon performs TLS. Otherwise the caller must use Node's TLS stack. */
  get isAvailable(): boolean {
    if (this.#options.disabled === true) return false;
    if (this.#problem === undefined) this.#problem = findProblem(this.#host.binding);
    return this.#problem === null;
  }

  /**
   * Returns null if the listener must use Node's TLS stack.
   * @throws BrokerError `TLS_INVALID`
   */
  createAcceptor(tls: TlsServer): AddonTlsAcceptor | null {
    const { handshakeLimits = DEFAULT_HANDSHAKE_LIMITS } = this.#options;
    if (this.isAvailable) return new AddonTlsAcceptor(this.#host, tls, handshakeLimits);
    if (typeof this.#problem === 'string')
      tls.report('info', 'The native addon cannot use OpenSSL; using the slower TLS sockets of Node.js', {
        event: 'tls.native_unavailable',
        problem: this.#problem,
      });
    return null;
  }

  /** See `AddonTlsConnector.secure`. */
  secure(connection: Connection, tls: TlsClient, serverHost: string): boolean {
    this.#connector ??= new AddonTlsConnector(this.#host);
    return this.#connector.secure(connection, tls, serverHost);
  }
}

/** Returns why the addon cannot perform TLS in this process, or null if it can. */
function findProblem(binding: TlsBinding): string | null {
  try {
    const [found, expected] = [binding.tlsVersion(), process.versions.openssl];
    // Any other version belongs to a second copy of OpenSSL, which Node's updates would not fix.
    if (found.split('+')[0] === expected.split('+')[0]) return null;
    return `the process exports OpenSSL ${found}, but Node.js uses ${expected}`;
  } catch (error) {
    return (error as Error).message;
  }
}
