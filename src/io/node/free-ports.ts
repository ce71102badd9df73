import { createServer, type Server } from 'node:net';
import { entropy } from './entropy.ts';

/**
 * The range lies below the ephemeral ports, so that the OS does not reassign a port while its node is
 * stopped.
 */
const FIRST_PORT = 20_000;
const END_PORT = 32_000;
const MAX_ATTEMPTS = 1_000;

/**
 * Returns `count` free ports on 127.0.0.1, which no other call in any process returns until `release` is
 * aborted or this process exits. Throws if it cannot find enough.
 *
 * A node binds its port later, and unbinds it while stopped. The ports are therefore even, and a listener on
 * the following odd port serves as a lock.
 */
export async function freePorts(count: number, release?: AbortSignal): Promise<number[]> {
  const locks: Server[] = [];
  const ports: number[] = [];
  release?.addEventListener('abort', () => locks.forEach((lock) => lock.close()));
  let port = FIRST_PORT + ((2 * (entropy(1)[0] ?? 0)) % (END_PORT - FIRST_PORT));
  for (let attempt = 0; ports.length < count; attempt++) {
    if (attempt === MAX_ATTEMPTS) throw new Error(`cannot find ${count} free ports on 127.0.0.1`);
    port = port + 2 < END_PORT ? port + 2 : FIRST_PORT;
    const lock = await tryListen(port + 1);
    if (lock === null) continue;
    const probe = await tryListen(port);
    if (probe === null) {
      lock.close();
      continue;
    }
    await new Promise((closed) => probe.close(closed));
    locks.push(lock.unref());
    ports.push(port);
  }
  return ports;
}

/** Resolves to null if the port cannot be bound. */
function tryListen(port: number): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.on('error', () => resolve(null));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server));
  });
}
