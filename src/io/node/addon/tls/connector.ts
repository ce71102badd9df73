import type { CloseReason, ConnectionId } from '../../../network.ts';
import type { TlsClient, TlsClientSettings } from '../../../tls.ts';
import { describeHandshakeError } from '../../tls/handshake-errors.ts';
import { type LoadedContext, ReloadingContext } from '../../tls/reloading-context.ts';
import type { Connection, ConnectionTls } from '../connection.ts';
import {
  describeTlsError,
  type HandshakeObserver,
  HandshakeRunner,
  NativeHandshake,
  parseCertificate,
} from './handshake.ts';
import type { TlsHost } from './host.ts';

/** Performs the handshakes of outgoing connections in the addon, using the current keys and settings. */
export class AddonTlsConnector {
  readonly #host: TlsHost;
  readonly #runner: HandshakeRunner;
  readonly #contexts = new WeakMap<TlsClient, ReloadingContext<TlsClientSettings>>();

  constructor(host: TlsHost) {
    this.#host = host;
    this.#runner = new HandshakeRunner(host.binding, host.handle);
  }

  /**
   * Makes a connection perform a handshake once its socket is connected. Returns false if the local keys or
   * certificates are invalid; the connection then closes with the reason.
   */
  secure(connection: Connection, tls: TlsClient, serverHost: string): boolean {
    const outgoing = new OutgoingConnection(this.#host, connection, serverHost);
    connection.tls = outgoing;
    try {
      const context = this.#contexts.get(tls) ?? new ReloadingContext(tls);
      this.#contexts.set(tls, context);
      outgoing.prepare(this.#runner, context.current);
      return true;
    } catch (error) {
      outgoing.onFailure((error as Error).message);
      return false;
    }
  }
}

class OutgoingConnection implements HandshakeObserver, ConnectionTls {
  readonly #host: TlsHost;
  readonly #connection: Connection;
  readonly #serverHost: string;
  #checksHostName = true;
  #isServerVerified = false;
  #handshake: NativeHandshake | null = null;
  #problem: string | null = null;

  constructor(host: TlsHost, connection: Connection, serverHost: string) {
    this.#host = host;
    this.#connection = connection;
    this.#serverHost = serverHost;
  }

  prepare(runner: HandshakeRunner, loaded: LoadedContext<TlsClientSettings>): void {
    const isAddress = process.getBuiltinModule('node:net').isIP(this.#serverHost) !== 0;
    this.#checksHostName = loaded.settings.checksHostName;
    this.#handshake = new NativeHandshake({
      runner,
      connection: this.#connection,
      loaded,
      peerRole: 'server',
      serverName: isAddress ? '' : this.#serverHost,
      observer: this,
    });
  }

  onSocketReady(): void {
    this.#handshake?.wake();
  }

  inspect(certificate: Buffer): void {
    if (this.#checksHostName) {
      const { checkServerIdentity } = process.getBuiltinModule('node:tls');
      const mismatch = checkServerIdentity(this.#serverHost, parseCertificate(certificate).toLegacyObject());
      if (mismatch !== undefined) throw mismatch;
    }
    this.#isServerVerified = true;
  }

  onSuccess(): void {
    this.#handshake = null;
    // An anonymous cipher suite would skip the verification.
    if (this.#isServerVerified) this.#host.open(this.#connection);
    else this.onFailure('the server presented no certificate');
  }

  onFailure(problem: string): void {
    this.#problem ??= problem;
    this.#host.close(this.#connection);
  }

  onPeerClosed(): void {
    this.onFailure(describeHandshakeError({ code: 'ECONNRESET' }, 'server'));
  }

  onClose(id: ConnectionId, reason: CloseReason, detail: string): void {
    const { handler } = this.#connection;
    this.#handshake?.cancel();
    if (this.#problem !== null) handler.onClose(id, 'connect', this.#problem);
    // A socket error before the first step of the handshake.
    else if (this.#handshake !== null && reason === 'reset')
      handler.onClose(id, 'connect', describeHandshakeError({ code: detail }, 'server'));
    else handler.onClose(id, reason, detail);
  }

  describeError(error: number): string {
    return describeTlsError(this.#host.binding, error, 'server');
  }
}
