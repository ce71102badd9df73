import { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { Call } from '../../client/call.ts';
import { ClientError, type ClientErrorReason } from '../../client/client-error.ts';
import { isSameAddress, type PeerAddress, type PeerLinks } from '../../client/peer-links.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { isMisdirected } from '../../protocol/misdirected.ts';
import { EnvelopeRefusal } from './enveloped.ts';

/** Backoff between attempts to reach the active controller. */
const RETRY_MS = 50;

/** Failures that would recur with any controller. All others are treated as NOT_CONTROLLER and retried. */
const PERMANENT_FAILURES: Readonly<Partial<Record<ClientErrorReason, ErrorCode>>> = {
  VERSION_UNSUPPORTED: ErrorCode.UNSUPPORTED_VERSION,
  MALFORMED_REQUEST: ErrorCode.INVALID_REQUEST,
  MALFORMED_RESPONSE: ErrorCode.UNKNOWN_SERVER_ERROR,
};

/** The location of the active controller: this process, a remote address, or null if unknown. */
export type LeaderPlace = 'local' | PeerAddress | null;

export interface LeaderRequestsOptions {
  readonly leader: () => LeaderPlace;
  /**
   * Must not be shared. The links' request timeout bounds a single attempt and closes the connection on
   * expiry.
   */
  readonly links: PeerLinks;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Total timeout across all attempts for a request that has no deadline. */
  readonly timeoutMs: number;
}

/** Called exactly once, asynchronously, with the response or an error. */
export type LeaderAnswer<Response> = (
  errorCode: ErrorCode,
  response: Response | null,
  from: LeaderPlace,
) => void;

/** A request to the active controller. */
export interface LeaderRequest<Request, Response> {
  readonly call: Call<Request, Response>;
  /** Highest version that the caller supports. */
  readonly apiVersion: number;
  readonly body: Request;
  /** Executes the request on the controller in this process. */
  readonly locally: (done: (errorCode: ErrorCode, response: Response | null) => void) => void;
  /** False for requests that become stale when the controller changes. */
  readonly isRepeated: boolean;
  /** Monotonic time at which the request fails with REQUEST_TIMED_OUT. */
  readonly deadlineMs?: number | undefined;
}

interface Pending {
  /** Completes the request with an error. */
  readonly fail: (errorCode: ErrorCode) => void;
  retry: TimerHandle | null;
}

/**
 * Sends requests to the active controller over a single connection. A request that reaches no controller, or
 * one that has lost leadership, is retried until its deadline. As in Apache Kafka, a retried request may be
 * executed twice.
 */
export class LeaderRequests {
  readonly #options: LeaderRequestsOptions;
  readonly #pending = new Set<Pending>();
  /** Destination of the last remote request. */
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
      // Disconnect so that the next request does not queue behind this one.
      if (!request.isRepeated) this.#disconnect();
      pending.fail(ErrorCode.REQUEST_TIMED_OUT);
    });
    this.#pending.add(pending);
    return this.#attempt(request, pending, complete);
  }

  /** Abandons in-flight requests if the leader has changed. They are retried or fail with NOT_CONTROLLER. */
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
