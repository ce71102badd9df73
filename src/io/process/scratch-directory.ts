import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';

/** Disk threads may still be creating files when the process exits. */
const MAX_REMOVE_RETRIES = 5;

/** Creates a private temporary directory that is deleted on exit. Throws the system error on failure. */
export function scratchDirectory(prefix: string): string {
  const path = mkdtempSync(resolve(tmpdir(), prefix));
  process.on('exit', () => rmSync(path, { recursive: true, force: true, maxRetries: MAX_REMOVE_RETRIES }));
  return path;
}
