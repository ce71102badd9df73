import { once } from 'node:events';
import { Agent, createServer, type IncomingMessage, request as send, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Passes the request on. The server's response goes to `onResponse`, by default to the client. */
  readonly forward: (onResponse?: (upstream: IncomingMessage) => void) => void;
}

/** A loopback proxy that adds latency or faults to an S3 server. */
export class S3Proxy {
  /** Added to every request. */
  latencyMs = 0;
  handle: (exchange: Exchange) => void = ({ forward }) => forward();
  readonly #agent = new Agent({ keepAlive: true });
  readonly #server = createServer();

  static async start(serverEndpoint: string, latencyMs = 0): Promise<S3Proxy> {
    const proxy = new S3Proxy();
    proxy.latencyMs = latencyMs;
    proxy.#server.on('request', (request, response) => proxy.#accept(serverEndpoint, request, response));
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get endpoint(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close().closeAllConnections();
    this.#agent.destroy();
  }

  #accept(serverEndpoint: string, request: IncomingMessage, response: ServerResponse): void {
    const relay = (upstream: IncomingMessage): void => {
      // `pipeline` throws if the client has already disconnected.
      if (response.destroyed) upstream.destroy();
      else
        pipeline(upstream, response.writeHead(upstream.statusCode ?? 502, upstream.headers), () => undefined);
    };
    const forward: Exchange['forward'] = (onResponse = relay) => {
      // The Host header is signed, so it stays as it is.
      const { method, url: path, headers } = request;
      const outgoing = send(serverEndpoint, { method, path, headers, agent: this.#agent }, onResponse);
      outgoing.on('error', () => response.destroy());
      pipeline(request, outgoing, () => undefined);
    };
    const handle = (): void => this.handle({ request, response, forward });
    if (this.latencyMs === 0) handle();
    else setTimeout(handle, this.latencyMs);
  }
}
