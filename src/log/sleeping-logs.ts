import { assert } from '../base/assert.ts';
import { DiskError } from '../io/disk.ts';
import type { BatchScanner } from './batch-scanner.ts';
import { partitionDirectoryName } from './file-names.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDirectory } from './log-directory.ts';
import { loadLog } from './log-loader.ts';
import type { LoadRequest } from './log-loading.ts';
import { type LogResources, newScanner } from './log-resources.ts';
import type { PartitionLog } from './partition-log.ts';
import { isShortage } from './shortage.ts';
import { runSteps } from '../base/steps.ts';

/**
 * Most logs that are loaded at the same time: each needs a buffer. Only those whose files have to be mended
 * take longer than a moment.
 */
const MAX_LOADING = 8;

/**
 * See `runSteps`. Somebody wants the log now, and only a moment is missing, unless there is much to be
 * mended.
 */
const PATIENCE = 16;
/** How soon a log is tried again that could not be loaded for want of descriptors or disk space. */
const RETRY_MS = 1000;

/** What is known of a log before its files are looked at. */
export type SleepingLog = Omit<LoadRequest, 'config'>;

/**
 * Logs that a clean stop left and nobody has wanted since. Nothing of them is open; each is loaded when it is
 * woken. Until then nobody changes their directories, and checkpoints go on saying of them what they said.
 */
export class SleepingLogs {
  readonly #resources: LogResources;
  readonly #configOf: (topic: string) => LogConfig;
  readonly #onAwake: (log: PartitionLog) => void;
  readonly #byName = new Map<string, SleepingLog>();
  readonly #counts = new Map<LogDirectory, number>();
  /** Who waits for logs that are being loaded, by name. */
  readonly #waking = new Map<string, (() => void)[]>();
  /** Names of those that are loaded when others are done. */
  readonly #queue: string[] = [];
  #closed = false;
  /** Scanners that no load uses now. */
  readonly #scanners: BatchScanner[] = [];

  /** @param onAwake takes each log that was loaded, before those who wait for it are told */
  constructor(
    resources: LogResources,
    configOf: (topic: string) => LogConfig,
    onAwake: (log: PartitionLog) => void,
  ) {
    this.#resources = resources;
    this.#configOf = configOf;
    this.#onAwake = onAwake;
  }

  /** Takes a log in. */
  add(log: SleepingLog): void {
    this.#byName.set(partitionDirectoryName(log.topic, log.partition), log);
    this.#counts.set(log.directory, this.countIn(log.directory) + 1);
  }

  /** The one of that name, if it sleeps or is just being loaded. */
  get(name: string): SleepingLog | undefined {
    return this.#byName.get(name);
  }

  /** All that sleep or are being loaded. */
  all(): IterableIterator<SleepingLog> {
    return this.#byName.values();
  }

  /** How many of them lie in a directory. */
  countIn(directory: LogDirectory): number {
    return this.#counts.get(directory) ?? 0;
  }

  /**
   * Loads a log; `done` once it is awake. That is inline unless its files turn out to need mending. Without
   * descriptors or disk space it is tried until there are some. A log whose directory fails is gone
   * afterwards, as if it had not been found: the directory is offline then.
   */
  wake(name: string, done: () => void): void {
    const others = this.#waking.get(name);
    if (others !== undefined) return void others.push(done);
    const sleeping = this.#byName.get(name);
    assert(sleeping !== undefined, 'a log that is woken sleeps');
    const { directory } = sleeping;
    if (directory.offline) {
      this.#forget(name, directory);
      return done();
    }
    this.#waking.set(name, [done]);
    if (this.#waking.size <= MAX_LOADING) this.#load(name, sleeping);
    else this.#queue.push(name);
    return undefined;
  }

  /**
   * Nothing is loaded any more, and nobody is told. @returns the directories in which a log is just being
   * loaded: that its files are as a clean stop leaves them cannot be said
   */
  close(): LogDirectory[] {
    this.#closed = true;
    return [...this.#waking.keys()].flatMap((name) => this.#byName.get(name)?.directory ?? []);
  }

  #load(name: string, sleeping: SleepingLog): void {
    const { directory, topic } = sleeping;
    const scanner = this.#scanners.pop() ?? newScanner();
    const steps = loadLog(this.#resources, scanner, { ...sleeping, config: this.#configOf(topic) });
    const done = (error: unknown, log: PartitionLog | undefined): void => {
      if (this.#closed) return log?.abandon(() => undefined);
      this.#scanners.push(scanner);
      if (error instanceof DiskError && isShortage(error) && !directory.offline)
        return this.#loadLater(name, sleeping, error);
      const waiting = this.#waking.get(name) ?? [];
      this.#waking.delete(name);
      this.#forget(name, directory);
      if (log !== undefined) this.#onAwake(log);
      else if (error instanceof DiskError) directory.fail(error);
      else throw error;
      for (const one of waiting) one();
      const next = this.#queue.shift();
      if (next !== undefined) this.#load(next, this.#byName.get(next) as SleepingLog);
      return undefined;
    };
    runSteps(this.#resources.environment.clock, steps, done, PATIENCE);
  }

  #loadLater(name: string, sleeping: SleepingLog, error: DiskError): void {
    const { environment, failures, logFailure } = this.#resources;
    const { clock, disk } = environment;
    const { topic, partition, place } = sleeping;
    const { path } = place;
    failures.logger.warn('Failed to load log: out of disk space or file descriptors; retrying', {
      event: 'log.load_postponed',
      path,
      error,
    });
    logFailure.listener?.({ topic, partition, path, error });
    // The attempt may have changed what is in its directory.
    const again = { ...sleeping, entries: () => disk.list(path) };
    clock.schedule(clock.monotonicMs() + RETRY_MS, () => {
      if (!this.#closed) this.#load(name, again);
    });
  }

  #forget(name: string, directory: LogDirectory): void {
    this.#byName.delete(name);
    this.#counts.set(directory, this.countIn(directory) - 1);
    // The last one leaves nothing behind: a scanner has a buffer.
    if (this.#byName.size === 0) this.#scanners.length = 0;
  }
}
