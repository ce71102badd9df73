/** The server on the schema registry's port. */
import type { Logger } from '../../base/logger.ts';
import type { AccessControl } from '../auth/access-control.ts';
import type { RegistryService } from '../registry/service.ts';
import { reportError } from './error-response.ts';
import { type RequestGuard, withSecurityHeaders } from './request-guard.ts';
import { BodyReader } from './request-input.ts';

/** Leaves room for the largest schema after JSON escaping. */
export const MAX_REGISTRY_BODY_BYTES = 4 * 1024 * 1024;

export interface RegistryAppOptions {
  readonly registry: RegistryService;
  readonly access: AccessControl;
  readonly guard: RequestGuard;
  readonly logger: Logger;
}

export function createRegistryApp(options: RegistryAppOptions): (request: Request) => Promise<Response> {
  const { registry, access, guard, logger } = options;
  const bodies = new BodyReader();
  const handle = async (request: Request): Promise<Response> => {
    guard.checkHost(request);
    guard.checkOrigin(request);
    const { url, method, headers } = request;
    if (method === 'TRACE') return confluentError(405, 'HTTP 405 Method Not Allowed');
    const identity = await access.identify(headers.get('authorization'));
    try {
      const body = /^(GET|HEAD)$/.test(method) ? null : await bodies.read(request, MAX_REGISTRY_BODY_BYTES);
      return await registry.handle(new Request(url, { method, headers, body }), identity.caller);
    } finally {
      identity.release();
    }
  };
  return async (request) =>
    withSecurityHeaders(
      await handle(request).catch((error: unknown) => {
        const { status, message } = reportError(error, logger);
        return confluentError(status, message);
      }),
    );
}

function confluentError(status: number, message: string): Response {
  const headers = new Headers({ 'content-type': 'application/vnd.schemaregistry.v1+json' });
  if (status === 401) headers.set('www-authenticate', 'Basic realm="odradek"');
  return Response.json({ error_code: status, message }, { status, headers });
}
