// Runs before the npm scripts. Checks the Node version and rebuilds the addon if its sources changed.
// `--bundle` also rebuilds dist/. `--release` cross-compiles the addon and, with `--bundle`, adds type
// declarations.
//
// This is plain JavaScript with no static imports of dependencies, so that it can print an error on an old
// Node.
import { existsSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');

if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(
    `odradek requires Node 26 or newer, but this is ${process.version} (${process.execPath}).\n` +
      'On Linux x64, "npm ci" in this checkout installs Node 26 for the npm scripts. ' +
      'Elsewhere, install Node 26 or newer and try again.',
  );
  process.exit(1);
}
(await import('./global-git-install.mjs')).repairGlobalGitInstall(root);
if (!existsSync(join(root, 'node_modules'))) {
  console.error('node_modules is missing: run "npm ci" in this checkout first.');
  process.exit(1);
}

const { buildAddon, crossCompilers } = await import('./build-addon.mjs');
const log = (line) => console.error(line);
const release = process.argv.includes('--release');
const crossArchs = release ? Object.keys(crossCompilers).filter((arch) => arch !== process.arch) : [];
const built = [];
for (const arch of [process.arch, ...crossArchs]) built.push(await buildAddon({ root, arch, log }));
if (process.argv.includes('--bundle')) {
  const { bundle } = await import('./bundle.mjs');
  await bundle({ root, release, addons: built.flatMap(({ path }) => path ?? []) });
  if (process.platform === 'win32') writeCommandShims();
  else linkCommand();
}

/** Makes "npx odradek" work in a checkout. npm links only the executables of dependencies. */
function linkCommand() {
  const link = join(root, 'node_modules/.bin/odradek');
  if (existsSync(link)) return;
  rmSync(link, { force: true });
  symlinkSync('../../dist/odradek.mjs', link);
}

/**
 * `npm start` uses `exec` so that signals reach the broker instead of the shell. cmd.exe has no such command,
 * so this adds one that runs its arguments.
 */
function writeCommandShims() {
  writeFileSync(join(root, 'node_modules/.bin/exec.cmd'), '@%*\r\n');
  writeFileSync(join(root, 'node_modules/.bin/odradek.cmd'), '@node "%~dp0..\\..\\dist\\odradek.mjs" %*\r\n');
}
