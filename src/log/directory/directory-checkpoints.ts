import { assert } from '../../base/assert.ts';
import { type DiskCallback, DiskError } from '../../io/disk.ts';
import { CheckpointEntries, type CheckpointField } from './checkpoint-entries.ts';
import { formatCleanShutdown } from './clean-shutdown.ts';
import { removeBootId } from './boot-id-file.ts';
import {
  CLEAN_SHUTDOWN_FILE,
  CLEANER_FILE,
  HIGH_WATERMARK_FILE,
  LOG_START_FILE,
  partitionDirectoryName,
  RECOVERY_POINT_FILE,
} from './file-names.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from '../log-environment.ts';
import type { PartitionLog } from '../partition-log.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import type { LazyLog } from '../manager/lazy-logs.ts';
import type { LogChanges } from '../manager/log-changes.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { runSteps, type Steps } from '../../base/steps.ts';

/** Delay before retrying a failed checkpoint reset. */
const RETRY_MS = 1000;

interface CheckpointKind {
  readonly file: string;
  readonly field: CheckpointField;
}

const RECOVERY_POINT_CHECKPOINT: CheckpointKind = { file: RECOVERY_POINT_FILE, field: 'recoveryPoint' };
const LOG_START_CHECKPOINT: CheckpointKind = { file: LOG_START_FILE, field: 'logStartOffset' };
const HIGH_WATERMARK_CHECKPOINT: CheckpointKind = { file: HIGH_WATERMARK_FILE, field: 'highWatermark' };
const CLEANER_CHECKPOINT: CheckpointKind = { file: CLEANER_FILE, field: 'cleaned' };
const ALL_CHECKPOINTS = [
  RECOVERY_POINT_CHECKPOINT,
  LOG_START_CHECKPOINT,
  HIGH_WATERMARK_CHECKPOINT,
  CLEANER_CHECKPOINT,
];
const KINDS = {
  recoveryPoints: RECOVERY_POINT_CHECKPOINT,
  logStarts: LOG_START_CHECKPOINT,
  highWatermarks: HIGH_WATERMARK_CHECKPOINT,
  cleaned: CLEANER_CHECKPOINT,
};

interface Job {
  readonly files: readonly CheckpointKind[];
  /** Whether this job completes the pending `reset` calls. At most one such job is queued. */
  readonly completesResets: boolean;
  readonly done: (error: DiskError | null) => void;
}

/**
 * Writes the checkpoint files of one log directory, one at a time, skipping files whose contents are
 * unchanged. `LogOffsets.checkpointed` tracks the highest offsets that the files may hold for each log. A
 * truncation, or a new log that reuses a name, can thus wait until the checkpoints are no longer ahead of the
 * log.
 */
export class DirectoryCheckpoints {
  readonly directory: LogDirectory;
  readonly #environment: LogEnvironment;
  readonly #changes: LogChanges;
  readonly #entries = new CheckpointEntries();
  /** The files that are known to hold what `#entries` last formatted. */
  readonly #savedFiles = new Set<string>();
  /** Partitions that appear in the files but have no log here, usually because it was deleted. */
  #orphans = new Set<string>();
  /** Orphans omitted by the write in progress. The files may list them until it completes. */
  #orphansBeingRemoved: ReadonlySet<string> = new Set();
  #running = false;
  #queue: Job[] = [];
  /** Callbacks waiting for the next write of the log start offsets. */
  #logStartWaiters: DiskCallback[] = [];
  #pendingResets: { readonly log: PartitionLog; readonly done: DiskCallback }[] = [];

  constructor(environment: LogEnvironment, directory: LogDirectory, changes: LogChanges) {
    this.#environment = environment;
    this.directory = directory;
    this.#changes = changes;
    changes.subscribe((log) => {
      if (log.directory === directory)
        this.#entries.markChanged(partitionDirectoryName(log.topic, log.partition));
    });
  }

  /** Queues all writes until `resumeWrites`. */
  pauseWrites(): void {
    assert(!this.#running, 'checkpoint writes must be paused before the first one starts');
    this.#running = true;
  }

  resumeWrites(): void {
    this.#runNextJob();
  }

  /** Lists `log` in the files from now on, in place of any lazy log with its partition directory name. */
  add(name: string, log: PartitionLog): void {
    this.#entries.set(name, log);
    this.#changes.watch(log);
  }

  addLazy(name: string, log: LazyLog): void {
    this.#entries.set(name, log);
  }

  /** Stops listing `log`. Its entries are orphans until all files have been rewritten. */
  remove(name: string, log: PartitionLog): void {
    this.#entries.delete(name, log);
    this.addOrphan(name);
  }

  /** Writes one checkpoint file. Calls `done` whether or not the write succeeds. */
  save(kind: keyof typeof KINDS, done: () => void): void {
    this.#enqueue({ files: [KINDS[kind]], completesResets: false, done });
  }

  /** Durably writes the log start offsets. Calls made before the write starts share it. */
  saveLogStarts(done: DiskCallback): void {
    // Only the first waiter schedules the write.
    if (this.#logStartWaiters.push(done) > 1) return;
    this.#environment.clock.defer(() => {
      const waiters = this.#logStartWaiters.splice(0);
      this.#enqueue({
        files: [LOG_START_CHECKPOINT],
        completesResets: false,
        done: (error) => waiters.forEach((waiter) => waiter(error)),
      });
    });
  }

  /** Records that the files may still have entries for a deleted log. */
  addOrphan(name: string): void {
    this.#orphans.add(name);
  }

  /**
   * Whether the files have no entry for `log` that is ahead of it or belongs to an earlier log with its name.
   */
  isConsistentWith(log: PartitionLog): boolean {
    const name = partitionDirectoryName(log.topic, log.partition);
    return log.offsets.isCheckpointSafe && !this.#orphans.has(name) && !this.#orphansBeingRemoved.has(name);
  }

  /**
   * Rewrites the files so that they are consistent with `log`, or completes synchronously if they already
   * are. Concurrent calls share one write.
   */
  reset(log: PartitionLog, done: DiskCallback): void {
    if (this.isConsistentWith(log)) return done(null);
    this.#pendingResets.push({ log, done });
    if (this.#queue.some((job) => job.completesResets)) return undefined;
    return this.#enqueue({ files: ALL_CHECKPOINTS, completesResets: true, done: () => {} });
  }

  /**
   * Retries `reset` until it succeeds or the log goes offline. Used when the log must not be written before
   * then.
   * @param onError called after each failed attempt
   */
  resetWithRetry(log: PartitionLog, done: () => void, onError: (error: DiskError) => void): void {
    this.reset(log, (error) => {
      if (error === null || log.offline) return done();
      const { clock } = this.#environment;
      clock.schedule(clock.monotonicMs() + RETRY_MS, () => this.resetWithRetry(log, done, onError));
      return onError(error);
    });
  }

  /**
   * Writes all checkpoints, then the clean shutdown marker unless `brokerEpoch` is null. All logs must be
   * closed.
   */
  writeOnShutdown(brokerEpoch: number | null, done: () => void): void {
    this.#enqueue({
      files: ALL_CHECKPOINTS,
      completesResets: false,
      done: (error) => {
        if (error !== null || brokerEpoch === null || this.directory.offline) return done();
        const { disk, logger } = this.#environment;
        const path = `${this.directory.path}/${CLEAN_SHUTDOWN_FILE}`;
        try {
          // Everything is flushed, and the next broker to use the directory may not maintain the boot ID
          // file.
          removeBootId(disk, this.directory.path);
        } catch (failure) {
          logger.warn('Failed to delete the boot ID file during shutdown', {
            event: 'log_dir.boot_id_delete_failed',
            path: this.directory.path,
            error: failure,
          });
        }
        return disk.replaceFile(path, Buffer.from(formatCleanShutdown(brokerEpoch)), (markerError) => {
          if (markerError !== null) {
            logger.warn(
              'Failed to write the clean shutdown marker; log recovery will run at the next startup',
              {
                event: 'log_dir.shutdown_marker_write_failed',
                path,
                error: markerError,
              },
            );
          }
          done();
        });
      },
    });
  }

  #enqueue(job: Job): void {
    this.#queue.push(job);
    if (!this.#running) this.#runNextJob();
  }

  #runNextJob(): void {
    const job = this.#queue.shift();
    this.#running = job !== undefined;
    if (job === undefined) return;
    const resets = job.completesResets ? this.#pendingResets.splice(0) : [];
    runSteps(this.#environment.clock, this.#write(job.files), (thrown, error) => {
      if (thrown !== null) throw thrown;
      for (const { log, done } of resets)
        done(this.isConsistentWith(log) ? null : (error ?? offlineError(this.directory)));
      job.done(error ?? null);
      this.#runNextJob();
    });
  }

  *#write(files: readonly CheckpointKind[]): Steps<DiskError | null> {
    // Orphans are gone only once all files have been rewritten.
    if (files !== ALL_CHECKPOINTS) return yield* this.#writeFiles(files);
    this.#orphansBeingRemoved = this.#orphans;
    this.#orphans = new Set();
    const error = yield* this.#writeFiles(files);
    if (error !== null) for (const orphan of this.#orphansBeingRemoved) this.#orphans.add(orphan);
    this.#orphansBeingRemoved = new Set();
    return error;
  }

  *#writeFiles(files: readonly CheckpointKind[]): Steps<DiskError | null> {
    for (const kind of files) {
      const error = this.directory.offline ? offlineError(this.directory) : yield* this.#writeFile(kind);
      if (error !== null) return error;
    }
    return null;
  }

  *#writeFile({ file, field }: CheckpointKind): Steps<DiskError | null> {
    yield* this.#changes.publish();
    const { hasChanged, onSaved, onFailed } = yield* this.#entries.refresh(field);
    const isSaved = !hasChanged && this.#savedFiles.has(file);
    const error = isSaved ? null : yield* this.#replace(file, this.#entries.format(field));
    if (error === null) onSaved();
    else onFailed();
    return error;
  }

  *#replace(file: string, content: Buffer): Steps<DiskError | null> {
    const { disk, logger } = this.#environment;
    const path = `${this.directory.path}/${file}`;
    this.#savedFiles.delete(file);
    const error = yield* awaitDisk((done: DiskCallback) => disk.replaceFile(path, content, done));
    if (error === null) {
      this.#savedFiles.add(file);
      return null;
    }
    logger.warn('Failed to write checkpoint file', { event: 'log_dir.checkpoint_write_failed', path, error });
    if (!isResourceExhausted(error)) this.directory.fail(error);
    return error;
  }
}

function offlineError(directory: LogDirectory): DiskError {
  const cause = directory.offlineCause;
  return cause instanceof DiskError ? cause : new DiskError('EIO', directory.path, 'checkpoint');
}
