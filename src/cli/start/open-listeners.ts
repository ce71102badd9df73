import type { BrokerConfig } from '../../config/broker-config.ts';
import {
  isAddress,
  isLoopback,
  unauthenticatedListeners,
} from '../../config/validation/unauthenticated-listeners.ts';
import { resolveHost } from '../../io/node/host-address.ts';

/**
 * Returns a warning for each listener that is reachable from other machines and does not require
 * authentication.
 */
export async function openListenerWarnings(config: BrokerConfig): Promise<string[]> {
  const lines = await Promise.all(
    unauthenticatedListeners(config).map(async ({ host, endpoint, remedy }) => {
      if (!(await isRemotelyReachable(host))) return [];
      return [
        `Listener ${endpoint} accepts unauthenticated connections from other machines; ${remedy}, or ` +
          'listen on 127.0.0.1',
      ];
    }),
  );
  return lines.flat();
}

/**
 * Whether other machines may be able to connect to a listener on `host`. Host names are resolved first,
 * because a machine's own name often maps to a loopback address.
 */
async function isRemotelyReachable(host: string): Promise<boolean> {
  if (isLoopback(host)) return false;
  if (isAddress(host)) return true;
  const address = await new Promise<string | null>((resolve) => resolveHost(host, resolve));
  // Assume that a name which cannot be resolved is reachable.
  return address === null || !isLoopback(address);
}
