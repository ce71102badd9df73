/** Builds the npm tarball from the release build in dist/. */
import { copyFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import lockfile from '../../package-lock.json' with { type: 'json' };
import manifest from '../../package.json' with { type: 'json' };
import { ROOT } from '../tidy/source.ts';
import { runTool } from './command.ts';
import { npmComponent } from './components.ts';
import type { Artifact, Component, Input, Release } from './release.ts';

const DEVELOPMENT_FIELDS = ['scripts', 'devDependencies', 'allowScripts'];

export async function buildNpm(release: Release): Promise<Artifact[]> {
  const { path, components } = await release.npmTarball();
  const file = basename(path);
  copyFileSync(path, join(release.directory, file));
  return [{ file, components }];
}

/** Packs a copy of the package, without its scripts, in `directory`. */
export async function packTarball(directory: string): Promise<Input> {
  for (const name of manifest.files) cpSync(join(ROOT, name), join(directory, name), { recursive: true });
  const fields = Object.entries(manifest).filter(([name]) => !DEVELOPMENT_FIELDS.includes(name));
  writeFileSync(join(directory, 'package.json'), `${JSON.stringify(Object.fromEntries(fields), null, 2)}\n`);
  const file = (await runTool('npm', ['pack', '--loglevel=error'], directory)).trim();
  const bundled = JSON.parse(readFileSync(join(ROOT, '.build/dist-components.json'), 'utf8')) as Component[];
  return { path: join(directory, file), components: [...bundled, ...dependencies()] };
}

/** The optional packages are the codecs' builds for each platform, which share their version and license. */
function dependencies(): Component[] {
  return Object.entries(lockfile.packages)
    .filter(
      ([path, entry]) =>
        path.startsWith('node_modules/') &&
        !['dev', 'optional', 'devOptional', 'link'].some((flag) => flag in entry),
    )
    .map(([path]) => npmComponent(join(ROOT, path)));
}
