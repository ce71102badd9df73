/** The port to small texts that settings name by URL, such as keys and tokens of an identity provider. */
import type { TlsClient } from './tls.ts';

/** One text that is asked for. */
export interface ResourceRequest {
  /** `file:`, `http:` or `https:`. Redirects are not followed. */
  readonly url: string;
  /** Sent by POST as `application/x-www-form-urlencoded`; null asks by GET. */
  readonly form: string | null;
  /** Of the header `Authorization`. */
  readonly authorization: string | null;
  /** For `https:`; null trusts the authorities that Node trusts. */
  readonly tls: TlsClient | null;
  /** How long it may take to connect, and then to answer. */
  readonly connectTimeoutMs: number;
  readonly answerTimeoutMs: number;
  /** After a failure that may pass it is asked again, after this pause, which doubles each time. */
  readonly retryMs: number;
  /** As long as less time than this has passed since the first request. */
  readonly maxRetryMs: number;
}

/** What the other side says. */
export interface Resource {
  /** Status of HTTP; 200 for a file. */
  readonly status: number;
  readonly text: string;
}

/** Why there is no answer; the message names the URL without its query, and holds no secrets. */
export class ResourceError extends Error {
  override readonly name = 'ResourceError';
}

/** An answer, or why there is none. */
export type ResourceOutcome = Resource | ResourceError;

/** Gets small texts, of up to `MAX_RESOURCE_BYTES`. */
export interface Resources {
  /** `done` is called once, in a later turn. */
  read(request: ResourceRequest, done: (outcome: ResourceOutcome) => void): void;
  /** Why the file of a `file:` URL cannot be read; null if it can. */
  fileProblem(url: string): string | null;
}

/** Longest text that is taken. */
export const MAX_RESOURCE_BYTES = 1 << 20;

/** Reads one text. @throws ResourceError */
export async function readResource(resources: Resources, request: ResourceRequest): Promise<Resource> {
  const outcome = await new Promise<ResourceOutcome>((resolve) => resources.read(request, resolve));
  if (outcome instanceof ResourceError) throw outcome;
  return outcome;
}
