import type * as http from 'node:http';
import { accessSync, constants, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { backoffMsFor } from '../../base/backoff.ts';
import {
  MAX_RESOURCE_BYTES,
  type Resource,
  ResourceError,
  type ResourceRequest,
  type Resources,
} from '../resources.ts';
import type { TlsClient } from '../tls.ts';
import { monotonicMs } from './monotonic.ts';
import { TlsConnector } from './tls/connector.ts';

/** Trusts Node's default CAs. */
const PUBLIC_TLS: TlsClient = {
  side: 'client',
  settings: () => PUBLIC_SETTINGS,
  report: () => undefined,
};
const PUBLIC_SETTINGS = {
  keyStore: null,
  trustStore: null,
  protocols: ['TLSv1.2', 'TLSv1.3'],
  cipherSuites: [],
  checksHostName: true,
};

const connector = new TlsConnector();

/** `Resources` implementation on Node's file system API and HTTP client. */
export const nodeResources: Resources = {
  read(request, done) {
    const url = new URL(request.url);
    const result = url.protocol === 'file:' ? readFile(url) : fetchWithRetries(url, request);
    result.then(done, (error: NodeJS.ErrnoException) =>
      done(new ResourceError(`${redactUrl(url)} ${error.message || error.code}`, { cause: error })),
    );
  },

  fileProblem(text) {
    const url = new URL(text);
    try {
      const path = fileURLToPath(url);
      accessSync(path, constants.R_OK);
      return statSync(path).isFile() ? null : `${path} is not a regular file`;
    } catch (error) {
      return (error as Error).message;
    }
  },
};

/** Formats a URL without its credentials and query string, which may contain secrets. */
function redactUrl({ protocol, host, pathname }: URL): string {
  return `${protocol}//${host}${pathname}`;
}

async function readFile(url: URL): Promise<Resource> {
  const path = fileURLToPath(url);
  // Loaded lazily, because nothing else at startup needs it.
  const { open, stat } = process.getBuiltinModule('node:fs/promises');
  if (!(await stat(path)).isFile()) throw new Error('is not a regular file');
  const file = await open(path);
  try {
    // The extra byte reveals a file that exceeds the limit.
    const buffer = Buffer.alloc(MAX_RESOURCE_BYTES + 1);
    let length = 0;
    for (;;) {
      const { bytesRead } = await file.read(buffer, length, buffer.length - length);
      length += bytesRead;
      if (length > MAX_RESOURCE_BYTES) throw new Error(TOO_LARGE_MESSAGE);
      if (bytesRead === 0) return { status: 200, text: buffer.toString('utf8', 0, length) };
    }
  } finally {
    await file.close();
  }
}

const TOO_LARGE_MESSAGE = `is larger than ${MAX_RESOURCE_BYTES} bytes`;

/** HTTP statuses that indicate a transient failure. */
const RETRIABLE_STATUSES: ReadonlySet<number> = new Set([408, 429, 500, 502, 503, 504]);

async function fetchWithRetries(url: URL, request: ResourceRequest): Promise<Resource> {
  const deadlineMs = monotonicMs() + request.maxRetryMs;
  for (let retry = 0; ; retry++) {
    const backoffMs = backoffMsFor(retry, request.retryBackoffMs, Infinity);
    const isLastAttempt = backoffMs <= 0 || monotonicMs() + backoffMs > deadlineMs;
    try {
      const response = await fetchOnce(url, request);
      if (isLastAttempt || !RETRIABLE_STATUSES.has(response.status)) return response;
    } catch (error) {
      if (isLastAttempt) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, backoffMs));
  }
}

function fetchOnce(url: URL, { form, authorization, tls, ...timeouts }: ResourceRequest): Promise<Resource> {
  const isSecure = url.protocol === 'https:';
  // Strip the brackets of an IPv6 literal.
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const address = { host, port: Number(url.port) || (isSecure ? 443 : 80) };
  const headers = {
    // `node:http` does not know that the connection uses TLS and would append the wrong default port.
    host: url.host,
    accept: 'application/json',
    'cache-control': 'no-cache',
    ...(authorization !== null && { authorization }),
    ...(form !== null && {
      'content-type': 'application/x-www-form-urlencoded',
      'content-length': Buffer.byteLength(form),
    }),
  };
  return new Promise((resolve, reject) => {
    let timeoutMessage: string | null = null;
    const fail = (error: Error) => reject(timeoutMessage === null ? error : new Error(timeoutMessage));
    const createConnection = () => {
      const socket = isSecure
        ? connector.connect(tls ?? PUBLIC_TLS, address)
        : process.getBuiltinModule('node:net').connect(address);
      socket.on('error', fail);
      socket.once(isSecure ? 'secureConnect' : 'connect', () =>
        startTimeout(timeouts.readTimeoutMs, 'did not respond in time'),
      );
      return socket;
    };
    let timer: NodeJS.Timeout | undefined;
    const startTimeout = (ms: number, text: string) => {
      clearTimeout(timer);
      timer = setTimeout(() => {
        timeoutMessage = text;
        request.destroy(new Error(text));
      }, ms);
    };
    startTimeout(timeouts.connectTimeoutMs, 'did not accept the connection in time');
    const method = form === null ? 'GET' : 'POST';
    const { request: httpRequest } = process.getBuiltinModule('node:http');
    const request = httpRequest(httpUrl(url), { method, headers, createConnection });
    request.on('error', fail);
    request.once('close', () => clearTimeout(timer));
    request.once('response', (response) => void readResponse(response).then(resolve, fail));
    request.end(form ?? undefined);
  });
}

/**
 * Returns the URL with the protocol `http:`, because `node:http` rejects any other. An `https:` request still
 * uses TLS, because `createConnection` supplies the socket.
 */
function httpUrl(url: URL): URL {
  const result = new URL(url);
  result.protocol = 'http:';
  return result;
}

async function readResponse(response: http.IncomingMessage): Promise<Resource> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > MAX_RESOURCE_BYTES) {
      response.destroy();
      throw new Error(TOO_LARGE_MESSAGE);
    }
    chunks.push(chunk);
  }
  return { status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() };
}
