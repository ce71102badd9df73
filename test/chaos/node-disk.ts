import { spawnSync } from 'node:child_process';
import {
  closeSync,
  mkdirSync,
  openSync,
  rmSync,
  statfsSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { runSystemCommand } from './system-command.ts';

/** The image is a sparse file, so it uses no disk space until it is written. */
const SIZE_BYTES = 32 * 1024 ** 3;
/**
 * Space that `fill` does not preallocate, because the file system needs some for its own metadata. Ordinary
 * writes then use up whatever remains.
 */
const REMAINDER_BYTES = 16 * 1024 ** 2;

/** A dedicated file system for one node's logs, which a test can fill up. */
export class NodeDisk {
  readonly path: string;

  private constructor(path: string) {
    this.path = path;
  }

  /**
   * Mounts a loop file system at `path`, backed by `<path>.img`.
   * @throws Error if it cannot be created or mounted
   */
  static create(path: string): NodeDisk {
    const image = `${path}.img`;
    mkdirSync(path, { recursive: true });
    writeFileSync(image, '');
    truncateSync(image, SIZE_BYTES);
    runSystemCommand('mkfs.ext4', ['-q', '-m', '0', image]);
    runSystemCommand('mount', ['-o', 'loop', image, path]);
    rmSync(join(path, 'lost+found'), { recursive: true });
    return new NodeDisk(path);
  }

  /** Uses up all free space. */
  fill(): void {
    const { bavail, bsize } = statfsSync(this.path);
    const preallocatedBytes = bavail * bsize - REMAINDER_BYTES;
    if (preallocatedBytes > 0)
      spawnSync('fallocate', ['-l', String(preallocatedBytes), this.#ballast('large')]);
    const file = openSync(this.#ballast('small'), 'w');
    try {
      for (const block = Buffer.alloc(65_536, 1); ;) writeSync(file, block);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    } finally {
      closeSync(file);
    }
  }

  /** Releases the space taken by `fill`. */
  free(): void {
    for (const name of ['large', 'small']) rmSync(this.#ballast(name), { force: true });
  }

  /** Unmounts the file system. Not needed in a mount namespace that is destroyed at the end of the run. */
  unmount(): void {
    runSystemCommand('umount', ['--lazy', this.path]);
  }

  #ballast(name: string): string {
    return join(this.path, `ballast-${name}`);
  }
}
