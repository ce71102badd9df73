/** A file with one non-negative integer per line. Each is stored twice, so that a corrupt one is ignored. */
import type { Disk } from '../io/disk.ts';

export function formatNumberFile(value: number, minDigits = 1): string {
  const digits = String(value).padStart(minDigits, '0');
  return `${digits} ${digits}\n`;
}

/**
 * Returns null if the line is missing or corrupt.
 * @throws DiskError
 */
export function readNumberFile(disk: Disk, path: string, line = 0): number | null {
  const lines = disk.exists(path) ? disk.readFile(path).toString().split('\n').slice(0, -1) : [];
  const match = /^(\d+) \1$/.exec(lines[line] ?? '');
  return match === null ? null : Number(match[1]);
}
