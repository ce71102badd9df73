import { assert } from '../base/assert.ts';
import { BrokerError } from '../base/broker-error.ts';
import type { Uuid } from '../base/uuid.ts';
import { DiskError } from '../io/disk.ts';
import { type CleanableLogs, type CleanerSettings, LogCleaner } from './cleaner/log-cleaner.ts';
import {
  deletedDirectoryName,
  LOG_SUFFIX,
  partitionDirectoryName,
  strayDirectoryName,
} from './directory/file-names.ts';
import type { CorruptionListener } from './repair/corruption-report.ts';
import { FutureLogs } from './directory/future-logs.ts';
import type { IndexMemory } from './index/index-memory.ts';
import type { LazyLog } from './manager/lazy-logs.ts';
import { LogCloser } from './manager/log-closer.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDirectory } from './directory/log-directory.ts';
import type { LogEnvironment } from './log-environment.ts';
import type { LogFailureListener } from './log-failure.ts';
import { LogMaintenance, type LogMaintenanceOptions } from './manager/log-maintenance.ts';
import { LogFactory } from './manager/log-factory.ts';
import { LogRegistry } from './manager/log-registry.ts';
import { LogSchedule } from './manager/log-schedule.ts';
import { type LogResources, createLogResources } from './log-resources.ts';
import type { QuarantinedTask } from './log-tasks.ts';
import { LogStartup, type LogStartupOptions } from './manager/log-startup.ts';
import { type LogSummary, LogTotals } from './manager/log-totals.ts';
import type { PartitionLog } from './partition-log.ts';
import { LogScrubber, type ScrubSettings } from './scrub/log-scrubber.ts';
import { DirectoryDeleter } from './directory/directory-deleter.ts';

export interface LogManagerOptions extends LogStartupOptions, LogMaintenanceOptions {
  /**
   * Whether every assigned replica of the partition is known to be in sync. If not, the cleaner keeps
   * tombstones and transaction markers. Defaults to true.
   */
  readonly isFullyReplicated?: (topic: string, partition: number) => boolean;
  /** Omit if the logs have no other replicas. */
  readonly lowestPeerCleanedOffset?: CleanableLogs['lowestPeerCleanedOffset'];
  /** `producer.id.expiration.ms`. */
  readonly producerIdExpirationMs?: number;
  /** Memory for the indexes of all logs. Defaults to their share of the memory budget. */
  readonly maxIndexBytes?: number;
  /** Omit to disable the cleaner (`log.cleaner.enable`). */
  readonly cleaner?: CleanerSettings;
  readonly scrub?: ScrubSettings;
  /** Called when a directory and all its logs go offline, for example after a failed flush. */
  readonly onDirectoryOffline?: (directory: LogDirectory, cause: Error) => void;
}

/**
 * Loads, creates, deletes and closes the logs of a node, and maintains the checkpoints of their directories.
 */
export class LogManager {
  readonly directories: readonly LogDirectory[];
  readonly #environment: LogEnvironment;
  readonly #resources: LogResources;
  readonly #options: LogManagerOptions;
  readonly #registry: LogRegistry;
  readonly #maintenance: LogMaintenance;
  readonly #directoryDeleter: DirectoryDeleter;
  readonly factory: LogFactory;
  readonly futures: FutureLogs;
  /** Null if the cleaner is disabled. */
  readonly cleaner: LogCleaner | null;
  readonly scrubber: LogScrubber | null;
  /** Created lazily, because only the metrics need it. */
  #totals: LogTotals | null = null;
  #isClosed = false;

  private constructor(environment: LogEnvironment, options: LogManagerOptions) {
    this.directories = options.directories;
    this.#environment = environment;
    this.#options = options;
    this.#resources = createLogResources(environment, options.producerIdExpirationMs, options.maxIndexBytes);
    if (options.isFullyReplicated !== undefined)
      this.#resources.isFullyReplicated = options.isFullyReplicated;
    this.#registry = new LogRegistry(this.#resources, options);
    this.#directoryDeleter = new DirectoryDeleter(environment);
    this.factory = new LogFactory(this.#resources, options.directories, (directory) =>
      this.#registry.countIn(directory),
    );
    this.futures = new FutureLogs({
      environment,
      factory: this.factory,
      deleter: this.#directoryDeleter,
      current: {
        get: (topic, partition) => this.get(topic, partition),
        checkpointsOf: (directory) => this.#registry.checkpointsOf(directory),
        replace: (log, future) => {
          this.#registry.remove(log);
          this.#registry.add(future);
        },
      },
    });
    this.#maintenance = new LogMaintenance(this.#resources, this.#registry, options);
    this.cleaner = options.cleaner === undefined ? null : this.#createCleaner(options.cleaner);
    this.scrubber =
      options.scrub === undefined ? null : new LogScrubber(environment, this.#registry, options.scrub);
    for (const directory of options.directories)
      directory.onOffline((cause) => this.#onDirectoryFailed(directory, cause));
  }

  /**
   * Loads the logs of all directories concurrently and calls `done` once. A directory with a disk error is
   * taken offline. Fails with:
   * - `LOG_DIRECTORY_OFFLINE` if no directory is left online
   * - `LOG_DUPLICATED` if a partition has two logs
   * - `TOO_MANY_FILES` if file descriptors run out
   */
  static open(
    environment: LogEnvironment,
    options: LogManagerOptions,
    done: (error: BrokerError | null, manager: LogManager | null) => void,
  ): void {
    const manager = new LogManager(environment, options);
    assert(options.directories.length > 0, 'a log manager must have at least one directory');
    // A `-delete` directory may be the only sign that a future log is complete.
    const recoverMoves = (): DirectoryDeleter | null =>
      manager.futures.recover(options.directories) ? manager.#directoryDeleter : null;
    new LogStartup(manager.#resources, manager.#registry, options).run(recoverMoves, (error) => {
      // The registry holds only one copy of a duplicate log, so new checkpoints would omit the other.
      if (error !== null) return manager.#closeLogs(() => done(error, null));
      manager.#maintenance.start();
      manager.cleaner?.start();
      return done(null, manager);
    });
  }

  #createCleaner(settings: CleanerSettings): LogCleaner {
    return new LogCleaner(this.#environment, settings, {
      schedule: new LogSchedule(this.#registry, ({ config }) => config.cleanupPolicy.includes('compact')),
      subscribe: (onChanged) => this.#registry.changes.subscribe(onChanged),
      canClean: (log) => this.#registry.has(log) && this.futures.get(log.topic, log.partition) === null,
      lowestPeerCleanedOffset: this.#options.lowestPeerCleanedOffset,
      onCleaned: (log) => this.#registry.checkpointsOf(log.directory).save('cleaned', () => {}),
    });
  }

  /** For BrokerRegistration: the broker epoch in the clean shutdown markers, or -1 unless they all agree. */
  get previousBrokerEpoch(): number {
    const [first, ...others] = this.directories.map((directory) => directory.markerBrokerEpoch);
    return first !== undefined && others.every((epoch) => epoch === first) ? first : -1;
  }

  /**
   * Whether the partition has a log that is not loaded yet. Call `load` before getting it or creating a log
   * with its name.
   */
  isLazy(topic: string, partition: number): boolean {
    const log = this.#registry.lazyLogs.get(partitionDirectoryName(topic, partition));
    return log !== undefined && log.isQuarantined !== true;
  }

  /** Whether a load is queued, running or waiting for a retry. A lazy log need not be loading. */
  isLoading(topic: string, partition: number): boolean {
    return this.#registry.lazyLogs.isLoading(partitionDirectoryName(topic, partition));
  }

  /**
   * Calls `done`, possibly synchronously, once `isLoading` is false. Never starts a load: only the partition
   * worker may, because loading subjects a stray log to retention.
   */
  afterLoad(topic: string, partition: number, done: () => void): void {
    this.#registry.lazyLogs.afterLoad(partitionDirectoryName(topic, partition), done);
  }

  /** Whether the partition has a log, even one that is not loaded yet or has failed to load. */
  has(topic: string, partition: number): boolean {
    const name = partitionDirectoryName(topic, partition);
    return this.get(topic, partition) !== null || this.#registry.lazyLogs.get(name) !== undefined;
  }

  /** Yields the logs for which `isLazy` is true. */
  *lazyLogs(): Generator<LazyLog> {
    for (const log of this.#registry.lazyLogs.all()) if (log.isQuarantined !== true) yield log;
  }

  /**
   * Returns the size of a log's segments without loading it.
   * @throws DiskError
   */
  lazyLogBytes({ entries, location }: LazyLog): number {
    return (entries?.() ?? this.#environment.disk.list(location.path))
      .filter(({ name }) => name.endsWith(LOG_SUFFIX))
      .reduce((total, { sizeBytes }) => total + sizeBytes, 0);
  }

  /**
   * Loads a lazy log. Calls `done` once `get` returns it or the load has failed, synchronously unless
   * its files need recovery.
   */
  load(topic: string, partition: number, done: () => void): void {
    this.#registry.lazyLogs.load(partitionDirectoryName(topic, partition), done);
  }

  /** Returns null if the log does not exist or is not loaded yet. */
  get(topic: string, partition: number): PartitionLog | null {
    return this.#registry.get(topic, partition);
  }

  /**
   * Returns the size and free space of the directory's file system.
   * @throws DiskError
   */
  diskSpace(directory: LogDirectory): { readonly totalBytes: number; readonly usableBytes: number } {
    const { disk } = this.#environment;
    return { totalBytes: disk.totalBytes(directory.path), usableBytes: disk.freeBytes(directory.path) };
  }

  quarantinedTasks(): QuarantinedTask[] {
    return this.#resources.quarantine.list();
  }

  /** The part of the directory's free space that produce requests may not use. */
  headroomBytes(directory: LogDirectory): number {
    return this.#environment.headroomOf?.(directory.path)?.headroomBytes ?? 0;
  }

  get indexMemory(): IndexMemory {
    return this.#resources.indexMemory;
  }

  /** Sets the listener for corrupt batches found in any log. */
  onCorruption(listener: CorruptionListener): void {
    this.#resources.corruption.listener = listener;
  }

  /** Sets the listener for failures of individual logs. */
  onFailure(listener: LogFailureListener): void {
    this.#resources.logFailure.listener = listener;
  }

  /** Updates `producer.id.expiration.ms` for all logs. */
  setProducerIdExpiration(durationMs: number): void {
    this.#resources.producerExpiration.afterMs = durationMs;
  }

  /** Returns the loaded logs, in no particular order. */
  all(): IterableIterator<PartitionLog> {
    return this.#registry.openLogs();
  }

  summary(): LogSummary {
    return (this.#totals ??= new LogTotals(this.#registry)).sample();
  }

  get count(): number {
    return this.#registry.openCount;
  }

  /**
   * Creates an empty log in the given directory, or else in the online directory with the fewest logs.
   * @throws BrokerError `LOG_DIRECTORY_OFFLINE` if no directory is available, `DISK_FAILED` on a disk error
   */
  create(
    topic: string,
    partition: number,
    topicId: Uuid,
    options: { readonly directoryId?: Uuid; readonly config?: LogConfig } = {},
  ): PartitionLog {
    assert(
      this.get(topic, partition) === null && !this.isLazy(topic, partition),
      'the log must not exist yet',
    );
    const quarantined = this.#registry.lazyLogs.get(partitionDirectoryName(topic, partition));
    if (quarantined !== undefined)
      throw new BrokerError(
        'DISK_FAILED',
        `Failed to load ${quarantined.location.path}; see the log.task_failed event`,
      );
    const config = options.config ?? this.#options.configOf(topic);
    const log = this.factory.create({ topic, partition, topicId }, config, options.directoryId);
    this.#registry.add(log);
    return log;
  }

  /**
   * Closes the log and renames its directory immediately, which frees the name. The files are deleted after
   * `file.delete.delay.ms`.
   */
  delete(topic: string, partition: number): void {
    const log = this.get(topic, partition);
    assert(log !== null, 'the log to delete must exist');
    this.futures.onLogDeleted(log);
    const target = `${log.directory.path}/${deletedDirectoryName(topic, partition, this.#environment.random)}`;
    this.#closeAndRename(log, target, () =>
      this.#directoryDeleter.schedule(target, log.config.fileDeleteDelayMs),
    );
  }

  /**
   * Closes a log that belongs to no topic in the cluster and renames it to `-stray`. Its files are kept,
   * since they may hold acknowledged records.
   */
  markStray(log: PartitionLog): void {
    const { topic, partition, directory } = log;
    const target = `${directory.path}/${strayDirectoryName(topic, partition, this.#environment.random)}`;
    this.#environment.logger.warn(
      'Renaming stray log of a partition that is not assigned to this broker; delete it if its data is not needed',
      {
        event: 'log.stray_renamed',
        path: log.path,
        newPath: target,
      },
    );
    this.#closeAndRename(log, target, () => undefined);
  }

  /**
   * Unregisters a log, renames its directory and closes its files. Calls `done` only if the rename succeeded.
   */
  #closeAndRename(log: PartitionLog, target: string, done: () => void): void {
    this.#registry.remove(log);
    let renamed = false;
    try {
      // A missing partition directory does not mean that the log directory has failed.
      if (!log.directory.offline && this.#environment.disk.exists(log.path)) {
        this.#environment.disk.rename(log.path, target);
        log.onDirectoryRenamed(target);
        renamed = true;
      }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      log.directory.fail(error);
    }
    log.abandon(() => {
      if (renamed) done();
    });
  }

  /**
   * Defers writes until `uncork`, so that the appends to each log can be coalesced. Wraps the requests of one
   * network poll. Calls may nest.
   */
  cork(): void {
    this.#resources.gate.cork();
  }

  uncork(): void {
    this.#resources.gate.uncork();
  }

  #onDirectoryFailed(directory: LogDirectory, cause: Error): void {
    this.#environment.logger.error('Log directory failed; taking it offline', {
      event: 'log_dir.failed',
      path: directory.path,
      error: cause,
    });
    this.#options.onDirectoryOffline?.(directory, cause);
  }

  /** Stops retrying disk operations, so that work that is waiting for a log does not delay the shutdown. */
  beginShutdown(): void {
    this.#resources.isShuttingDown = true;
    this.scrubber?.stop();
  }

  /**
   * Flushes and closes all logs and writes the checkpoints. If `clean` is set, each directory whose logs all
   * closed without error gets a clean shutdown marker. The directories stay locked. Calls `done` once, even
   * after disk errors.
   */
  close(options: { readonly clean: boolean; readonly brokerEpoch: number }, done: () => void): void {
    this.#closeLogs((uncleanDirectories) => this.#finishClose(options, uncleanDirectories, done));
  }

  /** Closes all logs without writing checkpoints, and reports the directories that will need recovery. */
  #closeLogs(done: (uncleanDirectories: ReadonlySet<LogDirectory>) => void): void {
    assert(!this.#isClosed, 'a log manager must be closed only once');
    this.#isClosed = true;
    this.beginShutdown();
    this.#maintenance.stop();
    this.#resources.failureLimiter.flush();
    this.#directoryDeleter.close();
    // A log whose directory has disappeared has lost records, so its shutdown must not count as clean.
    for (const log of this.#registry.openLogs()) log.checkDirectoryExists();
    const uncleanDirectories = new Set(this.#registry.lazyLogs.close());
    // A log that has not been loaded since a crash still needs recovery.
    for (const { trusted, directory } of this.#registry.lazyLogs.all())
      if (!trusted) uncleanDirectories.add(directory);
    const { clock, logger } = this.#environment;
    const onClosed = (log: PartitionLog, error: DiskError | null): void => {
      if (error !== null || log.directory.offline) uncleanDirectories.add(log.directory);
      if (error !== null)
        logger.error('Failed to close log cleanly; log recovery will run at the next startup', {
          event: 'log.close_failed',
          path: log.path,
          error,
        });
    };
    const finish = (): void => done(uncleanDirectories);
    const closeLogs = (): void =>
      new LogCloser(
        clock,
        [...this.#registry.openLogs(), ...this.#registry.displacedLogs],
        onClosed,
        finish,
      ).start();
    if (this.cleaner === null) closeLogs();
    else this.cleaner.stop(closeLogs);
  }

  #finishClose(
    options: { readonly clean: boolean; readonly brokerEpoch: number },
    uncleanDirectories: ReadonlySet<LogDirectory>,
    done: () => void,
  ): void {
    let remaining = this.directories.length;
    for (const checkpoints of this.#registry.allCheckpoints()) {
      const { directory } = checkpoints;
      const isClean = options.clean && !uncleanDirectories.has(directory) && !directory.hasFailedLog;
      checkpoints.writeOnShutdown(isClean ? options.brokerEpoch : null, () => {
        if (--remaining === 0) done();
      });
    }
  }
}
