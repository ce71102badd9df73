/** Determines this host's canonical name, under which remote clients can reach it. */
import { lookup, lookupService } from 'node:dns/promises';

/** Limits how long an unresponsive resolver can delay startup. */
const MAX_LOOKUP_MS = 1000;

/** Forward and reverse DNS lookups. */
export interface HostResolver {
  addressOf(name: string): Promise<string>;
  nameOf(address: string): Promise<string>;
}

const SYSTEM: HostResolver = {
  addressOf: async (name) => (await lookup(name)).address,
  nameOf: async (address) => (await lookupService(address, 0)).hostname,
};

/**
 * Returns what Java calls the canonical host name: the result of a reverse lookup of this host's address,
 * such as `broker1.example.com` for `broker1`. Falls back to `name` if the lookup fails, times out, returns a
 * loopback name or returns a name that resolves to a different address.
 */
export async function canonicalHostName(name: string, resolver = SYSTEM): Promise<string> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<string>((resolve) => {
    timer = setTimeout(resolve, MAX_LOOKUP_MS, name);
  });
  try {
    return await Promise.race([resolveCanonical(name, resolver), late]);
  } catch {
    return name;
  } finally {
    clearTimeout(timer);
  }
}

async function resolveCanonical(name: string, resolver: HostResolver): Promise<string> {
  const address = await resolver.addressOf(name);
  const found = await resolver.nameOf(address);
  if (found === address || /^(localhost|ip6-)/.test(found)) return name;
  return (await resolver.addressOf(found)) === address ? found : name;
}
