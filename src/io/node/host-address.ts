/**
 * Asynchronously resolves a host name or IP literal to its first address, formatted like peer addresses, or
 * to null if it has none.
 */
export function resolveHost(host: string, done: (address: string | null) => void): void {
  const { isIPv6 } = process.getBuiltinModule('node:net');
  process.getBuiltinModule('node:dns').lookup(host, (error, address) => {
    if (error !== null) done(null);
    // The resolver returns IPv6 literals unchanged, but peer addresses use the compressed form.
    else done(isIPv6(address) ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address);
  });
}
