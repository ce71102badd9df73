import type { DirectoryEntry, Disk, DiskCallback, DiskFile, DiskLock, OpenMode } from './disk.ts';
import { type DiskCall, ForwardingDisk, ForwardingFile } from './forwarding-disk.ts';

/** Tracks whether a node has been killed. */
export class Liveness {
  isAlive = true;

  /** Wraps a callback so that it does nothing after the node is killed. */
  guard<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      if (this.isAlive) callback(...args);
    };
  }
}

/**
 * The disk of `KillablePorts`. Once the node is killed, asynchronous calls are dropped and the callbacks of
 * those in flight are never called. Synchronous calls and `close` are passed through.
 */
export class KillableDisk extends ForwardingDisk {
  readonly #liveness: Liveness;
  readonly #locks = new Set<DiskLock>();

  constructor(disk: Disk, liveness: Liveness) {
    super(disk);
    this.#liveness = liveness;
  }

  /** Releases the locks held by the killed node. */
  releaseLocks(): void {
    for (const lock of this.#locks) lock.release();
    this.#locks.clear();
  }

  open(path: string, mode: OpenMode, listed?: DirectoryEntry): DiskFile {
    return new KillableFile(this.disk.open(path, mode, listed), this.#liveness);
  }

  override lock(path: string): DiskLock {
    const lock = this.disk.lock(path);
    this.#locks.add(lock);
    return {
      release: () => {
        if (this.#locks.delete(lock)) lock.release();
      },
    };
  }

  protected run(call: DiskCall, done: DiskCallback): void {
    if (this.#liveness.isAlive) call.start(this.#liveness.guard(done));
  }
}

class KillableFile extends ForwardingFile {
  readonly #liveness: Liveness;

  constructor(file: DiskFile, liveness: Liveness) {
    super(file);
    this.#liveness = liveness;
  }

  protected run(call: DiskCall, done: DiskCallback): void {
    if (this.#liveness.isAlive) call.start(this.#liveness.guard(done));
  }
}
