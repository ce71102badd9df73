import { DiskError, type DiskFile } from '../io/disk.ts';
import type { TimerHandle } from '../io/clock.ts';
import { DELETED_SUFFIX } from './file-names.ts';
import type { LogEnvironment } from './log-environment.ts';
import type { Segment } from './segment.ts';
import { runSteps, type Steps } from '../base/steps.ts';

interface Grave {
  readonly file: DiskFile;
  /** The renamed index files. */
  readonly paths: readonly string[];
}

/**
 * Deletes segments that were removed from a log. Their files are renamed to `.deleted`, and unlinked after
 * `file.delete.delay.ms`.
 */
export class SegmentDeleter {
  readonly #environment: LogEnvironment;
  readonly #delayMs: () => number;
  #waiting: Segment[] = [];
  /** Segments that are renamed but not yet unlinked. Created lazily. */
  #graves: Set<Grave> | null = null;
  #timers: Set<TimerHandle> | null = null;

  constructor(environment: LogEnvironment, delayMs: () => number) {
    this.#environment = environment;
    this.#delayMs = delayMs;
  }

  /** Whether no segment is waiting for `renameQueued`. */
  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Queues segments that have been removed from the log. Their files are untouched until `renameQueued`. */
  bury(segments: readonly Segment[]): void {
    for (const segment of segments) segment.indexes.detach();
    this.#waiting.push(...segments);
  }

  moved(directory: string): void {
    for (const segment of this.#waiting) segment.moved(directory);
  }

  /**
   * Renames the files of the queued segments, one segment per step. Waits for in-flight flushes; no other I/O
   * may be in flight. Files that cannot be renamed are left for the next startup.
   */
  *work(): Steps<void> {
    const graves: Grave[] = [];
    this.#graves ??= new Set();
    for (;;) {
      const segment = this.#waiting[0];
      if (segment === undefined) break;
      if (segment.isFlushing) {
        yield (resume) => segment.whenFlushed(resume);
        continue;
      }
      this.#waiting.shift();
      const grave = this.#rename(segment);
      graves.push(grave);
      this.#graves.add(grave);
      yield;
    }
    if (graves.length > 0) this.#unlinkLater(graves);
  }

  /** Unlinks the oldest queued segment without the usual delay. */
  *unlinkOldest(): Steps<void> {
    const [segment] = this.#waiting;
    while (segment?.isFlushing === true) yield (resume) => segment.whenFlushed(resume);
    if (segment === undefined || this.#waiting[0] !== segment) return;
    this.#waiting.shift();
    this.#unlink(this.#rename(segment));
  }

  /** Closes all files. Those not yet unlinked are left for the next startup. */
  close(): void {
    for (const segment of this.#waiting.splice(0)) segment.close();
    for (const timer of this.#timers ?? []) this.#environment.clock.cancel(timer);
    for (const grave of this.#graves ?? []) grave.file.close();
    this.#timers = null;
    this.#graves = null;
  }

  #unlinkLater(graves: readonly Grave[]): void {
    const { clock } = this.#environment;
    const timers = (this.#timers ??= new Set());
    const timer = clock.schedule(clock.monotonicMs() + this.#delayMs(), () => {
      timers.delete(timer);
      runSteps(clock, this.#unlinkAll(graves), (error) => {
        if (error !== null) throw error;
      });
    });
    timers.add(timer);
  }

  *#unlinkAll(graves: readonly Grave[]): Steps<void> {
    for (const grave of graves) {
      // Stop if the deleter has been closed.
      if (this.#graves?.delete(grave) !== true) return;
      this.#unlink(grave);
      yield;
    }
  }

  #rename(segment: Segment): Grave {
    const { disk } = this.#environment;
    const { file, offsetIndex, timeIndex, txnIndex } = segment;
    const paths: string[] = [];
    segment.indexes.close();
    this.#attempt(() => file.renameTo(file.path + DELETED_SUFFIX));
    for (const index of [offsetIndex.table, timeIndex.table, txnIndex]) {
      this.#attempt(() => {
        const { path } = index;
        // Update the path even if the file does not exist, so that late I/O cannot hit a new segment with the
        // same name.
        index.path = path + DELETED_SUFFIX;
        if (!disk.exists(path)) return;
        disk.rename(path, index.path);
        paths.push(index.path);
      });
    }
    return { file, paths };
  }

  #unlink(grave: Grave): void {
    const { disk } = this.#environment;
    this.#attempt(() => grave.file.unlink());
    for (const path of grave.paths) this.#attempt(() => disk.remove(path));
  }

  #attempt(act: () => void): void {
    try {
      act();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // Expected if a segment was cleaned twice within the delay: the second `.deleted` file replaced the
      // first.
      if (error.code === 'ENOENT') return;
      this.#environment.logger.warn('Failed to remove a file of a deleted segment', {
        event: 'log.segment_delete_failed',
        error,
      });
    }
  }
}
