import { ErrorCode } from '../base/errors.ts';
import type { FindCoordinatorResponse } from '../protocol/messages/find-coordinator.ts';
import type { Call } from './call.ts';
import { responseError, ClientError, type Done } from './client-error.ts';
import type { Cluster } from './cluster.ts';
import { FIND_COORDINATOR } from './group-apis.ts';
import { withRetries } from './retry.ts';

/**
 * Timeout for a single attempt. A hung coordinator is replaced once its broker session expires, so it is
 * better to rediscover the coordinator than to keep waiting.
 */
const ATTEMPT_TIMEOUT_MS = 10_000;
/** A long-lived admin client may look up any number of transactional IDs. */
const MAX_CACHED_COORDINATORS = 100;

export interface CoordinatorRequest<Request, Response> {
  readonly call: Call<Request, Response>;
  /** Builds the request for the negotiated version. */
  readonly buildRequest: (version: number) => Request;
  /** Extracts the error code that determines whether to retry or to rediscover the coordinator. */
  readonly errorCodeOf: (response: Response) => ErrorCode;
  /** The highest API version to use. */
  readonly maxVersion?: number;
  /** Errors to retry in addition to the standard retriable coordinator errors. */
  readonly retriableErrors?: readonly ErrorCode[];
  /**
   * How long the coordinator may hold the response while waiting for other members. This time does not count
   * against the retry deadline. Defaults to 0.
   */
  readonly waitMs?: number;
  /** For how long to retry. 0 allows a single attempt. Defaults to the client's timeout. */
  readonly retryMs?: number | undefined;
}

/** FindCoordinator key types. */
const KEY_TYPES = { group: 0, 'transactional id': 1 } as const;

/** Discovers group or transaction coordinators and routes requests to them. */
export class CoordinatorClient {
  readonly cluster: Cluster;
  readonly timeoutMs: number;
  readonly #kind: keyof typeof KEY_TYPES;
  /**
   * Coordinator broker IDs by transactional ID, cached because producers send requests frequently. Group
   * coordinators are not cached.
   */
  readonly #coordinatorIds = new Map<string, number>();

  constructor(cluster: Cluster, timeoutMs: number, kind: keyof typeof KEY_TYPES = 'group') {
    this.cluster = cluster;
    this.timeoutMs = timeoutMs;
    this.#kind = kind;
  }

  /**
   * Returns the coordinator's broker ID.
   * @throws ClientError if no coordinator is found within `waitMs`.
   */
  async find(id: string, waitMs: number = this.timeoutMs): Promise<number> {
    return await withRetries(this.cluster, waitMs, (done: Done<number>) =>
      this.#sendFindCoordinator(id, done),
    );
  }

  /**
   * Sends a request to the coordinator. Retries on connection failures, on retriable coordinator errors and
   * on `retriableErrors`. A response with any other error code is returned to the caller.
   * @throws ClientError if the retries time out, or if the coordinator lookup or the send fails with a
   * non-retriable error.
   */
  send<Request, Response>(id: string, request: CoordinatorRequest<Request, Response>): Promise<Response> {
    const { call, buildRequest, errorCodeOf, maxVersion, retriableErrors = [], waitMs = 0 } = request;
    const { clock } = this.cluster.ports;
    const timeoutMs = waitMs + Math.min(this.timeoutMs, ATTEMPT_TIMEOUT_MS);
    const options = { timeoutMs, ...(maxVersion === undefined ? {} : { maxVersion }) };
    return withRetries(
      this.cluster,
      request.retryMs ?? this.timeoutMs,
      (done: Done<Response>, extendDeadline) =>
        this.#locate(id, (node) => {
          if (node instanceof ClientError) {
            done(node);
            return;
          }
          const sentMs = clock.monotonicMs();
          this.cluster.send(node, call, buildRequest, options, (response) => {
            extendDeadline(Math.min(waitMs, clock.monotonicMs() - sentMs));
            if (response instanceof ClientError) {
              this.#coordinatorIds.delete(id);
              return this.#failAfterRefresh(response, done);
            }
            const errorCode = errorCodeOf(response);
            if (isCoordinatorMoved(errorCode)) this.#coordinatorIds.delete(id);
            const operation = `${call.name} for ${this.#kind} ${id}`;
            const shouldRetry = isRetriableCoordinatorError(errorCode) || retriableErrors.includes(errorCode);
            return done(shouldRetry ? responseError(operation, errorCode) : response);
          });
        }),
    );
  }

  /**
   * Sends the request to every broker. If one is unreachable or still loading, starts over with all of them,
   * because a failed broker's groups move to other brokers.
   * @returns the responses by broker ID.
   * @throws ClientError
   */
  sendToAll<Request, Response extends { readonly errorCode: ErrorCode }>(
    call: Call<Request, Response>,
    request: Request,
  ): Promise<ReadonlyMap<number, Response>> {
    const options = { timeoutMs: Math.min(this.timeoutMs, ATTEMPT_TIMEOUT_MS) };
    return withRetries(this.cluster, this.timeoutMs, (done: Done<ReadonlyMap<number, Response>>) =>
      this.cluster.refresh([], false, (failure) => {
        const responses = new Map<number, Response>();
        const nodes = [...this.cluster.metadata.brokers.keys()];
        const sendNext = (): void => {
          const node = nodes.shift();
          if (node === undefined) return done(responses);
          return this.cluster.send(
            node,
            call,
            () => request,
            options,
            (response) => {
              if (response instanceof ClientError) return done(response);
              if (response.errorCode !== ErrorCode.NONE)
                return done(responseError(`${call.name} on broker ${node}`, response.errorCode));
              responses.set(node, response);
              return sendNext();
            },
          );
        };
        if (failure === null) sendNext();
        else done(failure);
      }),
    );
  }

  /**
   * Fails with `error`. If the connection could not be established, refreshes the metadata first, since the
   * broker may have restarted at a new address.
   */
  #failAfterRefresh(error: ClientError, done: Done<never>): void {
    if (error.reason !== 'CONNECT_FAILED') done(error);
    else this.cluster.refresh([], false, () => done(error));
  }

  #locate(id: string, done: Done<number>): void {
    const cached = this.#coordinatorIds.get(id);
    if (cached !== undefined) return done(cached);
    return this.#sendFindCoordinator(id, (node) => {
      if (this.#coordinatorIds.size >= MAX_CACHED_COORDINATORS) this.#coordinatorIds.clear();
      if (this.#kind === 'transactional id' && typeof node === 'number') this.#coordinatorIds.set(id, node);
      done(node);
    });
  }

  #sendFindCoordinator(id: string, done: Done<number>): void {
    const keyType = KEY_TYPES[this.#kind];
    const buildRequest = (version: number) =>
      // Version 4 replaced the single key with a list of keys (KIP-699).
      version >= 4 ? { keyType, key: '', coordinatorKeys: [id] } : { keyType, key: id, coordinatorKeys: [] };
    const options = { timeoutMs: Math.min(this.timeoutMs, ATTEMPT_TIMEOUT_MS) };
    this.cluster.send('any', FIND_COORDINATOR, buildRequest, options, (response) => {
      const node =
        response instanceof ClientError ? response : coordinatorOf(`${this.#kind} ${id}`, response);
      // If the coordinator is not in the metadata cache yet, refresh the cache to learn its address.
      if (node instanceof ClientError || this.cluster.metadata.brokers.has(node)) return done(node);
      return this.cluster.refresh([], false, (error) => done(error ?? node));
    });
  }
}

function coordinatorOf(subject: string, response: FindCoordinatorResponse): number | ClientError {
  const result = response.coordinators[0] ?? response;
  const operation = `find coordinator for ${subject}`;
  return result.errorCode === ErrorCode.NONE
    ? result.nodeId
    : responseError(operation, result.errorCode, result.errorMessage);
}

/**
 * Picks the most significant error code of a per-partition response. Retriable coordinator errors take
 * precedence, because they can be mixed with errors for partitions that were rejected before reaching the
 * coordinator.
 */
export function primaryErrorCode(
  topics: readonly { readonly partitions: readonly { readonly errorCode: ErrorCode }[] }[],
): ErrorCode {
  const errorCodes = topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode));
  const errors = errorCodes.filter((errorCode) => errorCode !== ErrorCode.NONE);
  // OPERATION_NOT_ATTEMPTED is only a consequence of another partition's error.
  const rootCause = errors.find((errorCode) => errorCode !== ErrorCode.OPERATION_NOT_ATTEMPTED);
  return errors.find(isRetriableCoordinatorError) ?? rootCause ?? errors[0] ?? ErrorCode.NONE;
}

/** Whether the error means that the coordinator has moved or is moving. */
function isCoordinatorMoved(errorCode: ErrorCode): boolean {
  return errorCode === ErrorCode.NOT_COORDINATOR || errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE;
}

/** Whether the coordinator has moved, is loading, or is still completing the previous transaction. */
function isRetriableCoordinatorError(errorCode: ErrorCode): boolean {
  return (
    isCoordinatorMoved(errorCode) ||
    errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ||
    errorCode === ErrorCode.CONCURRENT_TRANSACTIONS
  );
}
