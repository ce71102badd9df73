import { fstatSync, writeSync } from 'node:fs';

const STDOUT = 1;

/**
 * Like `confirmedOutput`, for a stdout that is a regular file. Returns null for any other kind of stdout.
 * `process.stdout` reports a short write to a file, as on a full disk, as a success.
 */
export function confirmedFileOutput(): ((bytes: Buffer) => Promise<boolean>) | null {
  if (!fstatSync(STDOUT).isFile()) return null;
  return (bytes) =>
    new Promise((resolve) => {
      for (let written = 0; written < bytes.length; ) written += writeSync(STDOUT, bytes, written);
      resolve(true);
    });
}
