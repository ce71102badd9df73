import { type DiskCallback, DiskError } from '../../io/disk.ts';
import { formatOffsetCheckpoint, type OffsetEntry } from './checkpoint-file.ts';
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
import type { CheckpointedOffsets } from '../log-offsets.ts';
import type { PartitionLog } from '../partition-log.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import type { LazyLog } from '../manager/lazy-logs.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { runSteps, type Steps } from '../../base/steps.ts';

/** Logs processed between yields. */
const LOGS_PER_STEP = 500;
/** Delay before retrying a failed checkpoint reset. */
const RETRY_MS = 1000;

interface CheckpointKind {
  readonly file: string;
  readonly field: keyof CheckpointedOffsets;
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
  readonly #logs: () => readonly PartitionLog[];
  readonly #lazyLogs: () => Iterable<LazyLog>;
  readonly #lastWritten = new Map<string, string>();
  /** Partitions that appear in the files but have no log here, usually because it was deleted. */
  #orphans = new Set<string>();
  /** Orphans omitted by the write in progress. The files may list them until it completes. */
  #orphansBeingRemoved: ReadonlySet<string> = new Set();
  #running = false;
  #queue: Job[] = [];
  /** Callbacks waiting for the next write of the log start offsets. */
  #logStartWaiters: DiskCallback[] = [];
  #pendingResets: { readonly log: PartitionLog; readonly done: DiskCallback }[] = [];

  /**
   * @param logs returns the open logs of this directory
   * @param lazyLogs returns the unloaded logs of all directories
   */
  constructor(
    environment: LogEnvironment,
    directory: LogDirectory,
    logs: () => readonly PartitionLog[],
    lazyLogs: () => Iterable<LazyLog>,
  ) {
    this.#environment = environment;
    this.directory = directory;
    this.#logs = logs;
    this.#lazyLogs = lazyLogs;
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
    const entries = this.#lazyLogEntries(field);
    const written: { readonly log: PartitionLog; readonly offset: number }[] = [];
    const logs = this.#logs();
    for (let i = 0; i < logs.length; i++) {
      const log = logs[i] as PartitionLog;
      const offset = log.offsets.safeToCheckpoint[field];
      if (needsEntry(log, field, offset)) {
        entries.push({ topic: log.topic, partition: log.partition, offset });
        // Until the write completes, a restart may find either the old or the new value.
        log.offsets.checkpointed[field] = Math.max(log.offsets.checkpointed[field], offset);
        written.push({ log, offset });
      } else {
        written.push({ log, offset: 0 });
      }
      if (i % LOGS_PER_STEP === LOGS_PER_STEP - 1) yield;
    }
    const error = yield* this.#replace(file, formatOffsetCheckpoint(entries));
    if (error === null) for (const { log, offset } of written) log.offsets.checkpointed[field] = offset;
    return error;
  }

  /** Lazy logs keep their checkpointed offsets, which remain valid if a log is loaded during the write. */
  #lazyLogEntries(field: CheckpointKind['field']): OffsetEntry[] {
    const entries: OffsetEntry[] = [];
    for (const { topic, partition, directory, checkpointed } of this.#lazyLogs()) {
      const offset = checkpointed[field];
      if (directory === this.directory && offset > 0) entries.push({ topic, partition, offset });
    }
    return entries;
  }

  *#replace(file: string, text: string): Steps<DiskError | null> {
    if (this.#lastWritten.get(file) === text) return null;
    const { disk, logger } = this.#environment;
    const path = `${this.directory.path}/${file}`;
    this.#lastWritten.delete(file);
    const error = yield* awaitDisk((done: DiskCallback) => disk.replaceFile(path, Buffer.from(text), done));
    if (error === null) {
      this.#lastWritten.set(file, text);
      return null;
    }
    logger.warn('Failed to write checkpoint file', { event: 'log_dir.checkpoint_write_failed', path, error });
    if (!isResourceExhausted(error)) this.directory.fail(error);
    return error;
  }
}

/**
 * Whether the checkpoint needs an entry for `log`. A cleaner offset of 0 is omitted. So is a log start offset
 * that the first segment's base offset implies, unless older segments may still be on disk.
 */
function needsEntry(log: PartitionLog, field: CheckpointKind['field'], offset: number): boolean {
  if (field === 'cleaned') return offset > 0;
  return field !== 'logStartOffset' || log.isDeletingSegments || offset > (log.segments[0]?.baseOffset ?? 0);
}

function offlineError(directory: LogDirectory): DiskError {
  const cause = directory.offlineCause;
  return cause instanceof DiskError ? cause : new DiskError('EIO', directory.path, 'checkpoint');
}
