/** Whether the text is an IPv4 or IPv6 literal. */
export function isIpAddress(text: string): boolean {
  return process.getBuiltinModule('node:net').isIP(text) !== 0;
}

/** Strips the IPv4-mapped prefix that dual-stack sockets report, as in `::ffff:10.0.0.1`. */
export function normalizeAddress(address: string | undefined): string {
  return (address ?? '').replace(/^::ffff:(?=\d+\.)/, '');
}

/** Formats an IP literal like a peer's address: compressed, without a zone, and as IPv4 if it is mapped. */
export function canonicalAddress(literal: string): string {
  const { isIPv6, SocketAddress } = process.getBuiltinModule('node:net');
  const address = literal.replace(/%.*/, '');
  return isIPv6(address) ? normalizeAddress(new SocketAddress({ address, family: 'ipv6' }).address) : address;
}
