/** File system and I/O helpers shared by the embedded broker and cluster. */
import type { Random } from '../base/random.ts';
import { randomUuid } from '../base/uuid.ts';
import type { Disk } from '../io/disk.ts';
import type { Network } from '../io/network.ts';
import { systemTemporaryDirectory } from '../io/process/process.ts';

/** Returns a unique temporary path without creating the directory. */
export function temporaryDirectory(random: Random): string {
  return `${systemTemporaryDirectory()}/odradek-${randomUuid(random)}`;
}

/** Shuts down the network and disk interfaces of a stopped node. Does not wait for a hung disk. */
export async function closePorts(
  ports: { readonly network: Network; readonly disk: Disk },
  isDiskHung = false,
): Promise<void> {
  await new Promise<void>((done) => ports.network.shutdown(done));
  const closed = new Promise<void>((done) => ports.disk.close(done));
  if (!isDiskHung) await closed;
}

/**
 * Recursively deletes a directory if it exists.
 * @throws DiskError
 */
export function removeTree({ disk }: { readonly disk: Disk }, path: string): void {
  if (disk.exists(path)) disk.removeTree(path);
}
