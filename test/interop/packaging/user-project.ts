/** Runs package managers and test runners outside the checkout, as a user would. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { releaseArtifact } from '../../harness/release.ts';
import { run, type RunResult } from '../../harness/run.ts';
import { copyCheckout } from '../../harness/system/checkout-copy.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

export const TIMEOUT_MS = 300_000;

type Variables = Readonly<Record<string, string>>;

export const workDirectory = temporaryDirectory('package');
/** Prepended to `PATH` so that commands use the pinned Node version. */
const bin = join(workDirectory.path, 'bin');
mkdirSync(bin);
symlinkSync(process.execPath, join(bin, 'node'));

/** Returns an environment without the variables that npm and the test runner pass to child processes. */
export function userEnvironment(extraEnv: Variables = {}): Record<string, string | undefined> {
  const inherited = Object.keys(process.env).filter((name) =>
    /^(npm_|NODE_TEST_CONTEXT|INIT_CWD)/i.test(name),
  );
  const path = [bin, process.env['PATH']].join(delimiter);
  return { ...Object.fromEntries(inherited.map((name) => [name, undefined])), PATH: path, ...extraEnv };
}

export function runIn(
  directory: string,
  command: string,
  args: readonly string[],
  extraEnv?: Variables,
): Promise<RunResult> {
  return run(command, args, { timeoutMs: TIMEOUT_MS, cwd: directory, env: userEnvironment(extraEnv) });
}

/** Creates a directory with only a package.json. */
export function createProject(name: string, manifest: object = {}): string {
  const directory = join(workDirectory.path, name);
  mkdirSync(directory);
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ private: true, ...manifest }));
  return directory;
}

/** Commits a copy of the working tree to a new repository, and returns its URL. */
export async function createRepository(): Promise<string> {
  const repository = join(workDirectory.path, 'repository');
  await copyCheckout(repository);
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  await runIn(repository, 'git', ['init', '-q']);
  await runIn(repository, 'git', ['add', '-A']);
  await runIn(repository, 'git', [...author, 'commit', '-q', '-m', 'Snapshot under test']);
  return `git+file://${repository}`;
}

export function createTarball(): Promise<string> {
  return releaseArtifact('npm', /^odradek-[\d.]+\.tgz$/);
}
