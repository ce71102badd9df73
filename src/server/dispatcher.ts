import type { SendPart } from '../io/network.ts';
import type { Frame } from './frame.ts';
import type { ResponseSink, ConnectionInfo, RequestContext } from './request-context.ts';

/** A request decoded from its frame. */
export interface ParsedRequest {
  readonly context: RequestContext;
  /** The decoded message, or null for an unsupported version that still gets a response. */
  readonly body: object | null;
  /** Whether the body has views into the frame, which must then be retained until the request completes. */
  readonly keepsFrame: boolean;
}

/** Parses frames and passes the requests to their handlers. */
export interface Dispatcher {
  /** Whether a request of this API may start while other overlapping requests are in flight. */
  overlaps(apiKey: number): boolean;
  /**
   * Parses a frame. If it is malformed, returns the reason and the connection must be closed. `sink` receives
   * the request's outcome.
   */
  parse(connection: ConnectionInfo, frame: Frame, sink: ResponseSink): ParsedRequest | string;
  /** Invokes the API's handler. The request must already be in its connection's queue. */
  handle(request: ParsedRequest): void;
  encode(context: RequestContext, body: object): SendPart[];
}
