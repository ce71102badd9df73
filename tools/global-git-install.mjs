// Works around npm's handling of `npm install --global git+…`. To prepare the package, npm runs a nested
// `npm install` in a temporary clone, which inherits `--global`. Instead of installing the build tools, it
// replaces the destination, including the dependencies already unpacked there, with a link to the clone.
import { cpSync, existsSync, lstatSync, mkdirSync, readFileSync, realpathSync, unlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { installMissingDependencies } from './install-dependencies.mjs';

const { env } = process;

/**
 * Has no effect unless `root` is such a clone. npm runs `prepare` in the nested install and again after it.
 */
export function repairGlobalGitInstall(root) {
  const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';
  if (!isGlobal || !basename(root).startsWith('git-clone')) return;
  const lib = process.platform === 'win32' ? '' : 'lib';
  const destination = join(env.npm_config_global_prefix, lib, 'node_modules', 'odradek');
  const isLink = lstatSync(destination, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  const isReplaced = isLink && realpathSync(destination) === realpathSync(root);
  if (isReplaced) {
    unlinkSync(destination);
    mkdirSync(destination);
  }
  installMissingDependencies(root);
  if (isReplaced) copyDependencies(root, destination);
}

function copyDependencies(root, destination) {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  for (const [path, { dev, link }] of Object.entries(packages))
    if (path.startsWith('node_modules/') && !dev && !link && existsSync(join(root, path)))
      cpSync(join(root, path), join(destination, path), { recursive: true });
}
