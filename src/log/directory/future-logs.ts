import { assert } from '../../base/assert.ts';
import { type DiskCallback, DiskError } from '../../io/disk.ts';
import type { DirectoryCheckpoints } from './directory-checkpoints.ts';
import { partitionDirectoryName, replacedDirectoryName } from './file-names.ts';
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
  /** Unregisters `log` and makes `future` the partition's current log. */
  replace(log: PartitionLog, future: PartitionLog): void;
}

/** A promotion can take effect and still report an error, if only its final directory flush fails. */
export type PromotionCallback = (error: DiskError | null, isPromoted: boolean) => void;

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
  /**
   * Maps each current log that is, or after a crash may be, named `-delete` to its future log. That future
   * log may be the replica's only copy, so its files and checkpoint entries are kept for startup to promote.
   */
  readonly #successors = new Map<PartitionLog, PartitionLog>();
  /** Moves interrupted by the last shutdown, for the caller to restart. */
  unfinishedMoves: readonly UnfinishedMove[] = [];

  constructor(options: FutureLogsOptions) {
    this.#options = options;
  }

  /**
   * Resolves the future logs left by the previous run. Call before loading logs.
   * @returns false if a promotion may still be incomplete
   */
  recover(directories: readonly LogDirectory[]): boolean {
    const { unfinished, isComplete } = recoverInterruptedMoves(this.#options.environment, directories);
    this.unfinishedMoves = unfinished;
    return isComplete;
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
    const shouldDelete = remove && ![...this.#successors.values()].includes(future);
    future.abandon(() => {
      if (shouldDelete) this.#deleteFiles(future);
    });
  }

  /** Call when a current log is deleted. Releases the future log that a promotion was keeping for it. */
  onLogDeleted(log: PartitionLog): void {
    const future = this.#successors.get(log);
    if (future === undefined) return;
    this.#successors.delete(log);
    this.#removeCheckpoints(future);
    // Otherwise the promotion is still in progress. It will fail, and its caller will drop the future log.
    if (this.get(log.topic, log.partition) !== future) this.#deleteFiles(future);
  }

  #deleteFiles(future: PartitionLog): void {
    if (!future.directory.offline) this.#options.deleter.schedule(future.path, 0);
  }

  #removeCheckpoints(future: PartitionLog): void {
    const name = partitionDirectoryName(future.topic, future.partition);
    this.#options.current.checkpointsOf(future.directory).remove(name, future);
  }

  /**
   * Replaces `log` with `future`. Both must be flushed, idle and identical, and must receive no appends
   * meanwhile. If `future` is not promoted, the caller must drop it.
   *
   * The destination's checkpoints are updated first, since they may describe an earlier log with this name.
   * Then `log` is durably renamed to `-delete`, from which point `recoverInterruptedMoves` completes the
   * promotion after a crash.
   */
  replaceCurrent(log: PartitionLog, future: PartitionLog, done: PromotionCallback): void {
    const { current } = this.#options;
    const { topic, partition } = log;
    const checkpoints = current.checkpointsOf(future.directory);
    const fail: DiskCallback = (error) => {
      if (!this.#successors.has(log)) this.#removeCheckpoints(future);
      done(error, false);
    };
    checkpoints.add(partitionDirectoryName(topic, partition), future);
    checkpoints.reset(future, (error) => {
      if (error !== null) return fail(error);
      return checkpoints.saveLogStarts((startError) => {
        if (startError !== null) return fail(startError);
        // A timer may roll either log, and a rename would fail the writes of that roll.
        return log.whenIdle(() => {
          const isCurrent = current.get(topic, partition) === log && this.get(topic, partition) === future;
          // Either log may have been deleted or gone offline while the checkpoints were written.
          if (!isCurrent || log.offline || future.offline) return fail(abandonedError(future));
          return this.#rename(log, future, (renameError) =>
            renameError === null ? this.#promote(log, future, done) : fail(renameError),
          );
        });
      });
    });
  }

  /** Durably renames `log` to `-delete`, then gives its name to `future`. */
  #rename(log: PartitionLog, future: PartitionLog, done: DiskCallback): void {
    const { topic, partition } = log;
    const { disk } = this.#options.environment;
    const originalPath = log.path;
    const futureName = future.path.slice(future.path.lastIndexOf('/') + 1);
    const deletedPath = `${log.directory.path}/${replacedDirectoryName(futureName)}`;
    const error = tryFileOperation(log.directory, () => disk.rename(originalPath, deletedPath));
    if (error !== null) return done(error);
    log.onDirectoryRenamed(deletedPath);
    this.#successors.set(log, future);
    return this.#flushRename(log, (flushError) => {
      if (flushError !== null) return done(flushError);
      return future.whenIdle(() => {
        // The log was deleted during the flush, and its name may already belong to a new topic.
        if (!this.#successors.has(log)) return done(abandonedError(future));
        const promotedPath = `${future.directory.path}/${partitionDirectoryName(topic, partition)}`;
        const moveError = tryFileOperation(future.directory, () => disk.rename(future.path, promotedPath));
        if (moveError !== null)
          return log.whenIdle(() => this.#rollBack(log, originalPath, () => done(moveError)));
        future.onDirectoryRenamed(promotedPath);
        return done(null);
      });
    });
  }

  /** Makes the renamed `future` the current log, and deletes `log` once that rename is durable. */
  #promote(log: PartitionLog, future: PartitionLog, done: PromotionCallback): void {
    const { current, deleter } = this.#options;
    this.#byName.delete(partitionDirectoryName(log.topic, log.partition));
    this.#successors.delete(log);
    future.offsets.cleaned = Math.min(log.offsets.cleaned, future.logEndOffset);
    current.replace(log, future);
    this.#flushRename(future, (error) => {
      // Until the rename is durable, startup needs the `-delete` directory to recognize the promotion.
      log.abandon(() => {
        if (error === null) deleter.schedule(log.path, log.config.fileDeleteDelayMs);
      });
      done(error, true);
    });
  }

  /** Renames `log` back from `-delete`. If that fails, it goes offline and startup promotes its successor. */
  #rollBack(log: PartitionLog, originalPath: string, done: () => void): void {
    if (!this.#successors.has(log)) return done();
    const { disk } = this.#options.environment;
    const error = tryFileOperation(log.directory, () => disk.rename(log.path, originalPath));
    if (error !== null) {
      // Startup deletes a `-delete` directory, so any record appended to it would be lost.
      log.takeOffline(error);
      return done();
    }
    log.onDirectoryRenamed(originalPath);
    return this.#flushRename(log, (flushError) => {
      if (flushError === null) this.#successors.delete(log);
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
}

function abandonedError(future: PartitionLog): DiskError {
  return new DiskError('ENOENT', future.path, 'move');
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
