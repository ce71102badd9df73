import { type DiskCallback, DiskError } from '../io/disk.ts';
import { AppendPipeline } from './append/append-pipeline.ts';
import type { LogCore } from './log-core.ts';
import type { LogFlusher } from './flush/log-flusher.ts';
import { LogWriter } from './append/log-writer.ts';
import type { Sweepable } from './idle-sweeper.ts';
import type { OfflineListener } from './directory/log-directory.ts';

/**
 * Provides the append pipeline of a log while it is being written, and takes the log out of service: on a
 * clean close, on deletion, or when the log or its directory fails.
 */
export class LogLifecycle implements OfflineListener, Sweepable {
  readonly flusher: LogFlusher;
  readonly #core: LogCore;
  #pipeline: AppendPipeline | null = null;
  #isUsedSinceSweep = false;

  constructor(core: LogCore, flusher: LogFlusher) {
    this.#core = core;
    this.flusher = flusher;
    core.writes = this;
    core.directory.addListener(this);
  }

  /** Created on demand. It may be replaced whenever it is idle and not paused. */
  get pipeline(): AppendPipeline {
    this.#isUsedSinceSweep = true;
    if (this.#pipeline !== null) return this.#pipeline;
    const { resources, producers } = this.#core;
    resources.sweeper.add(this);
    const writer = new LogWriter(this.#core, this.flusher);
    return (this.#pipeline = new AppendPipeline(writer, resources.validation, producers, resources.gate));
  }

  get hasPendingAppends(): boolean {
    return this.#pipeline?.isIdle === false;
  }

  get isSuspended(): boolean {
    return this.#pipeline?.isPaused === true || this.flusher.isClosing;
  }

  sweep(): boolean {
    const isInUse = this.#isUsedSinceSweep || this.hasPendingAppends || this.#pipeline?.isPaused === true;
    this.#isUsedSinceSweep = false;
    if (isInUse) return false;
    this.#pipeline = null;
    this.#core.onAppendsIdle();
    return true;
  }

  /** Calls `done`, possibly synchronously, once no append is queued or in flight. */
  whenAppendsDrained(done: () => void): void {
    if (this.#pipeline === null) done();
    else this.#pipeline.whenIdle(done);
  }

  /** Calls `done`, possibly synchronously, once no append or background write is queued or in flight. */
  whenIdle(done: () => void): void {
    this.whenAppendsDrained(() => {
      if (this.#core.background.isIdle) return done();
      return this.#core.background.whenIdle(() => this.whenIdle(done));
    });
  }

  /**
   * Drains in-flight work, snapshots the producer state, flushes, and closes the files even on an error. An
   * offline log is closed without a snapshot or flush.
   */
  close(done: DiskCallback): void {
    if (this.#core.offline) return this.closeFiles(null, done);
    this.#pipeline?.rejectIfPaused('The log is being closed');
    return this.whenIdle(() => {
      const { segments, snapshots, producers, offsets } = this.#core;
      try {
        segments.active.trim();
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        return this.closeFiles(error, done);
      }
      segments.active.seal();
      this.flusher.markClosing();
      const finish = (): void => {
        this.flusher.flush((error) => {
          if (error !== null) return this.closeFiles(error, done);
          // A regular flush does not fsync the active segment's indexes, which the next startup will trust.
          return segments.active.flush(true, (indexError) => this.closeFiles(indexError, done));
        });
      };
      // Write a snapshot unless there is one at the log end. Errors are ignored, since startup can replay the
      // log. If the log went offline meanwhile, its producer state may be incomplete.
      if (this.#core.offline || (snapshots.offsets.at(-1) ?? 0) >= offsets.end) return finish();
      return snapshots.write(offsets.end, producers, this.#core.resources.environment.clock, finish);
    });
  }

  /** Stops all writes without flushing, closes the files once idle, and passes `error` to `done`. */
  closeFiles(error: DiskError | null, done: DiskCallback): void {
    this.#core.closed = true;
    this.#core.directory.removeListener(this);
    this.#core.resources.sweeper.delete(this);
    this.flusher.close();
    this.#pipeline?.shutDown();
    this.whenIdle(() => {
      for (const segment of this.#core.segments.all()) segment.close();
      this.#core.closeDeleter();
      this.#core.producers.attach(null);
      done(error);
    });
  }

  checkInvariants(): void {
    this.#pipeline?.checkInvariants();
  }

  onOffline(): void {
    this.flusher.cancelTimer();
    this.#pipeline?.shutDown();
  }
}
