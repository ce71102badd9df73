/**
 * Paths inside the broker always use `/`, which Windows accepts too. These functions convert the paths that
 * users supply. A path is in Windows syntax if it starts with a drive letter or a UNC prefix.
 */
import { posix, win32 } from 'node:path';

const WINDOWS_ROOT = /^(?:[a-z]:[\\/]|\\\\)/i;

/** Returns `path` as an absolute path. The syntax of `workingDirectory` applies to both. */
export function resolvePath(workingDirectory: string, path: string): string {
  if (!WINDOWS_ROOT.test(workingDirectory)) return posix.resolve(workingDirectory, path);
  return win32.resolve(workingDirectory, path).replaceAll('\\', '/');
}

/**
 * Resolves `.` and `..` for an access check. Backslashes count as separators on every platform, so that
 * `allowed/..\secret` is not mistaken for a file in `allowed`.
 */
export function normalizePath(path: string): string {
  return posix.normalize(path.replaceAll('\\', '/'));
}

export function isAbsolutePath(path: string): boolean {
  return path.startsWith('/') || WINDOWS_ROOT.test(path);
}
