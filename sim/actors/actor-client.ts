import type { Random } from '../../src/base/random.ts';
import type { Call } from '../../src/client/call.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { Connection } from '../../src/client/connection/connection.ts';
import type { Clock } from '../../src/io/clock.ts';
import type { Compute } from '../../src/io/compute.ts';
import type { Network } from '../../src/io/network.ts';

/** The ports an actor uses to talk to the broker. */
export interface ActorPorts {
  /** Name of the host that the actor runs on. */
  readonly host: string;
  readonly clock: Clock;
  readonly network: Network;
  readonly compute: Compute;
  readonly random: Random;
  /** The broker's listener address. */
  readonly address: { readonly host: string; readonly port: number };
  /** Whether requests are suspended. True from a power loss until the recovered end offsets are known. */
  readonly paused: () => boolean;
}

const MEAN_RECONNECT_DELAY_MS = 20;
const REQUEST_TIMEOUT_MS = 5_000;
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;

/**
 * An actor's connection to the broker, which reconnects automatically. Each request completes once; losing
 * the connection fails all requests in flight.
 */
export class ActorClient {
  readonly ports: ActorPorts;
  readonly name: string;
  readonly #onReady: () => void;
  #connection: Connection | null = null;
  #stopped = false;

  /** @param onReady called for each new connection; requests may be sent immediately */
  constructor(name: string, ports: ActorPorts, onReady: () => void) {
    this.name = name;
    this.ports = ports;
    this.#onReady = onReady;
  }

  /** Connects immediately, or as soon as the actor is no longer paused. */
  start(): void {
    this.#stopped = false;
    this.#connect();
  }

  /** Closes the connection without reconnecting. */
  stop(): void {
    this.#stopped = true;
    this.drop();
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  /** Simulates a connection failure. The client reconnects. */
  drop(): void {
    this.#connection?.close(new ClientError('CONNECTION_CLOSED', 'dropped by the simulation'));
  }

  /**
   * Sends a request on the current connection. `done` receives null if the request fails, for example because
   * the connection is lost.
   * @returns false if the client is disconnected or paused, in which case `done` is never called
   */
  send<Request, Response>(
    call: Call<Request, Response>,
    buildRequest: (version: number) => Request,
    options: { maxVersion?: number; expectsResponse?: boolean },
    done: (response: Response | null) => void,
  ): boolean {
    const connection = this.#connection;
    if (connection === null || connection.closed || this.ports.paused()) return false;
    connection.send(call, buildRequest, options, (outcome) =>
      done(outcome instanceof ClientError ? null : outcome),
    );
    return true;
  }

  /** Calls `callback` after a random delay averaging `meanMs`, unless the client is stopped by then. */
  schedule(meanMs: number, callback: () => void): void {
    const { clock, random } = this.ports;
    clock.schedule(clock.monotonicMs() + random.below(2 * meanMs * 1000 + 1) / 1000, () => {
      if (!this.#stopped) callback();
    });
  }

  #connect(): void {
    if (this.#stopped || this.#connection !== null) return;
    if (this.ports.paused()) return this.schedule(MEAN_RECONNECT_DELAY_MS, () => this.#connect());
    const { network, clock, address } = this.ports;
    const connection = new Connection(
      {
        network,
        clock,
        ...address,
        clientId: this.name,
        software: { name: 'odradek-simulator', version: '1' },
        requestTimeoutMs: REQUEST_TIMEOUT_MS,
        maxResponseBytes: MAX_RESPONSE_BYTES,
        budget: { maxBytes: MAX_RESPONSE_BYTES, usedBytes: 0 },
        // A connection attempt can outlast a power loss. Its queued requests must not reach the new broker.
        onVersions: () => {
          if (this.ports.paused()) this.drop();
        },
      },
      () => {
        // A connection that is dropped in `onVersions` reports its closure twice.
        if (this.#connection !== connection) return;
        this.#connection = null;
        this.schedule(MEAN_RECONNECT_DELAY_MS, () => this.#connect());
      },
    );
    this.#connection = connection;
    this.#onReady();
  }
}
