import type net from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import type { TlsServer, TlsServerSettings } from '../../tls.ts';
import { subjectOf } from './distinguished-name.ts';
import type { LoadedContext, ReloadingContext } from './reloading-context.ts';
import { describeHandshakeError } from './handshake-errors.ts';
import {
  DEFAULT_HANDSHAKE_LIMITS,
  type HandshakeLimits,
  HandshakeQueue,
  loadServerContext,
  reportFailedHandshake,
} from './server-policy.ts';

/**
 * The event loop iterations in which a new socket is accepted, yields its ClientHello, and reveals that the
 * client has given up in the listen backlog.
 */
const HANGUP_ITERATIONS = 3;
/** A ClientHello is smaller. Reading stops beyond this, until the handshake starts. */
const MAX_HELD_BYTES = 16 * 1024;

/** `subject` is that of the peer's certificate, or undefined if it presented none. */
type OnSecure = (socket: TLSSocket, subject: string | undefined) => void;

/** Performs a listener's handshakes with Node's TLS stack, using the current keys and settings. */
export class TlsAcceptor {
  readonly #tls: TlsServer;
  readonly #context: ReloadingContext<TlsServerSettings>;
  readonly #onSecure: OnSecure;
  readonly #limits: HandshakeLimits;
  readonly #queue: HandshakeQueue<net.Socket>;
  /** Sockets with a pending handshake by peer address and port. */
  readonly #pending = new Map<string, net.Socket>();
  /** Peer of the most recently closed socket. Node's subsequent error event no longer has the address. */
  #lastClosedPeer = '';
  /** This server never listens; `accept` passes connections to it. */
  #server: { readonly loaded: LoadedContext<TlsServerSettings>; readonly server: Server } | null = null;

  /** @throws BrokerError `TLS_INVALID` if the keys or certificates are unusable */
  constructor(tls: TlsServer, onSecure: OnSecure, limits = DEFAULT_HANDSHAKE_LIMITS) {
    this.#tls = tls;
    this.#limits = limits;
    this.#queue = new HandshakeQueue(limits);
    this.#onSecure = onSecure;
    this.#context = loadServerContext(tls);
  }

  /** Queues a handshake. If it fails, the connection is closed and the failure is logged. */
  accept(socket: net.Socket): void {
    const peer = peerOf(socket);
    this.#pending.set(peer, socket);
    // A reset while the handshake waits for its turn is followed by a `close` event.
    socket.on('error', () => {});
    socket.on('close', () => {
      this.#lastClosedPeer = peer;
      if (this.#pending.get(peer) === socket) this.#pending.delete(peer);
      this.#queue.remove(socket);
    });
    const unread = holdInput(socket, () => {
      // Do not report port probes that close without sending anything.
      if (socket.bytesRead > 0) this.#report(peer, 'the client closed the connection before its turn');
      socket.destroy();
    });
    this.#queue.add(socket, {
      start: () =>
        afterIterations(HANGUP_ITERATIONS, () => {
          if (socket.destroyed) return;
          unread();
          this.#currentServer().emit('connection', socket);
        }),
      awaitsHello: () => socket.bytesWritten === 0,
      drop: (problem) => {
        this.#report(peer, problem);
        socket.destroy();
      },
    });
  }

  /** Closes all connections with a pending handshake. */
  close(): void {
    for (const socket of this.#queue.takeAll()) socket.destroy();
    this.#pending.clear();
  }

  #currentServer(): Server {
    const loaded = this.#context.current;
    if (this.#server?.loaded !== loaded) this.#server = { loaded, server: this.#createServer(loaded) };
    return this.#server.server;
  }

  #createServer(loaded: LoadedContext<TlsServerSettings>): Server {
    const { options, settings, trust } = loaded;
    const { constants } = process.getBuiltinModule('node:crypto');
    const { clientAuth } = settings;
    const requestsCertificate = clientAuth !== 'none';
    const server = process.getBuiltinModule('node:tls').createServer({
      ...options,
      handshakeTimeout: this.#limits.timeoutMs,
      requestCert: requestsCertificate,
      // OpenSSL rejects a client only if a certificate is required and no recheck is needed. Otherwise
      // `#onSecureConnection` decides.
      rejectUnauthorized: clientAuth === 'required' && trust?.needsRecheck !== true,
      // Disable session tickets, because a resumed session would skip client certificate verification.
      secureOptions:
        constants.SSL_OP_NO_RENEGOTIATION | (requestsCertificate ? constants.SSL_OP_NO_TICKET : 0),
    });
    server.on('secureConnection', (socket) => this.#onSecureConnection(socket, loaded));
    server.on('tlsClientError', (error, socket) => {
      const peer = socket.remoteAddress === undefined ? this.#lastClosedPeer : peerOf(socket);
      this.#pending.delete(peer);
      // Despite its declared type, this is an error code, or null if the certificate was not the cause.
      const certificateError = socket.authorizationError as unknown as string | null;
      // Do not report port probes that close without sending anything.
      if (certificateError || socket.bytesRead > 0 || !isConnectionReset(error))
        this.#report(
          peer,
          describeHandshakeError(certificateError ? { code: certificateError } : error, 'client'),
        );
      socket.destroy();
    });
    return server;
  }

  #onSecureConnection(socket: TLSSocket, { settings, trust }: LoadedContext<TlsServerSettings>): void {
    const peer = peerOf(socket);
    const plain = this.#pending.get(peer);
    if (plain !== undefined) this.#queue.remove(plain);
    this.#pending.delete(peer);
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined && settings.clientAuth !== 'required')
      return this.#onSecure(socket, undefined);
    try {
      if (certificate === undefined) throw createErrorWithCode('ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE');
      if (!socket.authorized && trust?.recheck(certificate, 'client') !== true)
        throw createErrorWithCode(String(socket.authorizationError));
      this.#onSecure(socket, subjectOf(certificate.raw));
    } catch (error) {
      this.#report(peer, describeHandshakeError(error as Error, 'client'));
      socket.on('error', () => {});
      socket.destroy();
    }
  }

  #report(peer: string, problem: string): void {
    const [address = ''] = peer.split(' ');
    reportFailedHandshake(this.#tls, address, problem);
  }
}

/** Returns the peer's address and port, which identify a connection within a listener. */
export function peerOf({ remoteAddress = '', remotePort = 0 }: net.Socket): string {
  return `${remoteAddress} ${remotePort}`;
}

/**
 * Reads a socket before its handshake, because the end of its input shows only after the ClientHello. A
 * client that has hung up then costs no signature. Returns a function that puts the input back.
 */
function holdInput(socket: net.Socket, onEnd: () => void): () => void {
  const chunks: Buffer[] = [];
  const onData = (chunk: Buffer): void => {
    chunks.push(chunk);
    if (socket.bytesRead > MAX_HELD_BYTES) socket.pause();
  };
  socket.on('data', onData).on('end', onEnd).resume();
  return () => {
    socket.pause().off('data', onData).off('end', onEnd);
    if (chunks.length > 0) socket.unshift(Buffer.concat(chunks.splice(0)));
  };
}

function afterIterations(count: number, callback: () => void): void {
  if (count === 0) callback();
  else setImmediate(afterIterations, count - 1, callback);
}

function createErrorWithCode(code: string): Error {
  return Object.assign(new Error(), { code });
}

function isConnectionReset(error: Error): boolean {
  return (error as NodeJS.ErrnoException).code === 'ECONNRESET';
}
