/**
 * A client's view of the cluster: cached metadata and one lazily opened connection per broker. Each producer,
 * consumer and admin client has a separate instance, so a long-polling fetch cannot block the others.
 */
import { ErrorCode } from '../base/errors.ts';
import type { Random } from '../base/random.ts';
import type { Clock } from '../io/clock.ts';
import type { Compute } from '../io/compute.ts';
import type { Network, ReceiveBudget } from '../io/network.ts';
import type { DescribeClusterResponse } from '../protocol/messages/describe-cluster.ts';
import { CLIENT_VERSION, DESCRIBE_CLUSTER, METADATA } from './apis.ts';
import type { Call } from './call.ts';
import { brokerAnswer, ClientError, type Done } from './client-error.ts';
import { Connection, type SendOptions } from './connection.ts';
import { assertReadOnly } from './dry-run.ts';
import { FinalizedFeatures } from './finalized-features.ts';
import { MetadataCache } from './metadata.ts';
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
   * Always connect to the first bootstrap address and ignore advertised listeners. For single-broker
   * clusters.
   */
  readonly ignoresAdvertised?: boolean;
  /**
   * The bootstrap addresses are controller listeners (KIP-919). The metadata then lists controllers instead
   * of brokers and has no topics.
   */
  readonly ofControllers?: boolean;
  /** Applies to all connections. Defaults to plaintext without SASL. */
  readonly security?: PeerSecurity;
  /** Assert that no request can modify the cluster. */
  readonly dryRun?: boolean;
}

/** The destination of a request: a broker ID, or any reachable broker. */
export type Target = number | 'any';

interface Address {
  readonly host: string;
  readonly port: number;
}

/** The DescribeCluster endpoint type for controllers. */
const CONTROLLER_ENDPOINTS = 2;
const DEFAULT_REQUEST_TIMEOUT_MS = 30_000;
/** How long to wait for an address to become ready before trying the next one. */
const FIRST_PATIENCE_MS = 1_000;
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
  readonly #ignoresAdvertised: boolean;
  readonly #ofControllers: boolean;
  readonly #isDryRun: boolean;
  readonly #security: PeerSecurity | undefined;
  readonly #budget: ReceiveBudget;
  /** Keyed by `host:port`. */
  readonly #connections = new Map<string, Connection>();
  #closed = false;

  /** @throws ClientError if a bootstrap address is not `host:port`. */
  constructor(ports: ClientPorts, options: ClientOptions) {
    this.ports = ports;
    this.requestTimeoutMs = options.requestTimeoutMs ?? DEFAULT_REQUEST_TIMEOUT_MS;
    this.retryBackoffMs = options.retryBackoffMs ?? DEFAULT_RETRY_BACKOFF_MS;
    this.#clientId = options.clientId ?? 'odradek';
    this.#maxResponseBytes = options.maxResponseBytes ?? DEFAULT_MAX_RESPONSE_BYTES;
    this.#bootstrap = options.bootstrap.map(parseAddress);
    this.#ignoresAdvertised = options.ignoresAdvertised ?? false;
    this.#ofControllers = options.ofControllers ?? false;
    this.#isDryRun = options.dryRun ?? false;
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
    prepare: (version: number) => Request,
    options: SendOptions,
    done: Done<Response>,
  ): void {
    if (this.#isDryRun) assertReadOnly(call, prepare);
    if (this.#closed) {
      done(new ClientError('CLOSED', 'the client is closed'));
    } else if (target === 'any') {
      const timeoutMs = options.timeoutMs ?? this.requestTimeoutMs;
      const deadlineMs = this.ports.clock.monotonicMs() + timeoutMs;
      this.#sendToAny(new AddressSearch(this.#candidates(), deadlineMs), call, prepare, options, done);
    } else {
      const broker = this.metadata.brokers.get(target);
      if (broker === undefined) done(new ClientError('CONNECT_FAILED', `unknown broker ${target}`));
      else this.#connection(this.#addressOf(broker)).send(call, prepare, options, done);
    }
  }

  /**
   * The target for requests that the active controller must handle. Any broker will do, since brokers forward
   * them. When bootstrapped from controllers, this is the active controller, or null if it is unknown.
   */
  get controllerTarget(): Target | null {
    if (!this.#ofControllers) return 'any';
    return this.metadata.controllerId < 0 ? null : this.metadata.controllerId;
  }

  /** Returns the number of queued and in-flight requests for a broker. */
  unansweredCount(nodeId: number): number {
    const broker = this.metadata.brokers.get(nodeId);
    if (broker === undefined) return 0;
    return this.#connections.get(keyOf(this.#addressOf(broker)))?.unansweredCount ?? 0;
  }

  #addressOf(broker: Address): Address {
    return this.#ignoresAdvertised ? (this.#bootstrap[0] as Address) : broker;
  }

  /**
   * Fetches metadata for the brokers and the named topics (all topics if null) and caches it in `metadata`,
   * including topic-level errors.
   * @param allowAutoCreate whether the broker may create missing topics.
   */
  refresh(
    topics: readonly string[] | null,
    createTopics: boolean,
    done: (error: ClientError | null) => void,
  ): void {
    if (this.#ofControllers && !this.#closed) return this.#refreshControllers(this.#candidates(), done);
    return this.send(
      'any',
      METADATA,
      () => ({
        topics: topics === null ? null : topics.map((name) => ({ name })),
        allowAutoTopicCreation: createTopics,
      }),
      {},
      (answer) => {
        if (answer instanceof ClientError) {
          done(answer);
          return;
        }
        if (answer.errorCode === 0) this.metadata.apply(answer);
        done(answer.errorCode === 0 ? null : brokerAnswer('Metadata', answer.errorCode));
      },
    );
  }

  /**
   * Tries each address in turn until one succeeds, because a controller that has just started cannot describe
   * the cluster yet.
   */
  #refreshControllers(candidates: Address[], done: (error: ClientError | null) => void): void {
    // Version 0 has no endpoint type and always returns brokers.
    const request = (version: number) => ({
      includeClusterAuthorizedOperations: false,
      ...(version === 0 ? {} : { endpointType: CONTROLLER_ENDPOINTS }),
    });
    const address = candidates.shift() as Address;
    const patience = candidates.length > 0 ? { readyWithinMs: FIRST_PATIENCE_MS } : {};
    this.#connection(address).send(DESCRIBE_CLUSTER, request, patience, (answer) => {
      const error = answer instanceof ClientError ? answer : controllersError(answer);
      if (error !== null && candidates.length > 0 && !this.#closed)
        return this.#refreshControllers(candidates, done);
      if (error === null && !(answer instanceof ClientError)) {
        const brokers = answer.brokers.map(({ brokerId, ...node }) => ({ nodeId: brokerId, ...node }));
        this.metadata.applyNodes({ ...answer, brokers });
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
    prepare: (version: number) => Request,
    options: SendOptions,
    done: Done<Response>,
  ): void {
    const address = search.next();
    const connection = this.#connection(address);
    const timeoutMs = Math.max(1, search.deadlineMs - this.ports.clock.monotonicMs());
    connection.send(call, prepare, { ...options, timeoutMs, ...search.patience }, (outcome) => {
      const isUnreachable = outcome instanceof ClientError && outcome.reason === 'CONNECT_FAILED';
      if (isUnreachable && !connection.closed) search.putBack(address);
      if (isUnreachable && !search.isOver && !this.#closed)
        this.#sendToAny(search, call, prepare, options, done);
      else done(outcome);
    });
  }

  /**
   * Returns the addresses to try, in order: ready connections, known brokers, bootstrap addresses. Never
   * empty.
   */
  #candidates(): Address[] {
    const known = [...this.metadata.brokers.values()].map((broker) => this.#addressOf(broker));
    const from = this.ports.random.below(Math.max(1, known.length));
    const rotated = [...known.slice(from), ...known.slice(0, from), ...this.#bootstrap];
    const isUp = (address: Address) => this.#connections.get(keyOf(address))?.ready === true;
    const ordered = [...rotated.filter(isUp), ...rotated];
    const seen = new Set<string>();
    return ordered.filter((address) => !seen.has(keyOf(address)) && seen.add(keyOf(address)));
  }

  #connection(address: Address): Connection {
    const key = keyOf(address);
    let connection = this.#connections.get(key);
    if (connection === undefined) {
      const made = new Connection(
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
          onVersions: (answer) => this.features.learn(answer),
        },
        () => {
          if (this.#connections.get(key) === made) this.#connections.delete(key);
          if (!this.#closed) this.onDisconnected();
        },
      );
      connection = made;
      this.#connections.set(key, made);
    }
    return connection;
  }
}

/**
 * Iterates over the candidate addresses for a request. An address that refuses the connection is dropped. An
 * unresponsive address (the broker is starting or hung) is retried after the others, with twice the timeout.
 */
class AddressSearch {
  /** The request's deadline on the monotonic clock. */
  readonly deadlineMs: number;
  #round: Address[];
  #late: Address[] = [];
  #patienceMs = FIRST_PATIENCE_MS;

  /** @param addresses must not be empty. */
  constructor(addresses: Address[], deadlineMs: number) {
    this.#round = addresses;
    this.deadlineMs = deadlineMs;
  }

  get isOver(): boolean {
    return this.#round.length === 0 && this.#late.length === 0;
  }

  /**
   * The timeout for the address last returned by `next`. The only remaining address gets no separate timeout.
   */
  get patience(): Pick<SendOptions, 'readyWithinMs'> {
    return this.isOver ? {} : { readyWithinMs: this.#patienceMs };
  }

  next(): Address {
    if (this.#round.length === 0) {
      this.#round = this.#late.splice(0);
      this.#patienceMs *= 2;
    }
    return this.#round.shift() as Address;
  }

  /** Schedules an address that was not ready in time for the next round. */
  putBack(address: Address): void {
    this.#late.push(address);
  }
}

/** Returns an error if the response does not list controllers, otherwise null. */
function controllersError(answer: DescribeClusterResponse): ClientError | null {
  const { errorCode, errorMessage, endpointType } = answer;
  if (errorCode !== ErrorCode.NONE) return brokerAnswer('DescribeCluster', errorCode, errorMessage);
  return endpointType === CONTROLLER_ENDPOINTS
    ? null
    : brokerAnswer('DescribeCluster', ErrorCode.MISMATCHED_ENDPOINT_TYPE);
}

function keyOf(address: Address): string {
  return `${address.host}:${address.port}`;
}

/** Parses `host:port`. An IPv6 address must be enclosed in brackets. */
function parseAddress(text: string): Address {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text.trim());
  const port = Number(match?.[3]);
  if (match === null || port < 1 || port > 65_535) {
    throw new ClientError('CONNECT_FAILED', `invalid address "${text}": expected host:port`);
  }
  return { host: (match[1] ?? match[2]) as string, port };
}
