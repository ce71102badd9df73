import { BrokerError } from '../base/broker-error.ts';
import type { Uuid } from '../base/uuid.ts';
import type { Clock, TimerHandle } from '../io/clock.ts';
import { type Disk, DiskError } from '../io/disk.ts';
import { META_PROPERTIES_FILE } from '../log/directory/file-names.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';

/** Interval of the check that detects the failure of idle directories. */
const CHECK_INTERVAL_MS = 2000;

export interface StorageWatchOptions {
  /** All directories that the node has locked. */
  readonly directories: readonly LogDirectory[];
  /** `log.dirs`. */
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  /** `log.dir.failure.timeout.ms`. */
  readonly failureTimeoutMs: number;
  /** Whether the controller has been notified that the directory is offline. */
  readonly isReportedOffline: (directoryId: Uuid) => boolean;
  readonly disk: Disk;
  readonly clock: Clock;
  /** Called at most once, in a separate event loop iteration. */
  readonly onLost: (error: BrokerError) => void;
}

/**
 * Detects storage failures that a node cannot survive: all of `log.dirs` have failed, the metadata directory
 * has failed, or a failure could not be reported to the controller in time. Also detects directories that
 * were removed or became read-only, even if nothing writes to them.
 */
export class StorageWatch {
  readonly #options: StorageWatchOptions;
  readonly #timers = new Set<TimerHandle>();
  readonly #unsubscribes: (() => void)[] = [];
  #closed = false;

  constructor(options: StorageWatchOptions) {
    this.#options = options;
    for (const directory of options.directories) {
      this.#unsubscribes.push(directory.onOffline(() => this.#onDirectoryFailed(directory)));
      if (directory.offline) this.#onDirectoryFailed(directory);
    }
    this.#scheduleCheck();
  }

  close(): void {
    this.#closed = true;
    for (const timer of this.#timers) this.#options.clock.cancel(timer);
    for (const unsubscribe of this.#unsubscribes) unsubscribe();
  }

  /** Reports a fatal error to the owner, unless an error was already reported or the watch is closed. */
  report(error: BrokerError): void {
    if (this.#closed) return;
    this.close();
    this.#options.clock.defer(() => this.#options.onLost(error));
  }

  #schedule(durationMs: number, callback: () => void): void {
    const { clock } = this.#options;
    const timer = clock.schedule(clock.monotonicMs() + durationMs, () => {
      this.#timers.delete(timer);
      callback();
    });
    this.#timers.add(timer);
  }

  #scheduleCheck(): void {
    this.#schedule(CHECK_INTERVAL_MS, () => {
      for (const directory of this.#options.directories) {
        const problem = directory.offline ? null : this.#probe(directory.path);
        if (problem !== null) directory.fail(problem);
      }
      if (!this.#closed) this.#scheduleCheck();
    });
  }

  /**
   * Checks a directory without writing to it. Returns an error if the directory is missing, read-only or has
   * an I/O error, and null otherwise.
   */
  #probe(path: string): DiskError | null {
    const { disk } = this.#options;
    if (!disk.exists(path)) return new DiskError('ENOENT', path, 'find');
    try {
      disk.open(`${path}/${META_PROPERTIES_FILE}`, 'read-write').close();
      return null;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // Other errors, such as running out of file descriptors, do not prove that the disk has failed.
      return error.code === 'EROFS' || error.code === 'EIO' ? error : null;
    }
  }

  #onDirectoryFailed(directory: LogDirectory): void {
    const { directories, logDirs, metadataLogDir, failureTimeoutMs, isReportedOffline } = this.#options;
    const { path } = directory;
    if (directories.every((other) => other.offline || !logDirs.includes(other.path))) {
      this.#reportLost(`All log directories have failed (${logDirs.join(', ')})`, directory);
    } else if (path === metadataLogDir) {
      this.#reportLost(`The metadata log directory has failed (${path})`, directory);
    } else {
      this.#schedule(failureTimeoutMs, () => {
        if (isReportedOffline(directory.directoryId)) return;
        const reason =
          `Could not report the failure of log directory ${path} to the controller within ` +
          `${failureTimeoutMs} ms (log.dir.failure.timeout.ms)`;
        this.#reportLost(reason, directory);
      });
    }
  }

  #reportLost(reason: string, { offlineCause }: LogDirectory): void {
    const message = `${reason}. Repair the disk or change log.dirs, then restart the broker`;
    this.report(new BrokerError('STORAGE_LOST', message, { cause: offlineCause }));
  }
}
