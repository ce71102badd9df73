import { type DiskCallback, DiskError } from '../io/disk.ts';
import { formatOffsetCheckpoint, type OffsetEntry } from './checkpoint-file.ts';
import { formatCleanShutdown } from './clean-shutdown.ts';
import { forgetBoot } from './boot-record.ts';
import {
  CLEAN_SHUTDOWN_FILE,
  CLEANER_FILE,
  HIGH_WATERMARK_FILE,
  LOG_START_FILE,
  partitionDirectoryName,
  RECOVERY_POINT_FILE,
} from './file-names.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from './log-environment.ts';
import type { CheckpointedOffsets } from './log-offsets.ts';
import type { PartitionLog } from './partition-log.ts';
import { isShortage } from './shortage.ts';
import type { SleepingLog } from './sleeping-logs.ts';
import { awaitDisk } from '../io/disk-steps.ts';
import { runSteps, type Steps } from '../base/steps.ts';

/** Logs whose entries are collected between two interruptible points. */
const LOGS_PER_STEP = 500;
/** How soon checkpoints that had to be taken back and could not be are tried again. */
const RETRY_MS = 1000;

/** One checkpoint file. */
interface CheckpointKind {
  readonly file: string;
  readonly field: keyof CheckpointedOffsets;
}

const RECOVERY_POINTS: CheckpointKind = { file: RECOVERY_POINT_FILE, field: 'recoveryPoint' };
const LOG_STARTS: CheckpointKind = { file: LOG_START_FILE, field: 'logStartOffset' };
const HIGH_WATERMARKS: CheckpointKind = { file: HIGH_WATERMARK_FILE, field: 'highWatermark' };
const CLEANED: CheckpointKind = { file: CLEANER_FILE, field: 'cleaned' };
const ALL = [RECOVERY_POINTS, LOG_STARTS, HIGH_WATERMARKS, CLEANED];
const KINDS = {
  recoveryPoints: RECOVERY_POINTS,
  logStarts: LOG_STARTS,
  highWatermarks: HIGH_WATERMARKS,
  cleaned: CLEANED,
};

interface Job {
  readonly files: readonly CheckpointKind[];
  /** True for the one job that serves those who wait for their log to be settled. */
  readonly settles: boolean;
  readonly done: (error: DiskError | null) => void;
}

/**
 * Writes the checkpoints of one log directory, one file at a time; a file is replaced only if its text has
 * changed. Each log remembers the most that the files may say of it, so that a cut, or a new log under an old
 * name, can wait until they say no more than is true.
 */
export class DirectoryCheckpoints {
  readonly directory: LogDirectory;
  readonly #environment: LogEnvironment;
  readonly #logs: () => readonly PartitionLog[];
  readonly #sleeping: () => Iterable<SleepingLog>;
  readonly #texts = new Map<string, string>();
  /** Names in the files that no log here has: of deleted logs, mostly. */
  #orphans = new Set<string>();
  /** Orphans that the writing in progress leaves out: until it has ended the files may still name them. */
  #leaving: ReadonlySet<string> = new Set();
  #running = false;
  #queue: Job[] = [];
  /** Who waits for the next writing of the log starts. */
  #startWaiters: DiskCallback[] = [];
  #settling: { readonly log: PartitionLog; readonly done: DiskCallback }[] = [];

  /**
   * @param logs the logs of this directory at the moment of the call
   * @param sleeping those of any directory that are not open yet
   */
  constructor(
    environment: LogEnvironment,
    directory: LogDirectory,
    logs: () => readonly PartitionLog[],
    sleeping: () => Iterable<SleepingLog>,
  ) {
    this.#environment = environment;
    this.directory = directory;
    this.#logs = logs;
    this.#sleeping = sleeping;
  }

  /** Writes one of the checkpoints; `done` in any case. */
  save(what: keyof typeof KINDS, done: () => void): void {
    this.#enqueue({ files: [KINDS[what]], settles: false, done });
  }

  /**
   * Writes the log starts; `done` once they are durable, or could not be made so. Calls that come before the
   * writing begins share it.
   */
  saveLogStarts(done: DiskCallback): void {
    if (this.#startWaiters.push(done) > 1) return;
    this.#environment.clock.defer(() => {
      const waiters = this.#startWaiters.splice(0);
      this.#enqueue({
        files: [LOG_STARTS],
        settles: false,
        done: (error) => waiters.forEach((waiter) => waiter(error)),
      });
    });
  }

  /** The files may speak of a log of this name, and there is none: it was deleted. */
  addOrphan(name: string): void {
    this.#orphans.add(name);
  }

  /** True if the files say no more of `log` than is true. */
  isSettled(log: PartitionLog): boolean {
    const name = partitionDirectoryName(log.topic, log.partition);
    return log.offsets.isSettled && !this.#orphans.has(name) && !this.#leaving.has(name);
  }

  /**
   * Has the files say no more of `log` than is true; inline if they do not. Several logs share one writing.
   */
  settle(log: PartitionLog, done: DiskCallback): void {
    if (this.isSettled(log)) return done(null);
    this.#settling.push({ log, done });
    if (this.#queue.some((job) => job.settles)) return undefined;
    return this.#enqueue({ files: ALL, settles: true, done: () => {} });
  }

  /**
   * `settle` for a log that must not be written before: tried until it works, or the directory is offline.
   * @param failed called after each attempt in vain
   */
  settleSurely(log: PartitionLog, done: () => void, failed: (error: DiskError) => void): void {
    this.settle(log, (error) => {
      if (error === null || log.offline) return done();
      const { clock } = this.#environment;
      clock.schedule(clock.monotonicMs() + RETRY_MS, () => this.settleSurely(log, done, failed));
      return failed(error);
    });
  }

  /** All logs are closed: writes every checkpoint, and then the clean marker unless `brokerEpoch` is null. */
  finish(brokerEpoch: number | null, done: () => void): void {
    this.#enqueue({
      files: ALL,
      settles: false,
      done: (error) => {
        if (error !== null || brokerEpoch === null || this.directory.offline) return done();
        const { disk, logger } = this.#environment;
        const path = `${this.directory.path}/${CLEAN_SHUTDOWN_FILE}`;
        try {
          // Nothing can be lost any more, and the next broker on the directory may be another.
          forgetBoot(disk, this.directory.path);
        } catch (failure) {
          logger.warn('Failed to delete the boot ID file', {
            event: 'log_dir.boot_id_delete_failed',
            path,
            error: failure,
          });
        }
        return disk.replaceFile(path, Buffer.from(formatCleanShutdown(brokerEpoch)), (markerError) => {
          if (markerError !== null) {
            logger.warn('Failed to write the clean shutdown marker; the next startup will run log recovery', {
              event: 'log_dir.shutdown_marker_write_failed',
              path,
              error: markerError,
            });
          }
          done();
        });
      },
    });
  }

  #enqueue(job: Job): void {
    this.#queue.push(job);
    if (!this.#running) this.#next();
  }

  #next(): void {
    const job = this.#queue.shift();
    this.#running = job !== undefined;
    if (job === undefined) return;
    const served = job.settles ? this.#settling.splice(0) : [];
    runSteps(this.#environment.clock, this.#write(job.files), (thrown, error) => {
      if (thrown !== null) throw thrown;
      for (const { log, done } of served)
        done(this.isSettled(log) ? null : (error ?? offlineError(this.directory)));
      job.done(error ?? null);
      this.#next();
    });
  }

  *#write(files: readonly CheckpointKind[]): Steps<DiskError | null> {
    if (files !== ALL) return yield* this.#writeFiles(files);
    this.#leaving = this.#orphans;
    this.#orphans = new Set();
    const error = yield* this.#writeFiles(files);
    if (error !== null) for (const orphan of this.#leaving) this.#orphans.add(orphan);
    this.#leaving = new Set();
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
    const entries = this.#sleepingEntries(field);
    const written: { readonly log: PartitionLog; readonly offset: number }[] = [];
    const logs = this.#logs();
    for (let i = 0; i < logs.length; i++) {
      const log = logs[i] as PartitionLog;
      const offset = log.offsets.claims[field];
      if (isTold(log, field, offset)) {
        entries.push({ topic: log.topic, partition: log.partition, offset });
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

  /**
   * Of logs that sleep the files go on saying what they said. One that wakes while they are written says the
   * same.
   */
  #sleepingEntries(field: CheckpointKind['field']): OffsetEntry[] {
    const entries: OffsetEntry[] = [];
    for (const { topic, partition, directory, checkpointed } of this.#sleeping()) {
      const offset = checkpointed[field];
      if (directory === this.directory && offset > 0) entries.push({ topic, partition, offset });
    }
    return entries;
  }

  *#replace(file: string, text: string): Steps<DiskError | null> {
    if (this.#texts.get(file) === text) return null;
    const { disk, logger } = this.#environment;
    const path = `${this.directory.path}/${file}`;
    this.#texts.delete(file);
    const error = yield* awaitDisk((done: DiskCallback) => disk.replaceFile(path, Buffer.from(text), done));
    if (error === null) {
      this.#texts.set(file, text);
      return null;
    }
    logger.warn('Failed to write checkpoint file', { event: 'log_dir.checkpoint_write_failed', path, error });
    if (!isShortage(error)) this.directory.fail(error);
    return error;
  }
}

/**
 * Log starts that the name of the first segment tells are left out, and logs of which nothing was cleaned.
 */
function isTold(log: PartitionLog, field: CheckpointKind['field'], offset: number): boolean {
  if (field === 'cleaned') return offset > 0;
  return field !== 'logStartOffset' || log.isBurying || offset > (log.segments[0]?.baseOffset ?? 0);
}

function offlineError(directory: LogDirectory): DiskError {
  const cause = directory.offlineCause;
  return cause instanceof DiskError ? cause : new DiskError('EIO', directory.path, 'checkpoint');
}
