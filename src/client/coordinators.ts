import { ErrorCode } from '../base/errors.ts';
import type { FindCoordinatorResponse } from '../protocol/messages/find-coordinator.ts';
import type { Call } from './call.ts';
import { brokerAnswer, ClientError, type Done } from './client-error.ts';
import type { Cluster } from './cluster.ts';
import { FIND_COORDINATOR } from './group-apis.ts';
import { retrying } from './retrying.ts';

/**
 * Timeout for a single attempt. A hung coordinator is replaced once its broker session expires, so it is
 * better to rediscover the coordinator than to keep waiting.
 */
const ATTEMPT_MS = 10_000;

export interface CoordinatorQuestion<Request, Response> {
  readonly call: Call<Request, Response>;
  /** Builds the request for the negotiated version. */
  readonly prepare: (version: number) => Request;
  /** Extracts the error code that determines whether to retry or to rediscover the coordinator. */
  readonly errorCodeOf: (answer: Response) => ErrorCode;
  /** The highest API version to use. */
  readonly maxVersion?: number;
  /** Errors to retry in addition to the standard retriable coordinator errors. */
  readonly passing?: readonly ErrorCode[];
  /**
   * How long the coordinator may hold the response while waiting for other members. This time does not count
   * against the retry deadline. Defaults to 0.
   */
  readonly waitMs?: number;
}

/** FindCoordinator key types. */
const KEY_TYPES = { group: 0, 'transactional id': 1 } as const;

/** Discovers group or transaction coordinators and routes requests to them. */
export class Coordinators {
  readonly cluster: Cluster;
  readonly timeoutMs: number;
  readonly #kind: keyof typeof KEY_TYPES;
  /**
   * Cached coordinator IDs. Only transactional IDs are cached, because producers send requests frequently.
   */
  readonly #known = new Map<string, number>();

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
    return await retrying(this.cluster, waitMs, (done: Done<number>) => this.#findOne(id, done));
  }

  /**
   * Sends a request to the coordinator, retrying while the coordinator is moving or loading.
   * @throws ClientError on a non-retriable error or a timeout.
   */
  send<Request, Response>(id: string, question: CoordinatorQuestion<Request, Response>): Promise<Response> {
    const { call, prepare, errorCodeOf, maxVersion, passing = [], waitMs = 0 } = question;
    const { clock } = this.cluster.ports;
    const timeoutMs = waitMs + Math.min(this.timeoutMs, ATTEMPT_MS);
    const options = { timeoutMs, ...(maxVersion === undefined ? {} : { maxVersion }) };
    return retrying(this.cluster, this.timeoutMs, (done: Done<Response>, prolong) =>
      this.#locate(id, (node) => {
        if (node instanceof ClientError) {
          done(node);
          return;
        }
        const sentMs = clock.monotonicMs();
        this.cluster.send(node, call, prepare, options, (answer) => {
          prolong(Math.min(waitMs, clock.monotonicMs() - sentMs));
          if (answer instanceof ClientError) {
            this.#known.delete(id);
            return this.#lookAgain(answer, done);
          }
          const errorCode = errorCodeOf(answer);
          if (isElsewhere(errorCode)) this.#known.delete(id);
          const what = `${call.name} for ${this.#kind} ${id}`;
          const passes = passesByItself(errorCode) || passing.includes(errorCode);
          return done(passes ? brokerAnswer(what, errorCode) : answer);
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
  askAll<Request, Response extends { readonly errorCode: ErrorCode }>(
    call: Call<Request, Response>,
    request: Request,
  ): Promise<ReadonlyMap<number, Response>> {
    const options = { timeoutMs: Math.min(this.timeoutMs, ATTEMPT_MS) };
    return retrying(this.cluster, this.timeoutMs, (done: Done<ReadonlyMap<number, Response>>) =>
      this.cluster.refresh([], false, (failure) => {
        const answers = new Map<number, Response>();
        const nodes = [...this.cluster.metadata.brokers.keys()];
        const askNext = (): void => {
          const node = nodes.shift();
          if (node === undefined) return done(answers);
          return this.cluster.send(
            node,
            call,
            () => request,
            options,
            (answer) => {
              if (answer instanceof ClientError) return done(answer);
              if (answer.errorCode !== ErrorCode.NONE)
                return done(brokerAnswer(`${call.name} on broker ${node}`, answer.errorCode));
              answers.set(node, answer);
              return askNext();
            },
          );
        };
        if (failure === null) askNext();
        else done(failure);
      }),
    );
  }

  /** Refreshes metadata after a connection failure, since the broker may have restarted at a new address. */
  #lookAgain(error: ClientError, done: Done<never>): void {
    if (error.reason !== 'CONNECT_FAILED') done(error);
    else this.cluster.refresh([], false, () => done(error));
  }

  #locate(id: string, done: Done<number>): void {
    const known = this.#known.get(id);
    if (known !== undefined) return done(known);
    return this.#findOne(id, (node) => {
      if (this.#kind === 'transactional id' && typeof node === 'number') this.#known.set(id, node);
      done(node);
    });
  }

  #findOne(id: string, done: Done<number>): void {
    const keyType = KEY_TYPES[this.#kind];
    const prepare = (version: number) =>
      version >= 4 ? { keyType, key: '', coordinatorKeys: [id] } : { keyType, key: id, coordinatorKeys: [] };
    const options = { timeoutMs: Math.min(this.timeoutMs, ATTEMPT_MS) };
    this.cluster.send('any', FIND_COORDINATOR, prepare, options, (answer) => {
      const node = answer instanceof ClientError ? answer : coordinatorOf(`${this.#kind} ${id}`, answer);
      if (node instanceof ClientError || this.cluster.metadata.brokers.has(node)) return done(node);
      return this.cluster.refresh([], false, (error) => done(error ?? node));
    });
  }
}

function coordinatorOf(whose: string, answer: FindCoordinatorResponse): number | ClientError {
  const found = answer.coordinators[0] ?? answer;
  const what = `find coordinator for ${whose}`;
  return found.errorCode === ErrorCode.NONE
    ? found.nodeId
    : brokerAnswer(what, found.errorCode, found.errorMessage);
}

/**
 * Picks the most significant error code of a per-partition response. Coordinator errors take precedence,
 * because they can be mixed with errors for partitions that were rejected before reaching the coordinator.
 */
export function errorCodeAmong(
  topics: readonly { readonly partitions: readonly { readonly errorCode: ErrorCode }[] }[],
): ErrorCode {
  const errorCodes = topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode));
  const refused = errorCodes.filter((errorCode) => errorCode !== ErrorCode.NONE);
  // OPERATION_NOT_ATTEMPTED is only a consequence of another partition's error.
  const telling = refused.find((errorCode) => errorCode !== ErrorCode.OPERATION_NOT_ATTEMPTED);
  return refused.find(passesByItself) ?? telling ?? refused[0] ?? ErrorCode.NONE;
}

/** Whether the error means that the coordinator has moved or is moving. */
function isElsewhere(errorCode: ErrorCode): boolean {
  return errorCode === ErrorCode.NOT_COORDINATOR || errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE;
}

/** Whether the coordinator has moved, is loading, or is still completing the previous transaction. */
function passesByItself(errorCode: ErrorCode): boolean {
  return (
    isElsewhere(errorCode) ||
    errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ||
    errorCode === ErrorCode.CONCURRENT_TRANSACTIONS
  );
}
