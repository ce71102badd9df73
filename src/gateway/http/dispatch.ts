/** Runs a route: authentication, read-only mode, authorization, validation, and the response. */
import type { Logger } from '../../base/logger.ts';
import type { RegistryClient } from '../../schema/registry-client.ts';
import type { Identity } from '../auth/access-control.ts';
import type { GatewayConfig } from '../config.ts';
import { type Offload, OffloadedRequest } from '../offload/offloaded-request.ts';
import { LANES } from '../workers/lanes.ts';
import type { Workers } from '../workers/tasks.ts';
import { ApiError } from './api-error.ts';
import { reportError } from './error-response.ts';
import type { Exchange } from './exchange.ts';
import { limitJsonValues, requireJsonType } from './json-body.ts';
import { queryReader, validate, validateBody } from './request-input.ts';
import { RequestScope } from './request-scope.ts';
import { MAX_BODY_BYTES, type Route, type RouteContext } from './route.ts';
import { openStop } from './stream-stops.ts';
import { streamResponse, StreamSlots } from './streams.ts';

/** Enough for the offsets of 100,000 partitions. */
const MAX_JSON_VALUES = 500_000;
/** Parsing such a body costs less than asking the cluster for the caller's permissions. */
const SMALL_BODY_BYTES = 16 * 1024;

export interface DispatchOptions {
  readonly identify: (request: Request) => Promise<Identity>;
  readonly registryFor: (identity: Identity) => RegistryClient | null;
  readonly workers: Workers;
  readonly config: GatewayConfig;
  readonly logger: Logger;
}

export type RouteHandler = (
  exchange: Exchange,
  params: Readonly<Record<string, string>>,
) => Promise<Response>;

export function createRouteHandler(route: Route, options: DispatchOptions): RouteHandler {
  const { identify, registryFor, workers, config, logger } = options;
  let readQuery: ReturnType<typeof queryReader> | undefined;
  const slots = 'open' in route ? new StreamSlots(route.maxConcurrent) : null;
  const maxBodyBytes = route.body === undefined ? 0 : (route.maxBodyBytes ?? MAX_BODY_BYTES);
  return async (exchange, params) => {
    const { request } = exchange;
    const identity = await identify(request);
    const { caller, credentials } = identity;
    const scope = new RequestScope([request.signal, ...identity.signals]);
    scope.onClose(() => identity.release());
    exchange.user = caller.name ?? exchange.user;
    exchange.isReadOnly = route.method === 'GET' || route.isReadOnly === true;
    try {
      if (config.console?.readOnly === true && !exchange.isReadOnly)
        throw new ApiError(403, 'READ_ONLY', 'The console is in read-only mode');
      readQuery ??= queryReader(route.query);
      const query = readQuery(new URL(request.url).searchParams);
      const context: Offload['context'] = {
        params: route.params && validate('path', route.params, params),
        query: route.query && validate('query', route.query, query),
        headers: request.headers,
        caller,
        registry: registryFor(identity),
        signal: scope.signal,
        stop: openStop(route, caller, scope.signal),
        config,
        logger,
      };
      if (route.body !== undefined) requireJsonType(request);
      const declaredBytes = Number(request.headers.get('content-length') ?? maxBodyBytes);
      if (declaredBytes > SMALL_BODY_BYTES) await route.authorize?.(context);
      if (slots !== null) {
        // The body of a HEAD response is dropped without being canceled.
        if (request.method === 'HEAD') throw new ApiError(405, 'METHOD_NOT_ALLOWED', 'Use GET');
        scope.onClose(slots.acquire(caller));
      }
      const body = await exchange.receive(maxBodyBytes, route.reservedBytes);
      return await respond({ route, context, body, credentials, exchange, workers }, scope);
    } catch (error) {
      scope.close();
      throw error;
    }
  };
}

async function respond(request: Offload, scope: RequestScope): Promise<Response> {
  const { route, context } = request;
  const offloaded = route.worker && new OffloadedRequest(LANES[route.worker], request);
  if (!('open' in route)) {
    const response = (await offloaded?.json()) ?? Response.json(await route.handle(withBody(request)));
    scope.close();
    return response;
  }
  return streamResponse(await (offloaded?.open(route.produces) ?? route.open(withBody(request))), {
    produces: route.produces,
    signal: scope.signal,
    onEnd(error) {
      if (error !== undefined && !scope.signal.aborted) reportError(error, context.logger);
      scope.close();
    },
  });
}

function withBody({ route, context, body }: Offload): RouteContext {
  limitJsonValues(body, MAX_JSON_VALUES);
  return { ...context, ...validateBody(route.body, body) };
}
