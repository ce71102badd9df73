/** Confluent's REST API: routing, content negotiation and error responses. */
import { type Context, Hono } from 'hono';
import { ErrorCode } from '../../../base/errors.ts';
import { ClientError } from '../../../client/client-error.ts';
import { RegistryError } from '../../../schema/registry-client.ts';
import { registryError } from '../errors.ts';
import type { RegistryOptions } from '../service.ts';
import { Call, MEDIA_TYPES, RawBody, type RegistryEnv, type RegistryParts, type RestRoute } from './call.ts';
import { SCHEMA_ROUTES } from './schema-routes.ts';
import { SERVER_ROUTES } from './server-routes.ts';
import { SETTINGS_ROUTES } from './settings-routes.ts';
import { SUBJECT_ROUTES } from './subject-routes.ts';

const CONTEXTUAL_ROUTES = [...SUBJECT_ROUTES, ...SCHEMA_ROUTES, ...SETTINGS_ROUTES];
/** A client without support for contexts selects one by adding `/contexts/{context}` to its base URL. */
const ROUTES: readonly RestRoute[] = [
  ...SERVER_ROUTES,
  ...CONTEXTUAL_ROUTES,
  ...CONTEXTUAL_ROUTES.map((route) => ({ ...route, path: `/contexts/:base${route.path}` })),
];

export function createApp(
  parts: RegistryParts,
  { readOnly, registerOnly, logger }: RegistryOptions,
): Hono<RegistryEnv> {
  const app = new Hono<RegistryEnv>({ strict: false });
  for (const route of ROUTES) {
    app.on(route.method, route.path, async (context) => {
      const isChange = route.method !== 'GET' && route.isReadOnly !== true;
      if (readOnly && isChange) throw registryError('FORBIDDEN', 'This schema registry is read-only');
      if (registerOnly === true && isChange && !(route.method === 'POST' && route.path.endsWith('/versions')))
        throw registryError('FORBIDDEN', 'With odradek.console.read.only, schemas can only be registered');
      const result = await route.handle(new Call(parts, context));
      if (result === null) return new Response(null, { status: 204 });
      return respond(context, 200, result instanceof RawBody ? result.text : JSON.stringify(result));
    });
  }
  for (const path of new Set(ROUTES.map((route) => route.path)))
    app.all(path, (context) =>
      respondWithError(context, registryError('METHOD_NOT_ALLOWED', 'HTTP 405 Method Not Allowed')),
    );
  app.notFound((context) => respondWithError(context, registryError('NOT_FOUND', 'HTTP 404 Not Found')));
  app.onError((error, context) => {
    if (error instanceof RegistryError) return respondWithError(context, error);
    if (error instanceof ClientError) return respondWithError(context, fromClientError(error));
    const { method, path } = context.req;
    logger.error('Schema registry request failed', { event: 'registry.request_failed', method, path, error });
    return respondWithError(context, registryError('INTERNAL', 'Internal Server Error'));
  });
  return app;
}

function respond(context: Context<RegistryEnv>, status: number, body: string): Response {
  const accepted = context.req.header('Accept') ?? '';
  const mediaType = MEDIA_TYPES.find((type) => accepted.includes(type)) ?? MEDIA_TYPES[0];
  return new Response(body, { status, headers: { 'Content-Type': mediaType } });
}

function respondWithError(
  context: Context<RegistryEnv>,
  { status, errorCode, message }: RegistryError,
): Response {
  return respond(context, status, JSON.stringify({ error_code: errorCode, message }));
}

/** Converts a failure of the caller's own connection. */
function fromClientError({ errorCode, message }: ClientError): RegistryError {
  if (errorCode === ErrorCode.SASL_AUTHENTICATION_FAILED) return registryError('UNAUTHENTICATED', message);
  return registryError('STORE_ERROR', `Cannot reach the cluster: ${message}`);
}
