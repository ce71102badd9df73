/** Parses JSON Web Tokens in compact form: `header.claims.signature`, each part in base64url. */

/** A decoded header or claim set. */
export type JsonFields = Readonly<Record<string, unknown>>;

const BASE64_URL = /^[\w-]+={0,2}$/;

/** Decodes a token without verifying it. Returns null if it is malformed. */
export function parseJwt(
  token: string,
): { readonly header: JsonFields; readonly claims: JsonFields; readonly signature: string } | null {
  const [encodedHeader = '', encodedClaims = '', signature, ...extraParts] = token.split('.');
  const header = decodePart(encodedHeader);
  const claims = decodePart(encodedClaims);
  if (header === null || claims === null || signature === undefined || extraParts.length > 0) return null;
  return { header, claims, signature };
}

function decodePart(part: string): JsonFields | null {
  if (!BASE64_URL.test(part)) return null;
  try {
    const value: unknown = JSON.parse(Buffer.from(part, 'base64url').toString());
    return typeof value === 'object' && value !== null && !Array.isArray(value)
      ? (value as JsonFields)
      : null;
  } catch {
    return null;
  }
}

/** Returns an own property, so that names such as `constructor` are not found on the prototype. */
export function ownField(fields: JsonFields, name: string): unknown {
  return Object.hasOwn(fields, name) ? fields[name] : undefined;
}
