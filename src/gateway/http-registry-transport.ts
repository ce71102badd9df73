import { unescape } from 'node:querystring';
import { BrokerError } from '../base/broker-error.ts';
import { sendHttpRequest } from '../io/node/http-client.ts';
import { RegistryError, type RegistryTransport } from '../schema/registry-client.ts';
import { contextName, DEFAULT_CONTEXT } from '../schema/subjects.ts';

const TIMEOUT_MS = 30_000;
const MAX_RESPONSE_BYTES = 128 * 1024 * 1024;
const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json';

export interface HttpRegistryOptions {
  /** May have a path, and credentials for Basic authentication. */
  readonly url: string;
  /** The value of the Authorization header. */
  readonly authorization?: string | undefined;
  /** PEM certificates to trust in place of Node's defaults. */
  readonly ca?: string | readonly string[] | undefined;
}

/** Returns the context that a base URL selects by ending in `/contexts/NAME`. */
export function contextOfUrl(url: string): string {
  const name = /\/contexts\/([^/]+)\/?$/.exec(URL.parse(url)?.pathname ?? '')?.[1];
  return name === undefined ? DEFAULT_CONTEXT : contextName(unescape(name));
}

/** @throws BrokerError `CONFIG_INVALID` if the URL is not an HTTP or HTTPS URL */
export function httpRegistryTransport({ url, authorization, ca }: HttpRegistryOptions): RegistryTransport {
  const base = URL.parse(url);
  if (base === null || !/^https?:$/.test(base.protocol))
    throw new BrokerError('CONFIG_INVALID', 'The schema registry URL must start with http:// or https://');
  const headers = {
    accept: `${CONTENT_TYPE}, application/json`,
    'content-type': CONTENT_TYPE,
    ...(authorization === undefined ? {} : { authorization }),
  };
  const limits = { timeoutMs: TIMEOUT_MS, maxResponseBytes: MAX_RESPONSE_BYTES };
  return async (method, relativePath, body) => {
    const path = base.pathname.replace(/\/$/, '') + relativePath;
    try {
      return await sendHttpRequest({ url: base, path, method, headers, body, ca, ...limits });
    } catch (error) {
      const reason = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
      const message = `Cannot reach the schema registry at ${base.origin}: ${reason}`;
      throw new RegistryError(503, 503, message, { cause: error });
    }
  };
}
