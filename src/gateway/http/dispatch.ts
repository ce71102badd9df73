/** Runs a route: authentication, read-only mode, validation, and the response. */
import type { Logger } from '../../base/logger.ts';
import type { RegistryClient } from '../../schema/registry-client.ts';
import type { Identity } from '../auth/access-control.ts';
import type { GatewayConfig } from '../config.ts';
import { openStop } from './stream-stops.ts';
import { ApiError } from './api-error.ts';
import { reportError } from './error-response.ts';
import { type BodyReader, queryReader, validate } from './request-input.ts';
import { MAX_BODY_BYTES, type Route, type RouteContext } from './route.ts';
import { streamResponse, StreamSlots } from './streams.ts';

export interface DispatchOptions {
  readonly identify: (request: Request) => Promise<Identity>;
  readonly registryFor: (identity: Identity) => RegistryClient | null;
  readonly bodies: BodyReader;
  readonly config: GatewayConfig;
  readonly logger: Logger;
}

export type RouteHandler = (request: Request, params: Readonly<Record<string, string>>) => Promise<Response>;

export function createRouteHandler(route: Route, options: DispatchOptions): RouteHandler {
  const { identify, registryFor, bodies, config, logger } = options;
  const readQuery = queryReader(route.query);
  const slots = 'open' in route ? new StreamSlots(route.maxConcurrent) : null;
  return async (request, params) => {
    const identity = await identify(request);
    const scope = new RequestScope([request.signal, ...identity.signals]);
    scope.onClose(() => identity.release());
    try {
      if (config.console?.readOnly === true && route.method !== 'GET' && route.isReadOnly !== true)
        throw new ApiError(403, 'READ_ONLY', 'The console is in read-only mode');
      const query = readQuery(new URL(request.url).searchParams);
      const context: RouteContext = {
        params: route.params && validate('path', route.params, params),
        query: route.query && validate('query', route.query, query),
        ...(await readBody(route, request, bodies)),
        headers: request.headers,
        caller: identity.caller,
        registry: registryFor(identity),
        signal: scope.signal,
        stop: openStop(route, identity.caller, scope.signal),
        config,
        logger,
      };
      if (!('open' in route)) {
        const response = Response.json(await route.handle(context));
        scope.close();
        return response;
      }
      // The body of a HEAD response is dropped without being canceled.
      if (request.method === 'HEAD') throw new ApiError(405, 'METHOD_NOT_ALLOWED', 'Use GET');
      scope.onClose((slots as StreamSlots).acquire(identity.caller));
      return streamResponse(await route.open(context), {
        produces: route.produces,
        signal: scope.signal,
        onEnd(error) {
          if (error !== undefined && !scope.signal.aborted) reportError(error, logger);
          scope.close();
        },
      });
    } catch (error) {
      scope.close();
      throw error;
    }
  };
}

async function readBody(
  route: Route,
  request: Request,
  bodies: BodyReader,
): Promise<Pick<RouteContext, 'body' | 'bodyText'>> {
  if (route.body === undefined) return { body: undefined, bodyText: '' };
  const { text, json } = await bodies.readJson(request, route.maxBodyBytes ?? MAX_BODY_BYTES);
  return { body: validate('body', route.body, json), bodyText: text };
}

/** The lifetime of a request. Unlike `AbortSignal.any`, it detaches from long-lived signals when it ends. */
class RequestScope {
  readonly #controller = new AbortController();
  readonly #cleanups: (() => void)[] = [];

  constructor(sources: readonly AbortSignal[]) {
    const abort = (): void => this.#controller.abort();
    for (const source of sources) {
      if (source.aborted) abort();
      source.addEventListener('abort', abort);
      this.onClose(() => source.removeEventListener('abort', abort));
    }
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  onClose(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
  }

  close(): void {
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
    this.#controller.abort();
  }
}
