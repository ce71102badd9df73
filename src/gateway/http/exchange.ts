/** A request and its response, whose bodies count toward the byte budget until the response is flushed. */
import type { Clock } from '../../io/clock.ts';
import type { WebClient, WebResponse, WebServerOptions } from '../../io/node/web-server.ts';
import { ApiError } from './api-error.ts';
import { budgetExhausted, type ByteBudget, type Holder } from './byte-budget.ts';
import { withSecurityHeaders } from './request-guard.ts';

export interface App {
  handle(exchange: Exchange): Promise<Response>;
  errorResponse(error: ApiError): Response;
}

/** Hono's environment for the routes of an `App`. */
export interface AppEnv {
  readonly Bindings: Exchange;
}

export function serveApp(app: App, budget: ByteBudget, clock: Clock): WebServerOptions['handle'] {
  return async (request, client) => {
    const exchange = new Exchange(request, client, budget, clock);
    try {
      const response = withSecurityHeaders(await app.handle(exchange));
      const isStream = response.headers.get('x-accel-buffering') === 'no';
      if (isStream || response.body === null) return response;
      const buffered = await buffer(response);
      if (!exchange.isReadOnly) budget.resize(exchange, buffered.body.length);
      else if (!budget.tryResize(exchange, buffered.body.length))
        return await buffer(withSecurityHeaders(app.errorResponse(budgetExhausted())));
      return buffered;
    } finally {
      void client.done.then(() => exchange.release());
    }
  };
}

export class Exchange implements Holder {
  readonly request: Request;
  /** The client's address until a user is known. */
  user: string;
  /** Whether the request changes nothing, so that it can be repeated and its response can be dropped. */
  isReadOnly: boolean;
  readonly #client: WebClient;
  readonly #budget: ByteBudget;
  readonly #clock: Clock;
  #bodyBytes = 0;
  /** Null unless the body is being received. */
  #lastReceivedMs: number | null = null;
  #isReleased = false;

  constructor(request: Request, client: WebClient, budget: ByteBudget, clock: Clock) {
    this.request = request;
    this.user = client.address;
    this.isReadOnly = request.method === 'GET';
    this.#client = client;
    this.#budget = budget;
    this.#clock = clock;
  }

  /**
   * Waits until the budget has room for the body and `reservedBytes`, and then reads the body.
   * @param maxBodyBytes 0 ignores the body
   * @throws ApiError 400 if the upload is aborted, 413 or 429
   */
  async receive(maxBodyBytes: number, reservedBytes = 0): Promise<Buffer> {
    const { request } = this;
    const declaredBytes = maxBodyBytes === 0 ? 0 : Number(request.headers.get('content-length'));
    if (declaredBytes > maxBodyBytes) throw tooLarge(maxBodyBytes);
    try {
      await this.#budget.reserve(this, declaredBytes + reservedBytes, request.signal);
      let body = Buffer.allocUnsafe(declaredBytes);
      if (maxBodyBytes === 0 || request.body === null) return Buffer.alloc(0);
      this.#lastReceivedMs = this.#clock.monotonicMs();
      // Canceling the stream would close the connection before the error response is sent.
      for await (const chunk of (request.body as ReadableStream<Uint8Array>).values({
        preventCancel: true,
      })) {
        const sizeBytes = this.#bodyBytes + chunk.length;
        if (sizeBytes > maxBodyBytes) throw tooLarge(maxBodyBytes);
        if (sizeBytes > body.length) {
          const capacity = Math.min(2 * sizeBytes, maxBodyBytes);
          if (!this.#budget.tryResize(this, capacity + reservedBytes)) throw budgetExhausted();
          body = Buffer.concat([body], capacity);
        }
        body.set(chunk, this.#bodyBytes);
        this.#bodyBytes = sizeBytes;
        this.#lastReceivedMs = this.#clock.monotonicMs();
      }
      return body.subarray(0, this.#bodyBytes);
    } catch (error) {
      throw error instanceof ApiError
        ? error
        : new ApiError(400, 'INVALID_REQUEST', 'The request body is incomplete');
    } finally {
      this.#lastReceivedMs = null;
    }
  }

  /** Counts a stream's current chunk in place of the reservation. */
  holdChunk(sizeBytes: number): void {
    if (!this.#isReleased) this.#budget.resize(this, this.#bodyBytes + sizeBytes);
  }

  stalledMs(): number {
    return this.#lastReceivedMs === null
      ? this.#client.stalledMs()
      : this.#clock.monotonicMs() - this.#lastReceivedMs;
  }

  disconnect(): void {
    this.#client.disconnect();
  }

  release(): void {
    this.#isReleased = true;
    this.#budget.resize(this, 0);
  }
}

/** Unlike `Response.bytes`, this does not copy a body that has one chunk. */
async function buffer({
  status,
  headers,
  body,
}: Response): Promise<WebResponse & { readonly body: Uint8Array }> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of body ?? []) chunks.push(chunk as Uint8Array);
  return { status, headers, body: chunks.length === 1 ? (chunks[0] as Uint8Array) : Buffer.concat(chunks) };
}

function tooLarge(maxBytes: number): ApiError {
  return new ApiError(413, 'BODY_TOO_LARGE', `The request body exceeds the limit of ${maxBytes} bytes`);
}
