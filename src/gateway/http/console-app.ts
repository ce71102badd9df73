/** The server on the console's port: the HTTP API and the browser application. */
import { Hono } from 'hono';
import { getPath } from 'hono/utils/url';
import type { Logger } from '../../base/logger.ts';
import type { Secrets } from '../../io/secrets.ts';
import type { AccessControl } from '../auth/access-control.ts';
import type { ConsoleConfig, GatewayConfig } from '../config.ts';
import { ApiError } from './api-error.ts';
import { ASSET_TYPES, assetHandler, pageResponse } from './console-assets.ts';
import { createRouteHandler, type DispatchOptions } from './dispatch.ts';
import { errorResponse, reportError } from './error-response.ts';
import type { App, AppEnv } from './exchange.ts';
import { openApiDocument } from './openapi.ts';
import type { RequestGuard } from './request-guard.ts';
import type { Route } from './route.ts';
import { identifyRequest, sessionRoutes } from './session-routes.ts';

export interface ConsoleAppOptions {
  readonly config: ConsoleConfig;
  readonly gatewayConfig: GatewayConfig;
  readonly routes: readonly Route[];
  readonly access: AccessControl;
  readonly guard: RequestGuard;
  /** Null if there is no schema registry. */
  readonly registryFor: DispatchOptions['registryFor'] | null;
  readonly workers: DispatchOptions['workers'];
  readonly secrets: Secrets;
  readonly logger: Logger;
}

export function createConsoleApp(options: ConsoleAppOptions): App {
  const { config, guard, secrets, logger } = options;
  const prefix = config.pathPrefix;
  // The console's URL ends with a slash, so appending `/api` doubles it. Guards match the same path.
  const app = new Hono<AppEnv>({
    getPath(request) {
      const path = getPath(request);
      return path.startsWith(`${prefix}//`) ? prefix + path.slice(prefix.length + 1) : path;
    },
  });
  app.use(async ({ req }, next) => {
    guard.checkHost(req.raw);
    await next();
  });
  // Other sites may link to pages, which contain no data, but not to the API.
  app.use(`${prefix}/api/*`, async ({ req }, next) => {
    guard.checkOrigin(req.raw);
    await next();
  });
  app.route(`${prefix}/api/v1`, createApi(options));
  app.all(`${prefix}/api/*`, () => notFound());
  for (const name of Object.keys(ASSET_TYPES)) {
    const handle = assetHandler(name, secrets);
    app.get(`${prefix}/${name}`, ({ req }) => handle(req.raw));
  }
  if (prefix !== '') app.on('GET', ['/', prefix], (context) => context.redirect(`${prefix}/`));
  app.get(`${prefix}/*`, () => pageResponse(prefix));
  app.notFound(() => notFound());
  app.onError((error, { req }) => {
    const response = errorResponse(reportError(error, logger));
    // A browser would respond to a Basic challenge with its own password dialog, and cache the password.
    if (response.status === 401)
      response.headers.set(
        'www-authenticate',
        `${req.header('user-agent')?.startsWith('Mozilla') ? 'Bearer' : 'Basic'} realm="odradek"`,
      );
    return response;
  });
  return { handle: async (exchange) => await app.fetch(exchange.request, exchange), errorResponse };
}

function createApi({
  config,
  gatewayConfig,
  routes,
  access,
  registryFor,
  workers,
  logger,
}: ConsoleAppOptions): Hono<AppEnv> {
  const api = new Hono<AppEnv>();
  let document: object | undefined;
  api.get('/openapi.json', () =>
    Response.json((document ??= openApiDocument(routes, `${config.pathPrefix}/api/v1`))),
  );
  api.route('/session', sessionRoutes({ access, config, hasSchemaRegistry: registryFor !== null }));
  const dispatch: DispatchOptions = {
    identify: (request) => identifyRequest(access, request),
    registryFor: registryFor ?? (() => null),
    workers,
    config: gatewayConfig,
    logger,
  };
  const pathOf = ({ path }: Route): string => path.replace(/\{(\w+)\}/g, ':$1');
  for (const route of routes) {
    const handle = createRouteHandler(route, dispatch);
    api.on(route.method, pathOf(route), ({ req, env }) => handle(env, req.param()));
  }
  for (const [path, siblings] of Map.groupBy(routes, pathOf))
    api.all(path, () => {
      const allow = siblings.map(({ method }) => method).join(', ');
      const response = errorResponse(new ApiError(405, 'METHOD_NOT_ALLOWED', `Allowed methods: ${allow}`));
      response.headers.set('allow', allow);
      return response;
    });
  return api;
}

function notFound(): Response {
  return errorResponse(new ApiError(404, 'NOT_FOUND', 'No such route; see api/v1/openapi.json'));
}
