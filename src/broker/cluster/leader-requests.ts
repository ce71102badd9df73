import { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { Call } from '../../client/call.ts';
import { ClientError, type ClientErrorReason } from '../../client/client-error.ts';
import { isSameAddress, type PeerAddress, type PeerLinks } from '../../client/peer-links.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { isMisdirected } from '../../protocol/misdirected.ts';
import { EnvelopeRefusal } from './enveloped.ts';

/** Between two attempts to reach the active controller. */
const RETRY_MS = 50;

/** Failures that would repeat with any controller. All others count as NOT_CONTROLLER and are retried. */
const PERMANENT_FAILURES: Readonly<Partial<Record<ClientErrorReason, ErrorCode>>> = {
  VERSION_UNSUPPORTED: ErrorCode.UNSUPPORTED_VERSION,
  MALFORMED_REQUEST: ErrorCode.INVALID_REQUEST,
  MALFORMED_RESPONSE: ErrorCode.UNKNOWN_SERVER_ERROR,
};

/** Where the active controller is: in this process, or at an address; null while nobody knows. */
export type LeaderPlace = 'local' | PeerAddress | null;

/** What the requests need. */
export interface LeaderRequestsOptions {
  readonly leader: () => LeaderPlace;
  /** Used for nothing else. Their request timeout bounds one attempt, and closes the connection. */
  readonly links: PeerLinks;
  readonly clock: Clock;
  readonly logger: Logger;
  /** How long a request without a deadline may take, over all attempts. */
  readonly timeoutMs: number;
}

/** Called once, in a later turn: with the answer, or with why there is none. */
export type LeaderAnswer<Response> = (
  errorCode: ErrorCode,
  response: Response | null,
  from: LeaderPlace,
) => void;

/** A request to whoever leads the controllers. */
export interface LeaderRequest<Request, Response> {
  readonly call: Call<Request, Response>;
  /** Highest version that is understood. */
  readonly apiVersion: number;
  readonly body: Request;
  /** Has the controller of this process answer. */
  readonly locally: (done: (errorCode: ErrorCode, response: Response | null) => void) => void;
  /** False for what has lost its meaning when the controller has changed. */
  readonly isRepeated: boolean;
  /** When it fails with REQUEST_TIMED_OUT, monotonic. */
  readonly deadlineMs?: number | undefined;
}

/** A request that has not been completed. */
interface Pending {
  /** Ends it without a response. */
  readonly fail: (errorCode: ErrorCode) => void;
  retry: TimerHandle | null;
}

/**
 * One connection's worth of requests to the active controller, wherever it is. A request that reaches no
 * controller, or one that has lost its leadership, is resent until its deadline. As in Apache Kafka, it may
 * then be executed twice.
 */
export class LeaderRequests {
  readonly #options: LeaderRequestsOptions;
  readonly #pending = new Set<Pending>();
  /** Where the last remote request went. */
  #target: PeerAddress | null = null;
  #closed = false;

  constructor(options: LeaderRequestsOptions) {
    this.#options = options;
  }

  send<Request, Response>(request: LeaderRequest<Request, Response>, done: LeaderAnswer<Response>): void {
    const { clock, timeoutMs } = this.#options;
    if (this.#closed) return clock.defer(() => done(ErrorCode.NOT_CONTROLLER, null, null));
    const complete: LeaderAnswer<Response> = (errorCode, response, from) => {
      if (!this.#pending.delete(pending)) return;
      clock.cancel(timer);
      if (pending.retry !== null) clock.cancel(pending.retry);
      done(errorCode, response, from);
    };
    const pending: Pending = { fail: (errorCode) => complete(errorCode, null, null), retry: null };
    const timer = clock.schedule(request.deadlineMs ?? clock.monotonicMs() + timeoutMs, () => {
      // Its successor must not queue behind it.
      if (!request.isRepeated) this.#disconnect();
      pending.fail(ErrorCode.REQUEST_TIMED_OUT);
    });
    this.#pending.add(pending);
    return this.#attempt(request, pending, complete);
  }

  /** Abandons the requests in flight to a former leader; they are retried or fail with NOT_CONTROLLER. */
  followLeader(): void {
    const leader = this.#options.leader();
    const isRemote = leader !== null && leader !== 'local';
    if (!isRemote || this.#target === null || !isSameAddress(leader, this.#target)) this.#disconnect();
  }

  /** Closes the connection and fails all requests with NOT_CONTROLLER. */
  close(): void {
    const { clock, links } = this.#options;
    this.#closed = true;
    links.close();
    for (const { fail } of this.#pending) clock.defer(() => fail(ErrorCode.NOT_CONTROLLER));
  }

  #disconnect(): void {
    if (this.#target !== null) this.#options.links.disconnect(this.#target);
    this.#target = null;
  }

  #attempt<Request, Response>(
    request: LeaderRequest<Request, Response>,
    pending: Pending,
    complete: LeaderAnswer<Response>,
  ): void {
    const { clock, leader, links } = this.#options;
    const from = leader();
    const settle = (errorCode: ErrorCode, response: Response | null): void => {
      if (!this.#pending.has(pending)) return;
      const isMisled = errorCode === ErrorCode.NOT_CONTROLLER || isMisdirected(response);
      if (!isMisled || !request.isRepeated || this.#closed) complete(errorCode, response, from);
      else {
        const nextMs = clock.monotonicMs() + RETRY_MS;
        pending.retry = clock.schedule(nextMs, () => this.#attempt(request, pending, complete));
      }
    };
    pending.retry = null;
    this.followLeader();
    if (from === null) return clock.defer(() => settle(ErrorCode.NOT_CONTROLLER, null));
    if (from === 'local') return request.locally(settle);
    this.#target = from;
    return links.send(from, request.call, request.body, { maxVersion: request.apiVersion }, (outcome) => {
      if (outcome instanceof ClientError) settle(this.#errorCodeOf(outcome, request.call.name), null);
      else if (outcome instanceof EnvelopeRefusal) settle(outcome.errorCode, null);
      else settle(ErrorCode.NONE, outcome);
    });
  }

  #errorCodeOf({ reason, message }: ClientError, api: string): ErrorCode {
    const errorCode = PERMANENT_FAILURES[reason];
    if (errorCode === undefined) return ErrorCode.NOT_CONTROLLER;
    this.#options.logger.warn('Request to the controller failed and will not be retried', {
      event: 'broker.controller_request_failed',
      api,
      why: message,
    });
    return errorCode;
  }
}
