/**
 * Paths inside the broker always use `/`, which Windows accepts too. These functions convert the paths that
 * users supply. A path is in Windows syntax if it starts with a drive letter or a UNC prefix.
 */
import { normalize, posix, sep, win32 } from 'node:path';

const WINDOWS_ROOT = /^(?:[a-z]:[\\/]|\\\\)/i;

/** Returns `path` as an absolute path. The syntax of `workingDirectory` applies to both. */
export function resolvePath(workingDirectory: string, path: string): string {
  if (!WINDOWS_ROOT.test(workingDirectory)) return posix.resolve(workingDirectory, path);
  return win32.resolve(workingDirectory, path).replaceAll('\\', '/');
}

/** Resolves `.` and `..` as this platform does. A backslash is a separator only on Windows. */
export function normalizePath(path: string): string {
  return normalize(path).replaceAll(sep, '/');
}

/** Whether `path` is `directory` or lies below it. Both must be resolved; links are not followed. */
export function isWithin(directory: string, path: string): boolean {
  return `${path}/`.startsWith(directory.endsWith('/') ? directory : `${directory}/`);
}
