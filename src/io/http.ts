import type { BrokerError } from '../base/broker-error.ts';

/** The HTTP port: a small server for operational endpoints such as metrics and health checks. */

/** The request body is ignored. */
export interface HttpRequest {
  /** Upper case: `GET`, `HEAD`, … */
  readonly method: string;
  /** Path without the query string, such as `/metrics`. */
  readonly path: string;
}

/** A large body is passed in UTF-8 chunks, because encoding it in one piece would block the event loop. */
export type HttpBody = string | readonly Buffer[];

export interface HttpResponse<Body extends HttpBody = string> {
  readonly status: number;
  readonly contentType: string;
  readonly body: Body;
}

export type HttpResponder = (response: HttpResponse<HttpBody>) => void;

/** Handles one request. Must call `respond` exactly once, synchronously or asynchronously. */
export type HttpHandler = (request: HttpRequest, respond: HttpResponder) => void;

/** A listening HTTP server. */
export interface HttpListener {
  readonly host: string;
  /** The bound port, which is chosen by the OS if port 0 was requested. */
  readonly port: number;
  /** Stops listening, closes all connections and then calls `done`. */
  close(done: () => void): void;
}

export interface HttpServer {
  /** Starts listening. Calls `done` once, asynchronously, with the listener or a `LISTEN_FAILED` error. */
  listen(
    options: { readonly host: string; readonly port: number; readonly handler: HttpHandler },
    done: (error: BrokerError | null, listener: HttpListener | null) => void,
  ): void;
}
