import { type DirectoryEntry, DiskError } from '../../io/disk.ts';
import { CheckpointFormatError, offsetEntries } from '../directory/checkpoint-file.ts';
import { DirectoryListing } from '../directory/directory-listing.ts';
import {
  CLEANER_FILE,
  HIGH_WATERMARK_FILE,
  LOG_START_FILE,
  METADATA_TOPIC,
  parsePartitionDirectory,
  partitionDirectoryName,
  RECOVERY_POINT_FILE,
} from '../directory/file-names.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogDirectory } from '../directory/log-directory.ts';
import type { LoadProgress } from './load-progress.ts';
import { loadLog } from './log-loader.ts';
import { type LogResources, newScanner } from '../log-resources.ts';
import type { PartitionLog } from '../partition-log.ts';
import { type LazyLog, quarantineUnloadable } from '../manager/lazy-logs.ts';
import type { StepRunner } from '../../base/step-runner.ts';
import type { Steps } from '../../base/steps.ts';
import { bytesToRecover } from './unflushed-segments.ts';
import { LogLocation } from '../directory/log-location.ts';
import { LOGS_PER_STEP } from '../manager/log-changes.ts';

/** Maximum logs loaded concurrently per directory. Each needs a read buffer. */
const MAX_CONCURRENCY = 64;

export interface LoadedDirectory {
  readonly logs: PartitionLog[];
  /** Logs that will be loaded on first use. */
  readonly lazyLogs: readonly LazyLog[];
  /** Paths of deleted logs that have not been removed yet. */
  readonly deleted: string[];
  /** Partitions that appear in the checkpoints but have no log here. */
  readonly orphans: Set<string>;
}

export interface DirectoryLoadOptions {
  readonly configOf: (topic: string) => LogConfig;
  /** Whether a topic is tiered but the broker is not. Its logs stay untouched, even after a crash. */
  readonly lacksRemoteStorage: (topic: string) => boolean;
  /** Whether to defer loading the logs after a clean shutdown. */
  readonly loadLazily: boolean;
  /**
   * Logs loaded concurrently (`num.recovery.threads.per.data.dir`). A disk thread reads each of them and
   * verifies its checksums.
   */
  readonly concurrency: number;
  readonly runner: StepRunner;
  readonly progress: LoadProgress;
}

/**
 * Loads the logs of a directory, except those that can be loaded lazily or must stay untouched. After a
 * crash, the logs with the most bytes to recover are loaded first.
 * @throws DiskError after closing all logs that were opened
 */
export function* loadDirectory(
  resources: LogResources,
  directory: LogDirectory,
  options: DirectoryLoadOptions,
): Steps<LoadedDirectory> {
  const { lazyLogs: discovered, ...found } = yield* findLogs(resources, directory, options.progress);
  if (directory.hadCleanShutdown && options.loadLazily) return { ...found, logs: [], lazyLogs: discovered };
  const logs: PartitionLog[] = [];
  const keepAfterGaps = directory.mayHaveLostWrites === true ? 'flushed' : 'all';
  const lazyLogs: LazyLog[] = [];
  const toLoad: LazyLog[] = [];
  for (const [i, log] of discovered.entries()) {
    if (options.lacksRemoteStorage(log.topic)) lazyLogs.push({ ...log, keepAfterGaps });
    else toLoad.push(log);
    if ((i + 1) % LOGS_PER_STEP === 0) yield;
  }
  let failure: unknown = null;
  let next = 0;
  const loadRemaining = function* (): Steps<void> {
    const scanner = newScanner();
    while (next < toLoad.length && failure === null) {
      const request = toLoad[next++] as LazyLog;
      const config = options.configOf(request.topic);
      try {
        const log = yield* loadLog(resources, scanner, { ...request, config, keepAfterGaps });
        logs.push(log);
      } catch (error) {
        if (error instanceof DiskError) throw error;
        lazyLogs.push(quarantineUnloadable(resources, request, error));
      }
      options.progress.onLogLoaded();
      yield;
    }
  };
  yield (resume) => {
    let runningLoaders = Math.max(1, Math.min(options.concurrency, MAX_CONCURRENCY, toLoad.length));
    for (let i = runningLoaders; i > 0; i--) {
      options.runner.run(loadRemaining(), (error) => {
        failure ??= error;
        if (--runningLoaders === 0) resume();
      });
    }
  };
  if (failure === null) return { ...found, logs, lazyLogs };
  for (const log of logs) log.abandon(() => {});
  throw failure;
}

/**
 * Scans a directory and its checkpoints without modifying them. Logs are sorted by bytes to recover, largest
 * first.
 */
function* findLogs(
  resources: LogResources,
  directory: LogDirectory,
  progress: LoadProgress,
): Steps<Omit<LoadedDirectory, 'logs'>> {
  const { disk, logger } = resources.environment;
  const recoveryPoints = yield* readCheckpoint(resources, directory, RECOVERY_POINT_FILE);
  const logStarts = yield* readCheckpoint(resources, directory, LOG_START_FILE);
  const highWatermarks = yield* readCheckpoint(resources, directory, HIGH_WATERMARK_FILE);
  const cleaned = yield* readCheckpoint(resources, directory, CLEANER_FILE);
  const logs: { readonly log: LazyLog; readonly bytes: number }[] = [];
  const deleted: string[] = [];
  const orphans = new Set<string>();
  for (const checkpoint of [recoveryPoints, logStarts, highWatermarks, cleaned]) {
    let count = 0;
    for (const name of checkpoint.keys()) {
      orphans.add(name);
      if (++count % LOGS_PER_STEP === 0) yield;
    }
  }
  const listing = directory.listing ?? new DirectoryListing(disk, directory.path);
  directory.listing = null;
  yield* listing.ready();
  for (const entry of listing.entries()) {
    const parsed = entry.kind === 'directory' ? parsePartitionDirectory(entry.name) : null;
    // The metadata log is loaded separately, for Raft.
    if (parsed === null || parsed.topic === METADATA_TOPIC) continue;
    const path = `${directory.path}/${entry.name}`;
    if (parsed.state === 'delete') {
      deleted.push(path);
    } else if (parsed.state === 'future') {
      logger.warn(
        'Ignoring future replica directory that has no current replica; delete it if its data is not needed',
        { event: 'log_dir.future_directory_ignored', path },
      );
    } else if (parsed.state === 'stray') {
      logger.warn('Ignoring stray partition directory; delete it if its data is not needed', {
        event: 'log_dir.stray_directory_ignored',
        path,
      });
    } else {
      const key = partitionDirectoryName(parsed.topic, parsed.partition);
      const entries = (): DirectoryEntry[] => listing.entriesOf(entry.name);
      const checkpointed = {
        recoveryPoint: recoveryPoints.get(key) ?? 0,
        logStartOffset: logStarts.get(key) ?? 0,
        highWatermark: highWatermarks.get(key) ?? 0,
        cleaned: cleaned.get(key) ?? 0,
      };
      orphans.delete(key);
      const bytes = directory.hadCleanShutdown ? 0 : bytesToRecover(entries(), checkpointed.recoveryPoint);
      progress.onLogFound(bytes);
      const log = {
        topic: parsed.topic,
        partition: parsed.partition,
        directory,
        location: new LogLocation(path),
        trusted: directory.hadCleanShutdown,
        checkpointed,
        hasLogStartEntry: logStarts.has(key),
        entries,
        onChecked: (checkedBytes: number) => progress.onBytesChecked(checkedBytes),
      };
      logs.push({ log, bytes });
    }
    yield;
  }
  logs.sort((a, b) => b.bytes - a.bytes);
  return { lazyLogs: logs.map(({ log }) => log), deleted, orphans };
}

/**
 * Returns the offsets by partition directory name. The map is empty if the file is missing or malformed.
 * @throws DiskError
 */
function* readCheckpoint(
  resources: LogResources,
  directory: LogDirectory,
  file: string,
): Steps<Map<string, number>> {
  const { disk, logger } = resources.environment;
  const path = `${directory.path}/${file}`;
  const offsets = new Map<string, number>();
  try {
    const text = disk.exists(path) ? disk.readFile(path).toString() : '';
    for (const { topic, partition, offset } of offsetEntries(text)) {
      offsets.set(partitionDirectoryName(topic, partition), Math.max(offset, 0));
      if (offsets.size % LOGS_PER_STEP === 0) yield;
    }
    return offsets;
  } catch (error) {
    if (!(error instanceof CheckpointFormatError)) throw error;
    logger.warn('Failed to parse checkpoint file; treating it as empty', {
      event: 'log_dir.checkpoint_corrupt',
      path,
      error,
    });
    return new Map();
  }
}
