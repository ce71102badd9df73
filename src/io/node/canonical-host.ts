/** Determines this host's canonical name, under which remote clients can reach it. */
import { lookup, lookupService } from 'node:dns/promises';

/** Limits how long an unresponsive resolver can delay startup. */
const MAX_LOOKUP_MS = 1000;

/** Forward and reverse DNS lookups. */
export interface DnsResolver {
  lookup(name: string): Promise<string>;
  reverseLookup(address: string): Promise<string>;
}

const SYSTEM_RESOLVER: DnsResolver = {
  lookup: async (name) => (await lookup(name)).address,
  reverseLookup: async (address) => (await lookupService(address, 0)).hostname,
};

/**
 * Returns what Java calls the canonical host name: the result of a reverse lookup of this host's address,
 * such as `broker1.example.com` for `broker1`. Falls back to `name` if the lookup fails or times out, or if
 * its result is the address itself, a loopback name or a name that resolves to a different address.
 */
export async function canonicalHostName(name: string, resolver = SYSTEM_RESOLVER): Promise<string> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<string>((resolve) => {
    timer = setTimeout(resolve, MAX_LOOKUP_MS, name);
  });
  try {
    return await Promise.race([resolveCanonical(name, resolver), timeout]);
  } catch {
    return name;
  } finally {
    clearTimeout(timer);
  }
}

async function resolveCanonical(name: string, resolver: DnsResolver): Promise<string> {
  const address = await resolver.lookup(name);
  const canonicalName = await resolver.reverseLookup(address);
  // Names such as `localhost` and `ip6-loopback` are useless to remote clients.
  if (canonicalName === address || /^(localhost|ip6-)/.test(canonicalName)) return name;
  return (await resolver.lookup(canonicalName)) === address ? canonicalName : name;
}
