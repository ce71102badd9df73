import { type Disk, type DiskCallback, DiskError } from '../../io/disk.ts';

/**
 * File in a log directory that holds the operating system's boot ID (`Disk.bootId`). After a crash it shows
 * whether the page cache may have been lost. It is removed on clean shutdown, so it cannot go stale while
 * Apache Kafka, which ignores it, uses the directory.
 */
export const BOOT_ID_FILE = 'boot-id';

/**
 * Whether the system has rebooted since the boot ID was recorded, so that unflushed writes may be lost.
 * Returns null if no boot ID is recorded.
 * @throws DiskError
 */
export function mayHaveLostWrites(disk: Disk, directory: string): boolean | null {
  const recorded = readBootId(disk, directory);
  return recorded === null ? null : recorded !== disk.bootId;
}

/** Durably records the current boot ID. Writes nothing if the boot ID is unknown or already recorded. */
export function writeBootId(disk: Disk, directory: string, done: DiskCallback): void {
  try {
    if (disk.bootId === '' || readBootId(disk, directory) === disk.bootId) return done(null);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return done(error);
  }
  return disk.replaceFile(`${directory}/${BOOT_ID_FILE}`, Buffer.from(`${disk.bootId}\n`), done);
}

/**
 * Removes the file. The removal becomes durable with the next flush of the directory.
 * @throws DiskError
 */
export function removeBootId(disk: Disk, directory: string): void {
  const path = `${directory}/${BOOT_ID_FILE}`;
  if (disk.exists(path)) disk.remove(path);
}

function readBootId(disk: Disk, directory: string): string | null {
  const path = `${directory}/${BOOT_ID_FILE}`;
  return disk.exists(path) ? disk.readFile(path).toString().trim() : null;
}
