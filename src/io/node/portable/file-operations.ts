import fs from 'node:fs';
import type { DirectoryEntry, SubdirectoryListing, OpenMode } from '../../disk.ts';
import { type FileLock, type FileOperations, PRIORITY_QUEUE_ID } from '../disk/file-operations.ts';
import { FILE_MODE } from '../disk/permissions.ts';
import type { JobCallback, StartJob } from '../disk/job-queue.ts';
import { poolThreads, SharedJobQueue } from '../disk/shared-job-queue.ts';
import { systemCode } from '../system-code.ts';
import { lockWithSqlite } from './sqlite-lock.ts';

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR } = fs.constants;

const FLAGS: Record<OpenMode, number> = {
  create: O_RDWR | O_CREAT | O_EXCL,
  'open-or-create': O_RDWR | O_CREAT,
  'read-write': O_RDWR,
  // Windows cannot sync a read-only handle.
  read: process.platform === 'win32' ? O_RDWR : O_RDONLY,
};

/**
 * `FileOperations` on `node:fs`. Writes and lookups run inline; syncs and reads of data to be sent run on
 * libuv's thread pool.
 */
export class PortableFileOperations implements FileOperations {
  readonly name = 'portable';
  /** Reserves one pool thread for the prioritized I/O queue. */
  readonly pool = new SharedJobQueue(Math.max(1, poolThreads() - 1));
  /** Reserves another thread for reads, so that slow syncs do not stall consumers and followers. */
  readonly #syncs = new SharedJobQueue(Math.max(1, poolThreads() - 2));

  open(path: string, mode: OpenMode): number {
    return fs.openSync(path, FLAGS[mode], FILE_MODE);
  }

  close(descriptor: number): void {
    try {
      fs.closeSync(descriptor);
    } catch {
      // The descriptor is released even if close fails.
    }
  }

  write(
    descriptor: number,
    parts: readonly Buffer[],
    position: number,
    _queueId: number,
    done: (code: string | null, writtenBytes: number) => void,
  ): void {
    let writtenBytes: number;
    try {
      const singlePart = parts.length === 1 ? parts[0] : undefined;
      writtenBytes =
        singlePart === undefined
          ? fs.writevSync(descriptor, parts, position)
          : fs.writeSync(descriptor, singlePart, 0, singlePart.length, position);
    } catch (error) {
      done(systemCode(error), 0);
      return;
    }
    done(null, writtenBytes);
  }

  writeSync(descriptor: number, data: Buffer, position: number): void {
    for (let offset = 0; offset < data.length;) {
      offset += fs.writeSync(descriptor, data, offset, data.length - offset, position + offset);
    }
  }

  read(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number {
    return fs.readSync(descriptor, target, targetStart, lengthBytes, position);
  }

  /** Node cannot detect page cache misses, so this read may block. */
  readCached(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number {
    return fs.readSync(descriptor, target, targetStart, lengthBytes, position);
  }

  readAsync(
    descriptor: number,
    target: Buffer,
    position: number,
    queueId: number,
    done: (code: string | null, readBytes: number) => void,
  ): void {
    let readBytes = 0;
    this.pool.run(
      queueId,
      (onFinished) =>
        fs.read(descriptor, target, 0, target.length, position, (error, count) => {
          readBytes = count;
          onFinished(error === null ? null : systemCode(error));
        }),
      (code) => done(code, readBytes),
    );
  }

  /** Nothing to load: `readCached` never reports a miss. */
  warm(
    _descriptor: number,
    _position: number,
    _lengthBytes: number,
    _queueId: number,
    done: () => void,
  ): void {
    done();
  }

  list(path: string): DirectoryEntry[] {
    return fs.readdirSync(path).flatMap((name) => {
      const stat = fs.lstatSync(`${path}/${name}`, { throwIfNoEntry: false });
      if (stat === undefined) return [];
      const kind = stat.isFile() ? 'file' : stat.isDirectory() ? 'directory' : 'other';
      return {
        name,
        kind,
        sizeBytes: kind === 'file' ? stat.size : 0,
        modifiedMs: Math.floor(stat.mtimeMs),
      };
    });
  }

  /** Lists directories lazily and synchronously, which is faster than going through Node's thread pool. */
  listSubdirectories(path: string, done: (listing: SubdirectoryListing) => void): void {
    done((name) => {
      try {
        return this.list(name === '' ? path : `${path}/${name}`);
      } catch {
        return null;
      }
    });
  }

  /**
   * `reserveDescriptors` and `disableReadAhead` are optimizations that need the addon, so they do nothing
   * here.
   */
  reserveDescriptors(): void {}

  disableReadAhead(): void {}

  truncate(descriptor: number, sizeBytes: number): void {
    fs.ftruncateSync(descriptor, sizeBytes);
  }

  sync(descriptor: number, queueId: number, done: JobCallback): void {
    const start: StartJob = (onFinished) => syncInPool(descriptor, onFinished);
    if (queueId === PRIORITY_QUEUE_ID) syncInPool(descriptor, done);
    else this.#syncs.run(queueId, (onFinished) => this.pool.run(queueId, start, onFinished), done);
  }

  lock(path: string): FileLock | null {
    return lockWithSqlite(path);
  }

  shutdown(): void {}
}

function syncInPool(descriptor: number, done: JobCallback): void {
  fs.fdatasync(descriptor, (error) => done(error === null ? null : systemCode(error)));
}
