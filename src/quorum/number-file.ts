/** A file with one non-negative integer. It is stored twice, so that a corrupt file is ignored. */
import type { Disk } from '../io/disk.ts';

export function formatNumberFile(value: number): string {
  return `${value} ${value}\n`;
}

/**
 * Returns null if the file is missing or corrupt.
 * @throws DiskError
 */
export function readNumberFile(disk: Disk, path: string): number | null {
  const match = disk.exists(path) ? /^(\d+) \1\n$/.exec(disk.readFile(path).toString()) : null;
  return match === null ? null : Number(match[1]);
}
