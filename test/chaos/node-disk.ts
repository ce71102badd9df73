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
import { system } from './system.ts';

/** Takes up nothing on the machine until it is written to. */
const SIZE_BYTES = 32 * 1024 ** 3;
/** Left by the large part of the ballast and filled by writing, as the file system needs some room itself. */
const REST_BYTES = 16 * 1024 ** 2;

/** A file system of its own for the logs of one node, which can be filled up. */
export class NodeDisk {
  readonly path: string;

  private constructor(path: string) {
    this.path = path;
  }

  /** Mounts one at `path`, in a file beside it. @throws Error where that is not possible */
  static create(path: string): NodeDisk {
    const image = `${path}.img`;
    mkdirSync(path, { recursive: true });
    writeFileSync(image, '');
    truncateSync(image, SIZE_BYTES);
    system('mkfs.ext4', ['-q', '-m', '0', image]);
    system('mount', ['-o', 'loop', image, path]);
    rmSync(join(path, 'lost+found'), { recursive: true });
    return new NodeDisk(path);
  }

  /** Leaves no room at all. */
  fill(): void {
    const { bavail, bsize } = statfsSync(this.path);
    const large = bavail * bsize - REST_BYTES;
    if (large > 0) spawnSync('fallocate', ['-l', String(large), this.#ballast('large')]);
    const file = openSync(this.#ballast('small'), 'w');
    try {
      for (const block = Buffer.alloc(65_536, 1); ; ) writeSync(file, block);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    } finally {
      closeSync(file);
    }
  }

  /** Gives all room back. */
  free(): void {
    for (const name of ['large', 'small']) rmSync(this.#ballast(name), { force: true });
  }

  /** Not needed in a mount namespace that ends with the run. */
  unmount(): void {
    system('umount', ['--lazy', this.path]);
  }

  #ballast(name: string): string {
    return join(this.path, `ballast-${name}`);
  }
}
