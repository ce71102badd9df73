import { BrokerError } from '../base/broker-error.ts';
import type { Uuid } from '../base/uuid.ts';
import { DiskError } from '../io/disk.ts';
import { futureDirectoryName, LOG_SUFFIX, partitionDirectoryName } from './file-names.ts';
import { Irregularities } from './irregularities.ts';
import { LeaderEpochCache } from './leader-epoch-cache.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDirectory } from './log-directory.ts';
import { LogOffsets } from './log-offsets.ts';
import type { LogPlace } from './log-place.ts';
import type { LogResources } from './log-resources.ts';
import { PartitionLog } from './partition-log.ts';
import { ProducerState } from './producer-state.ts';
import { createSegment } from './segment.ts';
import { SegmentList } from './segment-list.ts';
import { isShortage } from './shortage.ts';
import { SnapshotStore } from './snapshot-store.ts';

/** What a log is made for. */
export interface LogIdentity {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
}

/** Makes empty logs, and decides in which directory. */
export class LogMaker {
  readonly #resources: LogResources;
  readonly #directories: readonly LogDirectory[];
  /** Logs that a directory has. */
  readonly #countIn: (directory: LogDirectory) => number;
  /** Where logs that are not there yet are to be made, by name. */
  readonly #preferred = new Map<string, LogDirectory>();
  /** Whose directories have been made, or are being made, for logs that are not there yet; by name. */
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

  /** A log that is made later goes into this directory. */
  prefer(topic: string, partition: number, directory: LogDirectory): void {
    this.#preferred.set(partitionDirectoryName(topic, partition), directory);
  }

  /**
   * Has the directory of a log that is about to be made (`make`) made by a thread: on a busy disk that may
   * take a tenth of a second. `done` in any case: what is wrong shows when the log is made. Where nothing
   * comes of the log, `forget` is to be called.
   */
  prepare(topic: string, partition: number, directoryId: Uuid | undefined, done: () => void): void {
    const { disk } = this.#resources.environment;
    const name = partitionDirectoryName(topic, partition);
    const directory = this.#choose(name, directoryId);
    // What stands there already is looked at when the log is made.
    if (directory === null || this.#prepared.has(name) || disk.exists(`${directory.path}/${name}`))
      return done();
    this.#prepared.set(name, directory);
    return disk.makeDirectoryLater(`${directory.path}/${name}`, (error) => {
      if (error !== null) this.#prepared.delete(name);
      done();
    });
  }

  /** Takes away what was prepared for a log that is not to be made after all. */
  forget(topic: string, partition: number): void {
    const name = partitionDirectoryName(topic, partition);
    const directory = this.#prepared.get(name);
    if (directory === undefined) return;
    this.#prepared.delete(name);
    if (directory.offline) return;
    try {
      this.#resources.environment.disk.removeTree(`${directory.path}/${name}`);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // What stays is empty, and is removed when a log of that name is made.
      if (!isShortage(error)) directory.fail(error);
    }
  }

  /**
   * Makes an empty log in the online directory with the fewest logs (or in the named one).
   * @throws BrokerError `LOG_DIRECTORY_OFFLINE` when no directory can take it, `DISK_FAILED` when the disk
   * refuses.
   */
  make(id: LogIdentity, config: LogConfig, directoryId: Uuid | undefined): PartitionLog {
    const name = partitionDirectoryName(id.topic, id.partition);
    const directory = this.#choose(name, directoryId);
    if (directory === null)
      throw new BrokerError('LOG_DIRECTORY_OFFLINE', 'No log directory can take a new log');
    const isPrepared = this.#prepared.get(name) === directory;
    if (isPrepared) this.#prepared.delete(name);
    else this.forget(id.topic, id.partition);
    const place = { path: `${directory.path}/${name}` };
    let isMade = isPrepared;
    try {
      if (!isPrepared) this.#makeDirectory(directory, place.path);
      isMade = true;
      const log = this.#makeAt(id, directory, config, { place, baseOffset: 0 });
      log.preallocate();
      this.#preferred.delete(name);
      return log;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      const isFailed = !isShortage(error);
      if (isFailed) directory.fail(error);
      // Nothing of the log is in the directory that failed: there will not be two of it.
      if (isFailed && !isMade && this.#choose(name, directoryId) !== null)
        return this.make(id, config, directoryId);
      throw new BrokerError('DISK_FAILED', `The log of ${name} cannot be made: ${error.message}`, {
        cause: error,
      });
    }
  }

  /** Makes an empty copy of a log in another directory, that begins at `baseOffset`. @throws DiskError */
  makeFuture(log: PartitionLog, directory: LogDirectory, baseOffset: number): PartitionLog {
    const { topic, partition, topicId, config } = log;
    const name = futureDirectoryName(topic, partition, this.#resources.environment.random);
    const place = { path: `${directory.path}/${name}` };
    this.#makeDirectory(directory, place.path);
    return this.#makeAt({ topic, partition, topicId }, directory, config, { place, baseOffset });
  }

  /** The directory that was prepared or is preferred, else the one with the fewest logs; null without any. */
  #choose(name: string, directoryId: Uuid | undefined): LogDirectory | null {
    const fits = (directory: LogDirectory | undefined): directory is LogDirectory =>
      directory !== undefined &&
      !directory.offline &&
      (directoryId === undefined || directory.directoryId === directoryId);
    const preferred = this.#preferred.get(name);
    if (preferred?.offline === false) return preferred;
    const prepared = this.#prepared.get(name);
    if (fits(prepared)) return prepared;
    let best: LogDirectory | null = null;
    for (const directory of this.#directories) {
      if (fits(directory) && (best === null || this.#load(directory) < this.#load(best))) best = directory;
    }
    return best;
  }

  #load(directory: LogDirectory): number {
    let prepared = 0;
    for (const one of this.#prepared.values()) if (one === directory) prepared++;
    return this.#countIn(directory) + prepared;
  }

  /**
   * A log directory that is gone is not made anew with the log: what was in it is lost, which must show.
   * @throws DiskError
   */
  #makeDirectory(directory: LogDirectory, path: string): void {
    const { disk } = this.#resources.environment;
    if (!disk.exists(directory.path)) throw new DiskError('ENOENT', directory.path, 'make directory');
    if (disk.exists(path)) this.#removeRemains(path);
    disk.makeDirectory(path);
  }

  /** What a failed attempt left under a log's name: nothing, or files without records. */
  #removeRemains(path: string): void {
    const { disk } = this.#resources.environment;
    const records = disk.list(path).find((entry) => entry.name.endsWith(LOG_SUFFIX) && entry.sizeBytes > 0);
    if (records !== undefined) {
      throw new BrokerError(
        'DISK_FAILED',
        `${path} holds records already, of a log that was not loaded: move it away`,
      );
    }
    disk.removeTree(path);
  }

  #makeAt(
    id: LogIdentity,
    directory: LogDirectory,
    config: LogConfig,
    { place, baseOffset }: { readonly place: LogPlace; readonly baseOffset: number },
  ): PartitionLog {
    const { environment, producerExpiration } = this.#resources;
    const { disk, clock, compute } = environment;
    return new PartitionLog(this.#resources, {
      ...id,
      directory,
      place,
      config,
      segments: new SegmentList([createSegment(disk, place.path, baseOffset, clock.wallMs())]),
      epochs: new LeaderEpochCache(),
      irregularities: new Irregularities(),
      producers: new ProducerState(producerExpiration),
      snapshots: new SnapshotStore(disk, compute, place, []),
      offsets: new LogOffsets(
        { start: baseOffset, end: baseOffset, flushedEnd: baseOffset, highWatermark: baseOffset },
        { recoveryPoint: 0, logStartOffset: 0, highWatermark: 0, cleaned: 0 },
      ),
      epochsDirty: false,
      abortedDirty: false,
      writeMetadata: true,
      entriesDirty: true,
      lacksRecords: false,
    });
  }
}
