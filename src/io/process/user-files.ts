/** Small per-user files, by default readable only by their owner. */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';

const OWNER_ONLY = { directory: 0o700, file: 0o600 } as const;

/**
 * Returns the program's config directory under `$XDG_CONFIG_HOME`, or under `~/.config` if that is not set.
 */
export function userDirectory(program: string): string {
  const configured = process.env['XDG_CONFIG_HOME'];
  // The XDG specification requires a relative path to be ignored.
  const isSet = configured !== undefined && isAbsolute(configured);
  return join(isSet ? configured : join(homedir(), '.config'), program);
}

/** Returns null if the file does not exist. Throws other system errors. */
export function readUserFile(path: string): Buffer | null {
  return unlessMissing(() => readFileSync(path));
}

/** Writes a file atomically, creating missing directories. Throws the system error on failure. */
export function writeUserFile(path: string, content: string, mode: number = OWNER_ONLY.file): void {
  mkdirSync(dirname(path), { recursive: true, mode: OWNER_ONLY.directory });
  const tempPath = `${path}.${process.pid}.tmp`;
  try {
    writeFileSync(tempPath, content, { mode, flag: 'wx' });
    renameSync(tempPath, path);
  } catch (error) {
    rmSync(tempPath, { force: true });
    throw error;
  }
}

/** Deletes a file if it exists. Throws the system error on failure. */
export function deleteUserFile(path: string): void {
  rmSync(path, { force: true });
}

/**
 * Returns the file names in a directory, or an empty list if it does not exist. Throws other system errors.
 */
export function listUserFiles(directory: string): string[] {
  return unlessMissing(() => readdirSync(directory)) ?? [];
}

function unlessMissing<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    throw error;
  }
}
