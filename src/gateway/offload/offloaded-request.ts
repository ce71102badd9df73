/** The gateway's side of a request that runs in a worker. */
import type { RegistryClient } from '../../schema/registry-client.ts';
import type { Credentials } from '../api/session-model.ts';
import type { GatewayConfig } from '../config.ts';
import { ApiError } from '../http/api-error.ts';
import type { Exchange } from '../http/exchange.ts';
import { MAX_BODY_BYTES, type Route, type RouteContext, type StreamBody } from '../http/route.ts';
import { type Lane, LANES } from '../workers/lanes.ts';
import type { Workers } from '../workers/tasks.ts';
import { WorkerError, WorkerMemoryError } from '../workers/worker-error.ts';
import { type RouteCall, type RouteRequest, SLICE_BYTES, type StreamPosition } from './messages.ts';
import { serveRegistryCall } from './remote-registry.ts';

const NEWLINE = 0x0a;
/** Many small records take far more heap than their JSON, so fewer large bodies share a worker. */
const BODY_BYTES_PER_WEIGHT = 8 * 1024;
const MAX_WEIGHT = 16;

export interface Offload {
  readonly route: Route;
  readonly context: Omit<RouteContext, 'body' | 'bodyText'>;
  readonly body: Buffer;
  readonly credentials: Credentials | null;
  readonly exchange: Exchange;
  readonly workers: Workers;
}

export class OffloadedRequest {
  readonly #offload: Offload;
  readonly #lane: Lane;
  readonly #isolatedLane: Lane;
  readonly #head = Promise.withResolvers<Omit<StreamBody, 'chunks'>>();
  /** The worker has at most one write in flight. Null ends the stream. */
  #nextWrite = Promise.withResolvers<Uint8Array | null>();
  #acknowledgeWrite = (): void => undefined;
  #acknowledged: Promise<void> = Promise.resolve();
  #isBoundedByRecordSize = false;
  #sent: StreamPosition = { sizeBytes: 0, crc: 0 };

  constructor(lane: Lane, offload: Offload) {
    this.#offload = offload;
    this.#isolatedLane = 'open' in offload.route ? LANES.isolatedStream : LANES.isolated;
    this.#lane = offload.body.length > MAX_BODY_BYTES ? this.#isolatedLane : lane;
  }

  async json(): Promise<Response> {
    const json = await this.#runWithRetries(this.#lane);
    // A Response would copy a buffer.
    return new Response(ReadableStream.from([json as Uint8Array]), {
      headers: { 'content-type': 'application/json' },
    });
  }

  async open(produces: string): Promise<StreamBody> {
    const finished = this.#runWithRetries(this.#lane);
    finished.catch(this.#head.reject);
    this.#offload.context.signal.addEventListener('abort', () => this.#acknowledgeWrite());
    const head = await this.#head.promise;
    return {
      ...head,
      chunks: this.#chunks(finished, (head.contentType ?? produces) === 'application/x-ndjson'),
    };
  }

  async *#chunks(finished: Promise<unknown>, isJsonLines: boolean): AsyncGenerator<string | Uint8Array> {
    let isFinished = false;
    let isMidLine = false;
    const finish = (): void => {
      isFinished = true;
      this.#nextWrite.resolve(null);
    };
    finished.then(finish, finish);
    for (let slice = await this.#nextWrite.promise; slice !== null; slice = await this.#nextWrite.promise) {
      isMidLine = slice.at(-1) !== NEWLINE;
      yield slice;
      if (isFinished) break;
      this.#nextWrite = Promise.withResolvers();
      this.#acknowledgeWrite();
    }
    try {
      await finished;
    } catch (error) {
      // A route reports its own errors, but cannot report the end of its worker.
      if (isJsonLines && error instanceof WorkerError)
        yield `${isMidLine ? '\n' : ''}${JSON.stringify({ error: { code: error.code, message: error.message } })}\n`;
      throw error;
    }
  }

  async #runWithRetries(lane: Lane): Promise<Uint8Array | null> {
    try {
      return await this.#run(lane);
    } catch (error) {
      const nextLane = error instanceof WorkerError ? this.#retryLane(lane, error) : null;
      if (nextLane === null) throw error;
      await this.#acknowledged;
      const sent = this.#sent;
      return await this.#runWithRetries(nextLane).catch((next: unknown) => {
        // A stream that could not be resumed ends with the reason for its interruption.
        throw sent.sizeBytes > 0 && sent === this.#sent ? error : next;
      });
    }
  }

  /**
   * A read that may have failed because of another request is repeated in a worker of its own, and one whose
   * records do not fit there in a larger one.
   */
  #retryLane(failed: Lane, error: WorkerError): Lane | null {
    const { route, exchange } = this.#offload;
    if (!exchange.isReadOnly || failed === LANES.oversized) return null;
    const mayGrow = error instanceof WorkerMemoryError && this.#isBoundedByRecordSize;
    // A repeated tail would start after the record that it failed on.
    if ('open' in route && (!mayGrow || route.produces === 'text/event-stream')) return null;
    if (error.code === 'WORKER_FAILED' && failed !== this.#isolatedLane) return this.#isolatedLane;
    return mayGrow ? LANES.oversized : null;
  }

  async #run(lane: Lane): Promise<Uint8Array | null> {
    const { route, context, body, credentials, exchange, workers } = this.#offload;
    const request: RouteRequest = {
      routeId: route.id,
      params: context.params,
      query: context.query,
      headers: [...context.headers],
      bodyBytes: body.length,
      credentials,
      hasRegistry: context.registry !== null,
      stopId: context.stop.id,
      resumeAt: this.#sent,
    };
    const onCall = (call: RouteCall): Promise<unknown> => this.#serve(call);
    try {
      const result = await workers.run('runRoute', request, {
        lane,
        weight: 'open' in route ? 1 : Math.min(1 + body.length / BODY_BYTES_PER_WEIGHT, MAX_WEIGHT),
        user: exchange.user,
        signal: context.signal,
        onCall,
      });
      if ('json' in result) return result.json;
      throw new ApiError(result.error.status, result.error.code, result.error.message);
    } catch (error) {
      if (exchange.isReadOnly || !(error instanceof WorkerError) || error.code === 'WORKERS_BUSY')
        throw error;
      throw new WorkerError(error.code, `${error.message}; some of its records may have been written`);
    }
  }

  async #serve(call: RouteCall): Promise<unknown> {
    const { context, body, exchange } = this.#offload;
    switch (call.type) {
      case 'config':
        return withoutOwnCredentials(context.config);
      case 'bounded-by-record-size':
        this.#isBoundedByRecordSize = true;
        return undefined;
      case 'body':
        return body.subarray(call.position, call.position + SLICE_BYTES);
      case 'registry':
        return await serveRegistryCall(context.registry as RegistryClient, call);
      case 'await-stop':
        return await new Promise<void>((resolve) =>
          context.stop.signal.addEventListener('abort', () => resolve()),
        );
      case 'open':
        return this.#head.resolve(call.head);
      case 'write':
        if (context.signal.aborted) return undefined;
        exchange.holdChunk(call.chunkBytes);
        this.#nextWrite.resolve(call.slice);
        this.#sent = call.end;
        this.#acknowledged = new Promise((resolve) => (this.#acknowledgeWrite = resolve));
        await this.#acknowledged;
        return call.isLast ? exchange.holdChunk(0) : undefined;
    }
  }
}

/** A worker acts only on behalf of callers. */
function withoutOwnCredentials(config: GatewayConfig): GatewayConfig {
  const registry = config.registry && { ...config.registry, store: { bootstrap: [], properties: new Map() } };
  return { ...config, registry, externalRegistry: null, keyStore: null };
}
