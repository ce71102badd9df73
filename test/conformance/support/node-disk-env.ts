import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { FileOperations } from '../../../src/io/node/disk/file-operations.ts';
import { NodeDisk } from '../../../src/io/node/disk/node-disk.ts';
import type { DiskFactory } from './disk-helpers.ts';
import { createRealEnv } from './real-env.ts';
import { awaitCallback } from './conformance-env.ts';

/**
 * Creates `NodeDisk` instances in a temporary directory with the given file operations. Mounts a small tmpfs
 * if a capacity is requested.
 */
export function nodeDiskFactory(createOperations: () => FileOperations): DiskFactory {
  return (options = {}) => {
    const root = fs.mkdtempSync(join(tmpdir(), 'odradek-disk-'));
    if (options.capacityBytes !== undefined) {
      const mount = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${options.capacityBytes}`, 'tmpfs', root]);
      if (mount.status !== 0) {
        fs.rmdirSync(root);
        return 'limiting the capacity requires permission to mount a tmpfs';
      }
    }
    const env = createRealEnv();
    const faults = new FaultyOperations(createOperations(), options.shortWrites ?? false);
    const { capacityBytes, shortWrites: _, ...limits } = options;
    const disk = new NodeDisk({ clock: env.clock, operations: faults.operations, ...limits });
    const otherDisk = new NodeDisk({ clock: env.clock, operations: createOperations() });
    return {
      ...env,
      disk,
      otherDisk,
      root,
      fail: (operation, code, times) => faults.fail(operation, code, times),
      evict: (path) => {
        // With these arguments, dd drops the whole file from the page cache. Only the addon can detect a
        // cache miss.
        const args = [`if=${path}`, 'iflag=nocache', 'count=0', 'status=none'];
        return faults.operations.name === 'addon' && spawnSync('dd', args).status === 0 && isOnDevice(root);
      },
      openDescriptors: () => disk.descriptors.openDescriptors,
      end: async () => {
        for (const candidate of [disk, otherDisk])
          await awaitCallback<null>(env, (done) => candidate.close(() => done(null)));
        if (capacityBytes !== undefined) spawnSync('umount', [root]);
        fs.rmSync(root, { recursive: true, force: true });
      },
    };
  };
}

/** Whether the directory is backed by a device. Files on a tmpfs cannot be evicted from memory. */
function isOnDevice(root: string): boolean {
  const TMPFS = 0x01021994;
  return fs.statfsSync(root).type !== TMPFS;
}

/** Wraps real file operations to inject errors and short writes. */
class FaultyOperations {
  readonly operations: FileOperations;
  readonly #failures: { operation: string; code: string; remaining: number }[] = [];
  #writes = 0;

  constructor(real: FileOperations, shortWrites: boolean) {
    this.operations = {
      name: real.name,
      open: (path, mode) => real.open(path, mode),
      close: (descriptor) => real.close(descriptor),
      write: (descriptor, parts, position, queueId, done) => {
        const code = this.#takeFault('append');
        if (code !== null) return done(code, 0);
        // Three of every four writes are short.
        const short = shortWrites && ++this.#writes % 4 !== 0;
        real.write(descriptor, short ? firstHalf(parts) : parts, position, queueId, done);
      },
      writeSync: (descriptor, data, position) => real.writeSync(descriptor, data, position),
      read: (descriptor, ...rest) => real.read(descriptor, ...rest),
      readCached: (descriptor, ...rest) => real.readCached(descriptor, ...rest),
      ...(real.readAsync === undefined ? {} : { readAsync: real.readAsync.bind(real) }),
      ...(real.isCached === undefined ? {} : { isCached: real.isCached.bind(real) }),
      warm: (descriptor, ...rest) => real.warm(descriptor, ...rest),
      list: (path) => real.list(path),
      listSubdirectories: (path, done) => real.listSubdirectories(path, done),
      reserveDescriptors: (count) => real.reserveDescriptors(count),
      disableReadAhead: (descriptor) => real.disableReadAhead(descriptor),
      truncate: (descriptor, sizeBytes) => {
        const code = this.#takeFault('rollback');
        if (code !== null) throw Object.assign(new Error(code), { code });
        real.truncate(descriptor, sizeBytes);
      },
      sync: (descriptor, queueId, done) => {
        const code = this.#takeFault('flush');
        if (code === null) real.sync(descriptor, queueId, done);
        else setImmediate(done, code);
      },
      lock: (path) => real.lock(path),
      shutdown: () => real.shutdown(),
    };
  }

  fail(operation: string, code: string, times: number): void {
    this.#failures.push({ operation, code, remaining: times });
  }

  #takeFault(operation: string): string | null {
    const failure = this.#failures.find(
      (candidate) => candidate.operation === operation && candidate.remaining > 0,
    );
    if (failure === undefined) return null;
    failure.remaining--;
    return failure.code;
  }
}

/** Returns the first half of the bytes, but at least one byte. */
function firstHalf(parts: readonly Buffer[]): readonly Buffer[] {
  const joined = Buffer.concat(parts);
  return [joined.subarray(0, Math.max(1, joined.length >> 1))];
}
