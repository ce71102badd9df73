// Installs the checkout's dependencies. This runs before they exist, possibly on an old Node.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

/** Runs `npm ci` if a direct dependency is missing, or has another version than the lockfile's. */
export function installMissingDependencies(root) {
  const { packages } = readJson(join(root, 'package-lock.json'));
  const isInstalled = (name) => {
    const path = join(root, 'node_modules', name, 'package.json');
    const { link, version } = packages[`node_modules/${name}`];
    return existsSync(path) && (link === true || readJson(path).version === version);
  };
  if (Object.keys({ ...packages[''].dependencies, ...packages[''].devDependencies }).every(isInstalled))
    return;
  console.error('Installing the dependencies.');
  // The options override those of an enclosing global or production install.
  const scope = [
    '--global=false',
    '--location=project',
    `--prefix=${root}`,
    '--include=dev',
    '--include=optional',
  ];
  const args = ['ci', ...scope, '--ignore-scripts', '--no-audit', '--no-fund'];
  const npm = process.env.npm_execpath;
  const [command, ...prefix] = npm === undefined ? ['npm'] : [process.execPath, npm];
  execFileSync(command, [...prefix, ...args], { cwd: root, stdio: ['ignore', 2, 2] });
}
