/** Fault injection API for tests. */
import { BrokerError } from '../base/broker-error.ts';
import { ErrorCode } from '../base/errors.ts';
import { nearestName } from '../config/validation/nearest-name.ts';
import type { Broker as Node } from '../node/broker.ts';
import { API_KEYS } from '../protocol/api-keys.ts';
import { mentionsTopic } from '../server/faults/error-response.ts';
import type { Fault } from '../server/faults/fault-injector.ts';
import { EMBEDDED_CLIENT_ID } from './embedded-client.ts';
import { type OptionNames, warnUnknownOptions } from './unknown-options.ts';

/** A Kafka error name, such as `NOT_LEADER_OR_FOLLOWER`. */
export type ErrorName = Exclude<keyof typeof ErrorCode, 'NONE'>;

/**
 * Describes a fault and the requests it applies to. At least one of `error`, `disconnect` and `delayMs` is
 * required.
 */
export interface FaultOptions {
  /** Fails the request with this error instead of processing it. */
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
};

/**
 * Injects a fault into the next requests of an API.
 * @throws BrokerError `FAULT_INVALID`
 */
export function addFault(node: Node, apiName: string, options: FaultOptions): PendingFault {
  warnUnknownOptions('failNext', options, FAULT_OPTIONS);
  const { faults } = node;
  const supportedApis = API_KEYS.filter(({ key }) => faults.isSupported(key));
  const api = supportedApis.find(({ name }) => name === apiName);
  if (api === undefined)
    throw unknownNameError(
      'API',
      apiName,
      supportedApis.map(({ name }) => name),
    );
  const { error, disconnect = null, delayMs = 0, times = 1, topic, clientId } = options;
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
  // Newer request versions identify topics by ID instead of by name.
  const isTopic = (nameOrId: unknown): boolean =>
    nameOrId === topic || nameOrId === node.topicId(topic ?? '');
  const fault: Fault = {
    errorCode: error === undefined ? ErrorCode.NONE : ErrorCode[error],
    disconnect,
    delayMs,
    times,
    matches: (context, request) =>
      context.clientId !== EMBEDDED_CLIENT_ID &&
      (clientId === undefined || context.clientId === clientId) &&
      (topic === undefined || mentionsTopic(api.request, context.apiVersion, request, isTopic)),
  };
  const pending = faults.add(api.key, fault);
  return {
    get struck() {
      return pending.triggerCount;
    },
    clear: () => faults.clear(pending),
  };
}

function unknownNameError(kind: string, name: string, known: readonly string[]): BrokerError {
  const nearest = nearestName(String(name), known);
  return invalidFaultError(`unknown ${kind} ${name}${nearest === null ? '' : `; did you mean ${nearest}?`}`);
}

function invalidFaultError(message: string): BrokerError {
  return new BrokerError('FAULT_INVALID', message);
}
