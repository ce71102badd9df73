import { BrokerError } from '../../src/base/broker-error.ts';
import type { Clock } from '../../src/io/clock.ts';
import type { HttpBody, HttpHandler, HttpListener, HttpResponse, HttpServer } from '../../src/io/http.ts';

/** The HTTP server of a simulated host. Requests are plain function calls. */
export class VirtualHttpServer implements HttpServer {
  readonly #clock: Clock;
  readonly #handlers = new Map<number, HttpHandler>();
  #nextPort = 40_000;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  listen(
    options: { readonly host: string; readonly port: number; readonly handler: HttpHandler },
    done: (error: BrokerError | null, listener: HttpListener | null) => void,
  ): void {
    this.#clock.defer(() => {
      const { host, handler } = options;
      const port = options.port === 0 ? this.#nextPort++ : options.port;
      if (this.#handlers.has(port)) {
        done(
          new BrokerError('LISTEN_FAILED', `cannot listen for HTTP on ${host}, port ${port}: EADDRINUSE`),
          null,
        );
        return;
      }
      this.#handlers.set(port, handler);
      const close = (closed: () => void): void => {
        if (this.#handlers.get(port) === handler) this.#handlers.delete(port);
        this.#clock.defer(closed);
      };
      done(null, { host, port, close });
    });
  }

  /** Sends a request. `done` is called asynchronously, with null if nothing is listening on the port. */
  request(port: number, method: string, path: string, done: (response: HttpResponse | null) => void): void {
    this.#clock.defer(() => {
      const handler = this.#handlers.get(port);
      if (handler === undefined) done(null);
      else handler({ method, path }, (response) => this.#clock.defer(() => done(withTextBody(response))));
    });
  }
}

/** Returns the response as a client would receive it. */
export function withTextBody({ body, ...head }: HttpResponse<HttpBody>): HttpResponse {
  return { ...head, body: typeof body === 'string' ? body : Buffer.concat(body).toString() };
}
