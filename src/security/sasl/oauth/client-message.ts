/** The OAUTHBEARER initial client response (RFC 7628), which carries the token and optional extensions. */

export interface ClientMessage {
  /** The identity to act as, or empty to use the token's subject. */
  readonly authorizationId: string;
  readonly token: string;
  readonly extensions: ReadonlyMap<string, string>;
}

const SEPARATOR = '\u0001';
const AUTH = 'auth';
/** The GS2 header: no channel binding, then an optional authorization ID. */
const HEADER = /^n,(?:a=((?:[^,=\0\u0080-\u00ff]|=2C|=3D)+))?,/;
const FIELD = /^([A-Za-z]+)=([!-~ \t\r\n]+)$/;
const CREDENTIALS = /^(\w+) +([-_~+/.A-Za-z0-9]+=*)$/;

/**
 * Parses an initial client response.
 * @returns the message, or an error description that does not quote the input.
 */
export function parseClientMessage(bytes: Buffer): ClientMessage | string {
  const text = bytes.toString('latin1');
  const header = HEADER.exec(text);
  if (header === null) return 'the client message has an invalid OAUTHBEARER header';
  const rest = text.slice(header[0].length);
  if (!rest.startsWith(SEPARATOR) || !rest.endsWith(SEPARATOR + SEPARATOR))
    return 'the client message is incomplete';
  const fields = new Map<string, string>();
  for (const field of rest.slice(1, -1).split(SEPARATOR).slice(0, -1)) {
    const match = FIELD.exec(field);
    if (match === null) return 'the client message has a field that is not of the form name=value';
    fields.set(match[1] as string, match[2] as string);
  }
  const [, scheme = '', token = ''] = CREDENTIALS.exec(fields.get(AUTH) ?? '') ?? [];
  if (scheme.toLowerCase() !== 'bearer') return 'the client message has no bearer token';
  fields.delete(AUTH);
  return { authorizationId: header[1] ?? '', token, extensions: fields };
}

/** @throws Error if an extension is invalid. */
export function formatClientMessage(token: string, extensions: ReadonlyMap<string, string>): Buffer {
  checkExtensions(extensions);
  const fields = [`${AUTH}=Bearer ${token}`, ...[...extensions].map(([name, value]) => `${name}=${value}`)];
  return Buffer.from(`n,,${SEPARATOR}${fields.join(SEPARATOR)}${SEPARATOR}${SEPARATOR}`);
}

/** @throws Error naming the first invalid extension. */
export function checkExtensions(extensions: ReadonlyMap<string, string>): void {
  for (const [name, value] of extensions)
    if (name === AUTH || !FIELD.test(`${name}=${value}`))
      throw new Error(
        `invalid extension "${name}": the name must contain only letters and must not be "auth", and the ` +
          'value must be non-empty ASCII text',
      );
}
