import { BrokerError } from '../../base/broker-error.ts';
import { StepRunner } from '../../base/step-runner.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import { DiskError } from '../../io/disk.ts';
import { writeBootId } from '../directory/boot-id-file.ts';
import { type DirectoryLoadOptions, loadDirectory } from '../recovery/directory-loader.ts';
import { LoadProgress } from '../recovery/load-progress.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogDirectory } from '../directory/log-directory.ts';
import type { LogRegistry } from './log-registry.ts';
import type { LogResources } from '../log-resources.ts';
import { isOutOfDescriptors, tooManyFilesError } from '../disk-errors.ts';
import { renameStaleDuplicates } from '../directory/stale-duplicates.ts';
import type { DirectoryDeleter } from '../directory/directory-deleter.ts';
import { LOGS_PER_STEP } from './log-changes.ts';

export interface LogStartupOptions {
  /** The data log directories, already opened and locked. */
  readonly directories: readonly LogDirectory[];
  /** Called once per log, when it is loaded or created. Later changes use `PartitionLog.updateConfig`. */
  readonly configOf: (topic: string) => LogConfig;
  /**
   * Returns the current ID of a topic, or undefined if it does not exist. Used to identify the stale log if a
   * partition exists in several directories.
   */
  readonly topicIdOf?: (topic: string) => Uuid | undefined;
  /** See `DirectoryLoadOptions.lacksRemoteStorage`. */
  readonly lacksRemoteStorage?: (topic: string) => boolean;
  /** Whether to load cleanly closed logs only on `LogManager.load`. Until then, `get` and `all` omit them. */
  readonly loadLazily?: boolean;
  /** `num.recovery.threads.per.data.dir`: logs loaded concurrently per directory. */
  readonly recoveryThreads?: number;
  /** `log.segment.delete.delay.ms`, for partition directories marked for deletion before startup. */
  readonly fileDeleteDelayMs?: number;
}

/** Loads all log directories concurrently into a registry. A directory that fails is taken offline. */
export class LogStartup {
  readonly #resources: LogResources;
  readonly #registry: LogRegistry;
  #directoryDeleter: DirectoryDeleter | null = null;
  readonly #options: LogStartupOptions;
  #duplicateError: BrokerError | null = null;

  constructor(resources: LogResources, registry: LogRegistry, options: LogStartupOptions) {
    this.#resources = resources;
    this.#registry = registry;
    this.#options = options;
  }

  /**
   * Calls `done` once, with the error that prevents startup, if any; see `LogManager.open`.
   * @param recoverMoves returns the deleter for `-delete` directories, or null to leave them in place
   */
  run(recoverMoves: () => DirectoryDeleter | null, done: (error: BrokerError | null) => void): void {
    runSteps(this.#resources.environment.clock, this.#prepare(recoverMoves), (error) => {
      if (error !== null) throw error;
      this.#loadDirectories(done);
    });
  }

  *#prepare(recoverMoves: () => DirectoryDeleter | null): Steps<void> {
    const { directories, topicIdOf } = this.#options;
    // Until the prefetch has completed, a listing would block the event loop.
    for (const { listing, offline } of directories) if (listing !== null && !offline) yield* listing.ready();
    this.#directoryDeleter = recoverMoves();
    if (topicIdOf !== undefined)
      yield* renameStaleDuplicates(this.#resources.environment, directories, topicIdOf);
  }

  #loadDirectories(done: (error: BrokerError | null) => void): void {
    const { environment } = this.#resources;
    const { directories, configOf, recoveryThreads: concurrency = 2 } = this.#options;
    const { lacksRemoteStorage = () => false, loadLazily = false } = this.#options;
    const runner = new StepRunner(environment.clock);
    const progress = new LoadProgress(environment);
    const loadOptions = { configOf, lacksRemoteStorage, loadLazily, concurrency, runner, progress };
    let remaining = directories.length;
    const onDirectoryDone = (): void => {
      if (--remaining > 0) return;
      progress.onFinished();
      done(this.#fatalError());
    };
    for (const directory of directories) {
      if (directory.offline) {
        // The directory already failed when it was opened.
        environment.clock.defer(onDirectoryDone);
        continue;
      }
      runner.run(this.#load(directory, loadOptions), (error) => {
        if (error === null) return this.#recordBootId(directory, onDirectoryDone);
        if (!(error instanceof DiskError)) throw error;
        directory.fail(error);
        return onDirectoryDone();
      });
    }
  }

  /** @throws DiskError */
  *#load(directory: LogDirectory, options: DirectoryLoadOptions): Steps<void> {
    const loaded = yield* loadDirectory(this.#resources, directory, options);
    for (const path of loaded.deleted)
      this.#directoryDeleter?.schedule(path, this.#options.fileDeleteDelayMs ?? 60_000);
    const checkpoints = this.#registry.checkpointsOf(directory);
    for (const name of loaded.orphans) checkpoints.addOrphan(name);
    // Registration continues after a duplicate, so that the failed startup closes the remaining logs.
    const keepFirst = (error: BrokerError | null): void => void (this.#duplicateError ??= error);
    // A log that is behind its checkpoints causes a rewrite, which must list every log.
    checkpoints.pauseWrites();
    let count = 0;
    for (const log of loaded.logs) {
      keepFirst(this.#registry.add(log));
      if (++count % LOGS_PER_STEP === 0) yield;
    }
    for (const log of loaded.lazyLogs) {
      keepFirst(this.#registry.addLazy(log));
      if (++count % LOGS_PER_STEP === 0) yield;
    }
    checkpoints.resumeWrites();
  }

  /** Writes the boot ID file, which lets the next startup detect a system crash. */
  #recordBootId(directory: LogDirectory, done: () => void): void {
    const { disk, logger } = this.#resources.environment;
    writeBootId(disk, directory.path, (error) => {
      if (error !== null)
        logger.warn('Failed to write the boot ID file; data loss after an OS crash may go undetected', {
          event: 'log_dir.boot_id_write_failed',
          path: directory.path,
          error,
        });
      done();
    });
  }

  #fatalError(): BrokerError | null {
    if (this.#duplicateError !== null) return this.#duplicateError;
    const { directories } = this.#options;
    for (const { offlineCause } of directories)
      if (offlineCause instanceof DiskError && isOutOfDescriptors(offlineCause))
        return tooManyFilesError(offlineCause);
    if (directories.some((directory) => !directory.offline)) return null;
    const message = 'All log directories are offline; see the preceding errors';
    return new BrokerError('LOG_DIRECTORY_OFFLINE', message, { cause: directories[0]?.offlineCause });
  }
}
