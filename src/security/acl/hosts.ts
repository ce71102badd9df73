import { encodeAddress } from '../../protocol/principal-bytes.ts';

/**
 * Whether two strings denote the same IP address. Java writes IPv6 addresses in full, while others abbreviate
 * them.
 */
export function isSameHost(a: string, b: string): boolean {
  if (a === b) return true;
  return a.includes(':') && b.includes(':') && encodeAddress(a).equals(encodeAddress(b));
}
