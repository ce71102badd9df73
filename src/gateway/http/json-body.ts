/** Checks and parses a request body. */
import { ApiError } from './api-error.ts';

const [QUOTE, BACKSLASH, COMMA, LEFT_BRACKET, LEFT_BRACE] = Buffer.from('"\\,[{');

/** @throws ApiError 415 */
export function requireJsonType({ headers }: Request): void {
  if (!/^application\/json\s*(;|$)/i.test(headers.get('content-type') ?? ''))
    throw new ApiError(415, 'UNSUPPORTED_MEDIA_TYPE', 'The Content-Type must be application/json');
}

/**
 * Bounds the cost of parsing outside a worker: a value of two bytes can take 60 bytes of heap.
 * @throws ApiError 413
 */
export function limitJsonValues(body: Uint8Array, maxValues: number): void {
  if (body.length <= maxValues) return;
  let count = 0;
  let isInString = false;
  for (let i = 0; i < body.length && count <= maxValues; i++) {
    const byte = body[i];
    if (byte === BACKSLASH) i++;
    else if (byte === QUOTE) isInString = !isInString;
    else if (!isInString && (byte === COMMA || byte === LEFT_BRACKET || byte === LEFT_BRACE)) count++;
  }
  if (count > maxValues)
    throw new ApiError(
      413,
      'BODY_TOO_LARGE',
      `The request body exceeds the limit of ${maxValues} JSON values`,
    );
}

/** @throws ApiError 400 */
export function parseJsonBody(body: Uint8Array): { readonly text: string; readonly json: unknown } {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(body);
    return { text, json: JSON.parse(text) };
  } catch {
    // The parser's message would quote the body, which may contain a password.
    throw new ApiError(400, 'INVALID_REQUEST', 'The request body is not valid JSON in UTF-8');
  }
}
