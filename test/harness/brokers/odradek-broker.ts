import { existsSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { BrokerProcess } from './broker-process.ts';
import { ROOT_DIRECTORY } from '../environment.ts';
import { THREAD_SETTINGS } from '../system/threads.ts';
import { freePort } from '../temporary.ts';

/** The bundle that users run. `ODRADEK_PROGRAM` overrides it, for example with `src/cli/main.ts`. */
export const ODRADEK_PROGRAM: string =
  process.env['ODRADEK_PROGRAM'] ?? join(ROOT_DIRECTORY, 'dist', 'odradek.mjs');

/** An Odradek broker in a child process. */
export interface OdradekBroker {
  readonly process: BrokerProcess;
  /** The value of `--data-dir`. */
  readonly dataDirectory: string;
}

/**
 * Configures a broker on a free port without starting it. Restarts reuse the port and the directory.
 * @param dataDirectory passed as `--data-dir`; the broker creates it.
 * @param settings passed as `--set name=value`.
 * @param listenerPort the port to probe, if `settings` defines `listeners`.
 */
export async function prepareOdradek(
  dataDirectory: string,
  settings: Readonly<Record<string, string>> = {},
  listenerPort?: number,
): Promise<OdradekBroker> {
  if (!existsSync(ODRADEK_PROGRAM)) throw new Error(`${ODRADEK_PROGRAM} is not built: run npm run build`);
  const port = listenerPort ?? (await freePort());
  const args = [ODRADEK_PROGRAM, 'start', '--data-dir', dataDirectory];
  if (listenerPort === undefined) args.push('--port', String(port));
  for (const [name, value] of Object.entries({ ...THREAD_SETTINGS, ...settings }))
    args.push('--set', `${name}=${value}`);
  return {
    process: new BrokerProcess({
      name: 'Odradek',
      command: process.execPath,
      args,
      port,
      startTimeoutMs: 20_000,
    }),
    dataDirectory,
  };
}
