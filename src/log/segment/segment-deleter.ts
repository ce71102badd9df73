import { assert } from '../../base/assert.ts';
import { DiskError, type DiskFile } from '../../io/disk.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { afterDeletionDelay } from '../volume/deletion-delay.ts';
import { DELETED_SUFFIX } from '../directory/file-names.ts';
import type { LogEnvironment } from '../log-environment.ts';
import type { Segment } from './segment.ts';
import { runSteps, type Steps } from '../../base/steps.ts';

interface RenamedSegment {
  /** Null if the file could not be renamed and has already been unlinked. */
  readonly file: DiskFile | null;
  /** The renamed index files. */
  readonly indexPaths: readonly string[];
}

/**
 * Deletes segments that were removed from a log. Their files are renamed to `.deleted`, and unlinked after
 * `file.delete.delay.ms`.
 */
export class SegmentDeleter {
  readonly #environment: LogEnvironment;
  readonly #deleteDelayMs: () => number;
  #queued: Segment[] = [];
  /** Segments that are renamed but not yet unlinked. Created lazily. */
  #renamed: Set<RenamedSegment> | null = null;
  #cancelDelays: Set<() => void> | null = null;

  constructor(environment: LogEnvironment, deleteDelayMs: () => number) {
    this.#environment = environment;
    this.#deleteDelayMs = deleteDelayMs;
  }

  /** Whether no segment is waiting for `renameQueued`. */
  get isQueueEmpty(): boolean {
    return this.#queued.length === 0;
  }

  /** Queues segments that have been removed from the log. Their files are untouched until `renameQueued`. */
  enqueue(segments: readonly Segment[]): void {
    for (const segment of segments) segment.indexes.detach();
    for (const segment of segments) this.#queued.push(segment);
  }

  onDirectoryRenamed(directory: string): void {
    for (const segment of this.#queued) segment.onDirectoryRenamed(directory);
  }

  /**
   * Renames the files of the queued segments, one segment per step, and schedules their unlinking. Waits for
   * in-flight flushes and index spills. An index file that cannot be renamed is left for the next startup.
   * @param options.mayUnlink whether a log file that cannot be renamed is unlinked without the delay
   * @param options.isDue selects the segments; the others may still be waiting for a checkpoint
   * @throws DiskError if a log file keeps its name. Its segment stays queued.
   */
  *renameQueued({ mayUnlink = true, isDue = (_segment: Segment): boolean => true } = {}): Steps<void> {
    const renamedSegments: RenamedSegment[] = [];
    this.#renamed ??= new Set();
    try {
      for (;;) {
        const segment = this.#queued.find(isDue);
        if (segment === undefined) break;
        if (isBusy(segment)) {
          yield* waitForWrites(segment);
          continue;
        }
        const renamed = this.#rename(segment, mayUnlink);
        this.#queued.splice(this.#queued.indexOf(segment), 1);
        renamedSegments.push(renamed);
        this.#renamed.add(renamed);
        yield;
      }
    } finally {
      if (renamedSegments.length > 0) this.#unlinkLater(renamedSegments);
    }
  }

  /**
   * Unlinks the oldest queued segment without the usual delay.
   * @throws DiskError, leaving the segment queued
   */
  *unlinkOldest(): Steps<void> {
    const [segment] = this.#queued;
    while (segment !== undefined && isBusy(segment)) yield* waitForWrites(segment);
    if (segment === undefined || this.#queued[0] !== segment) return;
    const renamed = this.#rename(segment, true);
    this.#queued.shift();
    yield* this.#unlink(renamed);
  }

  /** Closes all files. Those not yet unlinked are left for the next startup. */
  close(): void {
    for (const segment of this.#queued.splice(0)) segment.close();
    for (const cancel of this.#cancelDelays ?? []) cancel();
    for (const renamed of this.#renamed ?? []) renamed.file?.close();
    this.#cancelDelays = null;
    this.#renamed = null;
  }

  #unlinkLater(renamedSegments: readonly RenamedSegment[]): void {
    const { clock } = this.#environment;
    const cancelDelays = (this.#cancelDelays ??= new Set());
    const path = renamedSegments.find(({ file }) => file !== null)?.file?.path ?? '';
    const cancel = afterDeletionDelay(this.#environment, path, this.#deleteDelayMs(), () => {
      cancelDelays.delete(cancel);
      runSteps(clock, this.#unlinkAll(renamedSegments), (error) => {
        if (error !== null) throw error;
      });
    });
    cancelDelays.add(cancel);
  }

  *#unlinkAll(renamedSegments: readonly RenamedSegment[]): Steps<void> {
    for (const renamed of renamedSegments) {
      // Stop if the deleter has been closed.
      if (this.#renamed?.delete(renamed) !== true) return;
      yield* this.#unlink(renamed);
      yield;
    }
  }

  #rename(segment: Segment, mayUnlink: boolean): RenamedSegment {
    const { disk } = this.#environment;
    const { offsetIndex, timeIndex, txnIndex } = segment;
    const indexPaths: string[] = [];
    const file = releaseName(segment.file, mayUnlink);
    segment.indexes.close();
    for (const index of [offsetIndex.table, timeIndex.table, txnIndex]) {
      this.#tryFileOperation(() => {
        const { path } = index;
        // Update the path even if the file does not exist, so that late I/O cannot hit a new segment with the
        // same name.
        index.path = path + DELETED_SUFFIX;
        if (!disk.exists(path)) return;
        disk.rename(path, index.path);
        indexPaths.push(index.path);
      });
    }
    return { file, indexPaths };
  }

  *#unlink({ file, indexPaths }: RenamedSegment): Steps<void> {
    const { disk } = this.#environment;
    const paths = file === null ? indexPaths : [file.path, ...indexPaths];
    file?.close();
    for (const path of paths) {
      assert(path.endsWith(DELETED_SUFFIX), 'a live segment may reuse any other name');
      const error = yield* awaitDisk((done) => disk.removeAsync(path, done));
      if (error !== null) this.#logFailure(error);
    }
  }

  #tryFileOperation(action: () => void): void {
    try {
      action();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (error.code !== 'ENOENT') this.#logFailure(error);
    }
  }

  #logFailure(error: DiskError): void {
    this.#environment.logger.warn('Failed to delete segment file', {
      event: 'log.segment_delete_failed',
      error,
    });
  }
}

function isBusy(segment: Segment): boolean {
  return segment.isFlushing || segment.indexes.isWriting;
}

/** Without a flush, the write is a spill, which `persist` joins. Its outcome no longer matters. */
function* waitForWrites(segment: Segment): Steps<void> {
  if (segment.isFlushing) yield (resume) => segment.whenFlushed(resume);
  else yield* awaitDisk((done) => segment.indexes.persist(true, done));
}

/**
 * Renames a log file to `.deleted`, or unlinks it and returns null. It must not keep its name: startup would
 * load it, and a new segment could reopen it before it is unlinked.
 * @throws DiskError
 */
function releaseName(file: DiskFile, mayUnlink: boolean): DiskFile | null {
  try {
    file.renameTo(file.path + DELETED_SUFFIX);
    return file;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    if (error.code === 'ENOENT') file.close();
    else if (mayUnlink) file.unlink();
    else throw error;
    return null;
  }
}
