import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { CACHE_DIRECTORY, findTool } from '../environment.ts';
import { run } from '../run.ts';

const SOURCE = join(import.meta.dirname, '../franz-go');
const FILES = ['go.mod', 'go.sum', 'main.go'];
/** Covers downloading and compiling franz-go and Go's TLS packages. */
const BUILD_TIMEOUT_MS = 300_000;

/**
 * Returns the path of the Go test client, or the reason why it is unavailable. The client is built once and
 * cached outside the repository.
 * @param allowBuild if false, only a cached build is used.
 */
export async function provideFranzGo(allowBuild: boolean): Promise<{ program: string } | { reason: string }> {
  const digest = createHash('sha256');
  for (const file of FILES) digest.update(readFileSync(join(SOURCE, file)));
  const directory = join(CACHE_DIRECTORY, `franz-go-${digest.digest('hex').slice(0, 8)}`);
  const program = join(directory, 'client');
  if (existsSync(program)) return { program };
  const go = findTool('go');
  if (go === null) return { reason: 'Go is not installed' };
  if (!allowBuild) return { reason: 'the franz-go client is not built yet; run the full matrix to build it' };
  const partial = `${directory}.${process.pid}`;
  mkdirSync(partial, { recursive: true });
  try {
    for (const file of FILES) cpSync(join(SOURCE, file), join(partial, file));
    await run(go, ['build', '-o', 'client', '.'], { timeoutMs: BUILD_TIMEOUT_MS, cwd: partial });
    if (!existsSync(directory)) renameSync(partial, directory);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return { program };
}
