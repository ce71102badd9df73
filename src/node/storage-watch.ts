import { BrokerError } from '../base/broker-error.ts';
import type { Uuid } from '../base/uuid.ts';
import type { Clock, TimerHandle } from '../io/clock.ts';
import { type Disk, DiskError } from '../io/disk.ts';
import { META_PROPERTIES_FILE } from '../log/file-names.ts';
import type { LogDirectory } from '../log/log-directory.ts';

/** How often directories are looked for that nobody writes to. */
const LOOK_INTERVAL_MS = 2000;

/** What is watched, and who is told. */
export interface StorageWatchOptions {
  /** All that the node has locked. */
  readonly directories: readonly LogDirectory[];
  /** Paths of those for partitions (`log.dirs`). */
  readonly logDirs: readonly string[];
  /** Path of the one with the metadata log. */
  readonly metadataLogDir: string;
  /** `log.dir.failure.timeout.ms`. */
  readonly failureTimeoutMs: number;
  /** True if the controller knows that the directory is offline. */
  readonly isTold: (directoryId: Uuid) => boolean;
  readonly disk: Disk;
  readonly clock: Clock;
  /** Called at most once, in a turn of its own. */
  readonly onLost: (error: BrokerError) => void;
}

/**
 * Tells when a node cannot go on for want of its disks: all directories for partitions have failed, or the
 * one with the metadata, or the controller could not be told of a failure in time. Directories that were
 * removed or have turned read-only are noticed here even if nothing is written to them.
 */
export class StorageWatch {
  readonly #options: StorageWatchOptions;
  readonly #timers = new Set<TimerHandle>();
  readonly #listening: (() => void)[] = [];
  #closed = false;

  constructor(options: StorageWatchOptions) {
    this.#options = options;
    for (const directory of options.directories) {
      this.#listening.push(directory.onOffline(() => this.#failed(directory)));
      if (directory.offline) this.#failed(directory);
    }
    this.#lookLater();
  }

  /** Tells nothing from now on. */
  close(): void {
    this.#closed = true;
    for (const timer of this.#timers) this.#options.clock.cancel(timer);
    for (const stop of this.#listening) stop();
  }

  /** Passes a fatal error on to the owner, unless one was reported already. */
  report(error: BrokerError): void {
    if (this.#closed) return;
    this.close();
    this.#options.clock.defer(() => this.#options.onLost(error));
  }

  #after(durationMs: number, act: () => void): void {
    const { clock } = this.#options;
    const timer = clock.schedule(clock.monotonicMs() + durationMs, () => {
      this.#timers.delete(timer);
      act();
    });
    this.#timers.add(timer);
  }

  #lookLater(): void {
    this.#after(LOOK_INTERVAL_MS, () => {
      for (const directory of this.#options.directories) {
        const problem = directory.offline ? null : this.#problemOf(directory.path);
        if (problem !== null) directory.fail(problem);
      }
      if (!this.#closed) this.#lookLater();
    });
  }

  /** Why nothing can be written there; null if that is not known. Nothing is written to find out. */
  #problemOf(path: string): DiskError | null {
    const { disk } = this.#options;
    if (!disk.exists(path)) return new DiskError('ENOENT', path, 'look for');
    try {
      disk.open(`${path}/${META_PROPERTIES_FILE}`, 'read-write').close();
      return null;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return error.code === 'EROFS' || error.code === 'EIO' ? error : null;
    }
  }

  #failed(directory: LogDirectory): void {
    const { directories, logDirs, metadataLogDir, failureTimeoutMs, isTold } = this.#options;
    const { path } = directory;
    if (directories.every((one) => one.offline || !logDirs.includes(one.path))) {
      this.#lost(`All log directories have failed (${logDirs.join(', ')})`, directory);
    } else if (path === metadataLogDir) {
      this.#lost(`The log directory with the metadata has failed (${path})`, directory);
    } else {
      this.#after(failureTimeoutMs, () => {
        if (isTold(directory.directoryId)) return;
        const why = `The controller could not be told within ${failureTimeoutMs} ms (log.dir.failure.timeout.ms) that the log directory ${path} has failed`;
        this.#lost(why, directory);
      });
    }
  }

  #lost(why: string, { offlineCause }: LogDirectory): void {
    const message = `${why}. Repair the disk or change log.dirs, then start the broker again`;
    this.report(new BrokerError('STORAGE_LOST', message, { cause: offlineCause }));
  }
}
