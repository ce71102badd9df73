/** Fault injection API for tests. */
import { BrokerError } from '../base/broker-error.ts';
import { ErrorCode } from '../base/errors.ts';
import { nearestName } from '../base/nearest-name.ts';
import type { Broker as Node } from '../node/broker.ts';
import { API_KEYS } from '../protocol/api-keys.ts';
import { mentionsTopic } from '../server/faults/error-response.ts';
import type { PendingFault as Registration } from '../server/faults/fault-injector.ts';
import { EMBEDDED_CLIENT_ID } from './embedded-client.ts';
import { type OptionNames, rejectUnknownOptions } from './unknown-options.ts';

/** A Kafka error name, such as `NOT_LEADER_OR_FOLLOWER`. */
export type ErrorName = Exclude<keyof typeof ErrorCode, 'NONE'>;

/**
 * Describes a fault and the requests it applies to. At least one of `error`, `disconnect` and `delayMs` is
 * required.
 */
export interface FaultOptions {
  /** Fails the request with this error instead of processing it. Excludes `disconnect`. */
  readonly error?: ErrorName;
  /** Closes the connection instead of responding, either before or after the request is processed. */
  readonly disconnect?: 'before' | 'after';
  /** Delays the request by this many milliseconds before it is processed or failed. */
  readonly delayMs?: number;
  /** Number of requests to affect. Defaults to 1. */
  readonly times?: number;
  /** Affects only requests that refer to this topic. */
  readonly topic?: string;
  /** Affects only requests from clients with this `client.id`. */
  readonly clientId?: string;
  /**
   * Whether a fault without `clientId` also affects the requests of brokers, the registry and the console.
   * Defaults to true for a `Broker` and false for a `Cluster`.
   */
  readonly includeInternal?: boolean;
}

/** Handle to an injected fault. */
export interface PendingFault {
  /** Number of requests affected so far. */
  readonly struck: number;
  /** Cancels the fault, so that it affects no further requests. */
  clear(): void;
}

const FAULT_OPTIONS: OptionNames<FaultOptions> = {
  error: true,
  disconnect: true,
  delayMs: true,
  times: true,
  topic: true,
  clientId: true,
  includeInternal: true,
};

/** The client IDs with which brokers and the gateway connect to a broker listener. */
const INTERNAL_CLIENT_IDS: readonly RegExp[] = [
  /^replica-fetcher-\d/,
  /^transaction-(markers|verification)-\d+$/,
  /^share-(state|dead-letters|lag)-\d+$/,
  /^consumer-lag-\d+$/,
  /^odradek-(gateway|schema-registry)$/,
];

type Api = (typeof API_KEYS)[number];

/** One `failNext` call, with its registration on every node that has run since. */
interface SharedFault {
  readonly api: Api;
  readonly options: FaultOptions;
  readonly registrations: Map<Node, Registration>;
}

/** The faults of a broker or cluster. Each fault counts requests across all nodes and their restarts. */
export class Faults {
  readonly #nodes = new Map<number, Node>();
  readonly #pending = new Set<SharedFault>();
  readonly #includeInternal: boolean;

  constructor(defaults: { readonly includeInternal: boolean }) {
    this.#includeInternal = defaults.includeInternal;
  }

  /** Applies pending and future faults to a node that has just started. */
  attach(nodeId: number, node: Node): void {
    this.#nodes.set(nodeId, node);
    for (const fault of this.#pending) register(fault, node);
  }

  /** @throws BrokerError `FAULT_INVALID` */
  add(apiName: string, options: FaultOptions): PendingFault {
    rejectUnknownOptions('failNext', options, FAULT_OPTIONS);
    const nodes = [...this.#nodes.values()];
    const api = findApi(nodes, apiName);
    checkOptions(options);
    for (const earlier of this.#pending) if (isExhausted(earlier)) this.#remove(earlier);
    const { includeInternal = this.#includeInternal } = options;
    const fault: SharedFault = { api, options: { ...options, includeInternal }, registrations: new Map() };
    this.#pending.add(fault);
    for (const node of nodes) register(fault, node);
    return {
      get struck() {
        return triggerCount(fault);
      },
      clear: () => this.#remove(fault),
    };
  }

  clear(): void {
    for (const fault of this.#pending) this.#remove(fault);
  }

  #remove(fault: SharedFault): void {
    this.#pending.delete(fault);
    for (const [node, registration] of fault.registrations) node.faults.clear(registration);
  }
}

function register(fault: SharedFault, node: Node): void {
  const { api, options } = fault;
  const { error, disconnect = null, delayMs = 0, times = 1, topic } = options;
  // Newer request versions identify topics by ID instead of by name.
  const isTopic = (nameOrId: unknown): boolean =>
    nameOrId === topic || nameOrId === node.topicId(topic ?? '');
  const registration = node.faults.add(api.key, {
    errorCode: error === undefined ? ErrorCode.NONE : ErrorCode[error],
    disconnect,
    delayMs,
    times,
    matches: (context, request) =>
      !isExhausted(fault) &&
      affectsClient(options, context.clientId ?? '') &&
      (topic === undefined || mentionsTopic(api.request, context.apiVersion, request, isTopic)),
  });
  fault.registrations.set(node, registration);
}

function affectsClient({ clientId, includeInternal }: FaultOptions, id: string): boolean {
  if (id === EMBEDDED_CLIENT_ID) return false;
  if (clientId !== undefined) return id === clientId;
  return includeInternal === true || !INTERNAL_CLIENT_IDS.some((pattern) => pattern.test(id));
}

function triggerCount({ registrations }: SharedFault): number {
  return [...registrations.values()].reduce((sum, registration) => sum + registration.triggerCount, 0);
}

function isExhausted(fault: SharedFault): boolean {
  return triggerCount(fault) >= (fault.options.times ?? 1);
}

function findApi(nodes: readonly Node[], apiName: string): Api {
  const supportedApis = API_KEYS.filter(({ key }) => nodes.every(({ faults }) => faults.isSupported(key)));
  const api = supportedApis.find(({ name }) => name === apiName);
  if (api !== undefined) return api;
  const names = supportedApis.map(({ name }) => name);
  throw unknownNameError('API', apiName, names);
}

function checkOptions(options: FaultOptions): void {
  const { error, disconnect = null, delayMs = 0, times = 1 } = options;
  if (error !== undefined && !Object.hasOwn(ErrorCode, error))
    throw unknownNameError('error', error, Object.keys(ErrorCode));
  if (error === undefined && disconnect === null && delayMs === 0)
    throw invalidFaultError('a fault requires at least one of error, disconnect and delayMs');
  if (error !== undefined && disconnect !== null)
    throw invalidFaultError(
      'error and disconnect are mutually exclusive because a disconnected client receives no response',
    );
  if (disconnect !== null && disconnect !== 'before' && disconnect !== 'after')
    throw invalidFaultError(`invalid disconnect ${String(disconnect)}: expected "before" or "after"`);
  if (!(Number.isFinite(delayMs) && delayMs >= 0))
    throw invalidFaultError(`invalid delayMs ${String(delayMs)}: expected a non-negative number`);
  if (!(times >= 1)) throw invalidFaultError(`invalid times ${String(times)}: expected 1 or more`);
}

function unknownNameError(kind: string, name: string, known: readonly string[]): BrokerError {
  const nearest = nearestName(String(name), known);
  return invalidFaultError(`unknown ${kind} ${name}${nearest === null ? '' : `; did you mean ${nearest}?`}`);
}

function invalidFaultError(message: string): BrokerError {
  return new BrokerError('FAULT_INVALID', message);
}
