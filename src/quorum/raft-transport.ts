import type { ErrorCode } from '../base/errors.ts';
import type { RaftApis, OutboundRequest, ServedApiKey } from '../raft/raft-api.ts';

/** The outcome of an outbound request. */
export type RaftSendResult =
  /** The decoded response. The receiver owns all buffers in it. */
  | { readonly body: RaftApis[keyof RaftApis]['response'] }
  /**
   * No response: a connection failure, a timeout, or UNSUPPORTED_VERSION if the peer does not support the
   * request's `minVersion`.
   */
  | { readonly body: null; readonly errorCode: ErrorCode };

/** Carries requests between the members of a quorum. */
export interface RaftTransport {
  /** `done` is called asynchronously and at most once. */
  send(request: OutboundRequest, done: (result: RaftSendResult) => void): void;
  /** Registers the handler for inbound requests. Called once, when the node joins the quorum. */
  serve(handler: (request: PeerRequest, done: PeerResponseCallback) => void): void;
  /** Whether the last request to this address failed. */
  isFailing(host: string, port: number): boolean;
}

/** An inbound request from another member. */
export interface PeerRequest<K extends ServedApiKey = ServedApiKey> {
  readonly apiKey: K;
  readonly apiVersion: number;
  readonly body: RaftApis[K]['request'];
}

/**
 * Called once with the complete response, including records or snapshot bytes, or with null if the node has
 * stopped.
 */
export type PeerResponseCallback = (body: RaftApis[ServedApiKey]['responseInput'] | null) => void;
