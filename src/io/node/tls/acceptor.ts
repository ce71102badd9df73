import type net from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { BrokerError } from '../../../base/broker-error.ts';
import type { TlsServer, TlsServerSettings } from '../../tls.ts';
import { subjectOf } from './distinguished-name.ts';
import { LiveContext, type Loaded } from './live-context.ts';
import { handshakeProblem } from './problems.ts';

/** Bounds of unfinished handshakes. */
export interface HandshakeLimits {
  /** A peer has so long to complete one. */
  readonly timeoutMs: number;
  /** At a time; each takes some 60 KB. */
  readonly maxCount: number;
}

const LIMITS: HandshakeLimits = { timeoutMs: 10_000, maxCount: 1000 };

/** Takes the subject of the peer's certificate; undefined when it has shown none. */
type OnSecure = (socket: TLSSocket, subject: string | undefined) => void;

/** Performs the handshakes of a listener's connections, with the keys and settings that hold at the time. */
export class TlsAcceptor {
  readonly #tls: TlsServer;
  readonly #context: LiveContext<TlsServerSettings>;
  readonly #onSecure: OnSecure;
  readonly #limits: HandshakeLimits;
  /** Sockets with an unfinished handshake by the peer's address, the oldest first. */
  readonly #pending = new Map<string, net.Socket>();
  /** The peer of the socket that has closed last: what Node tells of it next has no address any more. */
  #ended = '';
  /** Listens nowhere: connections are given to it. */
  #server: { readonly from: Loaded<TlsServerSettings>; readonly server: Server } | null = null;

  /** @throws BrokerError `TLS_INVALID` when keys and certificates cannot be used */
  constructor(tls: TlsServer, onSecure: OnSecure, limits = LIMITS) {
    this.#tls = tls;
    this.#limits = limits;
    this.#onSecure = onSecure;
    this.#context = new LiveContext(tls);
    if (this.#context.current.identity === null) {
      const text =
        'ssl.keystore.location is not set; name the file with the key and certificate of this node';
      throw new BrokerError('TLS_INVALID', text);
    }
  }

  /** Begins a handshake; a connection that fails is closed and reported. */
  accept(socket: net.Socket): void {
    const peer = peerOf(socket);
    const { maxCount } = this.#limits;
    if (this.#pending.size >= maxCount) {
      const [[oldest, waiting] = ['', null]] = this.#pending;
      this.#pending.delete(oldest);
      waiting?.destroy();
      this.#report(oldest, `more than ${maxCount} handshakes are unfinished, and this was the oldest`);
    }
    this.#pending.set(peer, socket);
    socket.on('close', () => {
      this.#ended = peer;
      if (this.#pending.get(peer) === socket) this.#pending.delete(peer);
    });
    this.#current().emit('connection', socket);
  }

  /** Ends all that have not completed their handshake. */
  close(): void {
    for (const socket of this.#pending.values()) socket.destroy();
    this.#pending.clear();
  }

  #current(): Server {
    const from = this.#context.current;
    if (this.#server?.from !== from) this.#server = { from, server: this.#make(from) };
    return this.#server.server;
  }

  #make(loaded: Loaded<TlsServerSettings>): Server {
    const { options, settings, trust } = loaded;
    const { constants } = process.getBuiltinModule('node:crypto');
    const { clientAuth } = settings;
    const asks = clientAuth !== 'none';
    const server = process.getBuiltinModule('node:tls').createServer({
      ...options,
      handshakeTimeout: this.#limits.timeoutMs,
      requestCert: asks,
      rejectUnauthorized: clientAuth === 'required' && trust?.needsRecheck !== true,
      // A resumed session would not look at the client's certificate again.
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION | (asks ? constants.SSL_OP_NO_TICKET : 0),
    });
    server.on('secureConnection', (socket) => this.#secured(socket, loaded));
    server.on('tlsClientError', (error, socket) => {
      const peer = socket.remoteAddress === undefined ? this.#ended : peerOf(socket);
      this.#pending.delete(peer);
      // A code, whatever its type says; Node leaves it null where the certificate was not the reason.
      const refused = socket.authorizationError as unknown as string | null;
      // A look whether the port is open is no handshake.
      if (refused || socket.bytesRead > 0 || !isEnd(error))
        this.#report(peer, handshakeProblem(refused ? { code: refused } : error, 'client'));
      socket.destroy();
    });
    return server;
  }

  #secured(socket: TLSSocket, { settings, trust }: Loaded<TlsServerSettings>): void {
    const peer = peerOf(socket);
    this.#pending.delete(peer);
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined && settings.clientAuth !== 'required')
      return this.#onSecure(socket, undefined);
    try {
      if (certificate === undefined) throw failure('ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE');
      if (!socket.authorized && trust?.recheck(certificate, 'client') !== true)
        throw failure(String(socket.authorizationError));
      this.#onSecure(socket, subjectOf(certificate.raw));
    } catch (error) {
      this.#report(peer, handshakeProblem(error as Error, 'client'));
      socket.on('error', () => {});
      socket.destroy();
    }
  }

  #report(peer: string, problem: string): void {
    const [address = ''] = peer.split(' ');
    this.#tls.report('info', 'TLS handshake failed', { event: 'tls.handshake_failed', address, problem });
  }
}

/** Address and port: no other connection of the listener has them. */
export function peerOf({ remoteAddress = '', remotePort = 0 }: net.Socket): string {
  return `${remoteAddress} ${remotePort}`;
}

function failure(code: string): Error {
  return Object.assign(new Error(), { code });
}

function isEnd(error: Error): boolean {
  return (error as NodeJS.ErrnoException).code === 'ECONNRESET';
}
