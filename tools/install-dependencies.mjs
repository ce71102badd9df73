// Installs the checkout's dependencies. This runs before they exist, possibly on an old Node.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

/**
 * npm writes node_modules/.package-lock.json after it has unpacked every package, so an interrupted `npm ci`
 * leaves none. The record also tells which optional packages this platform has.
 */
function isInstalled(root) {
  const { packages } = readJson(join(root, 'package-lock.json'));
  try {
    const recorded = readJson(join(root, 'node_modules/.package-lock.json')).packages;
    return Object.entries(packages)
      .filter(([path, { optional }]) => path.startsWith('node_modules/') && (!optional || path in recorded))
      .every(([path, { link, version }]) => {
        const installed = readJson(join(root, path, 'package.json'));
        return link === true || installed.version === version;
      });
  } catch {
    return false;
  }
}

/** Runs `npm ci` unless the lockfile is completely installed. Exits if that fails. */
export function installMissingDependencies(root) {
  if (isInstalled(root)) return;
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
  const { error, signal, status } = spawnSync(command, [...prefix, ...args], {
    cwd: root,
    stdio: ['ignore', 2, 2],
  });
  if (status === 0) return;
  const reason = error?.message ?? (signal === null ? `exit code ${status}` : `signal ${signal}`);
  console.error(
    `Cannot install the dependencies: "npm ci" failed (${reason}). ` +
      'Check that npm is installed and can reach its registry, and run this command again.',
  );
  process.exit(1);
}
