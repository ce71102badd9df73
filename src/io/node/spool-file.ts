/** A temporary file without a name, so that nothing is left behind however the process ends. */
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, statfs, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export type SpoolFile = Pick<FileHandle, 'read' | 'writeFile' | 'close'>;

/** `writeFile` appends to it. */
export async function createSpoolFile(): Promise<SpoolFile> {
  const path = join(tmpdir(), `odradek-${randomUUID()}`);
  const file = await open(path, 'ax+', 0o600);
  await unlink(path);
  return file;
}

export async function freeSpoolBytes(): Promise<number> {
  const { bavail, bsize } = await statfs(tmpdir());
  return bavail * bsize;
}
