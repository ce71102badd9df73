import { createServer, type Server } from 'node:net';
import { entropy } from './entropy.ts';

/**
 * The range lies below the ephemeral ports, so that the OS does not reassign a port while its node is
 * stopped.
 */
const FIRST_PORT = 20_000;
const END_PORT = 32_000;
const MAX_ATTEMPTS = 1_000;

/** Returns `count` ports that are currently free on 127.0.0.1. Throws if it cannot find enough. */
export async function freePorts(count: number): Promise<number[]> {
  const servers: Server[] = [];
  const ports: number[] = [];
  let port = FIRST_PORT + ((entropy(1)[0] ?? 0) % (END_PORT - FIRST_PORT));
  try {
    for (let attempt = 0; ports.length < count; attempt++) {
      if (attempt === MAX_ATTEMPTS) throw new Error(`cannot find ${count} free ports on 127.0.0.1`);
      port = port + 1 < END_PORT ? port + 1 : FIRST_PORT;
      const server = await tryListen(port);
      if (server === null) continue;
      servers.push(server);
      ports.push(port);
    }
  } finally {
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }
  return ports;
}

/** Resolves to null if the port cannot be bound. */
function tryListen(port: number): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(null));
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}
