import { BrokerError } from '../../base/broker-error.ts';
import type { Uuid } from '../../base/uuid.ts';
import { DiskError } from '../../io/disk.ts';
import { futureDirectoryName, LOG_SUFFIX, partitionDirectoryName } from '../directory/file-names.ts';
import { HeaderEvidence } from '../segment/header-evidence.ts';
import { GapEvidence } from '../segment/gap-evidence.ts';
import { Irregularities } from '../segment/irregularities.ts';
import { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogDirectory } from '../directory/log-directory.ts';
import { LogOffsets } from '../log-offsets.ts';
import { LogLocation } from '../directory/log-location.ts';
import type { LogResources } from '../log-resources.ts';
import { PartitionLog } from '../partition-log.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import { createSegment } from '../segment/segment.ts';
import { SegmentList } from '../segment/segment-list.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import { SnapshotStore } from '../producer/snapshot-store.ts';

export interface LogIdentity {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
}

/** Creates empty logs and chooses their log directory. */
export class LogFactory {
  readonly #resources: LogResources;
  readonly #directories: readonly LogDirectory[];
  /** Returns the number of logs in a directory. */
  readonly #countIn: (directory: LogDirectory) => number;
  /** The preferred directory for logs that do not exist yet, by partition directory name. */
  readonly #preferred = new Map<string, LogDirectory>();
  /**
   * By partition directory name, the log directory in which `prepare` has created, or is creating, that
   * directory.
   */
  readonly #prepared = new Map<string, LogDirectory>();

  constructor(
    resources: LogResources,
    directories: readonly LogDirectory[],
    countIn: (directory: LogDirectory) => number,
  ) {
    this.#resources = resources;
    this.#directories = directories;
    this.#countIn = countIn;
  }

  /** Sets the directory in which the partition's log will be created. */
  setPreferredDirectory(topic: string, partition: number, directory: LogDirectory): void {
    this.#preferred.set(partitionDirectoryName(topic, partition), directory);
  }

  /**
   * Creates the partition directory on a worker thread ahead of `create`, since that can take 100 ms on a
   * busy disk. Errors are ignored here and surface in `create`. Call `cancelPrepare` if the log is not
   * created after all.
   */
  prepare(topic: string, partition: number, directoryId: Uuid | undefined, done: () => void): void {
    const { disk } = this.#resources.environment;
    const name = partitionDirectoryName(topic, partition);
    const directory = this.#chooseDirectory(name, directoryId);
    // `create` handles these cases, including a leftover partition directory.
    if (directory === null || this.#prepared.has(name) || disk.exists(`${directory.path}/${name}`))
      return done();
    this.#prepared.set(name, directory);
    return disk.makeDirectoryAsync(`${directory.path}/${name}`, (error) => {
      if (error !== null) this.#prepared.delete(name);
      done();
    });
  }

  /** Removes the directory that `prepare` created. */
  cancelPrepare(topic: string, partition: number): void {
    const name = partitionDirectoryName(topic, partition);
    const directory = this.#prepared.get(name);
    if (directory === undefined) return;
    this.#prepared.delete(name);
    if (directory.offline) return;
    try {
      this.#resources.environment.disk.removeTree(`${directory.path}/${name}`);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // A leftover directory is empty, and is removed when a log with this name is created.
      if (!isResourceExhausted(error)) directory.fail(error);
    }
  }

  /**
   * Creates an empty log in the directory selected by `#chooseDirectory`.
   * @throws BrokerError `LOG_DIRECTORY_OFFLINE` if no directory is available, `DISK_FAILED` on a disk error
   */
  create(id: LogIdentity, config: LogConfig, directoryId: Uuid | undefined): PartitionLog {
    const name = partitionDirectoryName(id.topic, id.partition);
    const directory = this.#chooseDirectory(name, directoryId);
    if (directory === null)
      throw new BrokerError('LOG_DIRECTORY_OFFLINE', 'No online log directory is available for a new log');
    const isPrepared = this.#prepared.get(name) === directory;
    if (isPrepared) this.#prepared.delete(name);
    else this.cancelPrepare(id.topic, id.partition);
    const location = new LogLocation(`${directory.path}/${name}`);
    let isCreated = isPrepared;
    try {
      if (!isPrepared) this.#createDirectory(directory, location.path);
      isCreated = true;
      const log = this.#createAt(id, directory, config, { location, baseOffset: 0 });
      log.preallocate();
      this.#preferred.delete(name);
      return log;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      const isDirectoryFailure = !isResourceExhausted(error);
      if (isDirectoryFailure) directory.fail(error);
      // Nothing was created in the failed directory, so retrying in another cannot produce a duplicate log.
      if (isDirectoryFailure && !isCreated && this.#chooseDirectory(name, directoryId) !== null)
        return this.create(id, config, directoryId);
      throw new BrokerError('DISK_FAILED', `Failed to create the log for ${name}: ${error.message}`, {
        cause: error,
      });
    }
  }

  /**
   * Creates an empty future log for `log` that starts at `baseOffset`.
   * @throws DiskError
   */
  createFuture(log: PartitionLog, directory: LogDirectory, baseOffset: number): PartitionLog {
    const { topic, partition, topicId, config } = log;
    const name = futureDirectoryName(topic, partition, this.#resources.environment.random);
    const location = new LogLocation(`${directory.path}/${name}`);
    this.#createDirectory(directory, location.path);
    try {
      return this.#createAt({ topic, partition, topicId }, directory, config, { location, baseOffset });
    } catch (error) {
      if (error instanceof DiskError) this.#resources.environment.disk.removeTree(location.path);
      throw error;
    }
  }

  /**
   * Returns the preferred directory if it is online. Otherwise returns the prepared directory or the one with
   * the fewest logs, restricted to `directoryId` if that is set. A cordoned directory is the last resort.
   * Returns null if none is available.
   */
  #chooseDirectory(name: string, directoryId: Uuid | undefined): LogDirectory | null {
    const isEligible = (directory: LogDirectory | undefined): directory is LogDirectory =>
      directory !== undefined &&
      !directory.offline &&
      (directoryId === undefined || directory.directoryId === directoryId);
    const preferred = this.#preferred.get(name);
    if (preferred?.offline === false) return preferred;
    const prepared = this.#prepared.get(name);
    if (isEligible(prepared)) return prepared;
    let best: LogDirectory | null = null;
    for (const directory of this.#directories) {
      if (isEligible(directory) && (best === null || this.#isBetter(directory, best))) best = directory;
    }
    return best;
  }

  #isBetter(directory: LogDirectory, other: LogDirectory): boolean {
    if (directory.cordoned !== other.cordoned) return other.cordoned;
    return this.#logCount(directory) < this.#logCount(other);
  }

  /**
   * Returns the number of logs in `directory`. Includes prepared partition directories, so that logs created
   * concurrently are spread evenly.
   */
  #logCount(directory: LogDirectory): number {
    let prepared = 0;
    for (const candidate of this.#prepared.values()) if (candidate === directory) prepared++;
    return this.#countIn(directory) + prepared;
  }

  /**
   * Creates the partition directory at `path`. Never recreates a missing log directory, because that would
   * hide the loss of its logs.
   * @throws DiskError, BrokerError
   */
  #createDirectory(directory: LogDirectory, path: string): void {
    const { disk } = this.#resources.environment;
    if (!disk.exists(directory.path)) throw new DiskError('ENOENT', directory.path, 'create directory');
    if (disk.exists(path)) this.#removeLeftoverDirectory(path);
    disk.makeDirectory(path);
  }

  /**
   * Removes a partition directory left by a failed attempt.
   * @throws BrokerError `DISK_FAILED` if the directory contains records
   */
  #removeLeftoverDirectory(path: string): void {
    const { disk } = this.#resources.environment;
    const nonEmptySegment = disk
      .list(path)
      .find((entry) => entry.name.endsWith(LOG_SUFFIX) && entry.sizeBytes > 0);
    if (nonEmptySegment !== undefined) {
      throw new BrokerError(
        'DISK_FAILED',
        `${path} already contains records of a log that was not loaded: move it out of the log directory`,
      );
    }
    disk.removeTree(path);
  }

  #createAt(
    id: LogIdentity,
    directory: LogDirectory,
    config: LogConfig,
    { location, baseOffset }: { readonly location: LogLocation; readonly baseOffset: number },
  ): PartitionLog {
    const { environment, producerExpiration } = this.#resources;
    const { disk, clock, compute } = environment;
    return new PartitionLog(this.#resources, {
      ...id,
      directory,
      location,
      config,
      segments: new SegmentList([createSegment(disk, location.path, baseOffset, clock.wallMs())]),
      epochs: new LeaderEpochCache(),
      irregularities: new Irregularities(),
      producers: new ProducerStateManager(producerExpiration),
      snapshots: new SnapshotStore(disk, compute, location, []),
      offsets: new LogOffsets(
        { start: baseOffset, end: baseOffset, flushedEnd: baseOffset, highWatermark: baseOffset },
        { recoveryPoint: 0, logStartOffset: 0, highWatermark: 0, cleaned: 0 },
      ),
      epochsDirty: false,
      txnChecksumsDirty: false,
      needsMetadataWrite: true,
      directoryEntriesDirty: true,
      gaps: new GapEvidence(),
      headers: new HeaderEvidence(),
      missingOffset: null,
    });
  }
}
