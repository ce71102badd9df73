import type * as http from 'node:http';
import { BrokerError } from '../../base/broker-error.ts';
import type { HttpHandler, HttpListener, HttpServer } from '../http.ts';

const HEADERS_TIMEOUT_MS = 5_000;
const REQUEST_TIMEOUT_MS = 10_000;
const KEEP_ALIVE_TIMEOUT_MS = 15_000;
const MAX_HEADER_BYTES = 16 * 1024;
const MAX_CONNECTIONS = 64;

/**
 * `HttpServer` implementation on `node:http`. Its limits are tight because it only serves operational
 * endpoints.
 */
export class NodeHttpServer implements HttpServer {
  readonly #background: boolean;

  /** @param options if `background` is set, the server does not keep the process alive */
  constructor(options: { readonly background?: boolean } = {}) {
    this.#background = options.background === true;
  }

  listen(
    options: { readonly host: string; readonly port: number; readonly handler: HttpHandler },
    done: (error: BrokerError | null, listener: HttpListener | null) => void,
  ): void {
    const { host, port, handler } = options;
    // Loading `node:http` takes 15 ms, which a node without an admin port should not pay at startup.
    const server = process.getBuiltinModule('node:http').createServer({
      headersTimeout: HEADERS_TIMEOUT_MS,
      requestTimeout: REQUEST_TIMEOUT_MS,
      keepAliveTimeout: KEEP_ALIVE_TIMEOUT_MS,
      maxHeaderSize: MAX_HEADER_BYTES,
    });
    server.maxConnections = MAX_CONNECTIONS;
    if (this.#background) {
      server.unref();
      server.on('connection', (socket) => socket.unref());
    }
    server.on('request', (request, response) => serve(handler, request, response));
    const onListenError = (error: NodeJS.ErrnoException): void => {
      const endpoint = `${host || 'all addresses'}, port ${port}`;
      done(
        new BrokerError('LISTEN_FAILED', `cannot listen for HTTP on ${endpoint}: ${error.code}`, {
          cause: error,
        }),
        null,
      );
    };
    server.once('error', onListenError);
    server.listen({ port, ...(host === '' ? {} : { host }) }, () => {
      server.off('error', onListenError);
      // Later errors only affect a single accept, and the client sees that failure.
      server.on('error', () => {});
      const address = server.address();
      done(null, {
        host,
        port: typeof address === 'object' && address !== null ? address.port : port,
        close: (closed) => {
          server.close(() => closed());
          server.closeAllConnections();
        },
      });
    });
  }
}

function serve(handler: HttpHandler, request: http.IncomingMessage, response: http.ServerResponse): void {
  request.resume();
  const method = request.method ?? 'GET';
  const path = (request.url ?? '/').replace(/[?#].*$/s, '');
  handler({ method, path }, (result) => {
    if (response.destroyed) return;
    const chunks = typeof result.body === 'string' ? [Buffer.from(result.body)] : result.body;
    response.writeHead(result.status, {
      'content-type': result.contentType,
      'content-length': chunks.reduce((sum, chunk) => sum + chunk.length, 0),
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
    });
    if (method !== 'HEAD') for (const chunk of chunks) response.write(chunk);
    response.end();
  });
}
