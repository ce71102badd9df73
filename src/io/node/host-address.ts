import { systemLookup } from './host-resolver.ts';
import { canonicalAddress } from './ip-address.ts';

/**
 * Asynchronously resolves a host name or IP literal to its first address, formatted like peer addresses, or
 * to null if it has none.
 */
export function resolveHost(host: string, done: (address: string | null) => void): void {
  systemLookup(host, (error, addresses) => {
    const first = error === null ? addresses[0] : undefined;
    // The resolver returns a literal unchanged.
    done(first === undefined ? null : canonicalAddress(first.address));
  });
}
