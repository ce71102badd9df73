/**
 * A cluster as one client sees it: connections made when they are needed, one per broker, and what is known
 * of topics and leaders. Producer, consumer and admin each have one of their own, so that a fetch that waits
 * holds up nobody else.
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

/** What a client needs of the world. */
export interface ClientPorts {
  readonly network: Network;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly random: Random;
}

/** What every client is told. */
export interface ClientOptions {
  /** Brokers to ask first, as `host:port`; at least one. */
  readonly bootstrap: readonly string[];
  /** Shown in the broker's logs and metrics. */
  readonly clientId?: string;
  /** Deadline of one request. */
  readonly requestTimeoutMs?: number;
  /** Pause before something that failed is tried again. */
  readonly retryBackoffMs?: number;
  /** Largest answer that is taken. */
  readonly maxResponseBytes?: number;
  /**
   * Reaches the broker of a cluster of one at the first bootstrap address, whatever address it advertises to
   * others.
   */
  readonly ignoresAdvertised?: boolean;
  /**
   * The bootstrap addresses are of controller listeners (KIP-919): controllers stand in the place of brokers,
   * and no topic is known.
   */
  readonly ofControllers?: boolean;
  /** Of all connections; left out, they have neither TLS nor SASL. */
  readonly security?: PeerSecurity;
  /** Asserts that no request can change the cluster. */
  readonly dryRun?: boolean;
}

/** Where a request goes: a broker by its id, or whichever can be reached. */
export type Target = number | 'any';

interface Address {
  readonly host: string;
  readonly port: number;
}

/** Endpoint type of DescribeCluster. */
const CONTROLLER_ENDPOINTS = 2;
const DEFAULT_REQUEST_TIMEOUT_MS = 30_000;
/** So long one address may take to be ready before the next one is tried. */
const FIRST_PATIENCE_MS = 1_000;
const DEFAULT_RETRY_BACKOFF_MS = 100;
const DEFAULT_MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

/** See the head of the file. */
export class Cluster {
  readonly ports: ClientPorts;
  readonly metadata = new MetadataCache();
  readonly features = new FinalizedFeatures();
  readonly requestTimeoutMs: number;
  readonly retryBackoffMs: number;
  /** Called when a connection has ended, whether or not a request was waiting for its answer. */
  onDisconnected: () => void = () => undefined;
  readonly #clientId: string;
  readonly #maxResponseBytes: number;
  readonly #bootstrap: readonly Address[];
  readonly #ignoresAdvertised: boolean;
  readonly #ofControllers: boolean;
  readonly #isDryRun: boolean;
  readonly #security: PeerSecurity | undefined;
  readonly #budget: ReceiveBudget;
  /** By `host:port`. */
  readonly #connections = new Map<string, Connection>();
  #closed = false;

  /** @throws ClientError when a bootstrap address is not `host:port`. */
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
      throw new ClientError('CONNECT_FAILED', 'no bootstrap address is given');
  }

  /** True after `close`. */
  get closed(): boolean {
    return this.#closed;
  }

  /**
   * Sends one request and hands over its answer, whatever its error codes say. A target of `any` tries the
   * known addresses until one is ready; see `AddressSearch`.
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
      if (broker === undefined) done(new ClientError('CONNECT_FAILED', `broker ${target} is not known`));
      else this.#connection(this.#addressOf(broker)).send(call, prepare, options, done);
    }
  }

  /**
   * Where a request goes that only the active controller answers: any broker passes it on; among controllers
   * it is the active one, null while none is known.
   */
  get controllerTarget(): Target | null {
    if (!this.#ofControllers) return 'any';
    return this.metadata.controllerId < 0 ? null : this.metadata.controllerId;
  }

  /** Requests under way to a broker. */
  unansweredCount(nodeId: number): number {
    const broker = this.metadata.brokers.get(nodeId);
    if (broker === undefined) return 0;
    return this.#connections.get(keyOf(this.#addressOf(broker)))?.unansweredCount ?? 0;
  }

  #addressOf(broker: Address): Address {
    return this.#ignoresAdvertised ? (this.#bootstrap[0] as Address) : broker;
  }

  /**
   * Asks for brokers and for the named topics (null: all), and keeps the answer in `metadata`. Errors of
   * single topics are found there.
   * @param createTopics whether the broker may create topics that are not there.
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
   * Asks one address after the other until one tells: a controller that has just started does not know the
   * cluster yet.
   */
  #refreshControllers(candidates: Address[], done: (error: ClientError | null) => void): void {
    // Version 0 asks for brokers, and is answered with them.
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

  /** Closes every connection; requests without an answer fail. */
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
   * Addresses in the order to try them: a connection that is up, then known brokers, then where we began; at
   * least one.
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
 * Addresses that a request may go to, in their order. One that refuses connections is out. One that says
 * nothing, because it starts or hangs, has to wait for the others, and gets twice the time in the next round.
 */
class AddressSearch {
  /** Of the request, monotonic. */
  readonly deadlineMs: number;
  #round: Address[];
  #late: Address[] = [];
  #patienceMs = FIRST_PATIENCE_MS;

  /** @param addresses at least one */
  constructor(addresses: Address[], deadlineMs: number) {
    this.#round = addresses;
    this.deadlineMs = deadlineMs;
  }

  /** True when no address is left. */
  get isOver(): boolean {
    return this.#round.length === 0 && this.#late.length === 0;
  }

  /** How long the address that was given last may take; without others there is no bound of its own. */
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

  /** The address was not ready in time. */
  putBack(address: Address): void {
    this.#late.push(address);
  }
}

/** Why an answer names no controllers, null if it does. */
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

/** Splits `host:port`; an IPv6 address stands in brackets. */
function parseAddress(text: string): Address {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text.trim());
  const port = Number(match?.[3]);
  if (match === null || port < 1 || port > 65_535) {
    throw new ClientError('CONNECT_FAILED', `"${text}" is not an address: write host:port`);
  }
  return { host: (match[1] ?? match[2]) as string, port };
}
