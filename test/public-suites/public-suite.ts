import { existsSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';

/**
 * Finds a checkout of another project's tests in the folder that `ODRADEK_PUBLIC_SUITES` names. They are not
 * part of this repository, so `skip` holds a reason if the checkout is missing.
 */
export function publicSuite(name: string): { readonly directory: string; readonly skip: string | false } {
  const folder = process.env['ODRADEK_PUBLIC_SUITES'];
  const directory = join(folder ?? '', name);
  if (folder === undefined)
    return { directory, skip: `ODRADEK_PUBLIC_SUITES does not name a folder with ${name}` };
  return { directory, skip: !existsSync(directory) && `${directory} does not exist` };
}
