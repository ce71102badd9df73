/** The client of the gateway's HTTP API. Paths are relative to `api/v1/`, such as `topics/orders`. */
import type { StalePreviewCode } from '../../../src/client/admin/previewed.ts';
import type { ErrorBody } from '../../../src/gateway/api/common.ts';
import { expireSession } from '../../shell/session.ts';

export class ApiError extends Error {
  override readonly name = 'ApiError';
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number;
  /** For an error from the cluster, this is Kafka's error name. */
  readonly code: string;

  constructor(status: number, code: string, message: string) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

export interface ApiRequest {
  /** Defaults to POST if there is a body and to GET otherwise. */
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
}

/** Each method rejects with an `ApiError`, or with the signal's reason if it is aborted. */
export const api = {
  get: <T>(path: string, signal?: AbortSignal): Promise<T> => requestJson(path, { signal }),
  post: <T>(path: string, body: unknown = {}, signal?: AbortSignal): Promise<T> =>
    requestJson(path, { method: 'POST', body, signal }),
  put: <T>(path: string, body: unknown): Promise<T> => requestJson(path, { method: 'PUT', body }),
  patch: <T>(path: string, body: unknown): Promise<T> => requestJson(path, { method: 'PATCH', body }),
  delete: <T>(path: string, body?: unknown): Promise<T> => requestJson(path, { method: 'DELETE', body }),
};

/** The URL of an API route, for links and downloads. */
export function apiUrl(path: string): string {
  return `api/v1/${path.replace(/^\//, '')}`;
}

/** Returns a successful response with its body unread. */
export async function apiFetch(path: string, { method, body, signal }: ApiRequest = {}): Promise<Response> {
  const hasBody = body !== undefined;
  const response = await fetch(apiUrl(path), {
    method: method ?? (hasBody ? 'POST' : 'GET'),
    headers: hasBody ? { 'Content-Type': 'application/json' } : {},
    body: hasBody ? JSON.stringify(body) : null,
    signal: signal ?? null,
  }).catch(() => throwNetworkError(signal));
  if (response.ok) return response;
  if (response.status === 401) expireSession();
  // A proxy's error page is not JSON.
  const failure = (await response.json().catch(() => null)) as Partial<ErrorBody> | null;
  throw new ApiError(
    response.status,
    failure?.error?.code ?? `HTTP_${response.status}`,
    failure?.error?.message ?? `The server responded with status ${response.status}.`,
  );
}

export function throwNetworkError(signal: AbortSignal | undefined): never {
  signal?.throwIfAborted();
  throw new ApiError(0, 'NETWORK_ERROR', "The connection to the console's server failed.");
}

/** Whether an action was refused because the cluster has changed since its preview. */
export function isStalePreview(error: unknown): boolean {
  const codes: readonly string[] = [
    'OFFSET_MOVED',
    'RECORD_CHANGED',
    'PREVIEW_CHANGED',
  ] satisfies StalePreviewCode[];
  return error instanceof ApiError && codes.includes(error.code);
}

export function asApiError(error: unknown): ApiError {
  if (error instanceof ApiError) return error;
  return new ApiError(0, 'CONSOLE_ERROR', error instanceof Error ? error.message : String(error));
}

async function requestJson<T>(path: string, request: ApiRequest): Promise<T> {
  const response = await apiFetch(path, request);
  return (await response.json().catch(() => throwNetworkError(request.signal))) as T;
}
