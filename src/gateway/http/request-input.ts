/** Validates the parts of a request. */
import { z } from 'zod';
import { ApiError } from './api-error.ts';
import { parseJsonBody } from './json-body.ts';
import type { RouteContext } from './route.ts';
import { safeParseBounded } from './validation.ts';

const MAX_REPORTED_ISSUES = 5;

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
    const { type } = (property.items ?? property) as z.core.JSONSchema.JSONSchema;
    // Coercion would read an empty value as 0.
    if (type === 'integer' && !values.every((value) => /^-?\d+$/.test(value)))
      throw invalidRequest(`Query parameter "${name}" must be an integer`);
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
    .map(({ path, message }) => `Invalid ${z.core.toDotPath(path) || part}: ${message}.`);
  throw invalidRequest(problems.join(' ').slice(0, 2_000));
}

/** @throws ApiError 400 */
export function validateBody(
  schema: z.ZodType | undefined,
  bytes: Uint8Array,
): Pick<RouteContext, 'body' | 'bodyText'> {
  if (schema === undefined) return { body: undefined, bodyText: '' };
  const { text, json } = parseJsonBody(bytes);
  return { body: validate('body', schema, json), bodyText: text };
}

function invalidRequest(message: string): ApiError {
  return new ApiError(400, 'INVALID_REQUEST', message);
}
