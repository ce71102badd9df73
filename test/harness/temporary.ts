import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { killBrokersIn } from './broker-process.ts';
import { takePorts } from './ports.ts';

/** Makes a directory of its own under the system's temporary one; `ODRADEK_KEEP=1` leaves it for a look. */
export function temporaryDirectory(name: string): { readonly path: string; readonly remove: () => void } {
  const path = mkdtempSync(join(tmpdir(), `odradek-${name}-`));
  return {
    path,
    remove: () => {
      // Hooks run in the order of registration, so a broker in this directory may not have been stopped yet.
      killBrokersIn(path);
      if (process.env['ODRADEK_KEEP'] === '1') console.log(`kept ${path}`);
      else rmSync(path, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}

/** A TCP port of the loopback interface that is free, and stays so for this process (see `takePorts`). */
export async function freePort(): Promise<number> {
  const [port = 0] = await takePorts(1);
  return port;
}
