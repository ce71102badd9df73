import type { Logger } from '../../base/logger.ts';
import { SchemaError } from '../../schema/format.ts';
import { RegistryError } from '../../schema/registry-client.ts';
import { WorkerError, type WorkerErrorCode } from '../workers/worker-error.ts';
import { ApiError, type ErrorStatus, toApiError } from './api-error.ts';

const REGISTRY_STATUSES: ReadonlySet<number> = new Set([400, 403, 404, 409, 413, 422, 429, 503]);
const WORKER_STATUSES: Readonly<Record<WorkerErrorCode, ErrorStatus>> = {
  TIME_LIMIT_EXCEEDED: 422,
  MEMORY_LIMIT_EXCEEDED: 413,
  WORKERS_BUSY: 429,
  WORKER_FAILED: 503,
};

/** Converts any error. An unexpected one is logged, and its details are kept from the client. */
export function reportError(error: unknown, logger: Logger): ApiError {
  if (error instanceof SchemaError) return new ApiError(422, error.code, error.message);
  if (error instanceof WorkerError)
    return new ApiError(WORKER_STATUSES[error.code], error.code, error.message);
  if (error instanceof RegistryError) {
    // A 401 from an external registry must not sign the user out of the console.
    const status = error.status === 401 ? 403 : error.status;
    const code = `SCHEMA_REGISTRY_${error.errorCode}`;
    return new ApiError(REGISTRY_STATUSES.has(status) ? (status as ErrorStatus) : 502, code, error.message);
  }
  const expected = toApiError(error);
  if (expected !== null) return expected;
  if (error instanceof Error && error.name === 'AbortError')
    return new ApiError(503, 'ABORTED', 'The request was aborted');
  logger.error('Unexpected error while handling an HTTP request', { event: 'gateway.request_failed', error });
  return new ApiError(500, 'INTERNAL_ERROR', 'Internal error; see the server log');
}

export function errorResponse({ status, code, message }: ApiError): Response {
  return Response.json({ error: { code, message } }, { status });
}
