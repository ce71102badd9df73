/** Route definitions. One definition drives request validation, dispatch and the OpenAPI description. */
import type { z } from 'zod';
import type { Logger } from '../../base/logger.ts';
import type { RegistryClient } from '../../schema/registry-client.ts';
import type { Caller } from '../auth/caller.ts';
import type { GatewayConfig } from '../config.ts';

export interface RouteContext<Params = unknown, Query = unknown, Body = unknown> {
  readonly params: Params;
  readonly query: Query;
  readonly body: Body;
  /** The body as it was sent, or empty if the route has none. */
  readonly bodyText: string;
  readonly headers: Headers;
  readonly caller: Caller;
  /** The schema registry with the caller's permissions, or null if the gateway has none. */
  readonly registry: RegistryClient | null;
  /** Aborted when the client disconnects, the user signs out or the gateway shuts down. */
  readonly signal: AbortSignal;
  /** Requests that an `isStoppable` stream finish early. Its response stays open for a final report. */
  readonly stop: { readonly id: string; readonly signal: AbortSignal };
  /** The last checkpoint of a stream that began in another worker. */
  readonly checkpoint?: unknown;
  /** See `isBoundedByRecordSize`. */
  readonly onLargeBatch?: () => void;
  /** Lets a worker read a file that the caller has uploaded to the gateway. See `Uploads.read`. */
  readonly readUpload?: (id: string, position: number, maxBytes: number) => Promise<Uint8Array | null>;
  readonly config: GatewayConfig;
  readonly logger: Logger;
}

interface RouteDescription<Params, Query, Body> {
  /** The OpenAPI operation ID, such as `listTopics`. */
  readonly id: string;
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Relative to `/api/v1`, with parameters in braces, such as `/topics/{topic}`. */
  readonly path: string;
  readonly tag: string;
  readonly summary: string;
  readonly description?: string;
  readonly params?: z.ZodType<Params>;
  /** Each value arrives as a string. A field that is an array receives every occurrence of its parameter. */
  readonly query?: z.ZodType<Query>;
  readonly body?: z.ZodType<Body>;
  /** Defaults to `MAX_BODY_BYTES`. */
  readonly maxBodyBytes?: number;
  /** Set on a route that is not a GET but changes nothing, so that read-only mode allows it. */
  readonly isReadOnly?: boolean;
  /**
   * Runs the route in this lane of the worker pool. Consecutive requests may then run in different processes,
   * so state that they share can only be a cache.
   */
  readonly worker?: 'read' | 'scan' | 'write';
  /**
   * Whether only the size of the records determines the memory that a read with this input needs. If a worker
   * has too little, such a request is repeated in a larger one. Any other input is repeated there only after
   * the route has called `onLargeBatch`.
   */
  isBoundedByRecordSize?(input: { readonly query: unknown; readonly body: unknown }): boolean;
  /** Tells the user what to do if the route exceeds the memory of its worker. */
  readonly memoryAdvice?: string;
  /** Memory that the route may need to prepare its response. A request waits until the byte budget has it. */
  readonly reservedBytes?: number;
  /**
   * Rejects a caller before a large body is read. Set it unless only the body names the resource. It merely
   * saves work: the cluster authorizes the operation itself.
   */
  authorize?(
    context: Pick<RouteContext<NoInfer<Params>, NoInfer<Query>>, 'caller' | 'params' | 'query'>,
  ): Promise<void>;
}

export interface JsonRoute<Params, Query, Body, Result> extends RouteDescription<Params, Query, Body> {
  readonly response: z.ZodType<Result>;
  /** @throws ApiError or ClientError, which become error responses */
  handle(context: RouteContext<Params, Query, Body>): Promise<NoInfer<Result>>;
}

export interface StreamRoute<Params, Query, Body> extends RouteDescription<Params, Query, Body> {
  readonly produces: 'text/event-stream' | 'application/x-ndjson' | 'application/octet-stream';
  /** The media types that a request can select instead of `produces`. */
  readonly alsoProduces?: readonly string[];
  /** Lets the same user abort `context.stop` with `POST /streams/{id}/stop`. */
  readonly isStoppable?: boolean;
  /** Whether every chunk is a `StreamEvents` that has a checkpoint or has `ended`. */
  readonly isPausable?: boolean;
  /** The schema of one event or line. */
  readonly item?: z.ZodType;
  /** Maximum concurrent responses of this route, in total and for one signed-in user. More get a 429. */
  readonly maxConcurrent: { readonly total: number; readonly perUser: number };
  /**
   * Errors before the promise resolves become error responses. The gateway pulls chunks only as fast as the
   * client reads them, and calls the iterator's `return` when the response ends for any reason.
   */
  open(context: RouteContext<Params, Query, Body>): Promise<StreamBody>;
}

/** A small chunk that a repeated request need not reproduce. It is sent entirely or not at all. */
export interface StreamEvents {
  readonly text: string;
  /** Lets another worker continue after this chunk. It is copied as by `structuredClone`. */
  readonly checkpoint?: unknown;
  /** A stream is paused only once it has advanced in its current worker, or has nothing to read. */
  readonly state?: 'advanced' | 'idle' | 'ended' | undefined;
}

export interface StreamBody {
  readonly chunks: AsyncIterable<string | Uint8Array | StreamEvents>;
  /** The checkpoint before the first chunk. */
  readonly checkpoint?: unknown;
  /** Overrides the route's `produces` with one of its `alsoProduces`. */
  readonly contentType?: string;
  /** If set, browsers save the response under this name. */
  readonly fileName?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Called exactly once when the response ends, even if no chunk was pulled. */
  readonly close?: () => void;
}

export type Route = JsonRoute<unknown, unknown, unknown, unknown> | StreamRoute<unknown, unknown, unknown>;

export const MAX_BODY_BYTES = 1024 * 1024;

export function jsonRoute<Result, Params = undefined, Query = undefined, Body = undefined>(
  route: JsonRoute<Params, Query, Body, Result>,
): Route {
  return route;
}

export function streamRoute<Params = undefined, Query = undefined, Body = undefined>(
  route: StreamRoute<Params, Query, Body>,
): Route {
  return route;
}
