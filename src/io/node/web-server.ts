/** An HTTP or HTTPS server for a Fetch API handler. */
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { getRequestListener } from '@hono/node-server';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { BrokerError } from '../../base/broker-error.ts';
import type { TlsKeyStore, TlsReport, TlsSettings } from '../tls.ts';
import { ReloadingContext } from './tls/reloading-context.ts';

const MAX_CONNECTIONS = 2_048;
/** Requests on one connection that wait for an earlier response. More close the connection. */
const MAX_PIPELINED_REQUESTS = 32;
const LIMITS = {
  headersTimeout: 10_000,
  /** For receiving a request. Responses may stream indefinitely. */
  requestTimeout: 60_000,
  connectionsCheckingInterval: 5_000,
  /** Longer than the idle timeout of common proxies, so that they close first. */
  keepAliveTimeout: 75_000,
  /** Large enough for a read cursor over many partitions. */
  maxHeaderSize: 128 * 1024,
  /** TCP keepalive detects a vanished client of a quiet stream. */
  keepAlive: true,
  keepAliveInitialDelay: 30_000,
};
/** Closes a connection that makes no progress, such as a stream whose client has stopped reading. */
const IDLE_TIMEOUT_MS = 300_000;
const HANDSHAKE_TIMEOUT_MS = 10_000;
/** A large body is written in slices, which tells a slow client from one that has stopped reading. */
const SLICE_BYTES = 128 * 1024;
const MAX_DISCARDED_BYTES = 64 * 1024 * 1024;

export interface WebServerOptions {
  readonly host: string;
  readonly port: number;
  readonly keyStore: TlsKeyStore | null;
  readonly report: TlsReport;
  readonly handle: (request: Request, client: WebClient) => WebResponse | Promise<WebResponse>;
}

export interface WebResponse {
  readonly status: number;
  readonly headers: Headers;
  /** If a stream fails, the response is left incomplete. */
  readonly body: Uint8Array | ReadableStream<Uint8Array> | null;
}

/** The receiver of one response. */
export interface WebClient {
  readonly address: string;
  /** Resolves when the response has been flushed or the connection has closed. */
  readonly done: Promise<void>;
  /** For how long the response has been waiting for the client to read. */
  stalledMs(): number;
  disconnect(): void;
}

export interface WebServer {
  readonly port: number;
  /** Also closes connections with a request in flight. */
  close(): Promise<void>;
}

/** @throws BrokerError `TLS_INVALID`, or `LISTEN_FAILED` with the system's error code as its message */
export async function startWebServer(options: WebServerOptions): Promise<WebServer> {
  const { host, port, keyStore, report, handle } = options;
  const server = keyStore === null ? createServer(LIMITS) : createTlsServer(keyStore, report);
  server.maxConnections = MAX_CONNECTIONS;
  server.timeout = IDLE_TIMEOUT_MS;
  server.on('request', requestListener(handle));
  // `closeAllConnections` would miss those that are still in the TLS handshake.
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  await new Promise<void>((resolve, reject) => {
    // After the server is listening, an error affects only a single accept.
    server.on('error', (cause: NodeJS.ErrnoException) =>
      reject(new BrokerError('LISTEN_FAILED', cause.code ?? cause.message, { cause })),
    );
    server.listen({ host, port }, resolve);
  });
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        for (const socket of sockets) socket.destroy();
      }),
  };
}

function requestListener(handle: WebServerOptions['handle']): RequestListener {
  const listener = getRequestListener(
    async (request, { outgoing }) => {
      const writer = new ResponseWriter(outgoing as ServerResponse);
      await writer.send(await handle(request, writer));
      return RESPONSE_ALREADY_SENT;
    },
    { overrideGlobalObjects: false },
  );
  const waiting = new WeakMap<Socket, number>();
  return (request, response) => {
    if (response.socket !== null) return void listener(request, response);
    // Older Node versions emit no `close` for a response that awaits its turn, which would leak its handler.
    const { socket } = request;
    const count = (waiting.get(socket) ?? 0) + 1;
    if (count > MAX_PIPELINED_REQUESTS) return void socket.destroy();
    waiting.set(socket, count);
    response.once('socket', () => {
      waiting.set(socket, (waiting.get(socket) ?? 1) - 1);
      if (!socket.destroyed) void listener(request, response);
    });
  };
}

/** Hono's adapter reports no progress, prints a body's error to stderr and drops the chunks before it. */
class ResponseWriter implements WebClient {
  readonly address: string;
  readonly done: Promise<void>;
  readonly #outgoing: ServerResponse;
  #lastWriteMs = 0;
  /** Set when no more data can follow, so that there is no reason to wait for the client. */
  #hasEnded = false;
  #resume = (): void => undefined;

  constructor(outgoing: ServerResponse) {
    this.#outgoing = outgoing.on('drain', () => this.#resume());
    this.address = outgoing.req.socket.remoteAddress ?? '';
    this.done = new Promise<void>((resolve) => outgoing.once('close', resolve)).then(() => this.#end());
  }

  stalledMs(): number {
    return this.#outgoing.headersSent && this.#outgoing.writableLength > 0
      ? performance.now() - this.#lastWriteMs
      : 0;
  }

  disconnect(): void {
    closeIncomplete(this.#outgoing);
    this.#outgoing.destroy();
  }

  async send({ status, headers, body }: WebResponse): Promise<void> {
    const outgoing = this.#outgoing.setHeaders(headers);
    outgoing.statusCode = status;
    if (body instanceof Uint8Array) {
      outgoing.setHeader('content-length', body.length);
      await this.#write(body);
      await this.#discardUpload();
    } else if (body !== null) return await this.#stream(body.getReader());
    outgoing.end();
  }

  /**
   * Many clients read a response only after sending their body, and Hono's adapter resets the connection if
   * that takes more than half a second. `requestTimeout` bounds the wait.
   */
  async #discardUpload(): Promise<void> {
    const { req: request } = this.#outgoing;
    if (request.complete || request.readableDidRead) return;
    if (Number(request.headers['content-length']) <= MAX_DISCARDED_BYTES)
      await Promise.race([this.done, new Promise((resolve) => request.resume().once('end', resolve))]);
  }

  async #stream(reader: ReadableStreamDefaultReader<Uint8Array>): Promise<void> {
    const end = (): void => this.#end();
    reader.closed.then(end, end);
    this.done.then(() => reader.cancel()).catch(() => undefined);
    this.#outgoing.flushHeaders();
    try {
      for (let next = await reader.read(); !next.done; next = await reader.read())
        await this.#write(next.value);
      this.#outgoing.end();
    } catch {
      // Node coalesces the chunks of one tick before it passes them to the socket. The last may be the error.
      await nextIteration();
      closeIncomplete(this.#outgoing);
    }
  }

  async #write(bytes: Uint8Array): Promise<void> {
    for (let position = 0; position < bytes.length && !this.#outgoing.destroyed; position += SLICE_BYTES) {
      this.#lastWriteMs = performance.now();
      if (!this.#outgoing.write(bytes.subarray(position, position + SLICE_BYTES)) && !this.#hasEnded)
        await new Promise<void>((resolve) => (this.#resume = resolve));
    }
  }

  #end(): void {
    this.#hasEnded = true;
    this.#resume();
  }
}

/** HTTP/1.0 has no last chunk whose absence marks a failure, so only a reset can. TLS cannot send one. */
function closeIncomplete({ socket, chunkedEncoding }: ServerResponse): void {
  if (socket === null || socket.destroyed) return;
  if (chunkedEncoding || 'encrypted' in socket) socket.destroySoon();
  else socket.resetAndDestroy();
}

/** A renewed keystore file takes effect for new connections. */
function createTlsServer(keyStore: TlsKeyStore, report: TlsReport): SecureServer {
  const settings: TlsSettings = { keyStore, trustStore: null, protocols: ['TLS'], cipherSuites: [] };
  const context = new ReloadingContext({ settings: () => settings, report });
  let loaded = context.current;
  const server = createSecureServer({ ...LIMITS, ...loaded.options, handshakeTimeout: HANDSHAKE_TIMEOUT_MS });
  return server.prependListener('connection', () => {
    if (context.current === loaded) return;
    loaded = context.current;
    server.setSecureContext(loaded.options);
  });
}
