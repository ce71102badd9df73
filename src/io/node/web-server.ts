/** An HTTP or HTTPS server for a Fetch API handler. */
import { createServer } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import { BrokerError } from '../../base/broker-error.ts';
import type { TlsKeyStore, TlsReport, TlsSettings } from '../tls.ts';
import { ReloadingContext } from './tls/reloading-context.ts';

const MAX_CONNECTIONS = 2_048;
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
  const listener = getRequestListener((request) => handle(request), { overrideGlobalObjects: false });
  server.on('request', (request, response) => void listener(request, response));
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
        server.closeAllConnections();
      }),
  };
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
