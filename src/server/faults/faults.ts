/**
 * Faults that a test asks for: requests of an API that are late, fail, or lose their connection. The API's
 * handler gives way to one that strikes, and comes back after the last fault, so that faults cost nothing
 * where there are none.
 */
import { ErrorCode } from '../../base/errors.ts';
import { CallbackTimer, type TimerWheel } from '../../base/timer-wheel.ts';
import { codecOf } from '../../protocol/codec.ts';
import { responseBodyStart } from '../../protocol/headers.ts';
import type { SendPart } from '../../io/network.ts';
import { isBytes } from '../../io/send-queue.ts';
import { releaseParts } from '../connection.ts';
import type { ApiHandler, DispatchTable } from '../dispatch.ts';
import { type AnswerSink, RequestContext } from '../request-context.ts';
import { errorAnswer, putError } from './error-answer.ts';

/** What happens to a request. */
export interface Fault {
  /** NONE lets the request succeed. */
  readonly errorCode: ErrorCode;
  /** The connection is closed in place of an answer: before the request is carried out, or after that. */
  readonly disconnect: 'before' | 'after' | null;
  /** How long the request waits before anything is done. */
  readonly delayMs: number;
  /** How many requests it strikes; at least 1. */
  readonly times: number;
  /** Whether it strikes this request. */
  readonly isFor: (context: RequestContext, request: object) => boolean;
}

/** A fault that was asked for. */
export interface PendingFault {
  readonly fault: Fault;
  /** Requests that it has struck. */
  struck: number;
}

/** A request that waits for its fault. */
interface Delayed {
  readonly timer: CallbackTimer;
  readonly strike: () => void;
}

/**
 * APIs that change nothing. They are carried out, and the code is put into their answer: that of Metadata
 * lists the brokers, without which clients take no notice of it.
 */
const READS = /^(Metadata|Describe|List)/;

/** See the head of the file. */
export class Faults {
  readonly #table: DispatchTable;
  readonly #wheel: TimerWheel;
  readonly #monotonicMs: () => number;
  /** By API, in the order they were asked for. */
  readonly #pending = new Map<ApiHandler, PendingFault[]>();
  readonly #delayed = new Set<Delayed>();

  constructor(options: {
    readonly table: DispatchTable;
    readonly wheel: TimerWheel;
    readonly monotonicMs: () => number;
  }) {
    this.#table = options.table;
    this.#wheel = options.wheel;
    this.#monotonicMs = options.monotonicMs;
  }

  /** True for an API that has a handler. */
  isServed(apiKey: number): boolean {
    return this.#table.handlers().some((handler) => handler.apiKey === apiKey);
  }

  /** Has a fault strike the next requests of an API that is served; after those asked for before. */
  add(apiKey: number, fault: Fault): PendingFault {
    const pending = { fault, struck: 0 };
    const known = [...this.#pending].find(([handler]) => handler.apiKey === apiKey);
    if (known !== undefined) {
      known[1].push(pending);
      return pending;
    }
    const handler = this.#table.handler(apiKey);
    this.#pending.set(handler, [pending]);
    const handle = (context: RequestContext, request: object): void =>
      this.#handle(handler, context, request);
    // A request that waits needs its bytes.
    this.#table.replace({ ...handler, keepsFrame: true, handle });
    return pending;
  }

  /** Takes a fault back, all when left out. Requests that are late stay so. */
  clear(fault?: PendingFault): void {
    for (const [handler, faults] of this.#pending)
      this.#keep(handler, fault === undefined ? [] : faults.filter((one) => one !== fault));
  }

  /** The server stops: nothing is late any more. */
  stop(): void {
    this.clear();
    for (const delayed of this.#delayed) {
      this.#wheel.cancel(delayed.timer);
      delayed.strike();
    }
  }

  #keep(handler: ApiHandler, faults: PendingFault[]): void {
    if (faults.length > 0) {
      this.#pending.set(handler, faults);
      return;
    }
    this.#pending.delete(handler);
    this.#table.replace(handler);
  }

  #handle(handler: ApiHandler, context: RequestContext, request: object): void {
    const faults = this.#pending.get(handler) ?? [];
    const next = faults.find(({ fault }) => fault.isFor(context, request));
    if (next === undefined) return handler.handle(context, request);
    next.struck++;
    if (next.struck >= next.fault.times) this.clear(next);
    const { delayMs } = next.fault;
    if (delayMs <= 0) return strike(this.#table, handler, next.fault, context, request);
    return this.#delay(context, delayMs, () => strike(this.#table, handler, next.fault, context, request));
  }

  #delay(context: RequestContext, delayMs: number, work: () => void): void {
    const delayed: Delayed = {
      timer: new CallbackTimer(() => delayed.strike()),
      strike: () => {
        this.#delayed.delete(delayed);
        context.onCancelled = null;
        if (context.cancelled) return;
        context.holdsLater = false;
        context.guard(work);
        if (!context.holdsLater && context.outcome === 'pending') context.letLaterPass();
      },
    };
    context.holdsLater = true;
    context.onCancelled = () => {
      this.#wheel.cancel(delayed.timer);
      this.#delayed.delete(delayed);
    };
    this.#delayed.add(delayed);
    this.#wheel.schedule(delayed.timer, this.#monotonicMs() + delayMs);
  }
}

function strike(
  table: DispatchTable,
  handler: ApiHandler,
  { disconnect, errorCode }: Fault,
  context: RequestContext,
  request: object,
): void {
  if (disconnect === 'before') return context.closeConnection();
  if (disconnect === 'after')
    return carryOut(table, handler, context, request, (parts) => {
      releaseParts(parts);
      context.closeConnection();
    });
  if (errorCode === ErrorCode.NONE) return handler.handle(context, request);
  // As Kafka tells producers that wait for no answer.
  if ('acks' in request && request.acks === 0) return context.closeConnection();
  const { apiVersion } = context;
  if (!READS.test(handler.request.name))
    return context.respond(errorAnswer(handler, apiVersion, request, errorCode));
  return carryOut(table, handler, context, request, (parts) => {
    const frame = Buffer.concat((parts ?? []).filter(isBytes));
    const start = responseBodyStart(handler, apiVersion, frame, SIZE_BYTES, frame.length);
    const answer = codecOf(handler.response, apiVersion).decode(frame, start, frame.length);
    putError(handler.response, apiVersion, answer, errorCode);
    context.respond(answer);
  });
}

/** Bytes before a frame that say how long it is. */
const SIZE_BYTES = 4;

/** Has the API's own handler answer, and gives the answer to `answered`; null if there is none. */
function carryOut(
  table: DispatchTable,
  handler: ApiHandler,
  context: RequestContext,
  request: object,
  answered: (parts: SendPart[] | null) => void,
): void {
  const sink: AnswerSink = {
    encode: (inner, body) => table.encode(inner, body),
    settled: (inner) => {
      if (context.cancelled) releaseParts(inner.parts);
      else if (inner.outcome === 'close') context.closeConnection();
      else context.guard(() => answered(inner.parts));
    },
    frameReleased: () => context.releaseFrame(),
    laterMayPass: () => context.letLaterPass(),
    failed: (_, error) => context.fail(error),
  };
  const inner = new RequestContext(sink, context);
  context.holdsLater = true;
  context.onCancelled = () => {
    inner.cancelled = true;
    inner.onCancelled?.();
  };
  handler.handle(inner, request);
}
