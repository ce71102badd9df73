/**
 * A client's view of the cluster: cached metadata and one lazily opened connection per broker. Each producer,
 * consumer and admin client has a separate instance, so a long-polling fetch cannot block the others.
 */
import { parseAddress } from '../base/address.ts';
import { ErrorCode, errorName } from '../base/errors.ts';
import type { Random } from '../base/random.ts';
import type { Clock } from '../io/clock.ts';
import type { Compute } from '../io/compute.ts';
import type { Network, ReceiveBudget } from '../io/network.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import type { DescribeClusterResponse } from '../protocol/messages/describe-cluster.ts';
import { CLIENT_VERSION, DESCRIBE_CLUSTER, METADATA } from './apis.ts';
import type { Call } from './call.ts';
import { responseError, ClientError, type Done, WrongClusterError } from './client-error.ts';
import { Connection, type PeerVerifier, type Send, type SendOptions } from './connection/connection.ts';
import { assertReadOnly } from './dry-run.ts';
import { FinalizedFeatures } from './finalized-features.ts';
import { MetadataCache } from './metadata-cache.ts';
import type { PeerSecurity } from '../security/peer-security.ts';

export interface ClientPorts {
  readonly network: Network;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly random: Random;
}

/** Options common to all clients. */
export interface ClientOptions {
  /** Bootstrap addresses as `host:port`. Must not be empty. */
  readonly bootstrap: readonly string[];
  /** Appears in the broker's logs and metrics. */
  readonly clientId?: string;
  readonly requestTimeoutMs?: number;
  readonly retryBackoffMs?: number;
  readonly maxResponseBytes?: number;
  /**
   * Connect to the first bootstrap address in place of every advertised listener. For single-broker clusters.
   */
  readonly ignoreAdvertisedListeners?: boolean;
  /** Addresses to use in place of the advertised ones, as `host:port` by broker ID. */
  readonly brokerAddresses?: ReadonlyMap<number, string>;
  /**
   * The bootstrap addresses are controller listeners (KIP-919). The metadata then lists controllers instead
   * of brokers and has no topics.
   */
  readonly bootstrapsFromControllers?: boolean;
  /** Applies to all connections. Defaults to plaintext without SASL. */
  readonly security?: PeerSecurity;
  /** If set, sending a request that could modify the cluster fails an assertion. */
  readonly dryRun?: boolean;
  /**
   * Sends the reads that brokers forward to the controller on a separate connection. Without a quorum they
   * get no response, and would block the requests behind them.
   */
  readonly isolatesForwardedReads?: boolean;
  /** Called for each request to a specific broker, which needs that broker's advertised address. */
  readonly onBrokerRequest?: () => void;
}

/** The destination of a request: a broker ID, or any reachable broker. */
export type Target = number | 'any';

interface Address {
  readonly host: string;
  readonly port: number;
}

/** The DescribeCluster endpoint type for controllers. */
const CONTROLLER_ENDPOINT_TYPE = 2;
const FORWARDED_READS: readonly number[] = [ApiKey.DESCRIBE_QUORUM, ApiKey.LIST_PARTITION_REASSIGNMENTS];
const DEFAULT_REQUEST_TIMEOUT_MS = 30_000;
/**
 * How long to wait for a connection to become ready before trying the next address. `AddressSearch` doubles
 * it in each round.
 */
const INITIAL_READY_TIMEOUT_MS = 1_000;
const DEFAULT_RETRY_BACKOFF_MS = 100;
const DEFAULT_MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

export class Cluster {
  readonly ports: ClientPorts;
  readonly metadata = new MetadataCache();
  readonly features = new FinalizedFeatures();
  readonly requestTimeoutMs: number;
  readonly retryBackoffMs: number;
  /** Called whenever a connection closes, even if it had no requests in flight. */
  onDisconnected: () => void = () => undefined;
  readonly #clientId: string;
  readonly #maxResponseBytes: number;
  readonly #bootstrap: readonly Address[];
  readonly #ignoreAdvertisedListeners: boolean;
  readonly #brokerAddresses: ReadonlyMap<number, Address>;
  readonly #bootstrapsFromControllers: boolean;
  readonly #isDryRun: boolean;
  readonly #isolatedApis: readonly number[];
  readonly #onBrokerRequest: (() => void) | undefined;
  readonly #security: PeerSecurity | undefined;
  readonly #budget: ReceiveBudget;
  /** Keyed by `host:port`, followed by the API name for an isolated API. */
  readonly #connections = new Map<string, Connection>();
  #closed = false;

  /** @throws ClientError if a bootstrap address is not `host:port`. */
  constructor(ports: ClientPorts, options: ClientOptions) {
    this.ports = ports;
    this.requestTimeoutMs = options.requestTimeoutMs ?? DEFAULT_REQUEST_TIMEOUT_MS;
    this.retryBackoffMs = options.retryBackoffMs ?? DEFAULT_RETRY_BACKOFF_MS;
    this.#clientId = options.clientId ?? 'odradek';
    this.#maxResponseBytes = options.maxResponseBytes ?? DEFAULT_MAX_RESPONSE_BYTES;
    this.#bootstrap = options.bootstrap.map(requireAddress);
    this.#ignoreAdvertisedListeners = options.ignoreAdvertisedListeners ?? false;
    this.#brokerAddresses = new Map(
      [...(options.brokerAddresses ?? [])].map(([nodeId, address]) => [nodeId, requireAddress(address)]),
    );
    this.#bootstrapsFromControllers = options.bootstrapsFromControllers ?? false;
    this.#isDryRun = options.dryRun ?? false;
    this.#isolatedApis = options.isolatesForwardedReads === true ? FORWARDED_READS : [];
    this.#onBrokerRequest = this.#bootstrapsFromControllers ? undefined : options.onBrokerRequest;
    this.#security = options.security;
    this.#budget = { maxBytes: this.#maxResponseBytes, usedBytes: 0 };
    if (this.#bootstrap.length === 0)
      throw new ClientError('CONNECT_FAILED', 'at least one bootstrap address is required');
  }

  get closed(): boolean {
    return this.#closed;
  }

  /**
   * Sends a request and passes the response to `done` without checking its error codes. The target `any`
   * tries the known addresses until a connection is ready; see `AddressSearch`.
   */
  send<Request, Response>(
    target: Target,
    call: Call<Request, Response>,
    buildRequest: (version: number) => Request,
    options: SendOptions,
    done: Done<Response>,
  ): void {
    if (this.#isDryRun) assertReadOnly(call, buildRequest);
    if (this.#closed) {
      done(new ClientError('CLOSED', 'the client is closed'));
    } else if (target === 'any') {
      const timeoutMs = options.timeoutMs ?? this.requestTimeoutMs;
      this.#sendToAny(
        new AddressSearch(this.#candidateAddresses(), this.ports.clock.monotonicMs(), timeoutMs),
        call,
        buildRequest,
        options,
        done,
      );
    } else {
      this.#onBrokerRequest?.();
      const broker = this.metadata.brokers.get(target);
      if (broker === undefined) done(new ClientError('CONNECT_FAILED', `unknown broker ${target}`));
      else this.#getOrConnect(this.#addressOf(broker)).send(call, buildRequest, options, done);
    }
  }

  /**
   * The target for requests that the active controller must handle. Any broker will do, since brokers forward
   * them. When bootstrapped from controllers, this is the active controller, or null if it is unknown.
   */
  get controllerTarget(): Target | null {
    if (!this.#bootstrapsFromControllers) return 'any';
    return this.metadata.controllerId < 0 ? null : this.metadata.controllerId;
  }

  /** Returns the number of queued and in-flight requests for a broker. */
  pendingRequestCount(nodeId: number): number {
    const broker = this.metadata.brokers.get(nodeId);
    if (broker === undefined) return 0;
    return this.#connections.get(keyOf(this.#addressOf(broker)))?.pendingRequestCount ?? 0;
  }

  #addressOf(broker: Address & { readonly nodeId: number }): Address {
    if (this.#ignoreAdvertisedListeners) return this.#bootstrap[0] as Address;
    return this.#brokerAddresses.get(broker.nodeId) ?? broker;
  }

  /**
   * Fetches metadata for the brokers and the named topics (all topics if null) and caches it in `metadata`,
   * including topic-level errors.
   * @param allowAutoCreate whether the broker may create missing topics.
   */
  refresh(
    topics: readonly string[] | null,
    allowAutoCreate: boolean,
    done: (error: ClientError | null) => void,
  ): void {
    if (this.#bootstrapsFromControllers && !this.#closed)
      return this.#refreshControllers(this.#candidateAddresses(), done);
    return this.send(
      'any',
      METADATA,
      () => ({
        topics: topics === null ? null : topics.map((name) => ({ name })),
        allowAutoTopicCreation: allowAutoCreate,
      }),
      {},
      (response) => {
        if (response instanceof ClientError) {
          done(response);
          return;
        }
        if (response.errorCode === ErrorCode.NONE) this.metadata.apply(response);
        done(response.errorCode === ErrorCode.NONE ? null : responseError('Metadata', response.errorCode));
      },
    );
  }

  /**
   * Fetches the list of controllers with DescribeCluster. Tries each address in turn until one succeeds,
   * because a controller that has just started cannot describe the cluster yet.
   */
  #refreshControllers(candidates: Address[], done: (error: ClientError | null) => void): void {
    const address = candidates.shift() as Address;
    const readyTimeout = candidates.length > 0 ? { readyWithinMs: INITIAL_READY_TIMEOUT_MS } : {};
    this.#getOrConnect(address).send(DESCRIBE_CLUSTER, controllersRequest, readyTimeout, (response) => {
      const error = response instanceof ClientError ? response : controllersError(response);
      if (error !== null && candidates.length > 0 && !this.#closed)
        return this.#refreshControllers(candidates, done);
      if (error === null && !(response instanceof ClientError)) {
        const brokers = response.brokers.map(({ brokerId, ...node }) => ({ nodeId: brokerId, ...node }));
        this.metadata.applyNodes({ ...response, brokers });
      }
      return done(error);
    });
  }

  /** Closes all connections and fails their pending requests. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    const error = new ClientError('CLOSED', 'the client was closed');
    for (const connection of this.#connections.values()) connection.close(error);
  }

  #sendToAny<Request, Response>(
    search: AddressSearch,
    call: Call<Request, Response>,
    buildRequest: (version: number) => Request,
    options: SendOptions,
    done: Done<Response>,
  ): void {
    const address = search.next();
    const connection = this.#getOrConnect(address, this.#isolatedApis.includes(call.key) ? call.name : '');
    const timeoutMs = Math.max(1, search.deadlineMs - this.ports.clock.monotonicMs());
    connection.send(call, buildRequest, { ...options, timeoutMs, ...search.readyTimeout }, (result) => {
      const isUnreachable = result instanceof ClientError && result.reason === 'CONNECT_FAILED';
      // A connection that is still open was merely not ready in time, so its address gets another try.
      if (isUnreachable && !connection.closed) search.retryLater(address);
      if (isUnreachable && !search.isExhausted && !this.#closed)
        this.#sendToAny(search, call, buildRequest, options, done);
      else done(result);
    });
  }

  /**
   * Returns the addresses to try, in order: ready connections, known brokers, bootstrap addresses. Never
   * empty.
   */
  #candidateAddresses(): Address[] {
    const known = [...this.metadata.brokers.values()].map((broker) => this.#addressOf(broker));
    // Start at a random broker to spread the load of many clients.
    const startIndex = this.ports.random.below(Math.max(1, known.length));
    const rotated = [...known.slice(startIndex), ...known.slice(0, startIndex), ...this.#bootstrap];
    const isReady = (address: Address) => this.#connections.get(keyOf(address))?.ready === true;
    const ordered = [...rotated.filter(isReady), ...rotated];
    const seen = new Set<string>();
    return ordered.filter((address) => !seen.has(keyOf(address)) && seen.add(keyOf(address)));
  }

  #getOrConnect(address: Address, isolatedApi = ''): Connection {
    const key = keyOf(address) + isolatedApi;
    let connection = this.#connections.get(key);
    if (connection === undefined) {
      const newConnection = new Connection(
        {
          network: this.ports.network,
          clock: this.ports.clock,
          host: address.host,
          port: address.port,
          clientId: this.#clientId,
          software: { name: 'odradek', version: CLIENT_VERSION },
          requestTimeoutMs: this.requestTimeoutMs,
          maxResponseBytes: this.#maxResponseBytes,
          budget: this.#budget,
          security: this.#security,
          onVersions: (response) => this.features.update(response),
          verifyPeer: this.#verifierFor(address),
        },
        () => {
          if (this.#connections.get(key) === newConnection) this.#connections.delete(key);
          if (!this.#closed) this.onDisconnected();
        },
      );
      connection = newConnection;
      this.#connections.set(key, newConnection);
    }
    return connection;
  }

  /** The bootstrap addresses define the cluster. Any other address must report the same cluster ID. */
  #verifierFor(address: Address): PeerVerifier | undefined {
    if (this.#bootstrap.map(keyOf).includes(keyOf(address))) return undefined;
    const sendToBootstrap: Send = (call, buildRequest, done) => {
      const search = new AddressSearch(
        [...this.#bootstrap],
        this.ports.clock.monotonicMs(),
        this.requestTimeoutMs,
      );
      this.#sendToAny(search, call, buildRequest, {}, done);
    };
    return (send, done) =>
      this.#fetchClusterId(send, (actual) => {
        if (actual instanceof ClientError) return done(actual);
        if (actual === this.metadata.clusterId) return done(null);
        // The cluster at the bootstrap address may have been re-created with a new ID.
        return this.#fetchClusterId(sendToBootstrap, (expected) =>
          // Deferred, so that a failed bootstrap connection is evicted before requests fall back to it.
          this.ports.clock.defer(() =>
            done(actual === expected ? null : new WrongClusterError(keyOf(address))),
          ),
        );
      });
  }

  #fetchClusterId(send: Send, done: Done<string | null>): void {
    const onResponse: Done<{ errorCode: ErrorCode; clusterId: string | null }> = (response) => {
      if (response instanceof ClientError) done(response);
      else if (response.errorCode === ErrorCode.NONE) done(response.clusterId);
      else
        done(
          new ClientError('CONNECT_FAILED', `cannot fetch the cluster ID: ${errorName(response.errorCode)}`),
        );
    };
    if (this.#bootstrapsFromControllers) send(DESCRIBE_CLUSTER, controllersRequest, onResponse);
    else send(METADATA, () => ({ topics: [], allowAutoTopicCreation: false }), onResponse);
  }
}

/**
 * Iterates over the candidate addresses for a request. An address that refuses the connection is dropped. An
 * unresponsive address (the broker is starting or hung) is retried after the others, with twice the timeout.
 */
class AddressSearch {
  /** The request's deadline on the monotonic clock. */
  readonly deadlineMs: number;
  #currentRound: Address[];
  #nextRound: Address[] = [];
  #readyTimeoutMs: number;

  /** @param addresses must not be empty. */
  constructor(addresses: Address[], nowMs: number, timeoutMs: number) {
    this.#currentRound = addresses;
    this.deadlineMs = nowMs + timeoutMs;
    // A silent address must not use up a short timeout.
    this.#readyTimeoutMs = Math.min(INITIAL_READY_TIMEOUT_MS, Math.ceil(timeoutMs / 2));
  }

  get isExhausted(): boolean {
    return this.#currentRound.length === 0 && this.#nextRound.length === 0;
  }

  /**
   * How long the address last returned by `next` may take to become ready. If there is no other address to
   * try, only the request's deadline applies.
   */
  get readyTimeout(): Pick<SendOptions, 'readyWithinMs'> {
    return this.isExhausted ? {} : { readyWithinMs: this.#readyTimeoutMs };
  }

  next(): Address {
    if (this.#currentRound.length === 0) {
      this.#currentRound = this.#nextRound.splice(0);
      this.#readyTimeoutMs *= 2;
    }
    return this.#currentRound.shift() as Address;
  }

  /** Schedules an address that was not ready in time for the next round. */
  retryLater(address: Address): void {
    this.#nextRound.push(address);
  }
}

/** Version 0 has no endpoint type and always returns brokers. */
function controllersRequest(version: number) {
  return {
    includeClusterAuthorizedOperations: false,
    ...(version === 0 ? {} : { endpointType: CONTROLLER_ENDPOINT_TYPE }),
  };
}

/** Returns an error if the response does not list controllers, otherwise null. */
function controllersError(response: DescribeClusterResponse): ClientError | null {
  const { errorCode, errorMessage, endpointType } = response;
  if (errorCode !== ErrorCode.NONE) return responseError('DescribeCluster', errorCode, errorMessage);
  return endpointType === CONTROLLER_ENDPOINT_TYPE
    ? null
    : responseError('DescribeCluster', ErrorCode.MISMATCHED_ENDPOINT_TYPE);
}

function keyOf(address: Address): string {
  return `${address.host}:${address.port}`;
}

function requireAddress(text: string): Address {
  const address = parseAddress(text);
  if (address === null)
    throw new ClientError('CONNECT_FAILED', `invalid address "${text}": expected host:port`);
  return { host: address.host, port: address.port };
}
