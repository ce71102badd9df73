/** What the gateway and a worker exchange while the worker runs a route. */
import type { Credentials } from '../api/session-model.ts';
import type { ApiError } from '../http/api-error.ts';
import type { StreamBody, StreamEvents } from '../http/route.ts';
import type { RegistryCall } from './remote-registry.ts';

/** Request bodies and stream chunks travel in slices, because both ends copy a message. */
export const SLICE_BYTES = 512 * 1024;

/** The size and checksum of a stream's first bytes. */
export interface StreamPosition {
  readonly sizeBytes: number;
  readonly crc: number;
}

export interface RouteRequest {
  readonly routeId: string;
  /** The parameters and the query are already validated. */
  readonly params: unknown;
  readonly query: unknown;
  readonly headers: [string, string][];
  readonly bodyBytes: number;
  readonly credentials: Credentials | null;
  readonly registry: { readonly urlContext: string } | null;
  readonly stopId: string;
  /** What earlier workers have sent. */
  readonly resumeAt: StreamPosition;
  readonly checkpoint: unknown;
  /** Whether to return a `Turn` instead of writing the stream. */
  readonly isTurn: boolean;
}

/** A short part of a pausable stream. It is returned at once, so that the worker never waits for a client. */
export interface Turn {
  readonly bytes: Uint8Array;
  readonly checkpoint: unknown;
  readonly state: NonNullable<StreamEvents['state']>;
}

export type RouteCall =
  | { readonly type: 'config' }
  /** See `Route.isBoundedByRecordSize`. Only the worker parses the body. */
  | { readonly type: 'bounded-by-record-size' }
  | { readonly type: 'large-batch' }
  | { readonly type: 'body'; readonly position: number }
  | { readonly type: 'upload'; readonly id: string; readonly position: number; readonly maxBytes: number }
  /** Returns when the user stops the stream. */
  | { readonly type: 'await-stop' }
  | { readonly type: 'open'; readonly head: Omit<StreamBody, 'chunks' | 'close'> }
  /** Returns when the client is ready for more. */
  | {
      readonly type: 'write';
      readonly slice: Uint8Array;
      readonly end: StreamPosition;
      readonly events?: Omit<StreamEvents, 'text'>;
      readonly chunkBytes: number;
      readonly isLast: boolean;
    }
  | RegistryCall;

export interface RouteOutput {
  readonly json?: Uint8Array;
  readonly turn?: Turn;
}

export type RouteResult = RouteOutput | { readonly error: Pick<ApiError, 'status' | 'code' | 'message'> };
