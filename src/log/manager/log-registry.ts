import { BrokerError } from '../../base/broker-error.ts';
import { DirectoryCheckpoints } from '../directory/directory-checkpoints.ts';
import { partitionDirectoryName } from '../directory/file-names.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogDirectory } from '../directory/log-directory.ts';
import type { LogResources } from '../log-resources.ts';
import type { PartitionLog } from '../partition-log.ts';
import { type LazyLog, LazyLogs } from './lazy-logs.ts';
import { LogChanges } from './log-changes.ts';
import { intern } from '../../base/intern.ts';

export interface LogRegistryOptions {
  readonly directories: readonly LogDirectory[];
  readonly configOf: (topic: string) => LogConfig;
}

/** The logs of a node by partition, and the checkpoints of the directories that hold them. */
export class LogRegistry {
  /** Logs that were found at startup and are loaded on first use. */
  readonly lazyLogs: LazyLogs;
  readonly changes = new LogChanges();
  /** Open logs that `add` replaced with a duplicate. Startup then fails and must close them as well. */
  readonly displacedLogs: PartitionLog[] = [];
  readonly #open = new Map<string, PartitionLog>();
  readonly #openCounts = new Map<LogDirectory, number>();
  readonly #checkpoints = new Map<LogDirectory, DirectoryCheckpoints>();

  constructor(resources: LogResources, { directories, configOf }: LogRegistryOptions) {
    this.lazyLogs = new LazyLogs(resources, configOf, (log) => void this.add(log));
    for (const directory of directories)
      this.#checkpoints.set(
        directory,
        new DirectoryCheckpoints(resources.environment, directory, this.changes),
      );
  }

  /** Whether `log` is the current log of its partition. */
  has(log: PartitionLog): boolean {
    return this.get(log.topic, log.partition) === log;
  }

  /** Null if the log does not exist or is not loaded yet. */
  get(topic: string, partition: number): PartitionLog | null {
    return this.#open.get(partitionDirectoryName(topic, partition)) ?? null;
  }

  openLogs(): IterableIterator<PartitionLog> {
    return this.#open.values();
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** Returns the number of logs in `directory`, including lazy logs. */
  countIn(directory: LogDirectory): number {
    return (this.#openCounts.get(directory) ?? 0) + this.lazyLogs.countIn(directory);
  }

  checkpointsOf(directory: LogDirectory): DirectoryCheckpoints {
    return this.#checkpoints.get(directory) as DirectoryCheckpoints;
  }

  allCheckpoints(): IterableIterator<DirectoryCheckpoints> {
    return this.#checkpoints.values();
  }

  /**
   * Registers the log and connects it to its directory's checkpoints. Returns `LOG_DUPLICATED` if the
   * partition already has a log; the new log is registered even then.
   */
  add(log: PartitionLog): BrokerError | null {
    const name = intern(partitionDirectoryName(log.topic, log.partition));
    const otherPath = this.#pathOf(name);
    const checkpoints = this.checkpointsOf(log.directory);
    const displaced = this.#open.get(name);
    if (displaced !== undefined) this.displacedLogs.push(displaced);
    this.#open.set(name, log);
    this.#adjustCount(log.directory, 1);
    checkpoints.add(name, log);
    log.checkpoints = checkpoints;
    // The checkpoints may be ahead of the log, or describe an earlier log with the same name.
    if (!checkpoints.isConsistentWith(log))
      log.awaitCheckpointReset((done, onError) => checkpoints.resetWithRetry(log, done, onError));
    return otherPath === undefined ? null : duplicateLogError(otherPath, log.path);
  }

  addLazy(log: LazyLog): BrokerError | null {
    const name = intern(partitionDirectoryName(log.topic, log.partition));
    const otherPath = this.#pathOf(name);
    // Even a duplicate keeps its entries, since it may be the copy that the operator retains.
    this.checkpointsOf(log.directory).addLazy(name, log);
    if (otherPath !== undefined) return duplicateLogError(otherPath, log.location.path);
    this.lazyLogs.add(log);
    return null;
  }

  /** Frees the log's name, if registered, and marks its checkpoint entries as orphaned. */
  remove(log: PartitionLog): void {
    const name = partitionDirectoryName(log.topic, log.partition);
    if (this.#open.delete(name)) this.#adjustCount(log.directory, -1);
    this.checkpointsOf(log.directory).remove(name, log);
    // Lets the periodic tasks drop the log.
    log.offsets.markChanged();
  }

  #pathOf(name: string): string | undefined {
    return this.#open.get(name)?.path ?? this.lazyLogs.get(name)?.location.path;
  }

  #adjustCount(directory: LogDirectory, delta: number): void {
    this.#openCounts.set(directory, (this.#openCounts.get(directory) ?? 0) + delta);
  }
}

function duplicateLogError(path: string, otherPath: string): BrokerError {
  return new BrokerError(
    'LOG_DUPLICATED',
    `${path} and ${otherPath} are logs of the same partition: remove the older one`,
  );
}
