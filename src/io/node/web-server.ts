/** An HTTP or HTTPS server for a Fetch API handler. */
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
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

export interface WebServerOptions {
  readonly host: string;
  readonly port: number;
  readonly keyStore: TlsKeyStore | null;
  readonly report: TlsReport;
  /** A response with `X-Accel-Buffering: no` is streamed, and left incomplete if its body fails. */
  readonly handle: (request: Request) => Response | Promise<Response>;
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
      const response = await handle(request);
      if (response.body === null || response.headers.get('x-accel-buffering') !== 'no') return response;
      await sendStream(response, response.body.getReader(), outgoing as ServerResponse);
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

/** Hono's adapter would print a body's error to stderr and drop the chunks that precede it. */
async function sendStream(
  { status, headers }: Response,
  reader: ReadableStreamDefaultReader<Uint8Array>,
  outgoing: ServerResponse,
): Promise<void> {
  const cancel = (): void => void reader.cancel().catch(() => undefined);
  if (outgoing.destroyed) return cancel();
  let hasEnded = false;
  let resume = (): void => undefined;
  const onEnd = (): void => {
    hasEnded = true;
    resume();
  };
  outgoing.once('close', cancel).on('drain', () => resume());
  reader.closed.then(onEnd, onEnd);
  outgoing.writeHead(status, Object.fromEntries(headers)).flushHeaders();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read())
      if (!outgoing.write(next.value) && !hasEnded) await new Promise<void>((resolve) => (resume = resolve));
    outgoing.end();
  } catch {
    closeIncomplete(outgoing);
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
