import { assert } from '../../base/assert.ts';
import { type DiskCallback, DiskError } from '../../io/disk.ts';
import type { DirectoryCheckpoints } from './directory-checkpoints.ts';
import { deletedDirectoryName, partitionDirectoryName } from './file-names.ts';
import { recoverInterruptedMoves, type UnfinishedMove } from './interrupted-moves.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from '../log-environment.ts';
import type { LogFactory } from '../manager/log-factory.ts';
import type { PartitionLog } from '../partition-log.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import type { DirectoryDeleter } from './directory-deleter.ts';

/** The log manager's current logs, which future logs replace. */
export interface CurrentLogs {
  /** Returns the partition's current log, or null if there is none. */
  get(topic: string, partition: number): PartitionLog | null;
  checkpointsOf(directory: LogDirectory): DirectoryCheckpoints;
  /** Unregisters `log`, if it is still registered, and makes `future` the partition's current log. */
  replace(log: PartitionLog, future: PartitionLog): void;
}

/** Delay before retrying a directory flush that failed for lack of resources. */
const RETRY_MS = 1000;

export interface FutureLogsOptions {
  readonly environment: LogEnvironment;
  readonly factory: LogFactory;
  readonly deleter: DirectoryDeleter;
  readonly current: CurrentLogs;
}

/**
 * Manages future logs: the copies that are built in another log directory during a replica move (KIP-113).
 * This class creates, drops and promotes them, and the caller fills them. Promotion is crash-safe at every
 * step.
 */
export class FutureLogs {
  readonly #options: FutureLogsOptions;
  /** Keyed by the directory name of the current log. */
  readonly #byName = new Map<string, PartitionLog>();
  /** Future logs whose current log is, or after a crash may be, named `-delete`. Startup promotes them. */
  readonly #successors = new WeakSet<PartitionLog>();
  /** Moves interrupted by the last shutdown, for the caller to restart. */
  unfinishedMoves: readonly UnfinishedMove[] = [];

  constructor(options: FutureLogsOptions) {
    this.#options = options;
  }

  /** Resolves the future logs left by the previous run. Call before loading logs. */
  recover(directories: readonly LogDirectory[]): void {
    this.unfinishedMoves = recoverInterruptedMoves(this.#options.environment, directories);
  }

  /** Returns the partition's future log, or null if there is none. */
  get(topic: string, partition: number): PartitionLog | null {
    return this.#byName.get(partitionDirectoryName(topic, partition)) ?? null;
  }

  all(): IterableIterator<PartitionLog> {
    return this.#byName.values();
  }

  /**
   * Creates an empty future log for `log` that starts at `baseOffset`.
   * @throws DiskError
   */
  create(log: PartitionLog, directory: LogDirectory, baseOffset: number): PartitionLog {
    assert(this.get(log.topic, log.partition) === null, 'a partition must have at most one future log');
    const future = this.#options.factory.createFuture(log, directory, baseOffset);
    this.#byName.set(partitionDirectoryName(log.topic, log.partition), future);
    return future;
  }

  /**
   * Closes a future log. Its files are deleted if `remove` is set, and otherwise left for the next startup.
   * They are never deleted if a failed promotion may have made them the replica's only copy.
   */
  drop(future: PartitionLog, remove: boolean): void {
    this.#byName.delete(partitionDirectoryName(future.topic, future.partition));
    const shouldDelete = remove && !this.#successors.has(future);
    future.abandon(() => {
      if (shouldDelete && !future.directory.offline) this.#options.deleter.schedule(future.path, 0);
    });
  }

  /**
   * Replaces `log` with `future`. Both must be flushed, idle and identical, and must receive no appends
   * meanwhile. On failure, `log` remains the current log, unless only the final directory flush fails:
   * `future` has then already been promoted.
   * The destination's checkpoints are updated first, since they may describe an earlier log with this name.
   * Then `log` is durably renamed to `-delete`, from which point `recoverInterruptedMoves` completes the
   * promotion after a crash.
   */
  replaceCurrent(log: PartitionLog, future: PartitionLog, done: DiskCallback): void {
    const { current } = this.#options;
    const { topic, partition } = log;
    const checkpoints = current.checkpointsOf(future.directory);
    const name = partitionDirectoryName(topic, partition);
    const finish = (error: DiskError | null): void => {
      // The destination's checkpoints may already list the log that was not promoted.
      if (error !== null && current.get(topic, partition) !== future) checkpoints.remove(name, future);
      done(error);
    };
    checkpoints.add(name, future);
    checkpoints.reset(future, (error) => {
      if (error !== null) return finish(error);
      return checkpoints.saveLogStarts((startError) => {
        if (startError !== null) return finish(startError);
        const isCurrent = current.get(topic, partition) === log && this.get(topic, partition) === future;
        // Either log may have been deleted or gone offline while the checkpoints were written.
        if (!isCurrent || log.offline || future.offline)
          return finish(new DiskError('ENOENT', future.path, 'move'));
        return this.#rename(log, future, finish);
      });
    });
  }

  #rename(log: PartitionLog, future: PartitionLog, done: DiskCallback): void {
    const { topic, partition } = log;
    const { disk, random } = this.#options.environment;
    const originalPath = log.path;
    const deletedPath = `${log.directory.path}/${deletedDirectoryName(topic, partition, random)}`;
    const error = tryFileOperation(log.directory, () => disk.rename(originalPath, deletedPath));
    if (error !== null) return done(error);
    log.onDirectoryRenamed(deletedPath);
    this.#successors.add(future);
    return this.#flushRename(log, (flushError) => {
      if (flushError !== null) return done(flushError);
      const promotedPath = `${future.directory.path}/${partitionDirectoryName(topic, partition)}`;
      const moveError = tryFileOperation(future.directory, () => disk.rename(future.path, promotedPath));
      if (moveError !== null) return this.#rollBack(log, future, originalPath, () => done(moveError));
      future.onDirectoryRenamed(promotedPath);
      this.#promote(log, future);
      return this.#flushRename(future, (syncError) => {
        const { deleter } = this.#options;
        // Until the rename is durable, startup needs the `-delete` directory to recognize the promotion.
        const remove = (): void => deleter.schedule(deletedPath, log.config.fileDeleteDelayMs);
        log.abandon(syncError === null ? remove : () => undefined);
        done(syncError);
      });
    });
  }

  /** Renames `log` back from `-delete`. If that fails, `log` goes offline and startup promotes `future`. */
  #rollBack(log: PartitionLog, future: PartitionLog, originalPath: string, done: () => void): void {
    const { disk } = this.#options.environment;
    const error = tryFileOperation(log.directory, () => disk.rename(log.path, originalPath));
    if (error !== null) {
      // Startup deletes a `-delete` directory, so any record appended to it would be lost.
      log.takeOffline(error);
      return done();
    }
    log.onDirectoryRenamed(originalPath);
    return this.#flushRename(log, (flushError) => {
      if (flushError === null) this.#successors.delete(future);
      done();
    });
  }

  /**
   * Makes the rename of a log durable. An unflushed rename cannot be undone safely, so a flush that fails for
   * lack of resources is retried until it succeeds or the log goes offline.
   */
  #flushRename(log: PartitionLog, done: DiskCallback): void {
    const { clock, disk, logger } = this.#options.environment;
    const { directory } = log;
    disk.flushDirectory(directory.path, (error) => {
      if (error !== null && isResourceExhausted(error) && !log.offline) {
        logger.warn('Replica move delayed: out of disk space or file descriptors; retrying', {
          event: 'replica.move_delayed',
          path: log.path,
          error,
        });
        clock.schedule(clock.monotonicMs() + RETRY_MS, () => this.#flushRename(log, done));
        return;
      }
      if (error !== null && !isResourceExhausted(error)) directory.fail(error);
      done(error);
    });
  }

  #promote(log: PartitionLog, future: PartitionLog): void {
    this.#byName.delete(partitionDirectoryName(log.topic, log.partition));
    future.offsets.cleaned = Math.min(log.offsets.cleaned, future.logEndOffset);
    this.#options.current.replace(log, future);
  }
}

/**
 * Runs a file operation and returns its error. Any disk error but resource exhaustion takes the directory
 * offline.
 */
function tryFileOperation(directory: LogDirectory, action: () => void): DiskError | null {
  try {
    action();
    return null;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    if (!isResourceExhausted(error)) directory.fail(error);
    return error;
  }
}
