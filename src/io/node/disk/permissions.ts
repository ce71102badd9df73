/** Data files hold records and credentials, so only their owner and group have access, whatever the umask. */
import fs from 'node:fs';
import { dirname } from 'node:path';
import { systemCode } from '../system-code.ts';

/** Must match `PERMISSIONS` in native/disk/files.c. */
export const FILE_MODE = 0o660;
export const DIRECTORY_MODE = 0o770;

const OTHERS = 0o007;
const OTHERS_MAY_ENTER = 0o001;
/** Marks a directory that all users share, such as /tmp. */
const STICKY = 0o1000;

/** See `Disk.restrictAccess`. */
export function restrictAccess(directory: string, marker: string): string | null {
  if ((modeOf(`${directory}/${marker}`) & OTHERS) === 0) return null;
  const entries = fs.readdirSync(directory).filter((entry) => entry !== marker);
  // The marker keeps its mode after a failure, so that the next startup tries again.
  const open = entries.filter((name) => !revoke(`${directory}/${name}`));
  if (open.length === 0 && revoke(`${directory}/${marker}`)) return null;
  return revoke(directory) || !isReachable(fs.realpathSync(directory))
    ? null
    : `${directory}/${open[0] ?? marker}`;
}

/**
 * Revokes the access of other users to everything below a directory. If the directory itself belongs to
 * another user, as the root of a volume may, this changes its entries instead.
 */
export function restrictTree(root: string): void {
  if (revoke(root) || (modeOf(root) & STICKY) !== 0) return;
  for (const name of fs.readdirSync(root)) revoke(`${root}/${name}`);
}

/** Returns false if other users keep their access. */
function revoke(path: string): boolean {
  const mode = modeOf(path);
  if ((mode & OTHERS) === 0) return true;
  if ((mode & STICKY) !== 0) return false;
  try {
    fs.chmodSync(path, mode & ~OTHERS);
    return true;
  } catch (error) {
    // The entry belongs to another user, or the file system has no permissions.
    if (['EPERM', 'ENOTSUP'].includes(systemCode(error))) return false;
    throw error;
  }
}

function isReachable(directory: string): boolean {
  const parent = dirname(directory);
  return (modeOf(directory) & OTHERS_MAY_ENTER) !== 0 && (parent === directory || isReachable(parent));
}

function modeOf(path: string): number {
  // Windows reports every file as open to others.
  return process.platform === 'win32' ? 0 : (fs.statSync(path, { throwIfNoEntry: false })?.mode ?? 0);
}
