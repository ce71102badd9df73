import { assert } from '../base/assert.ts';
import { type DiskCallback, DiskError } from '../io/disk.ts';
import type { DirectoryCheckpoints } from './directory-checkpoints.ts';
import { deletedDirectoryName, partitionDirectoryName } from './file-names.ts';
import { settleFutures, type UnfinishedMove } from './future-directories.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from './log-environment.ts';
import type { LogMaker } from './log-maker.ts';
import type { PartitionLog } from './partition-log.ts';
import { isShortage } from './shortage.ts';
import type { TreeRemover } from './tree-remover.ts';

/** The logs in whose place copies are put: those of the log manager. */
export interface CurrentLogs {
  /** The log that is in service under this name, null without one. */
  get(topic: string, partition: number): PartitionLog | null;
  checkpointsOf(directory: LogDirectory): DirectoryCheckpoints;
  /** Takes `log` out of service, if it still is in it, and puts `future` into service under its name. */
  exchange(log: PartitionLog, future: PartitionLog): void;
}

/** How soon names are flushed again that could not be for want of descriptors. */
const RETRY_MS = 1000;

/** What copies are made, put in place and removed with. */
export interface FutureLogsOptions {
  readonly environment: LogEnvironment;
  readonly maker: LogMaker;
  readonly remover: TreeRemover;
  readonly current: CurrentLogs;
}

/**
 * Copies of logs in other directories of this node (`-future`), each to take the place of its original. Who
 * fills a copy does not matter here: it is there, it may be dropped, and it may be put in place, which
 * survives a crash at any moment.
 */
export class FutureLogs {
  readonly #options: FutureLogsOptions;
  /** By the name of the original. */
  readonly #byName = new Map<string, PartitionLog>();
  /**
   * Copies of which the checkpoints of their directory speak already, since they are about to take their
   * place.
   */
  readonly #arriving = new Set<PartitionLog>();
  /** Copies that the last stop interrupted; for the owner to begin anew. */
  unfinishedMoves: readonly UnfinishedMove[] = [];

  constructor(options: FutureLogsOptions) {
    this.#options = options;
  }

  /** Looks after what the last stop left, before logs are loaded. */
  settle(directories: readonly LogDirectory[]): void {
    this.unfinishedMoves = settleFutures(this.#options.environment, directories);
  }

  /** The copy that is to take a log's place, null without one. */
  get(topic: string, partition: number): PartitionLog | null {
    return this.#byName.get(partitionDirectoryName(topic, partition)) ?? null;
  }

  /** Every copy, in no particular order. */
  all(): IterableIterator<PartitionLog> {
    return this.#byName.values();
  }

  /** The copies that the checkpoints of their directory have to name beside the logs that are in service. */
  arriving(): Iterable<PartitionLog> {
    return this.#arriving;
  }

  /** Makes an empty copy of a log in another directory, that begins at `baseOffset`. @throws DiskError */
  create(log: PartitionLog, directory: LogDirectory, baseOffset: number): PartitionLog {
    assert(this.get(log.topic, log.partition) === null, 'a log has one copy at most');
    const made = this.#options.maker.makeFuture(log, directory, baseOffset);
    this.#byName.set(partitionDirectoryName(log.topic, log.partition), made);
    return made;
  }

  /** Takes a copy out of service; `remove` deletes it, else the next start finds it. */
  drop(future: PartitionLog, remove: boolean): void {
    this.#byName.delete(partitionDirectoryName(future.topic, future.partition));
    future.abandon(() => {
      if (remove && !future.directory.offline) this.#options.remover.later(future.path, 0);
    });
  }

  /**
   * Puts a copy in its log's place; both are durable, idle and equal, and nothing is appended meanwhile. The
   * original is renamed first and durably: a start that finds it gone and the copy there finishes what was
   * begun (`settleFutures`). Before that the checkpoints of the copy's directory must say of the name what is
   * true of the copy: they may know it from a log that was there before. On failure the original stays.
   */
  replaceCurrent(log: PartitionLog, future: PartitionLog, done: DiskCallback): void {
    const { current } = this.#options;
    const { topic, partition } = log;
    const checkpoints = current.checkpointsOf(future.directory);
    const end = (error: DiskError | null): void => {
      this.#arriving.delete(future);
      if (error !== null && current.get(topic, partition) !== future)
        checkpoints.addOrphan(partitionDirectoryName(topic, partition));
      done(error);
    };
    this.#arriving.add(future);
    checkpoints.settle(future, (error) => {
      if (error !== null) return end(error);
      return checkpoints.saveLogStarts((startError) => {
        if (startError !== null) return end(startError);
        const isCurrent = current.get(topic, partition) === log && this.get(topic, partition) === future;
        if (!isCurrent || log.offline || future.offline)
          return end(new DiskError('ENOENT', future.path, 'move'));
        return this.#rename(log, future, end);
      });
    });
  }

  #rename(log: PartitionLog, future: PartitionLog, done: DiskCallback): void {
    const { topic, partition } = log;
    const { disk, random } = this.#options.environment;
    const former = log.path;
    const target = `${log.directory.path}/${deletedDirectoryName(topic, partition, random)}`;
    const error = attempt(log.directory, () => disk.rename(former, target));
    if (error !== null) return done(error);
    log.moved(target);
    return this.#flushNames(log, (flushError) => {
      if (flushError !== null) return done(flushError);
      const place = `${future.directory.path}/${partitionDirectoryName(topic, partition)}`;
      const moveError = attempt(future.directory, () => disk.rename(future.path, place));
      if (moveError !== null) {
        if (attempt(log.directory, () => disk.rename(target, former)) !== null) return done(moveError);
        log.moved(former);
        // The copy is removed then, and a start would remove what is named as a deleted log.
        return this.#flushNames(log, () => done(moveError));
      }
      future.moved(place);
      this.#exchange(log, future);
      return this.#flushNames(future, (syncError) => {
        const { remover } = this.#options;
        // A start that finds the copy under its former name needs the original's.
        const remove = (): void => remover.later(target, log.config.fileDeleteDelayMs);
        log.abandon(syncError === null ? remove : () => undefined);
        done(syncError);
      });
    });
  }

  /** Makes the new name of a log durable. There is no way back from it, so that a shortage is waited out. */
  #flushNames(log: PartitionLog, done: DiskCallback): void {
    const { clock, disk, logger } = this.#options.environment;
    const { directory } = log;
    disk.flushDirectory(directory.path, (error) => {
      if (error !== null && isShortage(error) && !log.offline) {
        logger.warn('Replica move delayed: out of disk space or file descriptors; retrying', {
          event: 'replica.move_delayed',
          path: log.path,
          error,
        });
        clock.schedule(clock.monotonicMs() + RETRY_MS, () => this.#flushNames(log, done));
        return;
      }
      if (error !== null && !isShortage(error)) directory.fail(error);
      done(error);
    });
  }

  #exchange(log: PartitionLog, future: PartitionLog): void {
    this.#byName.delete(partitionDirectoryName(log.topic, log.partition));
    this.#arriving.delete(future);
    future.offsets.cleaned = Math.min(log.offsets.cleaned, future.logEndOffset);
    this.#options.current.exchange(log, future);
  }
}

/** Does something to the files of a directory, which goes offline if its disk fails. */
function attempt(directory: LogDirectory, act: () => void): DiskError | null {
  try {
    act();
    return null;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    if (!isShortage(error)) directory.fail(error);
    return error;
  }
}
