import fs from 'node:fs';
import { dirname } from 'node:path';
import { systemCode } from '../system-code.ts';
import type { FileOperations } from './file-operations.ts';
import { type JobCallback, JobQueue, type StartJob } from './job-queue.ts';

/** Smaller files are freed faster than a thread can be woken. */
export const LARGE_FILE_BYTES = 1 << 20;
/** Beyond this many descriptors waiting to be closed, files are freed on the calling thread. */
const MAX_HELD_DESCRIPTORS = 128;

type RunInPool = (device: number, start: StartJob, done: JobCallback) => void;

/**
 * Frees the blocks of deleted files on libuv's pool, one job per device at a time. The kernel frees a file
 * when its last name or descriptor goes away, which can take seconds for a segment.
 */
export class SpaceReclaimer {
  readonly #operations: FileOperations;
  readonly #runInPool: RunInPool;
  readonly #queues = new Map<number, JobQueue>();
  /** Feeds closes to `#queues` one at a time, so that their backlog cannot use up a removal's deadline. */
  readonly #closeQueues = new Map<number, JobQueue>();
  readonly #idleCallbacks: (() => void)[] = [];
  #jobCount = 0;
  #heldCount = 0;

  constructor(operations: FileOperations, runInPool: RunInPool) {
    this.#runInPool = runInPool;
    this.#operations = operations;
  }

  /** Removes a file or a directory tree, if it exists. */
  remove(path: string, done: JobCallback): void {
    const start: StartJob = (onFinished) =>
      fs.rm(path, { recursive: true, force: true }, (error) =>
        onFinished(error === null ? null : systemCode(error)),
      );
    const stats = attempt(() => fs.lstatSync(path)) ?? attempt(() => fs.statSync(dirname(path)));
    this.#run(stats?.dev ?? -1, start, done);
  }

  /** Runs `unlink`, which removes the name `path`. A large file is kept open meanwhile and freed later. */
  deferFreeing(path: string, unlink: () => void): void {
    const stats = attempt(() => fs.lstatSync(path, { throwIfNoEntry: false }));
    // Windows cannot reuse the name of a file that is still open.
    const isLarge =
      stats?.isFile() === true && stats.size >= LARGE_FILE_BYTES && process.platform !== 'win32';
    const descriptor = isLarge ? this.#hold(path) : undefined;
    try {
      unlink();
    } finally {
      if (descriptor !== undefined) this.#closeLater(descriptor);
    }
  }

  /** Closes a descriptor that may be the last reference to a large file. */
  close(descriptor: number): void {
    if (this.#operations.name === 'portable' && this.#heldCount < MAX_HELD_DESCRIPTORS)
      return this.#closeLater(descriptor);
    // In a worker thread, Node warns about closing a descriptor that the addon opened.
    const duplicate = this.#hold(`/proc/self/fd/${descriptor}`);
    this.#operations.close(descriptor);
    if (duplicate !== undefined) this.#closeLater(duplicate);
  }

  #hold(path: string): number | undefined {
    return this.#heldCount < MAX_HELD_DESCRIPTORS ? attempt(() => fs.openSync(path, 'r')) : undefined;
  }

  #closeLater(descriptor: number): void {
    this.#heldCount++;
    const start: StartJob = (onFinished) => fs.close(descriptor, () => onFinished(null));
    const device = attempt(() => fs.fstatSync(descriptor).dev) ?? -1;
    queueOf(this.#closeQueues, device).run(
      (onFinished) => this.#run(device, start, onFinished),
      () => {
        this.#heldCount--;
      },
    );
  }

  /** Calls `callback`, possibly synchronously, once no job is pending. */
  onIdle(callback: () => void): void {
    if (this.#jobCount === 0) callback();
    else this.#idleCallbacks.push(callback);
  }

  #run(device: number, start: StartJob, done: JobCallback): void {
    const queue = queueOf(this.#queues, device);
    this.#jobCount++;
    queue.run(
      (onFinished) => this.#runInPool(device, start, onFinished),
      (code) => {
        this.#jobCount--;
        done(code);
        while (this.#jobCount === 0 && this.#idleCallbacks.length > 0) this.#idleCallbacks.shift()?.();
      },
    );
  }
}

function queueOf(queues: Map<number, JobQueue>, device: number): JobQueue {
  let queue = queues.get(device);
  if (queue === undefined) queues.set(device, (queue = new JobQueue(1)));
  return queue;
}

/** For calls that only prepare a removal. The removal itself reports what is wrong with the file. */
function attempt<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
