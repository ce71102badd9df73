/**
 * The port for reading small documents that configs refer to by URL, such as an identity provider's keys and
 * tokens.
 */
import type { TlsClient } from './tls.ts';

export interface ResourceRequest {
  /** `file:`, `http:` or `https:`. Redirects are not followed. */
  readonly url: string;
  /** POST body, sent as `application/x-www-form-urlencoded`; null for a GET request. */
  readonly form: string | null;
  /** Value of the `Authorization` header. */
  readonly authorization: string | null;
  /** Only used for `https:`. Null trusts Node's default CAs. */
  readonly tls: TlsClient | null;
  readonly connectTimeoutMs: number;
  readonly readTimeoutMs: number;
  /** Initial backoff before retrying a transient failure; doubles with each attempt. */
  readonly retryBackoffMs: number;
  /** No retry starts later than this after the first attempt. */
  readonly maxRetryMs: number;
}

export interface Resource {
  /** HTTP status code; 200 for a file. */
  readonly status: number;
  readonly text: string;
}

/**
 * A resource could not be read. The message includes the URL without its query string and contains no
 * secrets.
 */
export class ResourceError extends Error {
  override readonly name = 'ResourceError';
}

export type ResourceOutcome = Resource | ResourceError;

/** Reads documents of up to `MAX_RESOURCE_BYTES`. */
export interface Resources {
  /** Calls `done` once, asynchronously. */
  read(request: ResourceRequest, done: (outcome: ResourceOutcome) => void): void;
  /** Returns why a `file:` URL is unreadable, or null if it is readable. */
  fileProblem(url: string): string | null;
}

export const MAX_RESOURCE_BYTES = 1 << 20;

/**
 * Promise version of `Resources.read`.
 * @throws ResourceError
 */
export async function readResource(resources: Resources, request: ResourceRequest): Promise<Resource> {
  const outcome = await new Promise<ResourceOutcome>((resolve) => resources.read(request, resolve));
  if (outcome instanceof ResourceError) throw outcome;
  return outcome;
}
