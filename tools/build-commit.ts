/** Builds an earlier commit of this project for this machine. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { CACHE_DIRECTORY } from '../test/harness/environment.ts';
import releases from '../testdata/released/formats.json' with { type: 'json' };

const ROOT = join(import.meta.dirname, '..');
/** Buffer limit for the output of `git archive`. The tree is only a few megabytes. */
const MAX_ARCHIVE_BYTES = 512 * 1024 * 1024;
/** A hung `npm ci` ignores SIGTERM. */
const NPM_LIMIT = { timeout: 10 * 60_000, killSignal: 'SIGKILL' } as const;

/** A separate checkout with `node_modules` and `dist`. */
export interface BuiltCommit {
  /** The full commit hash. */
  readonly commit: string;
  /** Root of the checkout, which is not a git repository. */
  readonly directory: string;
}

/**
 * Extracts a commit into the cache and builds it, unless it is already there.
 * @param revision a released version or any git revision
 * @throws Error if the commit does not exist or fails to build
 */
export function buildCommit(revision: string): BuiltCommit {
  const name = releases.find(({ version }) => version === revision)?.commit ?? revision;
  const commit = execFileSync('git', ['rev-parse', '--verify', `${name}^{commit}`], {
    cwd: ROOT,
    encoding: 'utf8',
  }).trim();
  const directory = join(CACHE_DIRECTORY, `commit-${commit}`);
  if (existsSync(directory)) return { commit, directory };
  mkdirSync(CACHE_DIRECTORY, { recursive: true });
  const partial = mkdtempSync(`${directory}.`);
  try {
    build(commit, partial);
    if (!existsSync(directory)) renameSync(partial, directory);
  } finally {
    rmSync(partial, { recursive: true, force: true, maxRetries: 3 });
  }
  return { commit, directory };
}

function build(commit: string, directory: string): void {
  const tree = execFileSync('git', ['archive', '--format=tar', commit], {
    cwd: ROOT,
    maxBuffer: MAX_ARCHIVE_BYTES,
  });
  execFileSync('tar', ['-xf', '-'], { cwd: directory, input: tree });
  for (const args of [
    ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error'],
    // `npm run build` would also cross-compile the addon and generate type declarations.
    ['exec', '--call', 'node tools/preflight.mjs --bundle'],
  ])
    execFileSync('npm', args, {
      cwd: directory,
      stdio: ['ignore', process.stderr, process.stderr],
      ...NPM_LIMIT,
    });
}
