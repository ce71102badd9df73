import { randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';

/** Below the ephemeral port range, and disjoint from the ports that `odradek start --nodes` picks. */
const FIRST_PORT = 10_000;
const END_PORT = 20_000;
const MAX_ATTEMPTS = 1_000;

/** Holds one lock file per reserved port, named after the port and containing the owner's PID. */
const LOCK_DIRECTORY = join(tmpdir(), `odradek-ports-${process.getuid?.() ?? 0}`);

const reservedPorts = new Set<number>();
process.once('exit', () => reservedPorts.forEach(release));

/**
 * Reserves `count` consecutive free loopback ports until this process exits, so that a node can bind them
 * later and keep them across restarts.
 */
export async function reservePorts(count: number): Promise<readonly number[]> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const first = randomInt(FIRST_PORT, END_PORT - count);
    const ports = Array.from({ length: count }, (_, i) => first + i);
    const reserved = ports.filter(tryReserve);
    const free = await Promise.all(reserved.map(isFree));
    if (reserved.length === count && free.every(Boolean)) return ports;
    reserved.forEach(release);
  }
  throw new Error(`cannot find ${count} consecutive free ports on 127.0.0.1`);
}

/** Returns false if a running process, including this one, has already reserved the port. */
function tryReserve(port: number): boolean {
  if (reservedPorts.has(port)) return false;
  const path = join(LOCK_DIRECTORY, String(port));
  try {
    mkdirSync(LOCK_DIRECTORY, { recursive: true });
    if (existsSync(path)) {
      if (isAlive(Number(readFileSync(path, 'latin1')))) return false;
      rmSync(path);
    }
    writeFileSync(path, String(process.pid), { flag: 'wx' });
  } catch {
    // Another process won the race.
    return false;
  }
  reservedPorts.add(port);
  return true;
}

function release(port: number): void {
  reservedPorts.delete(port);
  rmSync(join(LOCK_DIRECTORY, String(port)), { force: true });
}

/** Also true for PID 0, which is read from a lock file that its owner has created but not yet written. */
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
