import type net from 'node:net';
import type { Handshake, NetworkHandler, Peer } from '../../network.ts';
import type { TlsServer } from '../../tls.ts';
import { peerOf, TlsAcceptor } from '../tls/acceptor.ts';
import { plainAddress } from './connection.ts';

/** Takes a socket whose handshake has succeeded. */
type OnSecure = (socket: net.Socket, peer: Pick<Peer, 'subject' | 'handshake'>) => void;

/** The TLS side of a listening socket: the handler decides whether and when each handshake starts. */
export class TlsListener {
  readonly #handler: NetworkHandler;
  readonly #acceptor: TlsAcceptor;
  /** Unfinished handshakes by the peer's address and port. */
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

  /** Takes a socket that was just accepted. */
  accept(socket: net.Socket): void {
    if (this.#handler.onHandshake === undefined) return this.#acceptor.accept(socket);
    const peer = peerOf(socket);
    const handshake: Handshake = {
      host: plainAddress(socket.remoteAddress),
      start: () => {
        if (!socket.destroyed) this.#acceptor.accept(socket);
      },
      abort: () => void socket.destroy(),
    };
    this.#handshakes.set(peer, handshake);
    // A reset while the handshake waits for admission is followed by `close`.
    socket.on('error', () => {});
    socket.once('close', () => {
      if (this.#handshakes.get(peer) === handshake) this.#handshakes.delete(peer);
      this.#handler.onHandshakeClosed?.(handshake);
    });
    return this.#handler.onHandshake(handshake);
  }

  /** Closes the sockets of all unfinished handshakes. */
  close(): void {
    for (const handshake of this.#handshakes.values()) handshake.abort();
    this.#acceptor.close();
  }
}
