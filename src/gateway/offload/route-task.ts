/** Runs a route in a worker, on connections of its own with the caller's credentials. */
import type { Logger } from '../../base/logger.ts';
import type { Clock } from '../../io/clock.ts';
import { createWorkerPorts } from '../../io/node/ports.ts';
import { RECORD_ROUTES } from '../api/records/routes.ts';
import type { Credentials } from '../api/session-model.ts';
import { Authenticator } from '../auth/authenticator.ts';
import type { Caller } from '../auth/caller.ts';
import { type CallerLease, CallerPool } from '../auth/caller-pool.ts';
import type { GatewayConfig } from '../config.ts';
import { reportError } from '../http/error-response.ts';
import { validateBody } from '../http/request-input.ts';
import { RequestScope } from '../http/request-scope.ts';
import type { Route, RouteContext, StreamBody, StreamEvents } from '../http/route.ts';
import { bytesOf } from '../http/streams.ts';
import type { TaskContext } from '../workers/messages.ts';
import { type RouteCall, type RouteRequest, type RouteResult, SLICE_BYTES, type Turn } from './messages.ts';
import { remoteRegistry } from './remote-registry.ts';
import { StreamProgress } from './stream-progress.ts';

const TURN_MS = 2000;

type Call = (request: RouteCall) => Promise<unknown>;

interface Environment {
  readonly config: GatewayConfig;
  readonly acquire: (credentials: Credentials | null) => Promise<CallerLease>;
}

/** A worker serves one gateway, so its requests share this. */
let environment: Environment | undefined;

export async function runRoute(request: RouteRequest, task: TaskContext): Promise<RouteResult> {
  const route = await findRoute(request.routeId);
  const scope = new RequestScope([task.signal]);
  try {
    const context = await createContext(route, request, task, scope);
    scope.signal.throwIfAborted();
    if (route.isBoundedByRecordSize?.(context) === true) void task.call({ type: 'bounded-by-record-size' });
    if (!('open' in route)) return { json: Buffer.from(JSON.stringify(await route.handle(context))) };
    const { clock, compute } = context.caller.ports;
    const chunks = await sendHead(await route.open(context), task.call, scope);
    if (request.isTurn) return { turn: await takeTurn(chunks as AsyncIterable<StreamEvents>, clock) };
    await sendChunks(chunks, new StreamProgress(compute, request.resumeAt), task.call, scope);
    return {};
  } catch (error) {
    scope.signal.throwIfAborted();
    const { status, code, message } = reportError(error, task.logger);
    return { error: { status, code, message } };
  } finally {
    scope.close();
  }
}

/** Loading all routes would delay a worker's first request, which is usually for records. */
async function findRoute(routeId: string): Promise<Route> {
  const matches = ({ id }: Route): boolean => id === routeId;
  return RECORD_ROUTES.find(matches) ?? ((await import('../api/routes.ts')).ROUTES.find(matches) as Route);
}

async function createContext(
  route: Route,
  request: RouteRequest,
  { call, logger }: { readonly call: Call; readonly logger: Logger },
  scope: RequestScope,
): Promise<RouteContext> {
  const config = environment?.config ?? ((await call({ type: 'config' })) as GatewayConfig);
  environment ??= createEnvironment(config, logger);
  const lease = await environment.acquire(request.credentials);
  scope.onClose(() => lease.release());
  const stop = new AbortController();
  if (request.stopId !== '') void call({ type: 'await-stop' }).then(() => stop.abort());
  return {
    params: request.params,
    query: request.query,
    ...validateBody(route.body, await receiveBody(request.bodyBytes, call)),
    headers: new Headers(request.headers),
    caller: lease.caller,
    registry: request.registry && remoteRegistry(call, request.registry.urlContext),
    signal: scope.signal,
    stop: { id: request.stopId, signal: stop.signal },
    checkpoint: request.checkpoint,
    readUpload: (id, position, maxBytes) =>
      call({ type: 'upload', id, position, maxBytes }) as Promise<Uint8Array | null>,
    onLargeBatch: () => void call({ type: 'large-batch' }),
    config,
    logger,
  };
}

function createEnvironment(config: GatewayConfig, logger: Logger): Environment {
  const ports = createWorkerPorts();
  const authenticator = new Authenticator(config.access, ports, (level, message, fields) =>
    logger[level](message, fields),
  );
  const callers = new CallerPool(authenticator, ports);
  return {
    config,
    acquire: async (credentials) =>
      credentials === null
        ? { caller: authenticator.anonymous as Caller, release: () => undefined }
        : await callers.acquire(credentials),
  };
}

async function receiveBody(sizeBytes: number, call: Call): Promise<Buffer> {
  const body = Buffer.allocUnsafe(sizeBytes);
  for (let position = 0; position < sizeBytes; position += SLICE_BYTES)
    body.set((await call({ type: 'body', position })) as Uint8Array, position);
  return body;
}

async function sendHead(body: StreamBody, call: Call, scope: RequestScope): Promise<StreamBody['chunks']> {
  const { chunks, close, ...head } = body;
  if (close !== undefined) scope.onClose(close);
  scope.signal.throwIfAborted();
  scope.signal.addEventListener('abort', () => scope.close());
  await call({ type: 'open', head });
  return chunks;
}

async function takeTurn(chunks: AsyncIterable<StreamEvents>, clock: Clock): Promise<Turn> {
  const deadlineMs = clock.monotonicMs() + TURN_MS;
  let output = '';
  for await (const { text, checkpoint, state } of chunks) {
    output += text;
    const isOver = state === 'idle' || output.length >= SLICE_BYTES || clock.monotonicMs() >= deadlineMs;
    if (isOver && state !== undefined) return { bytes: Buffer.from(output), checkpoint, state };
  }
  return { bytes: Buffer.from(output), checkpoint: undefined, state: 'ended' };
}

async function sendChunks(
  chunks: StreamBody['chunks'],
  progress: StreamProgress,
  call: Call,
  scope: RequestScope,
): Promise<void> {
  // The next chunk is prepared while one is in transit.
  let written: Promise<unknown> = Promise.resolve();
  try {
    for await (const chunk of chunks) {
      const bytes = bytesOf(chunk);
      const write = { type: 'write', chunkBytes: bytes.length } as const;
      if (typeof chunk === 'object' && 'text' in chunk) {
        await written;
        scope.signal.throwIfAborted();
        const events = { checkpoint: chunk.checkpoint, state: chunk.state };
        if (!progress.isCatchingUp)
          written = call({ ...write, slice: bytes, end: progress.position, events, isLast: true });
        continue;
      }
      for (let position = 0; position < bytes.length; position += SLICE_BYTES) {
        await written;
        scope.signal.throwIfAborted();
        const slice = progress.advance(bytes.subarray(position, position + SLICE_BYTES));
        if (slice.length === 0) continue;
        const isLast = position + SLICE_BYTES >= bytes.length;
        written = call({ ...write, slice, end: progress.position, isLast });
      }
    }
    progress.end();
  } finally {
    await written;
  }
}
