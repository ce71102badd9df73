/** Builds and matches the relative paths of pages and API routes. */

type QueryValue = string | number | bigint | boolean | null | undefined;
export type QueryParams = Readonly<Record<string, QueryValue | readonly QueryValue[]>>;

/** Appends a query string. Null and undefined are left out, and an array repeats its parameter. */
export function withQuery(path: string, params: QueryParams): string {
  const query = new URLSearchParams();
  for (const [name, values] of Object.entries(params)) {
    for (const value of [values].flat()) {
      if (value !== null && value !== undefined) query.append(name, String(value));
    }
  }
  return query.size === 0 ? path : `${path}?${query.toString()}`;
}

/** Returns the decoded values of the pattern's `:name` segments, or null if the path does not match. */
export function matchPath(pattern: string, path: string): Record<string, string> | null {
  const expected = pattern.split('/').filter((segment) => segment !== '');
  const actual = path.split('/').filter((segment) => segment !== '');
  if (expected.length !== actual.length) return null;
  const params: Record<string, string> = {};
  for (const [index, segment] of expected.entries()) {
    const value = decodeSegment(actual[index] ?? '');
    if (value === null) return null;
    if (segment.startsWith(':')) params[segment.slice(1)] = value;
    else if (segment !== value) return null;
  }
  return params;
}

function decodeSegment(segment: string): string | null {
  try {
    return decodeURIComponent(segment);
  } catch {
    return null;
  }
}
