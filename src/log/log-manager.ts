import { assert } from '../base/assert.ts';
import { BrokerError } from '../base/broker-error.ts';
import type { Uuid } from '../base/uuid.ts';
import { DiskError } from '../io/disk.ts';
import { type CleanerSettings, LogCleaner } from './cleaner/log-cleaner.ts';
import { recordBoot } from './boot-record.ts';
import { DirectoryCheckpoints } from './directory-checkpoints.ts';
import { loadDirectory } from './directory-loader.ts';
import { deletedDirectoryName, partitionDirectoryName, strayDirectoryName } from './file-names.ts';
import type { DamageListener } from './found-damage.ts';
import { FutureLogs } from './future-logs.ts';
import type { IndexMemory } from './index-memory.ts';
import { LoadProgress } from './load-progress.ts';
import { LogCloser } from './log-closer.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from './log-environment.ts';
import type { LogFailureListener } from './log-failure.ts';
import { LogMaker } from './log-maker.ts';
import { type LogResources, newResources } from './log-resources.ts';
import { ManagerTimers } from './manager-timers.ts';
import type { PartitionLog } from './partition-log.ts';
import { type SleepingLog, SleepingLogs } from './sleeping-logs.ts';
import { lacksDescriptors, tooManyFiles } from './shortage.ts';
import { setAsideStaleCopies } from './stale-copies.ts';
import { StepRunner } from '../base/step-runner.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import { TreeRemover } from './tree-remover.ts';

/** How the manager is opened. */
export interface LogManagerOptions {
  /** Directories for data logs, opened and locked. */
  readonly directories: readonly LogDirectory[];
  /**
   * Config of a topic's logs; asked for each log when it is loaded or made, and again never: changes go to
   * `PartitionLog.updateConfig`.
   */
  readonly configOf: (topic: string) => LogConfig;
  /** The current id of a topic, undefined if it does not exist. Decides between logs with the same name. */
  readonly topicIdOf?: (topic: string) => Uuid | undefined;
  /** True for a topic that uses tiered storage. Its logs stay asleep, even after a crash. */
  readonly isTiered?: (topic: string) => boolean;
  /**
   * True if every assigned replica of the partition is known to be in sync. Otherwise the cleaner keeps
   * tombstones and transaction markers. Always true if omitted.
   */
  readonly isFullyReplicated?: (topic: string, partition: number) => boolean;
  /**
   * True if logs that a clean stop left are loaded when `wake` asks for them, and not before; `get` and `all`
   * know those only that are awake.
   */
  readonly leavesSleeping?: boolean;
  /**
   * `num.recovery.threads.per.data.dir`: logs of a directory that are loaded at the same time, all on the one
   * thread.
   */
  readonly recoveryThreads?: number;
  /** `producer.id.expiration.ms`. */
  readonly producerIdExpirationMs?: number;
  /** Bytes that the indexes of all logs may hold in memory, `MAX_INDEX_BYTES` when left out. */
  readonly maxIndexBytes?: number;
  /**
   * `log.initial.task.delay.ms`: until recovery points and log starts are written, and retention is applied,
   * for the first time.
   */
  readonly initialTaskDelayMs?: number;
  /** `log.flush.offset.checkpoint.interval.ms`: recovery points. */
  readonly recoveryPointIntervalMs?: number;
  /** `log.flush.start.offset.checkpoint.interval.ms`. */
  readonly logStartIntervalMs?: number;
  /** `replica.high.watermark.checkpoint.interval.ms`. */
  readonly highWatermarkCheckpointIntervalMs?: number;
  /** `log.retention.check.interval.ms`. */
  readonly retentionCheckIntervalMs?: number;
  /** `producer.id.expiration.check.interval.ms`. */
  readonly producerIdExpirationCheckIntervalMs?: number;
  /** How compacted logs are cleaned; they are not when left out (`log.cleaner.enable`). */
  readonly cleaner?: CleanerSettings;
  /** `log.segment.delete.delay.ms`, for directories whose deletion had begun before the start. */
  readonly fileDeleteDelayMs?: number;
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
  readonly #logs = new Map<string, PartitionLog>();
  /** Logs that are not open yet. */
  readonly #sleeping: SleepingLogs;
  /** Open logs by directory. */
  readonly #counts = new Map<LogDirectory, number>();
  readonly #checkpoints: ReadonlyMap<LogDirectory, DirectoryCheckpoints>;
  readonly #timers: ManagerTimers;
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
    this.#sleeping = new SleepingLogs(this.#resources, options.configOf, (log) => void this.#add(log));
    this.#remover = new TreeRemover(environment);
    this.maker = new LogMaker(
      this.#resources,
      options.directories,
      (directory) => this.#countIn(directory) + this.#sleeping.countIn(directory),
    );
    this.#checkpoints = new Map(
      options.directories.map((directory) => [
        directory,
        new DirectoryCheckpoints(
          environment,
          directory,
          () => this.#logsOf(directory),
          () => this.#sleeping.all(),
        ),
      ]),
    );
    this.futures = new FutureLogs({
      environment,
      maker: this.maker,
      remover: this.#remover,
      current: {
        get: (topic, partition) => this.get(topic, partition),
        checkpointsOf: (directory) => this.#checkpoints.get(directory) as DirectoryCheckpoints,
        exchange: (log, future) => {
          this.#remove(log);
          this.#add(future);
        },
      },
    });
    this.#timers = new ManagerTimers(environment.clock, {
      initialDelayMs: options.initialTaskDelayMs ?? 30_000,
      recoveryPointMs: options.recoveryPointIntervalMs ?? 60_000,
      logStartMs: options.logStartIntervalMs ?? 60_000,
      highWatermarkMs: options.highWatermarkCheckpointIntervalMs ?? 5_000,
      retentionMs: options.retentionCheckIntervalMs ?? 300_000,
      expireProducersMs: options.producerIdExpirationCheckIntervalMs ?? 600_000,
    });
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
    const { directories, topicIdOf } = options;
    assert(directories.length > 0, 'a log manager has a directory');
    manager.futures.settle(directories);
    if (topicIdOf === undefined) return LogManager.#load(manager, done);
    return runSteps(environment.clock, setAsideStaleCopies(environment, directories, topicIdOf), (error) => {
      if (error !== null) throw error;
      LogManager.#load(manager, done);
    });
  }

  static #load(
    manager: LogManager,
    done: (error: BrokerError | null, manager: LogManager | null) => void,
  ): void {
    const environment = manager.#environment;
    const options = manager.#options;
    let left = options.directories.length;
    let failure: BrokerError | null = null;
    const runner = new StepRunner(environment.clock);
    const progress = new LoadProgress(environment);
    const { configOf, recoveryThreads: parallel = 2, leavesSleeping = false } = options;
    for (const directory of options.directories) {
      if (directory.offline) {
        // Its disk failed when it was opened.
        environment.clock.defer(one);
        continue;
      }
      const steps = loadDirectory(manager.#resources, directory, {
        configOf,
        isTiered: options.isTiered ?? (() => false),
        leavesSleeping,
        parallel,
        runner,
        progress,
      });
      runner.run(steps, (error, found) => {
        if (found === undefined) {
          if (!(error instanceof DiskError)) throw error;
          directory.fail(error);
        } else {
          for (const path of found.deleted) manager.#remover.later(path, options.fileDeleteDelayMs ?? 60_000);
          for (const name of found.orphans) manager.#checkpoints.get(directory)?.addOrphan(name);
          for (const log of found.logs) failure ??= manager.#add(log);
          for (const log of found.sleeping) failure ??= manager.#addSleeping(log);
          return manager.#nameBoot(directory, found.gapped, one);
        }
        return one();
      });
    }
    function one(): void {
      if (--left > 0) return;
      progress.finished();
      manager.#opened(failure, done);
    }
  }

  #opened(
    failure: BrokerError | null,
    done: (error: BrokerError | null, manager: LogManager | null) => void,
  ): void {
    for (const { offlineCause } of this.directories)
      if (offlineCause instanceof DiskError && lacksDescriptors(offlineCause))
        failure ??= tooManyFiles(offlineCause);
    if (failure === null && this.directories.every((directory) => directory.offline)) {
      failure = new BrokerError(
        'LOG_DIRECTORY_OFFLINE',
        'No log directory can be read: see the errors before this one',
        {
          cause: this.directories[0]?.offlineCause,
        },
      );
    }
    if (failure !== null) return this.close({ clean: false, brokerEpoch: -1 }, () => done(failure, null));
    this.#timers.start({
      recoveryPoints: () => this.#checkpointAll('recoveryPoints'),
      logStarts: () => this.#checkpointAll('logStarts'),
      highWatermarks: () => this.#checkpointAll('highWatermarks'),
      lookAfter: () => this.#lookAfter(),
      expireProducers: () => this.#forEachLog((log, nowMs) => log.expireProducers(nowMs)),
      applyRetention: () => this.#forEachLog((log, nowMs) => this.#applyRetention(log, nowMs)),
    });
    this.cleaner?.start();
    return done(null, this);
  }

  /**
   * The logs of a directory are recovered: from here on a gap between segments means lost writes, if the
   * system goes down. Those that have gaps are known to the checkpoints before that; nobody waits for it.
   */
  #nameBoot(directory: LogDirectory, gapped: readonly PartitionLog[], done: () => void): void {
    const { disk, logger } = this.#environment;
    const record = (then: () => void): void =>
      recordBoot(disk, directory.path, (error) => {
        if (error !== null)
          logger.warn('Failed to write the boot ID file', {
            event: 'log_dir.boot_id_write_failed',
            path: directory.path,
            error,
          });
        then();
      });
    if (gapped.length === 0) return record(done);
    let left = gapped.length;
    for (const log of gapped) {
      log.flush((error) => {
        if (error !== null || --left > 0) return;
        this.#checkpoints.get(directory)?.save('recoveryPoints', () => record(() => {}));
      });
    }
    return done();
  }

  #makeCleaner(settings: CleanerSettings): LogCleaner {
    return new LogCleaner(this.#environment, settings, {
      all: () => this.#logs.values(),
      mayClean: (log) =>
        this.get(log.topic, log.partition) === log && this.futures.get(log.topic, log.partition) === null,
      cleaned: (log) => this.#checkpoints.get(log.directory)?.save('cleaned', () => {}),
    });
  }

  #addSleeping(log: SleepingLog): BrokerError | null {
    const name = partitionDirectoryName(log.topic, log.partition);
    const other = this.#logs.get(name)?.path ?? this.#sleeping.get(name)?.place.path;
    if (other !== undefined) return duplicated(other, log.place.path);
    this.#sleeping.add(log);
    return null;
  }

  #add(log: PartitionLog): BrokerError | null {
    const key = partitionDirectoryName(log.topic, log.partition);
    const other = this.#logs.get(key)?.path ?? this.#sleeping.get(key)?.place.path;
    const checkpoints = this.#checkpoints.get(log.directory) as DirectoryCheckpoints;
    this.#logs.set(key, log);
    this.#counts.set(log.directory, this.#countIn(log.directory) + 1);
    log.settleCheckpoints = (cut, done) => checkpoints.settle(cut, done);
    log.saveLogStart = (_log, done) => checkpoints.saveLogStarts(done);
    // What the checkpoints promise may be more than there is, or of another log that had this name.
    if (!checkpoints.isSettled(log))
      log.activate((done, failed) => checkpoints.settleSurely(log, done, failed));
    return other === undefined ? null : duplicated(other, log.path);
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
    return this.#sleeping.get(partitionDirectoryName(topic, partition)) !== undefined;
  }

  /** Which logs are not open yet. */
  sleeping(): IterableIterator<{ readonly topic: string; readonly partition: number }> {
    return this.#sleeping.all();
  }

  /**
   * Opens a log that sleeps; `done` once `get` knows it, or its directory turned out to be offline. That is
   * inline unless its files have to be mended.
   */
  wake(topic: string, partition: number, done: () => void): void {
    this.#sleeping.wake(partitionDirectoryName(topic, partition), done);
  }

  /** Null if this node has no such log, or it sleeps. */
  get(topic: string, partition: number): PartitionLog | null {
    return this.#logs.get(partitionDirectoryName(topic, partition)) ?? null;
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
    return this.#logs.values();
  }

  get count(): number {
    return this.#logs.size;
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
    this.#add(log);
    return log;
  }

  #countIn(directory: LogDirectory): number {
    return this.#counts.get(directory) ?? 0;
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
    this.#remove(log);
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

  /** No log is in service under this name any more, if one was. */
  #remove(log: PartitionLog): void {
    const name = partitionDirectoryName(log.topic, log.partition);
    if (this.#logs.delete(name)) this.#counts.set(log.directory, this.#countIn(log.directory) - 1);
    this.#checkpoints.get(log.directory)?.addOrphan(name);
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

  #logsOf(directory: LogDirectory): PartitionLog[] {
    return [...this.#logs.values(), ...this.futures.arriving()].filter((log) => log.directory === directory);
  }

  #directoryFailed(directory: LogDirectory, cause: Error): void {
    this.#environment.logger.error('Log directory failed; taking it offline', {
      event: 'log_dir.failed',
      path: directory.path,
      error: cause,
    });
    this.#options.onDirectoryOffline?.(directory, cause);
  }

  #checkpointAll(what: 'recoveryPoints' | 'logStarts' | 'highWatermarks'): void {
    for (const checkpoints of this.#checkpoints.values()) checkpoints.save(what, () => {});
  }

  /**
   * A directory that was unmounted or removed under the broker is noticed here, if no append meets it before;
   * that of a single log, too.
   */
  #lookAfter(): void {
    for (const directory of this.directories) {
      if (directory.offline || this.#environment.disk.exists(directory.path)) continue;
      directory.fail(new DiskError('ENOENT', directory.path, 'look for'));
    }
    this.#forEachLog((log) => log.lookAfter());
  }

  /** Does something for every log, in steps. */
  #forEachLog(act: (log: PartitionLog, nowMs: number) => Steps<void> | undefined | void): void {
    const logs = [...this.#logs.values()];
    const { clock } = this.#environment;
    const steps = (function* () {
      for (const log of logs) {
        const steps = act(log, clock.wallMs());
        if (steps !== undefined) yield* steps;
        yield;
      }
    })();
    runSteps(clock, steps, (error) => {
      if (error !== null) throw error;
    });
  }

  *#applyRetention(log: PartitionLog, nowMs: number): Steps<void> {
    try {
      yield* log.retain(nowMs);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#environment.logger.warn('Failed to delete old segments', {
        event: 'log.retention_failed',
        path: log.path,
        error,
      });
    }
  }

  /**
   * Flushes and closes all logs and writes the checkpoints; with `clean`, a directory whose logs are all
   * closed well gets the marker with `brokerEpoch`. The directories stay locked. `done` is called once,
   * whatever the disks do.
   */
  close(options: { readonly clean: boolean; readonly brokerEpoch: number }, done: () => void): void {
    assert(!this.#closing, 'a log manager is closed once');
    this.#closing = true;
    this.#timers.stop();
    this.#resources.failures.flush();
    this.#remover.close();
    for (const log of this.#logs.values()) log.lookAfter();
    const failed = new Set(this.#sleeping.close());
    for (const { trusted, directory } of this.#sleeping.all()) if (!trusted) failed.add(directory);
    const { clock, logger } = this.#environment;
    const closed = (log: PartitionLog, error: DiskError | null): void => {
      if (error !== null || log.directory.offline) failed.add(log.directory);
      if (error !== null)
        logger.error('Failed to close log cleanly', { event: 'log.close_failed', path: log.path, error });
    };
    const finish = (): void => this.#finishClose(options, failed, done);
    const closeLogs = (): void => new LogCloser(clock, [...this.#logs.values()], closed, finish).start();
    if (this.cleaner === null) closeLogs();
    else this.cleaner.stop(closeLogs);
  }

  #finishClose(
    options: { readonly clean: boolean; readonly brokerEpoch: number },
    failed: ReadonlySet<LogDirectory>,
    done: () => void,
  ): void {
    let left = this.#checkpoints.size;
    for (const checkpoints of this.#checkpoints.values()) {
      const { directory } = checkpoints;
      const isClean = options.clean && !failed.has(directory) && !directory.hasBrokenLog;
      checkpoints.finish(isClean ? options.brokerEpoch : null, () => {
        if (--left === 0) done();
      });
    }
  }
}

function duplicated(one: string, other: string): BrokerError {
  return new BrokerError('LOG_DUPLICATED', `${one} and ${other} are copies of one log: remove the older one`);
}
