/** Builds an earlier commit of this project with the same commands that a user would run. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';

const ROOT = join(import.meta.dirname, '..');
/** Buffer limit for the output of `git archive`. The tree is only a few megabytes. */
const MAX_ARCHIVE_BYTES = 512 * 1024 * 1024;

/** A separate checkout with `node_modules` and `dist`. */
export interface BuiltCommit {
  /** The full commit hash. */
  readonly commit: string;
  /** Root of the checkout, which is not a git repository. */
  readonly directory: string;
  /** Deletes the checkout. Also called on process exit. */
  remove(): void;
}

/**
 * Extracts a commit into a temporary directory and runs `npm ci` and `npm run build`, which takes about a
 * minute.
 * @param revision any git revision
 * @throws Error if the commit does not exist or fails to build
 */
export function buildCommit(revision: string): BuiltCommit {
  const commit = execFileSync('git', ['rev-parse', '--verify', `${revision}^{commit}`], {
    cwd: ROOT,
    encoding: 'utf8',
  }).trim();
  const parent = mkdtempSync(join(tmpdir(), 'odradek-commit-'));
  const remove = () => rmSync(parent, { recursive: true, force: true, maxRetries: 3 });
  process.once('exit', remove);
  const directory = join(parent, 'odradek');
  mkdirSync(directory);
  const tree = execFileSync('git', ['archive', '--format=tar', commit], {
    cwd: ROOT,
    maxBuffer: MAX_ARCHIVE_BYTES,
  });
  execFileSync('tar', ['-xf', '-'], { cwd: directory, input: tree });
  for (const args of [
    ['ci', '--no-audit', '--no-fund', '--loglevel=error'],
    ['run', 'build', '--silent'],
  ])
    execFileSync('npm', args, { cwd: directory, stdio: ['ignore', process.stderr, process.stderr] });
  return { commit, directory, remove };
}
