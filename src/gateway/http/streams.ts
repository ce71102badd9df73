/** Streaming responses and their concurrency limits. */
import type { UnderlyingDefaultSource } from 'node:stream/web';
import type { Caller } from '../auth/caller.ts';
import { ApiError } from './api-error.ts';
import type { StreamBody, StreamEvents, StreamRoute } from './route.ts';

type AnyStreamRoute = StreamRoute<unknown, unknown, unknown>;

/** Counts the open responses of one route. */
export class StreamSlots {
  readonly #limits: AnyStreamRoute['maxConcurrent'];
  readonly #perUser = new Map<string | null, number>();
  #total = 0;

  constructor(limits: AnyStreamRoute['maxConcurrent']) {
    this.#limits = limits;
  }

  /**
   * Returns a function that frees the slot.
   * @throws ApiError 429
   */
  acquire({ name }: Pick<Caller, 'name'>): () => void {
    const { total, perUser } = this.#limits;
    const exceeded = (limit: string): ApiError =>
      new ApiError(429, 'TOO_MANY_STREAMS', `At most ${limit} can run concurrently; close one and retry`);
    if (this.#total >= total) throw exceeded(`${total} of these requests`);
    if (name !== null && (this.#perUser.get(name) ?? 0) >= perUser)
      throw exceeded(`${perUser} of these requests per user`);
    this.#add(name, 1);
    return () => this.#add(name, -1);
  }

  #add(name: string | null, delta: number): void {
    const count = (this.#perUser.get(name) ?? 0) + delta;
    this.#total += delta;
    if (count === 0) this.#perUser.delete(name);
    else this.#perUser.set(name, count);
  }
}

export function bytesOf(chunk: string | Uint8Array | StreamEvents): Uint8Array {
  return chunk instanceof Uint8Array ? chunk : Buffer.from(typeof chunk === 'string' ? chunk : chunk.text);
}

export interface StreamOptions {
  readonly produces: AnyStreamRoute['produces'];
  readonly signal: AbortSignal;
  /** Called once. `error` is set if the body failed. */
  readonly onEnd: (error?: unknown) => void;
}

/** If the body fails or is aborted, the connection is closed, so that clients can tell it is incomplete. */
export function streamResponse(body: StreamBody, { produces, signal, onEnd }: StreamOptions): Response {
  const iterator = body.chunks[Symbol.asyncIterator]();
  let hasEnded = false;
  let abort = (): void => undefined;
  const end = (error?: unknown): void => {
    if (hasEnded) return;
    hasEnded = true;
    signal.removeEventListener('abort', abort);
    iterator.return?.().catch(() => undefined);
    body.close?.();
    onEnd(error);
  };
  const source: UnderlyingDefaultSource<Uint8Array> = {
    start(controller) {
      abort = () => {
        end();
        controller.error(new Error('The response was aborted'));
      };
      if (signal.aborted) abort();
      else signal.addEventListener('abort', abort);
    },
    async pull(controller) {
      try {
        const next = await iterator.next();
        if (hasEnded) return;
        if (next.done !== true) return controller.enqueue(bytesOf(next.value));
        end();
        controller.close();
      } catch (error) {
        end(error);
        controller.error(error);
      }
    },
    cancel: () => end(),
  };
  const headers = new Headers({
    ...body.headers,
    'content-type': body.contentType ?? produces,
    'x-accel-buffering': 'no',
  });
  if (body.fileName !== undefined)
    headers.set('content-disposition', `attachment; filename="${body.fileName.replace(/[^\w.-]/g, '_')}"`);
  return new Response(new ReadableStream(source, { highWaterMark: 0 }), { headers });
}
