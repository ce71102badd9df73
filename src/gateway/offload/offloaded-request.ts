/** The gateway's side of a request that runs in a worker. */
import type { RegistryClient } from '../../schema/registry-client.ts';
import { formatCsvRow } from '../../topic-data/export/csv.ts';
import { uploadsOf } from '../api/replay/uploads.ts';
import type { Credentials } from '../api/session-model.ts';
import type { GatewayConfig } from '../config.ts';
import { ApiError } from '../http/api-error.ts';
import type { Exchange } from '../http/exchange.ts';
import { MAX_BODY_BYTES, type Route, type RouteContext, type StreamBody } from '../http/route.ts';
import { type Lane, LANES } from '../workers/lanes.ts';
import type { Workers } from '../workers/tasks.ts';
import { WorkerError, WorkerMemoryError } from '../workers/worker-error.ts';
import {
  type RouteCall,
  type RouteOutput,
  type RouteRequest,
  SLICE_BYTES,
  type StreamPosition,
} from './messages.ts';
import { serveRegistryCall } from './remote-registry.ts';
import { type FailedRead, isolatedLane, type ResponseKind, retryLane } from './retry-lane.ts';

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
  readonly #kind: ResponseKind = 'json';
  readonly #head = Promise.withResolvers<Omit<StreamBody, 'chunks'>>();
  /** The worker has at most one write in flight. Null ends the stream. */
  #nextWrite = Promise.withResolvers<Uint8Array | null>();
  #acknowledgeWrite = (): void => undefined;
  #acknowledged: Promise<void> = Promise.resolve();
  #isBoundedByRecordSize = false;
  /** Since the stream was last paused. */
  #hasReadLargeBatch = false;
  #checkpoint: unknown;
  #hasEnded = false;
  #needsNewWorker = false;
  #sent: StreamPosition = { sizeBytes: 0, crc: 0 };

  constructor(lane: Lane, offload: Offload) {
    this.#offload = offload;
    const { route } = offload;
    if ('open' in route) this.#kind = route.isPausable === true ? 'pausable-stream' : 'stream';
    this.#lane = offload.body.length > MAX_BODY_BYTES ? isolatedLane(this.#kind) : lane;
  }

  async json(): Promise<Response> {
    const json = await this.#runToEnd();
    // A Response would copy a buffer.
    return new Response(ReadableStream.from([json as Uint8Array]), {
      headers: { 'content-type': 'application/json' },
    });
  }

  async open(produces: string): Promise<StreamBody> {
    const finished = this.#runToEnd();
    finished.catch(this.#head.reject);
    this.#offload.context.signal.addEventListener('abort', () => this.#acknowledgeWrite());
    const head = await this.#head.promise;
    return { ...head, chunks: this.#chunks(finished, head.contentType ?? produces) };
  }

  async *#chunks(finished: Promise<unknown>, contentType: string): AsyncGenerator<string | Uint8Array> {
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
      const line = error instanceof WorkerError ? errorLine(contentType, error) : null;
      if (line !== null) yield isMidLine ? `\n${line}` : line;
      throw error;
    }
  }

  /** Outside its own lane, a pausable stream runs in turns until it has passed the large records. */
  async #runToEnd(): Promise<Uint8Array | undefined> {
    for (let lane = this.#lane; ;) {
      const [sent, isResumed] = [this.#sent, this.#checkpoint !== undefined || this.#sent.sizeBytes > 0];
      try {
        const { json, turn } = await this.#run(lane);
        if (turn === undefined) return json;
        this.#needsNewWorker = false;
        this.#checkpoint = turn.checkpoint;
        await this.#write(turn.bytes, turn.bytes.length, true);
        if (turn.state === 'ended') return undefined;
        if (turn.state === 'idle' || !this.#hasReadLargeBatch) lane = this.#lane;
        this.#hasReadLargeBatch = false;
      } catch (error) {
        if (this.#hasEnded) return undefined;
        // It is too late for an error status, and the route has not written the error.
        if (error instanceof ApiError && isResumed && sent === this.#sent)
          throw new WorkerError('WORKER_FAILED', error.message);
        if (!(error instanceof WorkerError)) throw error;
        const nextLane = this.#retryLane(lane, error);
        if (nextLane === null) throw this.#explain(error);
        this.#needsNewWorker = nextLane === lane;
        lane = nextLane;
        await this.#acknowledged;
      }
    }
  }

  #explain(error: WorkerError): WorkerError {
    const { route, exchange } = this.#offload;
    let { message } = error;
    if (!exchange.isReadOnly && error.code !== 'WORKERS_BUSY')
      message += '; some of its records may have been written';
    if (error instanceof WorkerMemoryError && route.memoryAdvice !== undefined)
      message += `. ${route.memoryAdvice}`;
    return new WorkerError(error.code, message);
  }

  #retryLane(failed: Lane, error: WorkerError): Lane | null {
    const { route, exchange } = this.#offload;
    const read: FailedRead = {
      kind: this.#kind,
      readsRecords: route.isBoundedByRecordSize !== undefined,
      mayHaveLargeRecords: this.#isBoundedByRecordSize || this.#hasReadLargeBatch,
    };
    return exchange.isReadOnly ? retryLane(read, failed, error) : null;
  }

  async #run(lane: Lane): Promise<RouteOutput> {
    const { route, context, body, credentials, exchange, workers } = this.#offload;
    const request: RouteRequest = {
      routeId: route.id,
      params: context.params,
      query: context.query,
      headers: [...context.headers],
      bodyBytes: body.length,
      credentials,
      registry: context.registry && { urlContext: context.registry.urlContext },
      stopId: context.stop.id,
      resumeAt: this.#sent,
      checkpoint: this.#checkpoint,
      isTurn: this.#kind === 'pausable-stream' && lane !== this.#lane,
    };
    const onCall = (call: RouteCall): Promise<unknown> => this.#serve(call);
    const result = await workers.run('runRoute', request, {
      lane,
      // A stream gets one at once, because it could wait for hours if it had to queue again.
      needsNewWorker: this.#needsNewWorker || lane === LANES.isolatedStream,
      weight: 'open' in route ? 1 : Math.min(1 + body.length / BODY_BYTES_PER_WEIGHT, MAX_WEIGHT),
      user: exchange.user,
      signal: context.signal,
      onCall,
    });
    if (!('error' in result)) return result;
    throw new ApiError(result.error.status, result.error.code, result.error.message);
  }

  async #serve(call: RouteCall): Promise<unknown> {
    const { context, body } = this.#offload;
    switch (call.type) {
      case 'config':
        return withoutOwnCredentials(context.config);
      case 'bounded-by-record-size':
        this.#isBoundedByRecordSize = true;
        return undefined;
      case 'large-batch':
        this.#hasReadLargeBatch = true;
        return undefined;
      case 'body':
        return body.subarray(call.position, call.position + SLICE_BYTES);
      case 'upload':
        return await uploadsOf(context.caller).read(call.id, call.position, call.maxBytes);
      case 'registry':
        return await serveRegistryCall(context.registry as RegistryClient, call);
      case 'await-stop':
        return await new Promise<void>((resolve) =>
          context.stop.signal.addEventListener('abort', () => resolve()),
        );
      case 'open':
        this.#checkpoint ??= call.head.checkpoint;
        return this.#head.resolve(call.head);
      case 'write':
        this.#sent = call.end;
        this.#checkpoint = call.events?.checkpoint ?? this.#checkpoint;
        this.#hasEnded = call.events?.state === 'ended';
        return await this.#write(call.slice, call.chunkBytes, call.isLast);
    }
  }

  /** Returns when the client is ready for more. */
  async #write(slice: Uint8Array, chunkBytes: number, isLast: boolean): Promise<void> {
    const { context, exchange } = this.#offload;
    if (context.signal.aborted) return;
    exchange.holdChunk(chunkBytes);
    this.#nextWrite.resolve(slice);
    this.#acknowledged = new Promise((resolve) => (this.#acknowledgeWrite = resolve));
    await this.#acknowledged;
    if (isLast) exchange.holdChunk(0);
  }
}

function errorLine(contentType: string, { code, message }: WorkerError): string | null {
  if (contentType.startsWith('text/csv')) return formatCsvRow([`Export failed: ${message}`]);
  return contentType === 'application/x-ndjson' ? `${JSON.stringify({ error: { code, message } })}\n` : null;
}

/** A worker acts only on behalf of callers. */
function withoutOwnCredentials(config: GatewayConfig): GatewayConfig {
  const registry = config.registry && { ...config.registry, store: { bootstrap: [], properties: new Map() } };
  return { ...config, registry, externalRegistry: null, keyStore: null };
}
