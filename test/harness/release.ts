/** Gives tests the artifacts of `npm run release`. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { BuilderName } from '../../tools/release/builders.ts';
import { ROOT_DIRECTORY } from './environment.ts';
import { run } from './run.ts';
import { temporaryDirectory } from './temporary.ts';

const BUILD_TIMEOUT_MS = 900_000;
const builds = new Map<string, Promise<string>>();

/**
 * Returns the directory that `ODRADEK_RELEASE` names. Without it, builds a release from dist/, once per
 * process.
 * @param flags select the artifacts that the caller needs
 */
export async function releaseDirectory(...flags: string[]): Promise<string> {
  const prebuilt = process.env['ODRADEK_RELEASE'];
  if (prebuilt !== undefined) return prebuilt;
  const built = builds.get(flags.join()) ?? build(flags);
  builds.set(flags.join(), built);
  return built;
}

/** Returns the path of the one file of a builder whose name matches `pattern`. */
export async function releaseArtifact(
  builder: BuilderName,
  pattern: RegExp,
  arch: string = process.arch,
): Promise<string> {
  const directory = await releaseDirectory('--only', builder, '--arch', arch);
  const [file, ...others] = readdirSync(directory).filter((name) => pattern.test(name));
  assert.ok(file !== undefined && others.length === 0, `expected one match of ${pattern} in ${directory}`);
  return join(directory, file);
}

/** Unpacks the archive of an executable into `directory`, and returns the executable's path. */
export async function unpackExecutable(directory: string, arch: string = process.arch): Promise<string> {
  const archive = await releaseArtifact(
    'executable',
    new RegExp(`^odradek-[\\d.]+-linux-${arch}\\.tar\\.gz$`),
    arch,
  );
  await run('tar', ['-xf', archive, '--strip-components=1'], { timeoutMs: BUILD_TIMEOUT_MS, cwd: directory });
  return join(directory, 'odradek');
}

async function build(flags: readonly string[]): Promise<string> {
  const { path, remove } = temporaryDirectory('artifacts');
  process.once('exit', remove);
  const main = join(ROOT_DIRECTORY, 'tools/release/main.ts');
  await run(process.execPath, [main, ...flags, '--fast', '--out', path], { timeoutMs: BUILD_TIMEOUT_MS });
  return path;
}
