import type { Clock } from '../io/clock.ts';
import type { Network, ReceiveBudget } from '../io/network.ts';
import { CLIENT_VERSION } from './apis.ts';
import type { Call } from './call.ts';
import { ClientError, type Done } from './client-error.ts';
import { Connection, type SendOptions } from './connection.ts';
import type { PeerSecurity } from '../security/peer-security.ts';

/** Answers that are being received, over all links of one purpose, unless one alone may be larger. */
const MAX_BYTES_IN_FLIGHT = 64 << 20;
/** A snapshot or metadata log is fetched in pieces of 8 MB, of which one batch may be larger. */
const MAX_RESPONSE_BYTES = 32 << 20;
const MAX_DOUBLINGS = 32;

/** Where another node listens. */
export interface PeerAddress {
  readonly host: string;
  readonly port: number;
}

/** True if `other` is the same host and port. */
export function isSameAddress(one: PeerAddress, other: PeerAddress | null): boolean {
  return one.host === other?.host && one.port === other.port;
}

/** What links are made with. */
export interface PeerLinksOptions {
  readonly network: Network;
  readonly clock: Clock;
  /** As the other node sees it in its log. */
  readonly clientId: string;
  readonly requestTimeoutMs: number;
  readonly security: PeerSecurity;
  /** Largest answer that is taken; 32 MB if left out. */
  readonly maxResponseBytes?: number;
}

/**
 * The way from this node to others for one purpose: a connection for each address, made when something is
 * sent there and made anew after it was lost.
 */
export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #maxResponseBytes: number;
  readonly #budget: ReceiveBudget;
  readonly #connections = new Map<string, Connection>();
  /** Consecutive failures to connect, by address. */
  readonly #connectFailures = new Map<string, number>();
  #closed = false;

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    this.#maxResponseBytes = options.maxResponseBytes ?? MAX_RESPONSE_BYTES;
    this.#budget = { maxBytes: Math.max(MAX_BYTES_IN_FLIGHT, this.#maxResponseBytes), usedBytes: 0 };
  }

  /** See `Connection.send`; `done` is called in a later turn. */
  send<Request, Response>(
    to: PeerAddress,
    call: Call<Request, Response>,
    request: Request,
    options: SendOptions,
    done: Done<Response>,
  ): void {
    const { clock } = this.#options;
    if (this.#closed) {
      clock.defer(() => done(new ClientError('CONNECTION_CLOSED', 'this node stops')));
      return;
    }
    this.#connectionTo(to).send(
      call,
      () => request,
      options,
      (outcome) => clock.defer(() => done(outcome)),
    );
  }

  /**
   * Takes back the memory of an answer with records, of which `bytes` are a part: nothing may refer to any of
   * it.
   */
  recycle(bytes: Buffer): void {
    this.#options.network.recycle(bytes);
  }

  /** Closes the connection to one node and fails its requests in flight. The next request reconnects. */
  disconnect({ host, port }: PeerAddress): void {
    const address = `${host}:${port}`;
    this.#connections
      .get(address)
      ?.close(new ClientError('CONNECTION_CLOSED', `the connection to ${address} was abandoned`));
  }

  /** Ends all connections; what waits for an answer gets an error. */
  close(): void {
    this.#closed = true;
    for (const connection of this.#connections.values())
      connection.close(new ClientError('CONNECTION_CLOSED', 'this node stops'));
  }

  #setupTimeoutMs(address: string): number | undefined {
    const { setupTimeout } = this.#options.security;
    if (setupTimeout === undefined) return undefined;
    const { initialMs, maxMs } = setupTimeout;
    const failures = Math.min(this.#connectFailures.get(address) ?? 0, MAX_DOUBLINGS);
    return Math.min(initialMs * 2 ** failures, maxMs);
  }

  #connectionTo({ host, port }: PeerAddress): Connection {
    const address = `${host}:${port}`;
    const known = this.#connections.get(address);
    if (known !== undefined && !known.closed) return known;
    const connection = new Connection(
      {
        ...this.#options,
        host,
        port,
        software: { name: 'odradek', version: CLIENT_VERSION },
        maxResponseBytes: this.#maxResponseBytes,
        budget: this.#budget,
        setupTimeoutMs: this.#setupTimeoutMs(address),
      },
      ({ code }) => {
        const failures = this.#connectFailures.get(address) ?? 0;
        if (code === 'CONNECT_FAILED') this.#connectFailures.set(address, failures + 1);
        else this.#connectFailures.delete(address);
        if (this.#connections.get(address) === connection) this.#connections.delete(address);
      },
    );
    this.#connections.set(address, connection);
    return connection;
  }
}
