import { spawnSync } from 'node:child_process';
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import { skipOrFail } from '../environment.ts';

/**
 * Mounts a size-limited tmpfs at `path` for disk-full tests and returns a function that unmounts it. If
 * mounting is not permitted, skips the test (fails in CI) and returns null.
 */
export function mountSmallDisk(t: TestContext, path: string, megabytes: number): (() => void) | null {
  mkdirSync(path, { recursive: true });
  const { status, stderr } = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'tmpfs', path], {
    encoding: 'utf8',
  });
  if (status !== 0) {
    skipOrFail(t, `cannot mount a file system: ${stderr}`);
    return null;
  }
  const unmount = (): void => {
    process.off('exit', unmount);
    spawnSync('umount', ['-l', path]);
  };
  process.once('exit', unmount);
  return unmount;
}

/** A file system that can be remounted read-only while in use, as happens after a device error. */
export interface FaultyDisk {
  makeReadOnly(): void;
  /** Runs fsck and remounts the file system writable. It must not be in use. */
  repair(): void;
  unmount(): void;
}

/**
 * Mounts an ext4 file system backed by `<path>.img`. If mounting is not permitted, skips the test (fails in
 * CI) and returns null.
 */
export function mountFaultyDisk(t: TestContext, path: string, megabytes: number): FaultyDisk | null {
  const image = `${path}.img`;
  mkdirSync(path, { recursive: true });
  writeFileSync(image, '');
  truncateSync(image, megabytes << 20);
  const exec = (command: string, ...args: string[]) => spawnSync(command, args, { encoding: 'utf8' });
  const mount = () => exec('mount', '-o', 'loop,errors=remount-ro', image, path);
  const failed = [exec('mkfs.ext4', '-q', image), mount()].find(({ status }) => status !== 0);
  if (failed !== undefined) {
    skipOrFail(t, `cannot mount a file system: ${failed.stderr}`);
    return null;
  }
  const unmount = (): void => {
    process.off('exit', unmount);
    exec('umount', '-l', path);
  };
  process.once('exit', unmount);
  return {
    unmount,
    makeReadOnly: () => {
      const device = basename(exec('findmnt', '-n', '-o', 'SOURCE', path).stdout.trim());
      writeFileSync(`/sys/fs/ext4/${device}/trigger_fs_error`, 'a test');
    },
    repair: () => {
      exec('umount', path);
      // Exit code 1 means that errors were corrected.
      const { status, stdout } = exec('e2fsck', '-fy', image);
      if ((status ?? 8) > 1 || mount().status !== 0)
        throw new Error(`cannot repair the file system: ${stdout}`);
    },
  };
}
