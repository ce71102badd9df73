import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { killBrokersIn } from './brokers/broker-process.ts';
import { reservePorts } from './system/port-reservation.ts';

/** Creates a unique temporary directory. With `ODRADEK_KEEP=1`, `remove` keeps it for inspection. */
export function temporaryDirectory(name: string): { readonly path: string; readonly remove: () => void } {
  const path = mkdtempSync(join(tmpdir(), `odradek-${name}-`));
  return {
    path,
    remove: () => {
      // `after` hooks run in registration order, so the hook that stops a broker in this directory may not
      // have run yet.
      killBrokersIn(path);
      if (process.env['ODRADEK_KEEP'] === '1') console.log(`kept ${path}`);
      else rmSync(path, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}

/** Reserves a free loopback port for this process (see `reservePorts`). */
export async function freePort(): Promise<number> {
  const [port = 0] = await reservePorts(1);
  return port;
}
