import type { DirectoryEntry, SubdirectoryListing, OpenMode } from '../../disk.ts';
import type { FileLock, FileOperations } from '../disk/file-operations.ts';
import { totalBytes } from '../../file-writer.ts';
import { monotonicMs } from '../monotonic.ts';
import type { FilesBinding, NativeHandle, SchedulingBinding } from './binding.ts';
import { parseSubdirectoryListing, parseDirectoryListing } from './directory-listing.ts';
import { errorName, systemError } from './system-error.ts';
import { WriteThreads } from './write-threads.ts';

/** Values of `enum file_mode` in the native code. */
const MODES: Readonly<Record<OpenMode, number>> = {
  create: 0,
  'open-or-create': 1,
  'read-write': 2,
  read: 3,
};
/** A value of `enum cache_state`. */
const CACHE_HIT = 1;
/** Maximum results per wakeup. Each row holds the job ID, the result and the write duration. */
const RESULT_ROWS = 256;
const RESULT_FIELDS = 3;
/**
 * Two writes this slow within `SLOW_QUEUE_MS` indicate that the kernel is throttling writers, provided that
 * the second one blocked. On a busy host, a write is also slow when its thread is preempted.
 */
const SLOW_WRITE_MS = 4;
/** How long a throttled queue sends its writes to its thread. Extended while the writes remain slow. */
const SLOW_QUEUE_MS = 1000;

/**
 * Approximate size limit of one `listSubdirectories` result, enough for hundreds of thousands of files.
 * Directories beyond it are listed on demand.
 */
const MAX_LISTING_BYTES = 32 << 20;

/** Size limit of one `verifyBatches` result. Recovery processes that many headers in about a millisecond. */
const MAX_VERIFIED_HEADER_BYTES = 64 << 10;

/** A job running on a worker thread. Keeps its buffers alive while the thread uses them. */
interface PendingJob {
  readonly parts: readonly Buffer[] | null;
  readonly done: (code: string | null, writtenBytes: number) => void;
  readonly queueId: number;
}

/**
 * File system calls through the addon. Syncs, cache warming, subdirectory listings and writes that are large
 * or throttled run on worker threads; everything else runs inline. Each I/O queue (one per device, plus one
 * for prioritized directories) has its own threads.
 */
export class AddonFileOperations implements FileOperations {
  readonly name = 'addon';
  readonly #binding: FilesBinding & SchedulingBinding;
  readonly #results = new Float64Array(RESULT_ROWS * RESULT_FIELDS);
  /**
   * Indexed by job ID; IDs are reused. A Map that is filled and emptied for every write would keep its old
   * hash tables, and the buffers they reference, alive until the next major GC.
   */
  readonly #pending: (PendingJob | null)[] = [];
  readonly #freeIds: number[] = [];
  /** Per queue: the time until which writes go to the worker thread, and the time of the last slow write. */
  readonly #slowUntilMs: number[] = [];
  readonly #lastSlowMs: number[] = [];
  readonly #writeThreads = new WriteThreads();
  #threads: NativeHandle | null = null;

  constructor(binding: FilesBinding & SchedulingBinding) {
    this.#binding = binding;
  }

  open(path: string, mode: OpenMode): number {
    return checkResult(this.#binding.fileOpen(path, MODES[mode]), 'open');
  }

  close(descriptor: number): void {
    this.#binding.fileClose(descriptor);
  }

  write(
    descriptor: number,
    parts: readonly Buffer[],
    position: number,
    queueId: number,
    done: (code: string | null, writtenBytes: number) => void,
  ): void {
    const startedMs = monotonicMs();
    const isThrottled = startedMs < (this.#slowUntilMs[queueId] ?? 0);
    const needsThread = isThrottled || totalBytes(parts) > this.#writeThreads.maxInlineBytes(queueId);
    if (needsThread && this.#writeOnThread(descriptor, position, { parts, done, queueId })) return;
    // Counting takes a system call, so only the writes that follow a slow one are checked for blocking.
    const sleepCount = this.#hasRecentSlowWrite(queueId, startedMs) ? this.#binding.threadSleepCount() : -1;
    const singlePart = parts.length === 1 ? parts[0] : undefined;
    const written =
      singlePart === undefined
        ? this.#binding.fileWriteParts(descriptor, parts, position)
        : this.#binding.fileWrite(descriptor, singlePart, 0, position);
    if (monotonicMs() - startedMs >= SLOW_WRITE_MS && this.#binding.threadSleepCount() !== sleepCount)
      this.#onSlowWrite(queueId);
    if (written < 0) done(errorName(written), 0);
    else done(null, written);
  }

  /** Returns false if no thread can be started. */
  #writeOnThread(
    descriptor: number,
    position: number,
    write: PendingJob & { readonly parts: readonly Buffer[] },
  ): boolean {
    const handle = this.#threadPool();
    const thread = this.#writeThreads.acquire(write.queueId);
    const done: PendingJob['done'] = (code, writtenBytes) => {
      this.#writeThreads.release(thread);
      write.done(code, writtenBytes);
    };
    const id = this.#addPending({ parts: write.parts, done, queueId: write.queueId });
    if (this.#binding.fileWriteLater(handle, thread, descriptor, write.parts, position, id) === 0)
      return true;
    this.#writeThreads.release(thread);
    this.#removePending(id);
    return false;
  }

  setThreads(count: number): void {
    this.#writeThreads.count = count;
  }

  writeSync(descriptor: number, data: Buffer, position: number): void {
    for (let offset = 0; offset < data.length;) {
      offset += checkResult(this.#binding.fileWrite(descriptor, data, offset, position + offset), 'write');
    }
  }

  read(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number {
    return checkResult(
      this.#binding.fileRead(descriptor, target, targetStart, lengthBytes, position),
      'read',
    );
  }

  readCached(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number {
    const read = this.#binding.fileReadCached(descriptor, target, targetStart, lengthBytes, position);
    return read < 0 && errorName(read) === 'EAGAIN' ? -1 : checkResult(read, 'read');
  }

  isCached(descriptor: number, position: number, lengthBytes: number): boolean {
    const binding = this.#binding;
    if (binding.pageCacheState(descriptor, position, lengthBytes, false) === CACHE_HIT) return true;
    // On overlayfs, `cachestat` reports every page as missing, even one that can be read without blocking.
    return (
      binding.pageCacheState(descriptor, position, lengthBytes, true) === CACHE_HIT &&
      binding.pageCacheState(descriptor, position, 1, false) !== CACHE_HIT
    );
  }

  evict(descriptor: number, position: number, sizeBytes: number): boolean {
    return this.#binding.fileEvict(descriptor, position, sizeBytes) === 0;
  }

  warm(descriptor: number, position: number, lengthBytes: number, queueId: number, done: () => void): void {
    const id = this.#addPending({ parts: null, done, queueId });
    const error = this.#binding.fileWarmLater(
      this.#threadPool(),
      queueId,
      descriptor,
      position,
      lengthBytes,
      id,
    );
    if (error < 0) this.#complete(id, error, 0);
  }

  verifyBatches(
    descriptor: number,
    position: number,
    lengthBytes: number,
    queueId: number,
    done: (headers: Buffer) => void,
  ): void {
    const headers = Buffer.allocUnsafeSlow(MAX_VERIFIED_HEADER_BYTES);
    const onVerified: PendingJob['done'] = (_code, bytes) => done(headers.subarray(0, bytes));
    const id = this.#addPending({ parts: [headers], done: onVerified, queueId });
    const handle = this.#threadPool();
    const error = this.#binding.fileScanLater(
      handle,
      queueId,
      descriptor,
      position,
      lengthBytes,
      headers,
      id,
    );
    if (error < 0) this.#complete(id, error, 0);
  }

  probe(descriptor: number, queueId: number, done: () => void): void {
    const id = this.#addPending({ parts: null, done, queueId });
    const error = this.#binding.fileProbeLater(this.#threadPool(), queueId, descriptor, id);
    if (error < 0) this.#complete(id, error, 0);
  }

  list(path: string): DirectoryEntry[] {
    const text = this.#binding.fileList(path);
    if (typeof text === 'number') throw systemError(text, 'opendir');
    return parseDirectoryListing(text);
  }

  listSubdirectories(
    path: string,
    done: (listing: SubdirectoryListing) => void,
    maxBytes = MAX_LISTING_BYTES,
  ): void {
    const error = this.#binding.fileListInside(path, maxBytes, (text) =>
      done(parseSubdirectoryListing(text)),
    );
    if (error < 0) done(() => null);
  }

  reserveDescriptors(count: number): void {
    this.#binding.fileReserve(count);
  }

  disableReadAhead(descriptor: number): void {
    this.#binding.fileNoReadAhead(descriptor);
  }

  truncate(descriptor: number, sizeBytes: number): void {
    checkResult(this.#binding.fileTruncate(descriptor, sizeBytes), 'truncate');
  }

  sync(descriptor: number, queueId: number, done: (code: string | null) => void): void {
    const id = this.#addPending({ parts: null, done, queueId });
    const error = this.#binding.fileSyncLater(this.#threadPool(), queueId, descriptor, id);
    if (error < 0) this.#complete(id, error, 0);
  }

  lock(path: string): FileLock | null {
    const descriptor = this.#binding.fileLock(path);
    if (descriptor < 0 && errorName(descriptor) === 'EAGAIN') return null;
    checkResult(descriptor, 'lock');
    return { release: () => this.#binding.fileClose(descriptor) };
  }

  shutdown(): void {
    if (this.#threads !== null) this.#binding.fileThreadsClose(this.#threads);
    this.#threads = null;
  }

  #threadPool(): NativeHandle {
    this.#threads ??= this.#binding.fileThreadsOpen(this.#onJobsCompleted, this.#results);
    return this.#threads;
  }

  #addPending(pending: PendingJob): number {
    const id = this.#freeIds.pop() ?? this.#pending.length;
    this.#pending[id] = pending;
    return id;
  }

  #removePending(id: number): PendingJob {
    const pending = this.#pending[id] as PendingJob;
    this.#pending[id] = null;
    this.#freeIds.push(id);
    return pending;
  }

  /** Called by the native side with finished jobs, in completion order. */
  readonly #onJobsCompleted = (rows: number): void => {
    // The native side reuses the result table only after this function returns, so callbacks may safely
    // submit more work.
    for (let row = 0; row < rows; row++) {
      const offset = row * RESULT_FIELDS;
      const results = this.#results;
      this.#complete(results[offset] as number, results[offset + 1] as number, results[offset + 2] as number);
    }
  };

  #complete(id: number, result: number, durationMs: number): void {
    const { done, queueId } = this.#removePending(id);
    if (durationMs >= SLOW_WRITE_MS) this.#onSlowWrite(queueId);
    if (result < 0) done(errorName(result), 0);
    else done(null, result);
  }

  #hasRecentSlowWrite(queueId: number, nowMs: number): boolean {
    return nowMs - (this.#lastSlowMs[queueId] ?? -Infinity) < SLOW_QUEUE_MS;
  }

  #onSlowWrite(queueId: number): void {
    const nowMs = monotonicMs();
    if (this.#hasRecentSlowWrite(queueId, nowMs)) this.#slowUntilMs[queueId] = nowMs + SLOW_QUEUE_MS;
    this.#lastSlowMs[queueId] = nowMs;
  }
}

/** Returns `result`, or throws an error with the errno name as its `code` if `result` is negative. */
function checkResult(result: number, syscall: string): number {
  if (result < 0) throw systemError(result, syscall);
  return result;
}
