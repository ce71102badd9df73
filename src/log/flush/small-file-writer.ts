import { assert } from '../../base/assert.ts';
import type { Disk, DiskError } from '../../io/disk.ts';

/**
 * Keeps a small file up to date by atomically replacing it, one write at a time. Calls to `save` during a
 * write are coalesced into one more write with the latest content.
 */
export class SmallFileWriter {
  readonly #disk: Disk;
  readonly #path: () => string;
  readonly #content: (wasLastWriteLost: boolean) => string;
  #writing = false;
  #dirty = false;
  #wasLastWriteLost = false;
  #closed = false;
  #paused = false;
  #waiting: ((error: DiskError | null) => void)[] = [];

  /** `path` and `content` are evaluated as each write starts. A lost write failed before its rename. */
  constructor(disk: Disk, path: () => string, content: (wasLastWriteLost: boolean) => string) {
    this.#disk = disk;
    this.#path = path;
    this.#content = content;
  }

  /** Whether the file is up to date and writes are not paused. */
  get isIdle(): boolean {
    return !this.#writing && !this.#dirty && !this.#paused;
  }

  /** Starts writing the current content. After a failure, the next `save` or `whenSaved` retries. */
  save(): void {
    this.#dirty = !this.#closed;
    this.#write();
  }

  /** Defers writes until `resume`. No write may be in flight. */
  pause(): void {
    assert(!this.#writing, 'a file must not be paused during a write');
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#write();
  }

  /**
   * Calls `done` once the current content is durable, or on error. If writes are paused, reports success
   * immediately without writing.
   */
  whenSaved(done: (error: DiskError | null) => void): void {
    if (this.#paused || (!this.#dirty && !this.#writing)) return done(null);
    this.#waiting.push(done);
    return this.#write();
  }

  /** Stops writing. An in-flight write may still complete. */
  close(): void {
    this.#closed = true;
    this.#dirty = false;
  }

  #write(): void {
    if (this.#writing || !this.#dirty || this.#closed || this.#paused) return;
    this.#writing = true;
    this.#dirty = false;
    const waiters = this.#waiting;
    this.#waiting = [];
    const path = this.#path();
    this.#disk.replaceFile(path, Buffer.from(this.#content(this.#wasLastWriteLost)), (error) => {
      this.#writing = false;
      this.#wasLastWriteLost = error?.path.startsWith(path) === true;
      if (error !== null && !this.#closed) this.#dirty = true;
      // Callers that arrived during the write wait for the next one if the content has changed since.
      const completed = this.#dirty && error === null ? waiters : [...waiters, ...this.#waiting.splice(0)];
      for (const done of completed) done(error);
      // Write any newer content. A failed write is not retried here, since that could loop forever.
      if (error === null) this.#write();
    });
  }
}
