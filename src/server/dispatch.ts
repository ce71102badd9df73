/**
 * From a frame to a handler: header, version, body. The table of handlers is also what ApiVersions
 * advertises: an API that is not in it does not exist.
 */
import { assert } from '../base/assert.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { type Codec, codecOf } from '../protocol/codec.ts';
import { decodeRequestHeader, encodeResponse } from '../protocol/headers.ts';
import { MetadataImage } from '../metadata/metadata-image.ts';
import { ProtocolError } from '../protocol/protocol-error.ts';
import type { InputOf, MessageOf, MessageSpec } from '../protocol/schema.ts';
import type { SendPart } from '../io/network.ts';
import { type Quotas, unlimited } from '../security/quotas.ts';
import type { Dispatcher, ParsedRequest } from './dispatcher.ts';
import type { Counters } from './counters.ts';
import type { Frame } from './frame.ts';
import { type AnswerSink, type ConnectionInfo, RequestContext } from './request-context.ts';

/** Bytes of the shortest request header: API key, version, correlation id, length of the client id. */
const MIN_HEADER_BYTES = 10;

/** One API as the broker serves it; see `api` for the typed form. */
export interface ApiHandler {
  readonly apiKey: number;
  /** Versions that are served, both inclusive. */
  readonly minVersion: number;
  readonly maxVersion: number;
  /** Lowest version that ApiVersions tells, where that differs (Produce). */
  readonly advertisedMinVersion: number;
  readonly request: MessageSpec;
  readonly response: MessageSpec;
  /** Later requests of such APIs may be taken up while this one waits for its answer. */
  readonly overlaps: boolean;
  /**
   * The request's `records` fields are views that the handler uses after its call: the frame's bytes are made
   * to last until it is settled.
   */
  readonly keepsFrame: boolean;
  handle(context: RequestContext, request: object): void;
  /**
   * Answers a version that is not served (only ApiVersions does); the context is of version 0, the body was
   * not read.
   */
  readonly handleUnsupported: ((context: RequestContext) => void) | null;
  /** The newest published metadata, of the API that tells of it to clients that have not logged in. */
  readonly metadata?: () => MetadataImage;
  /** Called with the node's settings when the API is added to a table. */
  readonly configure?: (config: BrokerConfig) => void;
}

/** What `api` needs to know. */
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

/** Makes a table entry of a typed definition. */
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

/** The dispatch table of a broker. */
export class DispatchTable implements Dispatcher {
  /** Of the clients that ask. */
  quotas: Quotas = unlimited;
  readonly #entries: (ApiHandler | undefined)[] = [];
  readonly #codecs: (Codec<MessageSpec> | undefined)[][] = [];
  readonly #counters: Counters;
  readonly #monotonicMs: () => number;
  readonly #deadlineMs: number;
  readonly #config: BrokerConfig | undefined;

  /**
   * @param deadlineMs how long a request may take before its answer is of no use (`request.timeout.ms` of
   * clients).
   */
  constructor(options: {
    counters: Counters;
    monotonicMs: () => number;
    deadlineMs: number;
    /** For the handlers that ask for it. */
    config?: BrokerConfig;
  }) {
    this.#config = options.config;
    this.#counters = options.counters;
    this.#monotonicMs = options.monotonicMs;
    this.#deadlineMs = options.deadlineMs;
  }

  /** Adds an API; a second one of the same key is a bug. */
  add(handler: ApiHandler): void {
    if (this.#entries[handler.apiKey] !== undefined)
      throw new Error(`API ${handler.apiKey} has two handlers`);
    this.#entries[handler.apiKey] = handler;
    this.#codecs[handler.apiKey] = [];
    if (this.#config !== undefined) handler.configure?.(this.#config);
  }

  /** The newest published metadata, for logins; empty before ApiVersions is served. */
  get metadata(): MetadataImage {
    return this.#entries[ApiKey.API_VERSIONS]?.metadata?.() ?? MetadataImage.EMPTY;
  }

  /** The handler of an API that is served. */
  handler(apiKey: number): ApiHandler {
    const handler = this.#entries[apiKey];
    assert(handler !== undefined, 'the API is served');
    return handler;
  }

  /** Puts a handler in the place of the API's own, which it must resemble in all but what it does. */
  replace(handler: ApiHandler): void {
    assert(this.#entries[handler.apiKey] !== undefined, 'the API is served');
    this.#entries[handler.apiKey] = handler;
  }

  /** All APIs served, by ascending key. */
  handlers(): ApiHandler[] {
    return this.#entries.filter((entry) => entry !== undefined);
  }

  /** See `Dispatcher`. */
  overlaps(apiKey: number): boolean {
    return this.#entries[apiKey]?.overlaps ?? false;
  }

  /** See `Dispatcher`. */
  parse(connection: ConnectionInfo, frame: Frame, sink: AnswerSink): ParsedRequest | string {
    const lengthBytes = frame.end - frame.start;
    if (lengthBytes < MIN_HEADER_BYTES) return `a request of ${lengthBytes} bytes has no header`;
    const apiKey = frame.buffer.readInt16BE(frame.start);
    const apiVersion = frame.buffer.readInt16BE(frame.start + 2);
    const handler = apiKey < 0 ? undefined : this.#entries[apiKey];
    if (handler === undefined) return `API ${apiKey} is not served`;
    const isSupported = apiVersion >= handler.minVersion && apiVersion <= handler.maxVersion;
    if (!isSupported && handler.handleUnsupported === null) {
      return `version ${apiVersion} of API ${apiKey} is not served`;
    }
    try {
      return this.#read({ connection, frame, sink, handler, isSupported });
    } catch (error) {
      if (error instanceof ProtocolError) return `API ${apiKey} version ${apiVersion}: ${error.message}`;
      throw error;
    }
  }

  #read({ connection, frame, sink, handler, isSupported }: Incoming): ParsedRequest {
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
      deadlineMs: receivedMs + this.#deadlineMs,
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

  /** See `Dispatcher`. A ProtocolError out of a handler is its bug, not the client's. */
  handle({ context, body }: ParsedRequest): void {
    const handler = this.#entries[context.apiKey] as ApiHandler;
    if (body === null) return handler.handleUnsupported?.(context);
    try {
      const throttleMs = this.quotas.requestThrottleMs(context);
      if (throttleMs === null) return handler.handle(context, body);
      context.throttleMs = throttleMs;
      const startedMs = this.#monotonicMs();
      handler.handle(context, body);
      return this.quotas.requestHandled(context, this.#monotonicMs() - startedMs);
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

  /** See `Dispatcher`. */
  encode(context: RequestContext, body: object): SendPart[] {
    const handler = this.#entries[context.apiKey] as ApiHandler;
    const { throttleMs, apiVersion, correlationId } = context;
    const answer = throttleMs > 0 ? { ...body, throttleTimeMs: throttleMs } : body;
    return encodeResponse(handler, apiVersion, correlationId, answer) as SendPart[];
  }
}

interface Incoming {
  readonly connection: ConnectionInfo;
  readonly frame: Frame;
  readonly sink: AnswerSink;
  readonly handler: ApiHandler;
  readonly isSupported: boolean;
}
