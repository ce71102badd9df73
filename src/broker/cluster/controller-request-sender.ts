import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { Call } from '../../client/call.ts';
import { ClientError, type ClientErrorReason } from '../../client/client-error.ts';
import {
  isSameAddress,
  type PeerAddress,
  type PeerConnections,
} from '../../client/connection/peer-connections.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { isNotControllerResponse } from '../../protocol/not-controller-response.ts';
import { EnvelopeRejection } from './envelope.ts';

/** Backoff between attempts to reach the active controller. */
const RETRY_MS = 50;

/**
 * Failures that would recur with any controller. All others are treated as NOT_CONTROLLER, so that a
 * retriable request is sent again.
 */
const PERMANENT_FAILURES: Readonly<Partial<Record<ClientErrorReason, ErrorCode>>> = {
  VERSION_UNSUPPORTED: ErrorCode.UNSUPPORTED_VERSION,
  MALFORMED_REQUEST: ErrorCode.INVALID_REQUEST,
  MALFORMED_RESPONSE: ErrorCode.UNKNOWN_SERVER_ERROR,
};

/** The location of the active controller: this process, a remote address, or null if unknown. */
export type ControllerLocation = 'local' | PeerAddress | null;

export interface ControllerRequestSenderOptions {
  readonly leader: () => ControllerLocation;
  /**
   * Connections that no other component may use. Their request timeout bounds a single attempt and closes the
   * connection on expiry.
   */
  readonly peerConnections: PeerConnections;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Total timeout across all attempts for a request that has no deadline. */
  readonly timeoutMs: number;
}

/** Called exactly once, asynchronously, with the response or an error. */
export type ControllerResponseCallback<Response> = (
  errorCode: ErrorCode,
  response: Response | null,
  location: ControllerLocation,
) => void;

/** A request to the active controller. */
export interface OutboundControllerRequest<Request, Response> {
  readonly call: Call<Request, Response>;
  /** Highest version that the caller supports. */
  readonly apiVersion: number;
  readonly body: Request;
  /** Executes the request on the controller in this process. */
  readonly sendLocally: (done: (errorCode: ErrorCode, response: Response | null) => void) => void;
  /** False for requests that become stale when the controller changes. */
  readonly isRetriable: boolean;
  /** Monotonic time at which the request fails with REQUEST_TIMED_OUT. */
  readonly deadlineMs?: number | undefined;
}

interface PendingRequest {
  /** Completes the request with an error. */
  readonly fail: (errorCode: ErrorCode) => void;
  retryTimer: TimerHandle | null;
}

/**
 * Sends requests to the active controller over a single connection. If a retriable request reaches no
 * controller, or a controller that has lost leadership, it is retried until its deadline. As in Apache Kafka,
 * a retried request may be executed twice.
 */
export class ControllerRequestSender {
  readonly #options: ControllerRequestSenderOptions;
  readonly #pending = new Set<PendingRequest>();
  /** Destination of the last remote request. */
  #target: PeerAddress | null = null;
  #closed = false;

  constructor(options: ControllerRequestSenderOptions) {
    this.#options = options;
  }

  send<Request, Response>(
    request: OutboundControllerRequest<Request, Response>,
    done: ControllerResponseCallback<Response>,
  ): void {
    const { clock, timeoutMs } = this.#options;
    if (this.#closed) return clock.defer(() => done(ErrorCode.NOT_CONTROLLER, null, null));
    const complete: ControllerResponseCallback<Response> = (errorCode, response, location) => {
      if (!this.#pending.delete(pending)) return;
      clock.cancel(timer);
      if (pending.retryTimer !== null) clock.cancel(pending.retryTimer);
      done(errorCode, response, location);
    };
    const pending: PendingRequest = {
      fail: (errorCode) => complete(errorCode, null, null),
      retryTimer: null,
    };
    const timer = clock.schedule(request.deadlineMs ?? clock.monotonicMs() + timeoutMs, () => {
      // Disconnect so that the next request does not queue behind this one.
      if (!request.isRetriable) this.#disconnect();
      pending.fail(ErrorCode.REQUEST_TIMED_OUT);
    });
    this.#pending.add(pending);
    return this.#attempt(request, pending, complete);
  }

  /**
   * Disconnects from the previous leader if the leader has changed. Requests in flight to it are retried or
   * fail with NOT_CONTROLLER.
   */
  checkLeaderChange(): void {
    const leader = this.#options.leader();
    const isRemote = leader !== null && leader !== 'local';
    if (!isRemote || this.#target === null || !isSameAddress(leader, this.#target)) this.#disconnect();
  }

  /** Closes the connection and fails all requests with NOT_CONTROLLER. */
  close(): void {
    const { clock, peerConnections } = this.#options;
    this.#closed = true;
    peerConnections.close();
    for (const { fail } of this.#pending) clock.defer(() => fail(ErrorCode.NOT_CONTROLLER));
  }

  #disconnect(): void {
    if (this.#target !== null) this.#options.peerConnections.disconnect(this.#target);
    this.#target = null;
  }

  #attempt<Request, Response>(
    request: OutboundControllerRequest<Request, Response>,
    pending: PendingRequest,
    complete: ControllerResponseCallback<Response>,
  ): void {
    const { clock, leader, peerConnections } = this.#options;
    const location = leader();
    const onAttemptComplete = (errorCode: ErrorCode, response: Response | null): void => {
      if (!this.#pending.has(pending)) return;
      const isNotController = errorCode === ErrorCode.NOT_CONTROLLER || isNotControllerResponse(response);
      if (!isNotController || !request.isRetriable || this.#closed) complete(errorCode, response, location);
      else {
        const nextMs = clock.monotonicMs() + RETRY_MS;
        pending.retryTimer = clock.schedule(nextMs, () => this.#attempt(request, pending, complete));
      }
    };
    assert(this.#pending.has(pending), 'a completed request must not be retried');
    pending.retryTimer = null;
    this.checkLeaderChange();
    if (location === null) return clock.defer(() => onAttemptComplete(ErrorCode.NOT_CONTROLLER, null));
    if (location === 'local') return request.sendLocally(onAttemptComplete);
    this.#target = location;
    return peerConnections.send(
      location,
      request.call,
      request.body,
      { maxVersion: request.apiVersion },
      (outcome) => {
        if (outcome instanceof ClientError)
          onAttemptComplete(this.#errorCodeOf(outcome, request.call.name), null);
        else if (outcome instanceof EnvelopeRejection) onAttemptComplete(outcome.errorCode, null);
        else onAttemptComplete(ErrorCode.NONE, outcome);
      },
    );
  }

  #errorCodeOf({ reason, message }: ClientError, api: string): ErrorCode {
    const errorCode = PERMANENT_FAILURES[reason];
    if (errorCode === undefined) return ErrorCode.NOT_CONTROLLER;
    this.#options.logger.warn('Request to the controller failed and will not be retried', {
      event: 'broker.controller_request_failed',
      api,
      reason: message,
    });
    return errorCode;
  }
}
