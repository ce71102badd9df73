/**
 * Fault injection for tests: delays, fails or disconnects requests of a given API. The API's handler is
 * wrapped only while faults are pending, so there is no overhead otherwise.
 */
import { ErrorCode } from '../../base/errors.ts';
import { CallbackTimer, type TimerWheel } from '../../base/timer-wheel.ts';
import { codecOf } from '../../protocol/codec.ts';
import { responseBodyStart } from '../../protocol/headers.ts';
import type { SendPart } from '../../io/network.ts';
import { isBytes } from '../../io/send-queue.ts';
import { releaseParts } from '../connections/connection.ts';
import type { ApiHandler, DispatchTable } from '../dispatch-table.ts';
import { type ResponseSink, RequestContext } from '../request-context.ts';
import { buildErrorResponse, setErrorCode } from './error-response.ts';

/** A fault to inject into matching requests. */
export interface Fault {
  /** The error to respond with. NONE injects no error. Ignored if `disconnect` is set. */
  readonly errorCode: ErrorCode;
  /** Closes the connection instead of responding, either before or after the request is executed. */
  readonly disconnect: 'before' | 'after' | null;
  /** Delay before the request is processed. */
  readonly delayMs: number;
  /** Number of requests to affect; at least 1. */
  readonly times: number;
  /** Whether the fault applies to this request. */
  readonly matches: (context: RequestContext, request: object) => boolean;
}

/** A registered fault. */
export interface PendingFault {
  readonly fault: Fault;
  /** Number of requests affected so far. */
  triggerCount: number;
}

/** A request that is being delayed by a fault. */
interface DelayedRequest {
  readonly timer: CallbackTimer;
  readonly resume: () => void;
}

/**
 * Read-only APIs are executed normally and the error code is then set in the real response, because clients
 * ignore a Metadata response that lists no brokers.
 */
const READ_ONLY_APIS = /^(Metadata|Describe|List)/;

export class FaultInjector {
  readonly #table: DispatchTable;
  readonly #timerWheel: TimerWheel;
  readonly #monotonicMs: () => number;
  /** Keyed by the original handler, in registration order. */
  readonly #pending = new Map<ApiHandler, PendingFault[]>();
  readonly #delayed = new Set<DelayedRequest>();

  constructor(options: {
    readonly table: DispatchTable;
    readonly timerWheel: TimerWheel;
    readonly monotonicMs: () => number;
  }) {
    this.#table = options.table;
    this.#timerWheel = options.timerWheel;
    this.#monotonicMs = options.monotonicMs;
  }

  /** Whether the API has a handler. */
  isSupported(apiKey: number): boolean {
    return this.#table.handlers().some((handler) => handler.apiKey === apiKey);
  }

  /**
   * Injects a fault into the next matching requests of a supported API, after any faults registered earlier.
   */
  add(apiKey: number, fault: Fault): PendingFault {
    const pending = { fault, triggerCount: 0 };
    const existing = [...this.#pending].find(([handler]) => handler.apiKey === apiKey);
    if (existing !== undefined) {
      existing[1].push(pending);
      return pending;
    }
    const handler = this.#table.handler(apiKey);
    this.#pending.set(handler, [pending]);
    const handle = (context: RequestContext, request: object): void =>
      this.#handle(handler, context, request);
    // A delayed request must retain its frame.
    this.#table.replace({ ...handler, keepsFrame: true, handle });
    return pending;
  }

  /**
   * Removes a fault, or all faults if none is given. Requests that are already delayed are still affected by
   * their fault.
   */
  clear(fault?: PendingFault): void {
    for (const [handler, faults] of this.#pending)
      this.#setFaults(handler, fault === undefined ? [] : faults.filter((candidate) => candidate !== fault));
  }

  /** Removes all faults and resumes the delayed requests. Called on shutdown. */
  stop(): void {
    this.clear();
    for (const delayed of this.#delayed) {
      this.#timerWheel.cancel(delayed.timer);
      delayed.resume();
    }
  }

  #setFaults(handler: ApiHandler, faults: PendingFault[]): void {
    if (faults.length > 0) {
      this.#pending.set(handler, faults);
      return;
    }
    this.#pending.delete(handler);
    this.#table.replace(handler);
  }

  #handle(handler: ApiHandler, context: RequestContext, request: object): void {
    const faults = this.#pending.get(handler) ?? [];
    const matched = faults.find(({ fault }) => fault.matches(context, request));
    if (matched === undefined) return handler.handle(context, request);
    matched.triggerCount++;
    if (matched.triggerCount >= matched.fault.times) this.clear(matched);
    const { delayMs } = matched.fault;
    if (delayMs <= 0) return injectFault(this.#table, handler, matched.fault, context, request);
    return this.#delay(context, delayMs, () =>
      injectFault(this.#table, handler, matched.fault, context, request),
    );
  }

  #delay(context: RequestContext, delayMs: number, work: () => void): void {
    const delayed: DelayedRequest = {
      timer: new CallbackTimer(() => delayed.resume()),
      resume: () => {
        this.#delayed.delete(delayed);
        context.onCancelled = null;
        if (context.cancelled) return;
        context.blocksLaterRequests = false;
        context.guard(work);
        if (!context.blocksLaterRequests && context.outcome === 'pending') context.unblockLaterRequests();
      },
    };
    // Later requests on the connection must not overtake the delayed one.
    context.blocksLaterRequests = true;
    context.onCancelled = () => {
      this.#timerWheel.cancel(delayed.timer);
      this.#delayed.delete(delayed);
      context.releaseFrame();
    };
    this.#delayed.add(delayed);
    this.#timerWheel.schedule(delayed.timer, this.#monotonicMs() + delayMs);
  }
}

function injectFault(
  table: DispatchTable,
  handler: ApiHandler,
  { disconnect, errorCode }: Fault,
  context: RequestContext,
  request: object,
): void {
  if (disconnect === 'before') return context.closeConnection();
  if (disconnect === 'after')
    return executeAndIntercept(table, handler, context, request, (parts) => {
      releaseParts(parts);
      context.closeConnection();
    });
  if (errorCode === ErrorCode.NONE) return handler.handle(context, request);
  // Like Kafka, report an error to an acks=0 producer by closing the connection.
  if ('acks' in request && request.acks === 0) return context.closeConnection();
  const { apiVersion } = context;
  if (!READ_ONLY_APIS.test(handler.request.name))
    return context.respond(buildErrorResponse(handler, apiVersion, request, errorCode));
  return executeAndIntercept(table, handler, context, request, (parts) => {
    const frame = Buffer.concat((parts ?? []).filter(isBytes));
    const start = responseBodyStart(handler, apiVersion, frame, SIZE_PREFIX_BYTES, frame.length);
    const response = codecOf(handler.response, apiVersion).decode(frame, start, frame.length);
    setErrorCode(handler.response, apiVersion, response, errorCode);
    context.respond(response);
  });
}

const SIZE_PREFIX_BYTES = 4;

/** Runs the original handler and passes its encoded response, or null if there is none, to `onResponse`. */
function executeAndIntercept(
  table: DispatchTable,
  handler: ApiHandler,
  context: RequestContext,
  request: object,
  onResponse: (parts: SendPart[] | null) => void,
): void {
  const sink: ResponseSink = {
    encode: (inner, body) => table.encode(inner, body),
    onCompleted: (inner) => {
      if (context.cancelled) {
        releaseParts(inner.parts);
        context.releaseFrame();
      } else if (inner.outcome === 'close') context.closeConnection();
      else context.guard(() => onResponse(inner.parts));
    },
    onFrameReleased: () => context.releaseFrame(),
    onUnblocked: () => context.unblockLaterRequests(),
    onFailed: (_, error) => context.fail(error),
  };
  const inner = new RequestContext(sink, context);
  context.blocksLaterRequests = true;
  context.onCancelled = () => {
    inner.cancelled = true;
    inner.onCancelled?.();
  };
  handler.handle(inner, request);
}
