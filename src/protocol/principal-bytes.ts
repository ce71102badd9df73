/** Encodes a client's principal and address for Envelope requests. */
import { codecOf } from './codec.ts';
import { DefaultPrincipalData } from './messages/default-principal-data.ts';
import { ProtocolError } from './protocol-error.ts';

const VERSION = 0;
const IPV4_BYTES = 4;
const IPV6_BYTES = 16;

/** Splits a principal such as `User:anna` into type and name. */
export function splitPrincipal(principal: string): [type: string, name: string] {
  const separator = principal.indexOf(':');
  return [principal.slice(0, separator), principal.slice(separator + 1)];
}

/** The identity of the client whose request was forwarded. */
export interface ForwardedPrincipal {
  /** For example, `User:anna`. */
  readonly principal: string;
  /** Whether the client authenticated with a delegation token. */
  readonly isTokenAuthenticated: boolean;
}

/** Encodes a principal such as `User:anna` as `DefaultPrincipalData` with a version prefix. */
export function encodePrincipal(principal: string, isTokenAuthenticated = false): Buffer {
  const [type, name] = splitPrincipal(principal);
  const data = { type, name, tokenAuthenticated: isTokenAuthenticated };
  const version = Buffer.alloc(2);
  version.writeInt16BE(VERSION);
  return Buffer.concat([version, codecOf(DefaultPrincipalData, VERSION).encode(data) as Buffer]);
}

/** Returns null if the bytes are not a valid principal. */
export function decodePrincipal(bytes: Buffer | null): ForwardedPrincipal | null {
  if (bytes === null || bytes.length < 2 || bytes.readInt16BE(0) !== VERSION) return null;
  try {
    const data = codecOf(DefaultPrincipalData, VERSION).decode(bytes, 2, bytes.length);
    return { principal: `${data.type}:${data.name}`, isTokenAuthenticated: data.tokenAuthenticated };
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}

/**
 * Encodes an IP address as 4 or 16 bytes. Falls back to 0.0.0.0 if `host` does not have the form of an IP
 * address. The values of the individual groups are not validated.
 */
export function encodeAddress(host: string): Buffer {
  const unspecified = Buffer.alloc(IPV4_BYTES);
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(host)) return Buffer.from(host.split('.').map(Number));
  const withoutZone = host.split('%', 1)[0] ?? '';
  const halves = withoutZone.split('::');
  if (!withoutZone.includes(':') || halves.length > 2) return unspecified;
  const [head = [], tail = []] = halves.map(parseIpv6Groups);
  // `::` stands for as many zero bytes as are needed to reach 16.
  const missing = IPV6_BYTES - head.length - tail.length;
  const isValid = halves.length === 2 ? missing >= 0 : missing === 0;
  return isValid ? Buffer.from([...head, ...Array.from({ length: missing }, () => 0), ...tail]) : unspecified;
}

/** Formats a 4- or 16-byte address. Returns null for any other length. */
export function decodeAddress(bytes: Buffer): string | null {
  if (bytes.length === IPV4_BYTES) return [...bytes].join('.');
  if (bytes.length !== IPV6_BYTES) return null;
  const groups = Array.from({ length: 8 }, (_, i) => bytes.readUInt16BE(2 * i).toString(16));
  // The URL parser produces the canonical form, with `::` for the longest run of zeros.
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}

/** Parses the IPv6 groups on one side of `::` into bytes. The last group may be an IPv4 address. */
function parseIpv6Groups(text: string): number[] {
  if (text === '') return [];
  return text.split(':').flatMap((group) => {
    if (group.includes('.')) return group.split('.').map(Number);
    const value = Number.parseInt(group, 16);
    return [value >> 8, value & 0xff];
  });
}
