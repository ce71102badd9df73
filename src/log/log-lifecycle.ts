import { type DiskCallback, DiskError } from '../io/disk.ts';
import type { AppendPipeline } from './append/append-pipeline.ts';
import type { LogCore } from './log-core.ts';
import type { LogFlusher } from './flush/log-flusher.ts';

/** Takes a log out of service: on a clean close, on deletion, or when the log or its directory fails. */
export class LogLifecycle {
  readonly #core: LogCore;
  readonly #flusher: LogFlusher;
  readonly #pipeline: AppendPipeline;
  readonly #removeOfflineListener: () => void;

  constructor(core: LogCore, flusher: LogFlusher, pipeline: AppendPipeline) {
    this.#core = core;
    this.#flusher = flusher;
    this.#pipeline = pipeline;
    core.onTakenOffline = () => this.#stopWrites();
    this.#removeOfflineListener = core.directory.onOffline(core.onTakenOffline);
  }

  /** Calls `done`, possibly synchronously, once no append or background write is queued or in flight. */
  whenIdle(done: () => void): void {
    this.#pipeline.whenIdle(() => {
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
    this.#pipeline.rejectIfPaused('The log is being closed');
    return this.whenIdle(() => {
      const { segments, snapshots, producers, offsets } = this.#core;
      try {
        segments.active.trim();
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        return this.closeFiles(error, done);
      }
      segments.active.seal();
      this.#flusher.markClosing();
      const finish = (): void => {
        this.#flusher.flush((error) => {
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
    this.#removeOfflineListener();
    this.#flusher.close();
    this.#pipeline.shutDown();
    this.whenIdle(() => {
      for (const segment of this.#core.segments.all()) segment.close();
      this.#core.closeDeleter();
      this.#core.producers.attach(null);
      done(error);
    });
  }

  #stopWrites(): void {
    this.#flusher.cancelTimer();
    this.#pipeline.shutDown();
  }
}
