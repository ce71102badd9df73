import type net from 'node:net';
import type { Handshake, NetworkHandler, Peer } from '../../network.ts';
import type { TlsServer } from '../../tls.ts';
import { peerOf, TlsAcceptor } from '../tls/acceptor.ts';
import { normalizeAddress } from '../ip-address.ts';

/** Receives a socket whose handshake has succeeded. */
type OnSecure = (socket: net.Socket, peer: Pick<Peer, 'subject' | 'handshake'>) => void;

/** Handles TLS for a listening socket. The handler decides whether and when each handshake starts. */
export class TlsListener {
  readonly #handler: NetworkHandler;
  readonly #acceptor: TlsAcceptor;
  /** Pending handshakes by peer address and port. */
  readonly #handshakes = new Map<string, Handshake>();

  /** @throws BrokerError `TLS_INVALID` */
  constructor(tls: TlsServer, handler: NetworkHandler, onSecure: OnSecure) {
    this.#handler = handler;
    this.#acceptor = new TlsAcceptor(tls, (socket, subject) => {
      const handshake = this.#handshakes.get(peerOf(socket));
      this.#handshakes.delete(peerOf(socket));
      onSecure(socket, {
        ...(subject !== undefined && { subject }),
        ...(handshake !== undefined && { handshake }),
      });
    });
  }

  /** Called for each newly accepted socket. */
  accept(socket: net.Socket): void {
    if (this.#handler.onHandshake === undefined) return this.#acceptor.accept(socket);
    const peer = peerOf(socket);
    const handshake: Handshake = {
      host: normalizeAddress(socket.remoteAddress),
      start: () => {
        if (!socket.destroyed) this.#acceptor.accept(socket);
      },
      abort: () => void socket.destroy(),
    };
    this.#handshakes.set(peer, handshake);
    // Ignore errors such as a reset while the handshake awaits admission; a `close` event follows.
    socket.on('error', () => {});
    socket.once('close', () => {
      if (this.#handshakes.get(peer) === handshake) this.#handshakes.delete(peer);
      this.#handler.onHandshakeClosed?.(handshake);
    });
    return this.#handler.onHandshake(handshake);
  }

  /** Closes the sockets of all pending handshakes. */
  close(): void {
    for (const handshake of this.#handshakes.values()) handshake.abort();
    this.#acceptor.close();
  }
}
