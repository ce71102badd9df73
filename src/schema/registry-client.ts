/** A client for the schema registry's REST API. */
import type { SchemaReference, SchemaType } from './format.ts';

/**
 * Sends a request to a registry, in this process or over HTTP.
 * @param path starts with `/` and includes the query string
 * @param body JSON text
 * @throws RegistryError with status 503 if the registry is unreachable
 */
export type RegistryTransport = (
  method: 'GET' | 'POST' | 'PUT' | 'DELETE',
  path: string,
  body?: string,
) => Promise<{ readonly status: number; readonly body: string }>;

/** An error response of the registry. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError';
  readonly code = 'SCHEMA_REGISTRY_ERROR';
  readonly status: number;
  /** Confluent's `error_code`, such as 40401 for an unknown subject. */
  readonly errorCode: number;

  constructor(status: number, errorCode: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.status = status;
    this.errorCode = errorCode;
  }
}

export interface Schema {
  readonly schemaType: SchemaType;
  readonly schema: string;
  readonly references: readonly SchemaReference[];
}

export class RegistryClient {
  readonly #transport: RegistryTransport;

  constructor(transport: RegistryTransport) {
    this.#transport = transport;
  }

  /**
   * Sends a request and returns the parsed response.
   * @throws RegistryError
   */
  async request<T>(method: Parameters<RegistryTransport>[0], path: string, body?: object): Promise<T> {
    const response = await this.#transport(method, path, body === undefined ? body : JSON.stringify(body));
    let parsed: unknown;
    try {
      parsed = JSON.parse(response.body);
    } catch (cause) {
      const status = response.status < 400 ? 502 : response.status;
      const message = `The schema registry sent a response that is not JSON (HTTP ${response.status})`;
      throw new RegistryError(status, status, message, { cause });
    }
    if (response.status < 300) return parsed as T;
    const error = (parsed ?? {}) as { error_code?: number; message?: string };
    const message = error.message ?? `The schema registry responded with HTTP ${response.status}`;
    throw new RegistryError(response.status, error.error_code ?? response.status, message);
  }
}
