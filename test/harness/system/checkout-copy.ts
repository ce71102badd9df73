import { cpSync, existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT_DIRECTORY } from '../environment.ts';
import { run } from '../run.ts';

const TIMEOUT_MS = 60_000;

/** Copies the working tree, including uncommitted changes but excluding files that git ignores. */
export async function copyCheckout(target: string): Promise<void> {
  const { stdout } = await run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    timeoutMs: TIMEOUT_MS,
    cwd: ROOT_DIRECTORY,
  });
  for (const name of stdout.split('\0')) {
    const source = join(ROOT_DIRECTORY, name);
    // git also lists tracked files that have been deleted from the working tree.
    if (name === '' || !existsSync(source)) continue;
    mkdirSync(dirname(join(target, name)), { recursive: true });
    cpSync(source, join(target, name));
  }
}
