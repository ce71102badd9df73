/** Rejects the builds that would otherwise succeed with wrong artifacts. */
import { existsSync } from 'node:fs';
import { join, sep } from 'node:path';
import process from 'node:process';
import lockfile from '../../package-lock.json' with { type: 'json' };
import { ROOT } from '../tidy/source.ts';
import type { Arch, Component } from './release.ts';

/** npm's prerelease suffixes are invalid in the name of a wheel. */
export function checkVersion(version: string): void {
  if (!/^\d+\.\d+\.\d+$/.test(version))
    throw new Error(`the version must be MAJOR.MINOR.PATCH, not ${version}`);
}

/** @param output an absolute path */
export function checkOutput(output: string): void {
  if (join(output, sep).startsWith(join(ROOT, 'dist', sep)))
    throw new Error('--out cannot be in dist/, because the npm package contains that directory');
}

/** A development build can fall back to the portable I/O, but a release must not. */
export function checkAddons(archs: readonly Arch[]): void {
  if (process.platform !== 'linux')
    throw new Error('releases are built on Linux; elsewhere, use "npm pack" or "npm run build:executable"');
  for (const arch of archs) {
    if (existsSync(join(ROOT, `dist/odradek-linux-${arch}.node`))) continue;
    const remedy =
      arch === process.arch ? 'a C compiler' : `a cross compiler, or pass --arch ${process.arch}`;
    throw new Error(`the addon for ${arch} was not built: install ${remedy}`);
  }
}

/** Detects a node_modules/ or dist/ that is older than the lockfile. */
export function checkLockedVersions(components: readonly Component[]): void {
  const locked = Object.entries(lockfile.packages).flatMap(([path, entry]) =>
    'version' in entry ? `${path.split('node_modules/').at(-1)}@${entry.version}` : [],
  );
  for (const { name, version, purl } of components)
    if (purl.startsWith('pkg:npm/') && !locked.includes(`${name}@${version}`))
      throw new Error(`${name} ${version} is not in package-lock.json; delete dist/ and run "npm ci"`);
}
