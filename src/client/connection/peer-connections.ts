import type { Clock } from '../../io/clock.ts';
import type { Network, ReceiveBudget } from '../../io/network.ts';
import { CLIENT_VERSION } from '../apis.ts';
import type { Call } from '../call.ts';
import { ClientError, type Done } from '../client-error.ts';
import { Connection, type ConnectionTraffic, NO_RESPONSE, type SendOptions } from './connection.ts';
import type { PeerSecurity } from '../../security/peer-security.ts';

/** Receive budget shared by one instance's connections. It is raised if a single response may be larger. */
const MAX_BYTES_IN_FLIGHT = 64 << 20;
/** Snapshots and the metadata log are fetched in 8 MiB chunks, but a single batch may exceed that. */
const MAX_RESPONSE_BYTES = 32 << 20;
const MAX_BACKOFF_EXPONENT = 32;

export interface PeerAddress {
  readonly host: string;
  readonly port: number;
}

export function isSameAddress(address: PeerAddress, other: PeerAddress | null): boolean {
  return address.host === other?.host && address.port === other.port;
}

export interface PeerConnectionsOptions {
  readonly network: Network;
  readonly clock: Clock;
  /** Appears in the peer's logs. */
  readonly clientId: string;
  readonly requestTimeoutMs: number;
  readonly security: PeerSecurity;
  readonly traffic?: ConnectionTraffic | undefined;
  /** Defaults to 32 MiB. */
  readonly maxResponseBytes?: number;
  /**
   * Whether responses are delivered from within the network's callback, which saves an event loop iteration
   * per request. Errors are deferred regardless.
   */
  readonly deliversResponsesDirectly?: boolean;
}

/**
 * A node's outbound connections for one purpose, such as Raft or replica fetching. There is one connection
 * per address, opened on first use and reopened after a disconnect.
 */
export class PeerConnections {
  readonly #options: PeerConnectionsOptions;
  readonly #maxResponseBytes: number;
  readonly #budget: ReceiveBudget;
  readonly #connections = new Map<string, Connection>();
  /**
   * Consecutive failed connection attempts by address. Each one doubles the setup timeout of the next
   * attempt.
   */
  readonly #connectFailures = new Map<string, number>();
  /** The most recently used entry of `#connections`, which saves building its key for every request. */
  #last: { readonly to: PeerAddress; readonly connection: Connection } | null = null;
  #closed = false;

  constructor(options: PeerConnectionsOptions) {
    this.#options = options;
    this.#maxResponseBytes = options.maxResponseBytes ?? MAX_RESPONSE_BYTES;
    this.#budget = { maxBytes: Math.max(MAX_BYTES_IN_FLIGHT, this.#maxResponseBytes), usedBytes: 0 };
  }

  /** Like `Connection.send`, but `done` is never called synchronously. */
  send<Request, Response>(
    to: PeerAddress,
    call: Call<Request, Response>,
    request: Request,
    options: SendOptions,
    done: Done<Response>,
  ): void {
    const { clock, deliversResponsesDirectly = false } = this.#options;
    if (this.#closed) {
      clock.defer(() => done(new ClientError('CONNECTION_CLOSED', 'this node is shutting down')));
      return;
    }
    if (this.#last === null || this.#last.connection.closed || !isSameAddress(to, this.#last.to))
      this.#last = { to, connection: this.#connectionTo(to) };
    this.#last.connection.send(
      call,
      () => request,
      options,
      (result) => {
        const isResponse = result !== NO_RESPONSE && !(result instanceof ClientError);
        if (deliversResponsesDirectly && isResponse) done(result);
        else clock.defer(() => done(result));
      },
    );
  }

  /**
   * Releases the response buffer that contains `bytes` for reuse. The caller must not keep a reference to any
   * part of that buffer.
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

  /** Closes all connections and fails their pending requests. */
  close(): void {
    this.#closed = true;
    for (const connection of this.#connections.values())
      connection.close(new ClientError('CONNECTION_CLOSED', 'this node is shutting down'));
  }

  #setupTimeoutMs(address: string): number | undefined {
    const { setupTimeout } = this.#options.security;
    if (setupTimeout === undefined) return undefined;
    const { initialMs, maxMs } = setupTimeout;
    const failures = Math.min(this.#connectFailures.get(address) ?? 0, MAX_BACKOFF_EXPONENT);
    return Math.min(initialMs * 2 ** failures, maxMs);
  }

  #connectionTo({ host, port }: PeerAddress): Connection {
    const address = `${host}:${port}`;
    const existing = this.#connections.get(address);
    if (existing !== undefined && !existing.closed) return existing;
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
