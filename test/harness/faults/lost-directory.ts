import { renameSync, rmSync } from 'node:fs';

/**
 * Makes a running broker's directory disappear atomically, like an unmounted volume. Deleting it in place
 * would let the broker find individual partitions missing first, or create files that make the deletion fail.
 */
export function loseDirectory(path: string): void {
  const detached = `${path}.lost`;
  renameSync(path, detached);
  rmSync(detached, { recursive: true });
}
