/** Data files hold records and credentials, so only their owner and group have access, whatever the umask. */
import fs from 'node:fs';
import { dirname } from 'node:path';
import type { AccessRestriction } from '../../disk.ts';
import { systemCode } from '../system-code.ts';

/** Must match `PERMISSIONS` in native/disk/files.c. */
export const FILE_MODE = 0o660;
export const DIRECTORY_MODE = 0o770;

const OTHERS = 0o007;
const OTHERS_MAY_ENTER = 0o001;
/** Marks a directory that all users share, such as /tmp. */
const STICKY = 0o1000;

/** See `Disk.restrictAccess`. */
export function restrictAccess(
  directory: string,
  { marker, isData, dryRun }: AccessRestriction,
): string | null {
  const markerPath = `${directory}/${marker}`;
  if ((modeOf(markerPath) & OTHERS) === 0) return null;
  // Root makes a dry run on behalf of the user who wrote the marker.
  const user = dryRun && process.geteuid?.() === 0 ? fs.statSync(markerPath).uid : process.geteuid?.();
  const close = (path: string): boolean => revoke(path, user, dryRun);
  const open = fs
    .readdirSync(directory)
    .filter((name) => name !== marker && !close(`${directory}/${name}`) && isData(name));
  // The marker keeps its mode after a failure, so that the next startup tries again.
  if (open.length === 0 && close(markerPath)) return null;
  return close(directory) || !isReachable(fs.realpathSync(directory))
    ? null
    : `${directory}/${open[0] ?? marker}`;
}

/**
 * Revokes the access of other users to everything below a directory. If the directory itself belongs to
 * another user, as the root of a volume may, this closes the entries that belong to this one.
 */
export function restrictTree(root: string): void {
  const user = process.geteuid?.();
  if (revoke(root, user) || (modeOf(root) & STICKY) !== 0) return;
  for (const name of fs.readdirSync(root)) revoke(`${root}/${name}`, user);
}

/** Returns false if other users keep their access. Not even root changes what another user owns. */
function revoke(path: string, user: number | undefined, dryRun = false): boolean {
  const stats = statOf(path);
  if (stats === undefined || (stats.mode & OTHERS) === 0) return true;
  if (stats.uid !== user || (stats.mode & STICKY) !== 0) return false;
  try {
    if (!dryRun) fs.chmodSync(path, stats.mode & ~OTHERS);
    return true;
  } catch (error) {
    // The file system has no permissions.
    if (['EPERM', 'ENOTSUP'].includes(systemCode(error))) return false;
    throw error;
  }
}

function isReachable(directory: string): boolean {
  const parent = dirname(directory);
  return (modeOf(directory) & OTHERS_MAY_ENTER) !== 0 && (parent === directory || isReachable(parent));
}

function modeOf(path: string): number {
  return statOf(path)?.mode ?? 0;
}

function statOf(path: string): fs.Stats | undefined {
  // Windows reports every file as open to others.
  return process.platform === 'win32' ? undefined : fs.statSync(path, { throwIfNoEntry: false });
}
