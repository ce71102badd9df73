/** Reads and validates the parts of a request. */
import { z } from 'zod';
import { ApiError } from './api-error.ts';
import { safeParseBounded } from './validation.ts';

/** Maximum total size of the request bodies that a server is receiving at one time. */
export const MAX_BUFFERED_BODY_BYTES = 256 * 1024 * 1024;
const MAX_REPORTED_ISSUES = 5;

export class BodyReader {
  #bufferedBytes = 0;

  /** @throws ApiError 400 if the upload is aborted, 413 or 429 */
  async read(request: Request, maxBytes: number): Promise<Buffer> {
    const tooLarge = (): ApiError =>
      new ApiError(413, 'BODY_TOO_LARGE', `The request body exceeds the limit of ${maxBytes} bytes`);
    if (Number(request.headers.get('content-length')) > maxBytes) throw tooLarge();
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    try {
      // Canceling the stream would close the connection before the error response is sent.
      for await (const chunk of request.body?.values({ preventCancel: true }) ?? []) {
        chunks.push(chunk as Uint8Array);
        sizeBytes += (chunk as Uint8Array).length;
        this.#bufferedBytes += (chunk as Uint8Array).length;
        if (sizeBytes > maxBytes) throw tooLarge();
        if (this.#bufferedBytes > MAX_BUFFERED_BODY_BYTES)
          throw new ApiError(429, 'TOO_MANY_REQUESTS', 'Too many uploads are in progress; retry later');
      }
    } catch (error) {
      throw error instanceof ApiError ? error : invalidRequest('The request body is incomplete');
    } finally {
      this.#bufferedBytes -= sizeBytes;
    }
    return Buffer.concat(chunks);
  }

  /** @throws ApiError */
  async readJson(
    request: Request,
    maxBytes: number,
  ): Promise<{ readonly text: string; readonly json: unknown }> {
    if (!/^application\/json\s*(;|$)/i.test(request.headers.get('content-type') ?? ''))
      throw new ApiError(415, 'UNSUPPORTED_MEDIA_TYPE', 'The Content-Type must be application/json');
    const bytes = await this.read(request, maxBytes);
    try {
      const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
      return { text, json: JSON.parse(text) };
    } catch {
      // The parser's message would quote the body, which may contain a password.
      throw invalidRequest('The request body is not valid JSON in UTF-8');
    }
  }
}

/** Returns the JSON Schema of an object's properties, as a request supplies them. */
export function inputProperties(schema: z.ZodType | undefined): {
  readonly properties: Readonly<Record<string, z.core.JSONSchema.JSONSchema>>;
  readonly required: readonly string[];
} {
  const json: z.core.JSONSchema.JSONSchema =
    schema === undefined ? {} : z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
  const properties = (json.properties ?? {}) as Record<string, z.core.JSONSchema.JSONSchema>;
  return { properties, required: json.required ?? [] };
}

/**
 * Returns a function that converts a query string to the input of `schema`. It rejects unknown parameters,
 * because a misspelled filter would otherwise be ignored silently.
 */
export function queryReader(schema: z.ZodType | undefined): (search: URLSearchParams) => object {
  const properties = new Map(Object.entries(inputProperties(schema).properties));
  const entry = (search: URLSearchParams, name: string): [string, string | string[]] => {
    const property = properties.get(name);
    const values = search.getAll(name);
    if (property === undefined) {
      const allowed = [...properties.keys()].join(', ') || 'none';
      throw invalidRequest(`Unknown query parameter "${name.slice(0, 100)}"; allowed: ${allowed}`);
    }
    if (property.type === 'array') return [name, values];
    if (values.length > 1) throw invalidRequest(`Query parameter "${name}" must not be repeated`);
    return [name, values[0] ?? ''];
  };
  return (search) => Object.fromEntries([...new Set(search.keys())].map((name) => entry(search, name)));
}

/**
 * @param part the part of the request, for the error message
 * @throws ApiError 400
 */
export function validate<T>(part: string, schema: z.ZodType<T>, input: unknown): T {
  const result = safeParseBounded(schema, input);
  if (result.success) return result.data;
  const problems = result.error.issues
    .slice(0, MAX_REPORTED_ISSUES)
    .map(({ path, message }) => (path.length === 0 ? message : `${z.core.toDotPath(path)}: ${message}`));
  throw invalidRequest(`Invalid ${part}: ${problems.join('; ').slice(0, 2_000)}`);
}

function invalidRequest(message: string): ApiError {
  return new ApiError(400, 'INVALID_REQUEST', message);
}
