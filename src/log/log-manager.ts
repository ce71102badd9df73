import { assert } from '../base/assert.ts';
import type { BrokerError } from '../base/broker-error.ts';
import type { Uuid } from '../base/uuid.ts';
import { DiskError } from '../io/disk.ts';
import { type CleanerSettings, LogCleaner } from './cleaner/log-cleaner.ts';
import { deletedDirectoryName, partitionDirectoryName, strayDirectoryName } from './file-names.ts';
import type { DamageListener } from './found-damage.ts';
import { FutureLogs } from './future-logs.ts';
import type { IndexMemory } from './index-memory.ts';
import { LogCloser } from './log-closer.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from './log-environment.ts';
import type { LogFailureListener } from './log-failure.ts';
import { LogMaintenance, type LogMaintenanceOptions } from './log-maintenance.ts';
import { LogMaker } from './log-maker.ts';
import { LogRegistry } from './log-registry.ts';
import { type LogResources, newResources } from './log-resources.ts';
import { LogStartup, type LogStartupOptions } from './log-startup.ts';
import type { PartitionLog } from './partition-log.ts';
import { TreeRemover } from './tree-remover.ts';

/** How the manager is opened. */
export interface LogManagerOptions extends LogStartupOptions, LogMaintenanceOptions {
  /**
   * True if every assigned replica of the partition is known to be in sync. Otherwise the cleaner keeps
   * tombstones and transaction markers. Always true if omitted.
   */
  readonly isFullyReplicated?: (topic: string, partition: number) => boolean;
  /** `producer.id.expiration.ms`. */
  readonly producerIdExpirationMs?: number;
  /** Bytes that the indexes of all logs may hold in memory, `MAX_INDEX_BYTES` when left out. */
  readonly maxIndexBytes?: number;
  /** How compacted logs are cleaned; they are not when left out (`log.cleaner.enable`). */
  readonly cleaner?: CleanerSettings;
  /**
   * Told when a directory went offline (a failed flush, a vanished directory): all its logs are offline too.
   */
  readonly onDirectoryOffline?: (directory: LogDirectory, cause: Error) => void;
}

/**
 * The logs of a node: finding, making, deleting and closing them, and the checkpoints of their directories.
 */
export class LogManager {
  readonly directories: readonly LogDirectory[];
  readonly #environment: LogEnvironment;
  readonly #resources: LogResources;
  readonly #options: LogManagerOptions;
  readonly #registry: LogRegistry;
  readonly #maintenance: LogMaintenance;
  readonly #remover: TreeRemover;
  /** Where new logs go, and having their directories made beforehand. */
  readonly maker: LogMaker;
  /** Copies on their way to take the place of a log. */
  readonly futures: FutureLogs;
  /** Null if logs are not cleaned. */
  readonly cleaner: LogCleaner | null;
  #closing = false;

  private constructor(environment: LogEnvironment, options: LogManagerOptions) {
    this.directories = options.directories;
    this.#environment = environment;
    this.#options = options;
    this.#resources = newResources(environment, options.producerIdExpirationMs, options.maxIndexBytes);
    if (options.isFullyReplicated !== undefined)
      this.#resources.isFullyReplicated = options.isFullyReplicated;
    this.#registry = new LogRegistry(this.#resources, {
      directories: options.directories,
      configOf: options.configOf,
      promotedLogs: () => this.futures.arriving(),
    });
    this.#remover = new TreeRemover(environment);
    this.maker = new LogMaker(this.#resources, options.directories, (directory) =>
      this.#registry.countIn(directory),
    );
    this.futures = new FutureLogs({
      environment,
      maker: this.maker,
      remover: this.#remover,
      current: {
        get: (topic, partition) => this.get(topic, partition),
        checkpointsOf: (directory) => this.#registry.checkpointsOf(directory),
        exchange: (log, future) => {
          this.#registry.remove(log);
          this.#registry.add(future);
        },
      },
    });
    this.#maintenance = new LogMaintenance(environment, this.#registry, options);
    this.cleaner = options.cleaner === undefined ? null : this.#makeCleaner(options.cleaner);
    for (const directory of options.directories)
      directory.onOffline((cause) => this.#directoryFailed(directory, cause));
  }

  /**
   * Loads every log of the directories, those of several side by side, and calls `done` once. A directory
   * whose disk fails goes offline; only if none is left that is an error: `LOG_DIRECTORY_OFFLINE`. Two copies
   * of one log are `LOG_DUPLICATED`. Without descriptors for a directory there is no start: `TOO_MANY_FILES`.
   */
  static open(
    environment: LogEnvironment,
    options: LogManagerOptions,
    done: (error: BrokerError | null, manager: LogManager | null) => void,
  ): void {
    const manager = new LogManager(environment, options);
    assert(options.directories.length > 0, 'a log manager has a directory');
    manager.futures.settle(options.directories);
    new LogStartup(manager.#resources, manager.#registry, manager.#remover, options).run((error) => {
      if (error !== null) return manager.close({ clean: false, brokerEpoch: -1 }, () => done(error, null));
      manager.#maintenance.start();
      manager.cleaner?.start();
      return done(null, manager);
    });
  }

  #makeCleaner(settings: CleanerSettings): LogCleaner {
    return new LogCleaner(this.#environment, settings, {
      all: () => this.#registry.openLogs(),
      mayClean: (log) =>
        this.get(log.topic, log.partition) === log && this.futures.get(log.topic, log.partition) === null,
      cleaned: (log) => this.#registry.checkpointsOf(log.directory).save('cleaned', () => {}),
    });
  }

  /** For BrokerRegistration.previousBrokerEpoch: the epoch that all clean markers agree on, else -1. */
  get previousBrokerEpoch(): number {
    const [first, ...others] = this.directories.map((directory) => directory.markerBrokerEpoch);
    return first !== undefined && others.every((epoch) => epoch === first) ? first : -1;
  }

  /**
   * True if the node has such a log and it is not open yet: it must be woken before anybody asks for it, or
   * makes one of that name.
   */
  isSleeping(topic: string, partition: number): boolean {
    return this.#registry.unloaded.get(partitionDirectoryName(topic, partition)) !== undefined;
  }

  /** Which logs are not open yet. */
  sleeping(): IterableIterator<{ readonly topic: string; readonly partition: number }> {
    return this.#registry.unloaded.all();
  }

  /**
   * Opens a log that sleeps; `done` once `get` knows it, or its directory turned out to be offline. That is
   * inline unless its files have to be mended.
   */
  wake(topic: string, partition: number, done: () => void): void {
    this.#registry.unloaded.wake(partitionDirectoryName(topic, partition), done);
  }

  /** Null if this node has no such log, or it sleeps. */
  get(topic: string, partition: number): PartitionLog | null {
    return this.#registry.get(topic, partition);
  }

  /** Room on the file system of a directory, in bytes. @throws DiskError */
  roomIn(directory: LogDirectory): { readonly totalBytes: number; readonly usableBytes: number } {
    const { disk } = this.#environment;
    return { totalBytes: disk.totalBytes(directory.path), usableBytes: disk.freeBytes(directory.path) };
  }

  /** What the indexes of all logs hold in memory. */
  get indexMemory(): IndexMemory {
    return this.#resources.indexMemory;
  }

  /** Has `listener` told of damaged batches that are met in any log. */
  onDamage(listener: DamageListener): void {
    this.#resources.damage.listener = listener;
  }

  /** Has `listener` called when any log cannot be written or goes offline on its own. */
  onFailure(listener: LogFailureListener): void {
    this.#resources.logFailure.listener = listener;
  }

  /** `producer.id.expiration.ms` from now on, for all logs. */
  expireProducersAfter(durationMs: number): void {
    this.#resources.producerExpiration.afterMs = durationMs;
  }

  /** Every log that is open, in no particular order. */
  all(): IterableIterator<PartitionLog> {
    return this.#registry.openLogs();
  }

  get count(): number {
    return this.#registry.openCount;
  }

  /**
   * Makes an empty log in the online directory with the fewest logs (or in the named one).
   * @throws BrokerError `LOG_DIRECTORY_OFFLINE` when no directory can take it, `DISK_FAILED` when the disk
   * refuses.
   */
  create(
    topic: string,
    partition: number,
    topicId: Uuid,
    options: { readonly directoryId?: Uuid; readonly config?: LogConfig } = {},
  ): PartitionLog {
    assert(this.get(topic, partition) === null && !this.isSleeping(topic, partition), 'a log is made once');
    const config = options.config ?? this.#options.configOf(topic);
    const log = this.maker.make({ topic, partition, topicId }, config, options.directoryId);
    this.#registry.add(log);
    return log;
  }

  /** Takes the log out of service at once and deletes its files later (`file.delete.delay.ms`). */
  delete(topic: string, partition: number): void {
    const log = this.get(topic, partition);
    assert(log !== null, 'a log is deleted once');
    const target = `${log.directory.path}/${deletedDirectoryName(topic, partition, this.#environment.random)}`;
    this.#takeOut(log, target, () => this.#remover.later(target, log.config.fileDeleteDelayMs));
  }

  /**
   * Takes out of service a log that no topic of the cluster claims. Its files stay, under a name that says
   * so: they may have been acknowledged somewhere.
   */
  setAside(log: PartitionLog): void {
    const { topic, partition, directory } = log;
    const target = `${directory.path}/${strayDirectoryName(topic, partition, this.#environment.random)}`;
    this.#environment.logger.warn('Renaming stray log that belongs to no topic in the cluster metadata', {
      event: 'log.stray_renamed',
      path: log.path,
      newPath: target,
    });
    this.#takeOut(log, target, () => undefined);
  }

  /**
   * Takes a log out of service and renames its directory; `done` if that could be done, once nothing uses the
   * files.
   */
  #takeOut(log: PartitionLog, target: string, done: () => void): void {
    this.#registry.remove(log);
    let renamed = false;
    try {
      // A partition directory that is already gone says nothing about the log directory.
      if (!log.directory.offline && this.#environment.disk.exists(log.path)) {
        this.#environment.disk.rename(log.path, target);
        log.moved(target);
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
   * Appends made between `cork` and `uncork` are written together, one write per log; calls nest. For the
   * frames of one wake-up.
   */
  cork(): void {
    this.#resources.gate.cork();
  }

  /** Ends the innermost `cork`. */
  uncork(): void {
    this.#resources.gate.uncork();
  }

  #directoryFailed(directory: LogDirectory, cause: Error): void {
    this.#environment.logger.error('Log directory failed; taking it offline', {
      event: 'log_dir.failed',
      path: directory.path,
      error: cause,
    });
    this.#options.onDirectoryOffline?.(directory, cause);
  }

  /**
   * Flushes and closes all logs and writes the checkpoints; with `clean`, a directory whose logs are all
   * closed well gets the marker with `brokerEpoch`. The directories stay locked. `done` is called once,
   * whatever the disks do.
   */
  close(options: { readonly clean: boolean; readonly brokerEpoch: number }, done: () => void): void {
    assert(!this.#closing, 'a log manager is closed once');
    this.#closing = true;
    this.#maintenance.stop();
    this.#resources.failures.flush();
    this.#remover.close();
    for (const log of this.#registry.openLogs()) log.lookAfter();
    const failed = new Set(this.#registry.unloaded.close());
    for (const { trusted, directory } of this.#registry.unloaded.all()) if (!trusted) failed.add(directory);
    const { clock, logger } = this.#environment;
    const closed = (log: PartitionLog, error: DiskError | null): void => {
      if (error !== null || log.directory.offline) failed.add(log.directory);
      if (error !== null)
        logger.error('Failed to close log cleanly', { event: 'log.close_failed', path: log.path, error });
    };
    const finish = (): void => this.#finishClose(options, failed, done);
    const closeLogs = (): void =>
      new LogCloser(clock, [...this.#registry.openLogs()], closed, finish).start();
    if (this.cleaner === null) closeLogs();
    else this.cleaner.stop(closeLogs);
  }

  #finishClose(
    options: { readonly clean: boolean; readonly brokerEpoch: number },
    failed: ReadonlySet<LogDirectory>,
    done: () => void,
  ): void {
    let left = this.directories.length;
    for (const checkpoints of this.#registry.allCheckpoints()) {
      const { directory } = checkpoints;
      const isClean = options.clean && !failed.has(directory) && !directory.hasBrokenLog;
      checkpoints.finish(isClean ? options.brokerEpoch : null, () => {
        if (--left === 0) done();
      });
    }
  }
}
