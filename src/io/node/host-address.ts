import { canonicalAddress } from './ip-address.ts';

/**
 * Asynchronously resolves a host name or IP literal to its first address, formatted like peer addresses, or
 * to null if it has none.
 */
export function resolveHost(host: string, done: (address: string | null) => void): void {
  process.getBuiltinModule('node:dns').lookup(host, (error, address) => {
    // The resolver returns a literal unchanged.
    done(error === null ? canonicalAddress(address) : null);
  });
}
