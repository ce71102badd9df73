import { assert } from '../../base/assert.ts';
import { DiskError } from '../../io/disk.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import { partitionDirectoryName } from '../directory/file-names.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogDirectory } from '../directory/log-directory.ts';
import { loadLog } from '../recovery/log-loader.ts';
import type { LoadRequest } from '../recovery/load-context.ts';
import { type LogResources, newScanner } from '../log-resources.ts';
import { LogTasks } from '../log-tasks.ts';
import type { PartitionLog } from '../partition-log.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import { runSteps } from '../../base/steps.ts';
import { Fifo } from '../../base/fifo.ts';

/** Maximum logs loaded concurrently. Each needs a buffer, and only logs that need recovery take long. */
const MAX_LOADING = 8;

/**
 * Lengthens the first time slice of a load by this factor, so that most loads finish without yielding. A
 * caller is waiting for the log.
 */
const FIRST_SLICE_FACTOR = 16;
/** Delay before retrying a load that ran out of file descriptors or disk space. */
const RETRY_MS = 1000;

/** A log that has been discovered but not loaded. */
export type LazyLog = Omit<LoadRequest, 'config'> & {
  /** Whether it failed to load. Its files and checkpoint entries are kept for the next startup. */
  readonly isQuarantined?: boolean;
};

/** Contains an unexpected exception from `loadLog`, and returns the entry that stands in for the log. */
export function quarantineUnloadable(resources: LogResources, log: LazyLog, error: unknown): LazyLog {
  const { topic, partition, directory } = log;
  const logger = resources.environment.logger.child({ topic, partition });
  const takeOffline = (): void => void (directory.hasFailedLog = true);
  const owner = { topic, partition, logger, closed: false, takeOffline };
  new LogTasks(owner, resources.quarantine).contain('load', error);
  return { ...log, isQuarantined: true };
}

/**
 * Cleanly closed logs that have not been used since startup and are loaded on demand. Until then they have no
 * open files, their directories are not modified, and their checkpoint entries are preserved.
 */
export class LazyLogs {
  readonly #resources: LogResources;
  readonly #configOf: (topic: string) => LogConfig;
  readonly #onLoaded: (log: PartitionLog) => void;
  readonly #byName = new Map<string, LazyLog>();
  readonly #counts = new Map<LogDirectory, number>();
  /** Callbacks for the logs being loaded, by partition directory name. */
  readonly #loadWaiters = new Map<string, (() => void)[]>();
  /** Names of the logs waiting for a free load slot. */
  readonly #queue = new Fifo<string>();
  #closed = false;
  /** Pool of idle scanners. */
  readonly #scanners: BatchScanner[] = [];

  /** @param onLoaded receives each loaded log before its waiters are notified */
  constructor(
    resources: LogResources,
    configOf: (topic: string) => LogConfig,
    onLoaded: (log: PartitionLog) => void,
  ) {
    this.#resources = resources;
    this.#configOf = configOf;
    this.#onLoaded = onLoaded;
  }

  add(log: LazyLog): void {
    this.#byName.set(partitionDirectoryName(log.topic, log.partition), log);
    this.#counts.set(log.directory, this.countIn(log.directory) + 1);
  }

  /** Returns the log unless it is unknown or has finished loading. */
  get(name: string): LazyLog | undefined {
    return this.#byName.get(name);
  }

  /** Includes logs that are being loaded. */
  all(): IterableIterator<LazyLog> {
    return this.#byName.values();
  }

  isLoading(name: string): boolean {
    return this.#loadWaiters.has(name);
  }

  /** Calls `done` when the running load ends, or immediately if there is none. Never starts one. */
  afterLoad(name: string, done: () => void): void {
    const waiters = this.#loadWaiters.get(name);
    if (waiters === undefined) done();
    else waiters.push(done);
  }

  countIn(directory: LogDirectory): number {
    return this.#counts.get(directory) ?? 0;
  }

  /**
   * Loads a log and calls `done`. This is usually synchronous, but not if the files need recovery, the load
   * is slow, or all load slots are in use. Retries while file descriptors or disk space are exhausted. If the
   * log directory fails, the log is dropped and `done` is still called.
   */
  load(name: string, done: () => void): void {
    const waiters = this.#loadWaiters.get(name);
    if (waiters !== undefined) return void waiters.push(done);
    const lazyLog = this.#byName.get(name);
    assert(lazyLog !== undefined, 'only a lazy log can be loaded');
    const { directory } = lazyLog;
    if (directory.offline) {
      this.#remove(name, directory);
      return done();
    }
    this.#loadWaiters.set(name, [done]);
    if (this.#loadWaiters.size <= MAX_LOADING) this.#startLoad(name, lazyLog);
    else this.#queue.push(name);
    return undefined;
  }

  /**
   * Stops loading, without notifying waiters. Returns the log directories with a running or queued load,
   * which must not be marked as cleanly shut down.
   */
  close(): LogDirectory[] {
    this.#closed = true;
    return [...this.#loadWaiters.keys()].flatMap((name) => this.#byName.get(name)?.directory ?? []);
  }

  #startLoad(name: string, lazyLog: LazyLog): void {
    const { directory, topic } = lazyLog;
    const scanner = this.#scanners.pop() ?? newScanner();
    const steps = loadLog(this.#resources, scanner, { ...lazyLog, config: this.#configOf(topic) });
    const done = (error: unknown, log: PartitionLog | undefined): void => {
      if (this.#closed) return log?.abandon(() => undefined);
      this.#scanners.push(scanner);
      if (error instanceof DiskError && isResourceExhausted(error) && !directory.offline)
        return this.#scheduleRetry(name, lazyLog, error);
      const waiting = this.#loadWaiters.get(name) ?? [];
      this.#loadWaiters.delete(name);
      this.#remove(name, directory);
      if (log !== undefined) this.#onLoaded(log);
      else if (error instanceof DiskError) directory.fail(error);
      else this.add(quarantineUnloadable(this.#resources, lazyLog, error));
      for (const callback of waiting) callback();
      const next = this.#queue.shift();
      if (next !== undefined) this.#startLoad(next, this.#byName.get(next) as LazyLog);
      return undefined;
    };
    runSteps(this.#resources.environment.clock, steps, done, FIRST_SLICE_FACTOR);
  }

  #scheduleRetry(name: string, lazyLog: LazyLog, error: DiskError): void {
    const { environment, failureLimiter, logFailure } = this.#resources;
    const { clock, disk } = environment;
    const { topic, partition, location } = lazyLog;
    const { path } = location;
    failureLimiter.logger.warn('Failed to load log: out of disk space or file descriptors; retrying', {
      event: 'log.load_postponed',
      path,
      error,
    });
    logFailure.listener?.({ topic, partition, path, error });
    // The failed attempt may have changed the directory, so the prefetched listing is stale.
    const refreshed = { ...lazyLog, entries: () => disk.list(path) };
    clock.schedule(clock.monotonicMs() + RETRY_MS, () => {
      if (!this.#closed) this.#startLoad(name, refreshed);
    });
  }

  #remove(name: string, directory: LogDirectory): void {
    this.#byName.delete(name);
    this.#counts.set(directory, this.countIn(directory) - 1);
    // Free the scanner buffers after the last log.
    if (this.#byName.size === 0) this.#scanners.length = 0;
  }
}
