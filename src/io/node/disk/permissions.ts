/** Data files hold records and credentials, so only their owner and group have access, whatever the umask. */
import fs from 'node:fs';
import { systemCode } from '../system-code.ts';

/** Must match `PERMISSIONS` in native/disk/files.c. */
export const FILE_MODE = 0o660;
export const DIRECTORY_MODE = 0o770;

const OTHERS = 0o007;

/** See `Disk.restrictAccess`. */
export function restrictAccess(directory: string, marker: string): void {
  if ((modeOf(`${directory}/${marker}`) & OTHERS) === 0) return;
  for (const name of [...fs.readdirSync(directory).filter((entry) => entry !== marker), marker]) {
    const path = `${directory}/${name}`;
    const mode = modeOf(path);
    try {
      if ((mode & OTHERS) !== 0) fs.chmodSync(path, mode & ~OTHERS);
    } catch (error) {
      // The entry belongs to another user, or the file system has no permissions.
      if (!['EPERM', 'ENOTSUP'].includes(systemCode(error))) throw error;
    }
  }
}

function modeOf(path: string): number {
  // Windows reports every file as open to others.
  return process.platform === 'win32' ? 0 : (fs.statSync(path, { throwIfNoEntry: false })?.mode ?? 0);
}
