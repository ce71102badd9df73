import { appendItem } from '../base/append-item.ts';
import { assert } from '../base/assert.ts';
import { type DiskCallback, DiskError } from './disk.ts';

/**
 * The low-level file operations behind a `FileWriter`. Each callback is called exactly once, synchronously or
 * asynchronously. Codes are errno names.
 */
export interface WriteTarget {
  /** Used in error messages. */
  readonly path: string;
  /**
   * Writes the parts consecutively, starting at `position`. A successful write may be short but is never
   * empty.
   */
  writeParts(
    parts: readonly Buffer[],
    position: number,
    done: (code: string | null, writtenBytes: number) => void,
  ): void;
  /** Makes all previous writes durable. */
  sync(done: (code: string | null) => void): void;
  /** Truncates the file after a failed append. Returns the error code, or null on success. */
  rollbackTo(sizeBytes: number): string | null;
}

interface Append {
  parts: readonly Buffer[];
  remainingBytes: number;
  readonly done: DiskCallback;
  next: Append | null;
}

/**
 * Append and flush logic shared by all disk implementations. Appends run one at a time in submission order,
 * and short writes are retried. A failed append is rolled back and cancels the appends queued after it. A
 * flush covers all earlier appends. Only one `sync` runs at a time; flushes that arrive during it share the
 * next one.
 */
export class FileWriter {
  readonly #target: WriteTarget;
  /** End of the last completed append. */
  #sizeBytes: number;
  /** Bytes already written for the append at the head of the queue. */
  #headBytes = 0;
  /** The queue of appends. A linked list, because an array is reallocated each time it stops being empty. */
  #head: Append | null = null;
  #tail: Append | null = null;
  #writing = false;
  /** Set while `#pump` or a write callback is running, so that synchronous completions do not recurse. */
  #pumping = false;
  /** The write error that could not be rolled back, if any. Once set, the end of the file is unknown. */
  #fatalError: DiskError | null = null;
  #appendsSubmitted = 0;
  #appendsFinished = 0;
  /** Flushes waiting for the append with the given sequence number to finish. */
  #flushesAwaitingAppends: { appendNumber: number; done: DiskCallback }[] | null = null;
  #flushesAwaitingSync: DiskCallback[] | null = null;
  #syncing = false;
  #syncErrorCode: string | null = null;
  #idleCallbacks: (() => void)[] | null = null;

  constructor(target: WriteTarget, sizeBytes: number) {
    this.#target = target;
    this.#sizeBytes = sizeBytes;
  }

  /** Size of the file, excluding in-flight appends. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Whether an append is in flight. */
  get appending(): boolean {
    return this.#head !== null;
  }

  /** Whether an append or flush is in flight. */
  get busy(): boolean {
    return this.appending || this.#syncing || this.#flushesAwaitingAppends !== null;
  }

  /** Whether a new writer would behave the same: nothing is in flight, and no failure has to persist. */
  get isReplaceable(): boolean {
    return !this.busy && !this.#pumping && this.#fatalError === null && this.#syncErrorCode === null;
  }

  /** Records a size change made outside the writer, such as a truncation. No append may be in flight. */
  resetSize(sizeBytes: number): void {
    assert(!this.appending, 'cannot resize a file with appends in flight');
    this.#sizeBytes = sizeBytes;
  }

  /** Queues an append. See `DiskFile.append` for the failure semantics. */
  append(parts: readonly Buffer[], done: DiskCallback): void {
    this.#appendsSubmitted++;
    const append = { parts, remainingBytes: totalBytes(parts), done, next: null };
    if (this.#tail === null) this.#head = append;
    else this.#tail.next = append;
    this.#tail = append;
    this.#pump();
  }

  /**
   * Syncs the file once all earlier appends have finished. After a failed sync, every later flush fails too,
   * because the kernel may have dropped the dirty pages.
   */
  flush(done: DiskCallback): void {
    if (!this.appending) this.#sync(done);
    else (this.#flushesAwaitingAppends ??= []).push({ appendNumber: this.#appendsSubmitted, done });
  }

  /** Calls `callback` once nothing is in flight, immediately if the writer is already idle. */
  onIdle(callback: () => void): void {
    if (this.busy) (this.#idleCallbacks ??= []).push(callback);
    else callback();
  }

  #pump(): void {
    if (this.#pumping) return;
    this.#pumping = true;
    // Clear the flag even if a callback throws, so that later appends are still written.
    try {
      while (this.#head !== null && !this.#writing) this.#writeHead(this.#head);
    } finally {
      this.#pumping = false;
    }
  }

  #writeHead(append: Append): void {
    if (this.#fatalError !== null) {
      this.#fail('ECUT');
      return;
    }
    if (append.remainingBytes === 0) {
      this.#completeHead(append);
      return;
    }
    this.#writing = true;
    this.#target.writeParts(append.parts, this.#sizeBytes + this.#headBytes, this.#onWritten);
  }

  readonly #onWritten = (code: string | null, writtenBytes: number): void => {
    const append = this.#head;
    assert(this.#writing && append !== null, 'write completed more than once');
    this.#writing = false;
    // True if the write completed synchronously, inside `#pump`.
    const inline = this.#pumping;
    // Appends issued from a callback are queued instead of being written reentrantly.
    this.#pumping = true;
    try {
      if (code !== null || writtenBytes === 0) this.#fail(code ?? 'EIO');
      else this.#advanceHead(append, writtenBytes);
    } finally {
      this.#pumping = inline;
    }
    this.#pump();
  };

  #advanceHead(append: Append, writtenBytes: number): void {
    assert(writtenBytes <= append.remainingBytes, 'wrote more bytes than requested');
    this.#headBytes += writtenBytes;
    append.remainingBytes -= writtenBytes;
    if (append.remainingBytes === 0) this.#completeHead(append);
    else append.parts = dropBytes(append.parts, writtenBytes);
  }

  #completeHead(append: Append): void {
    this.#sizeBytes += this.#headBytes;
    this.#headBytes = 0;
    this.#head = append.next;
    if (this.#head === null) this.#tail = null;
    this.#appendsFinished++;
    try {
      append.done(null);
    } finally {
      this.#onAppendFinished();
    }
  }

  /** Rolls back the failed append at the head of the queue and cancels the rest. */
  #fail(code: string): void {
    const failed: Append[] = [];
    for (let append = this.#head; append !== null; append = append.next) failed.push(append);
    this.#head = null;
    this.#tail = null;
    this.#headBytes = 0;
    const path = this.#target.path;
    let headError = new DiskError(code, path, 'append to');
    if (this.#fatalError === null && this.#target.rollbackTo(this.#sizeBytes) !== null)
      this.#fatalError = headError;
    if (this.#fatalError !== null) {
      const detail = `${this.#fatalError.code}, and the partial write could not be rolled back`;
      headError = new DiskError('ECUT', path, 'append to', { cause: this.#fatalError, detail });
    }
    this.#appendsFinished += failed.length;
    for (const [index, append] of failed.entries())
      append.done(index === 0 ? headError : new DiskError('ECANCELED', path, 'append to'));
    this.#onAppendFinished();
  }

  #onAppendFinished(): void {
    let first = this.#flushesAwaitingAppends?.[0];
    while (first !== undefined && first.appendNumber <= this.#appendsFinished) {
      this.#flushesAwaitingAppends?.shift();
      if (this.#flushesAwaitingAppends?.length === 0) this.#flushesAwaitingAppends = null;
      this.#sync(first.done);
      first = this.#flushesAwaitingAppends?.[0];
    }
    this.#notifyIfIdle();
  }

  #sync(done: DiskCallback): void {
    this.#flushesAwaitingSync = appendItem(this.#flushesAwaitingSync, done);
    if (!this.#syncing) this.#startSync();
  }

  #startSync(): void {
    const flushes = this.#flushesAwaitingSync ?? [];
    this.#flushesAwaitingSync = null;
    this.#syncing = true;
    const onSynced = (code: string | null): void => {
      assert(this.#syncing, 'sync completed more than once');
      this.#syncing = false;
      this.#syncErrorCode = code;
      const error = code === null ? null : new DiskError(code, this.#target.path, 'flush');
      for (const done of flushes) done(error);
      if (this.#flushesAwaitingSync !== null && !this.#syncing) this.#startSync();
      this.#notifyIfIdle();
    };
    if (this.#syncErrorCode !== null) onSynced(this.#syncErrorCode);
    else this.#target.sync(onSynced);
  }

  #notifyIfIdle(): void {
    while (!this.busy) {
      const callback = this.#idleCallbacks?.shift();
      if (callback === undefined) return;
      callback();
    }
  }
}

export function totalBytes(parts: readonly Buffer[]): number {
  let bytes = 0;
  for (const part of parts) bytes += part.length;
  return bytes;
}

/** Returns the parts without their first `count` bytes. */
function dropBytes(parts: readonly Buffer[], count: number): Buffer[] {
  const rest: Buffer[] = [];
  let skip = count;
  for (const part of parts) {
    if (skip < part.length) rest.push(part.subarray(skip));
    skip = Math.max(0, skip - part.length);
  }
  return rest;
}
