/**
 * Decodes request frames and routes them to handlers. ApiVersions advertises exactly the APIs in the dispatch
 * table.
 */
import { assert } from '../base/assert.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { ApiKey, apiName } from '../protocol/api-keys.ts';
import { type Codec, codecOf } from '../protocol/codec.ts';
import { written } from '../protocol/encoding.ts';
import { decodeRequestHeader, encodeResponse } from '../protocol/headers.ts';
import { MetadataImage } from '../metadata/metadata-image.ts';
import { ProtocolError } from '../protocol/protocol-error.ts';
import type { InputOf, MessageOf, MessageSpec } from '../protocol/schema.ts';
import type { SendPart } from '../io/network.ts';
import { type Quotas, unlimited } from '../security/quotas.ts';
import type { Dispatcher, ParsedRequest } from './dispatcher.ts';
import type { Counters } from './counters.ts';
import type { Frame } from './frame.ts';
import { type ResponseSink, type ConnectionInfo, RequestContext } from './request-context.ts';

/** Size of the shortest request header: API key, version, correlation id and client id length. */
const MIN_HEADER_BYTES = 10;

/** The handler of one API. Use `api` to create one from a typed definition. */
export interface ApiHandler {
  readonly apiKey: number;
  /** Supported version range, inclusive. */
  readonly minVersion: number;
  readonly maxVersion: number;
  /** The minimum version that ApiVersions advertises. Differs from `minVersion` only for Produce. */
  readonly advertisedMinVersion: number;
  readonly request: MessageSpec;
  readonly response: MessageSpec;
  /** Whether later requests of overlapping APIs may start while this one is waiting for its response. */
  readonly overlaps: boolean;
  /**
   * Whether the handler uses the request's `records` views after returning. If so, the frame is retained
   * until the request completes.
   */
  readonly keepsFrame: boolean;
  handle(context: RequestContext, request: object): void;
  /**
   * Responds to an unsupported version; only ApiVersions implements this. The context has version 0 and the
   * body is not decoded.
   */
  readonly handleUnsupported: ((context: RequestContext) => void) | null;
  /** The latest published metadata. Provided by the ApiVersions handler for use before authentication. */
  readonly metadata?: () => MetadataImage;
  /** Called with the node's config when the handler is added to a table. */
  readonly configure?: (config: BrokerConfig) => void;
}

/** The typed form of `ApiHandler`. */
export interface ApiDefinition<Q extends MessageSpec, R extends MessageSpec> {
  readonly apiKey: number;
  readonly minVersion: number;
  readonly maxVersion: number;
  readonly advertisedMinVersion?: number;
  readonly request: Q;
  readonly response: R;
  readonly overlaps?: boolean;
  readonly keepsFrame?: boolean;
  handle(context: RequestContext<InputOf<R>>, request: MessageOf<Q>): void;
  handleUnsupported?(context: RequestContext<InputOf<R>>): void;
  readonly metadata?: () => MetadataImage;
  readonly configure?: (config: BrokerConfig) => void;
}

/** Creates a dispatch table entry from a typed definition. */
export function api<Q extends MessageSpec, R extends MessageSpec>(
  definition: ApiDefinition<Q, R>,
): ApiHandler {
  return {
    overlaps: false,
    keepsFrame: false,
    advertisedMinVersion: definition.minVersion,
    handleUnsupported: null,
    ...definition,
  };
}

/** Maps API keys to their handlers. */
export class DispatchTable implements Dispatcher {
  /** The client quotas; unlimited unless the owner replaces them. */
  quotas: Quotas = unlimited;
  readonly #entries: (ApiHandler | undefined)[] = [];
  readonly #codecs: (Codec<MessageSpec> | undefined)[][] = [];
  readonly #counters: Counters;
  readonly #monotonicMs: () => number;
  readonly #requestTimeoutMs: number;
  readonly #config: BrokerConfig | undefined;

  /**
   * @param options.requestTimeoutMs how long a client is assumed to wait for a response
   * (`request.timeout.ms`).
   */
  constructor(options: {
    counters: Counters;
    monotonicMs: () => number;
    requestTimeoutMs: number;
    /** Passed to each handler's `configure`. */
    config?: BrokerConfig;
  }) {
    this.#config = options.config;
    this.#counters = options.counters;
    this.#monotonicMs = options.monotonicMs;
    this.#requestTimeoutMs = options.requestTimeoutMs;
  }

  /** Registers a handler. Throws if its API key already has one. */
  add(handler: ApiHandler): void {
    if (this.#entries[handler.apiKey] !== undefined)
      throw new Error(`API ${handler.apiKey} already has a handler`);
    this.#entries[handler.apiKey] = handler;
    this.#codecs[handler.apiKey] = [];
    if (this.#config !== undefined) handler.configure?.(this.#config);
  }

  /** The latest published metadata, for authentication. Empty until the ApiVersions handler is registered. */
  get metadata(): MetadataImage {
    return this.#entries[ApiKey.API_VERSIONS]?.metadata?.() ?? MetadataImage.EMPTY;
  }

  /** Returns the handler of an API, which must be registered. */
  handler(apiKey: number): ApiHandler {
    const handler = this.#entries[apiKey];
    assert(handler !== undefined, 'the API must have a handler');
    return handler;
  }

  /** Replaces a registered handler. The replacement must have the same versions and schemas. */
  replace(handler: ApiHandler): void {
    assert(this.#entries[handler.apiKey] !== undefined, 'the API must have a handler');
    this.#entries[handler.apiKey] = handler;
  }

  /** Returns all handlers in ascending order of API key. */
  handlers(): ApiHandler[] {
    return this.#entries.filter((entry) => entry !== undefined);
  }

  overlaps(apiKey: number): boolean {
    return this.#entries[apiKey]?.overlaps ?? false;
  }

  parse(connection: ConnectionInfo, frame: Frame, sink: ResponseSink): ParsedRequest | string {
    const lengthBytes = frame.end - frame.start;
    if (lengthBytes < MIN_HEADER_BYTES) return `request of ${lengthBytes} bytes is too short for a header`;
    const apiKey = frame.buffer.readInt16BE(frame.start);
    const apiVersion = frame.buffer.readInt16BE(frame.start + 2);
    const handler = apiKey < 0 ? undefined : this.#entries[apiKey];
    if (handler === undefined) return `${apiName(apiKey)} is not supported on this listener`;
    const isSupported = apiVersion >= handler.minVersion && apiVersion <= handler.maxVersion;
    if (!isSupported && handler.handleUnsupported === null) {
      return `version ${apiVersion} of ${apiName(apiKey)} is not supported`;
    }
    try {
      return this.#decode({ connection, frame, sink, handler, isSupported });
    } catch (error) {
      if (error instanceof ProtocolError) return `${apiName(apiKey)} version ${apiVersion}: ${error.message}`;
      throw error;
    }
  }

  #decode({ connection, frame, sink, handler, isSupported }: IncomingFrame): ParsedRequest {
    const keepsFrame = isSupported && handler.keepsFrame;
    if (keepsFrame) frame.own();
    const header = decodeRequestHeader(frame.buffer, frame.start, frame.end);
    const receivedMs = this.#monotonicMs();
    const context = new RequestContext(sink, {
      connection,
      apiKey: handler.apiKey,
      apiVersion: isSupported ? header.apiVersion : 0,
      correlationId: header.correlationId,
      clientId: header.clientId,
      requestBytes: frame.end - frame.start,
      receivedMs,
      deadlineMs: receivedMs + this.#requestTimeoutMs,
    });
    context.overlaps = handler.overlaps;
    let body: object | null = null;
    if (isSupported) {
      const codec = this.#codec(handler, header.apiVersion);
      body = codec.decode(frame.buffer, header.bodyStart, frame.end);
      if (codec.lastEnd < frame.end) {
        this.#counters.trailingBytesFrames++;
        this.#counters.trailingBytes += frame.end - codec.lastEnd;
      }
    }
    if (connection.isLocal !== true) this.#counters.api(handler.apiKey).requests++;
    return { context, body, keepsFrame };
  }

  /**
   * Catches the handler's exceptions: even a ProtocolError thrown by a handler is a broker bug, not a
   * malformed request.
   */
  handle({ context, body }: ParsedRequest): void {
    const handler = this.#entries[context.apiKey] as ApiHandler;
    if (body === null) return handler.handleUnsupported?.(context);
    try {
      const throttleMs = this.quotas.requestThrottleMs(context);
      // No request quota applies, so the handler need not be timed.
      if (throttleMs === null) return handler.handle(context, body);
      context.throttleMs = throttleMs;
      const startedMs = this.#monotonicMs();
      handler.handle(context, body);
      return this.quotas.recordRequestTime(context, this.#monotonicMs() - startedMs);
    } catch (error) {
      return context.fail(error);
    }
  }

  #codec(handler: ApiHandler, version: number): Codec<MessageSpec> {
    const codecs = this.#codecs[handler.apiKey] as (Codec<MessageSpec> | undefined)[];
    let codec = codecs[version];
    if (codec === undefined) {
      codec = codecOf(handler.request, version);
      codecs[version] = codec;
    }
    return codec;
  }

  encode(context: RequestContext, body: object): SendPart[] {
    const handler = this.#entries[context.apiKey] as ApiHandler;
    const { throttleMs, apiVersion, correlationId } = context;
    const response = throttleMs > 0 ? { ...body, throttleTimeMs: throttleMs } : body;
    written.hasErrorCode = false;
    const parts = encodeResponse(handler, apiVersion, correlationId, response) as SendPart[];
    context.hasError = written.hasErrorCode;
    return parts;
  }
}

interface IncomingFrame {
  readonly connection: ConnectionInfo;
  readonly frame: Frame;
  readonly sink: ResponseSink;
  readonly handler: ApiHandler;
  readonly isSupported: boolean;
}
