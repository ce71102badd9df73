/** The server on the schema registry's port. */
import type { Logger } from '../../base/logger.ts';
import type { AccessControl } from '../auth/access-control.ts';
import type { RegistryService } from '../registry/service.ts';
import { reportError } from './error-response.ts';
import type { App, Exchange } from './exchange.ts';
import { limitJsonValues } from './json-body.ts';
import type { RequestGuard } from './request-guard.ts';

/** Leaves room for the largest schema after JSON escaping. */
export const MAX_REGISTRY_BODY_BYTES = 4 * 1024 * 1024;
/** A schema is one string, so only references, metadata and rules count. */
const MAX_JSON_VALUES = 50_000;

export interface RegistryAppOptions {
  readonly registry: RegistryService;
  readonly access: AccessControl;
  readonly guard: RequestGuard;
  readonly logger: Logger;
}

export function createRegistryApp(options: RegistryAppOptions): App {
  const { registry, access, guard, logger } = options;
  const handle = async (exchange: Exchange): Promise<Response> => {
    const { request } = exchange;
    guard.checkHost(request);
    guard.checkOrigin(request);
    const { url, method, headers } = request;
    if (method === 'TRACE') return confluentError(405, 'HTTP 405 Method Not Allowed');
    const identity = await access.identify(headers.get('authorization'));
    exchange.user = identity.caller.name ?? exchange.user;
    try {
      const body = /^(GET|HEAD)$/.test(method) ? null : await exchange.receive(MAX_REGISTRY_BODY_BYTES);
      if (body !== null) limitJsonValues(body, MAX_JSON_VALUES);
      return await registry.handle(new Request(url, { method, headers, body }), identity.caller);
    } finally {
      identity.release();
    }
  };
  const errorResponse: App['errorResponse'] = ({ status, message }) => confluentError(status, message);
  return {
    handle: (exchange) =>
      handle(exchange).catch((error: unknown) => errorResponse(reportError(error, logger))),
    errorResponse,
  };
}

function confluentError(status: number, message: string): Response {
  const headers = new Headers({ 'content-type': 'application/vnd.schemaregistry.v1+json' });
  if (status === 401) headers.set('www-authenticate', 'Basic realm="odradek"');
  return Response.json({ error_code: status, message }, { status, headers });
}
