import { BrokerError } from '../base/broker-error.ts';
import { METADATA_TOPIC_ID } from '../base/uuid.ts';
import { type Disk, DiskError } from '../io/disk.ts';
import { formatCleanShutdown } from '../log/directory/clean-shutdown.ts';
import { CLEAN_SHUTDOWN_FILE, METADATA_LOG_DIRECTORY, METADATA_TOPIC } from '../log/directory/file-names.ts';
import { isOutOfSpace } from '../log/disk-errors.ts';
import type { LogConfig } from '../log/log-config.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { awaitDisk } from '../io/disk-steps.ts';
import type { LoadRequest } from '../log/recovery/load-context.ts';
import { loadLog } from '../log/recovery/log-loader.ts';
import { createLogResources, newScanner } from '../log/log-resources.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import { COMMIT_CHECKPOINT_FILE, readRequiredEndOffset, unlessInSnapshot } from './commit-checkpoint.ts';
import { FLUSH_CHECKPOINT_FILE, readVotersEndOffset } from './flush-checkpoint.ts';
import { findCorruptLastEpoch } from './last-epoch.ts';
import { LogLocation } from '../log/directory/log-location.ts';

/**
 * Opens or creates `__cluster_metadata-0` in a directory. The log manager does not manage this log.
 *
 * The entire log is validated at every startup, because it is small and critical. After a crash it is
 * truncated at a torn write. An invalid batch after a clean shutdown or below the commit checkpoint means
 * that the disk lost committed data, so startup fails rather than let the node vote or lead without it.
 *
 * Fails with `DISK_FAILED` or `METADATA_CORRUPT`.
 */
export function openMetadataLog(
  environment: LogEnvironment,
  directory: LogDirectory,
  config: LogConfig,
  done: (error: BrokerError | null, log: PartitionLog | null) => void,
): void {
  const path = `${directory.path}/${METADATA_LOG_DIRECTORY}`;
  // Prioritize this log's I/O: a vote or commit that waited behind the fsync of a data segment could cause an
  // election.
  environment.disk.prioritize?.(path);
  let checkpoints: Checkpoint[];
  try {
    environment.disk.makeDirectory(path);
    checkpoints = readCheckpoints(environment.disk, path);
  } catch (error) {
    return onError(error);
  }
  const requiredEndOffset = Math.max(...checkpoints.map(({ offset }) => offset));
  const request = {
    topic: METADATA_TOPIC,
    partition: 0,
    directory,
    location: new LogLocation(path),
    config,
    trusted: false,
    beforeTruncation: (endOffset: number, file: string, reason: string): void => {
      if (directory.hadCleanShutdown || endOffset < requiredEndOffset)
        throw corruption(endOffset, file, reason);
    },
    // Recovery point 0 makes the loader validate every segment.
    checkpointed: { recoveryPoint: 0, logStartOffset: 0, highWatermark: 0, cleaned: 0 },
    defaultTopicId: METADATA_TOPIC_ID,
  };
  const load = loadLog(createLogResources(environment), newScanner(), request);
  return runSteps(environment.clock, load, onLoaded);

  function onLoaded(error: unknown, log?: PartitionLog): void {
    if (log === undefined) return onError(error);
    return runSteps(environment.clock, finishRecovery(log, request, requiredEndOffset), (failure) =>
      failure === null ? done(null, log) : log.close(() => onError(failure)),
    );
  }

  function corruption(endOffset: number, file: string, reason: string): BrokerError {
    const markers = [
      ...(directory.hadCleanShutdown ? [`${directory.path}/${CLEAN_SHUTDOWN_FILE}`] : []),
      ...checkpoints.filter(({ offset }) => endOffset < offset).map(({ name }) => `${path}/${name}`),
    ];
    return new BrokerError(
      'METADATA_CORRUPT',
      `${file} is corrupt: ${reason}. If another controller has the metadata, move ${path} away to fetch it ` +
        `again. Otherwise restore the file, or remove ${markers.join(' and ')} to truncate the log, which loses metadata`,
    );
  }

  function reject(error: BrokerError): void {
    if (directory.hadCleanShutdown)
      restoreCleanShutdownMarker(environment, directory, () => done(error, null));
    else done(error, null);
  }

  function onError(error: unknown): void {
    if (error instanceof BrokerError) return reject(error);
    if (!(error instanceof DiskError)) throw error;
    return done(
      new BrokerError('DISK_FAILED', `Cannot open the metadata log: ${error.message}`, { cause: error }),
      null,
    );
  }
}

/** A file with an offset that the log must reach. */
interface Checkpoint {
  readonly name: string;
  readonly offset: number;
}

/** @throws DiskError */
function readCheckpoints(disk: Disk, path: string): Checkpoint[] {
  return [
    { name: COMMIT_CHECKPOINT_FILE, offset: readRequiredEndOffset(disk, path) },
    // With an outdated voter set, the node could take a minority for a quorum.
    { name: FLUSH_CHECKPOINT_FILE, offset: unlessInSnapshot(disk, path, readVotersEndOffset(disk, path)) },
  ];
}

/** Validates the end of the loaded log and makes it durable. */
function* finishRecovery(log: PartitionLog, request: LoadRequest, requiredEndOffset: number): Steps<void> {
  const { logEndOffset, path } = log;
  if (logEndOffset < requiredEndOffset) {
    const lastFile = log.segments.at(-1)?.file.path;
    const reason = `it ends at offset ${logEndOffset} in ${lastFile}, but was flushed up to ${requiredEndOffset}`;
    request.beforeTruncation?.(logEndOffset, path, reason);
  }
  const baseOffset = findCorruptLastEpoch(log);
  if (baseOffset !== null) {
    request.beforeTruncation?.(
      baseOffset,
      path,
      `the batch at offset ${baseOffset} has an invalid leader epoch`,
    );
    const failure = yield* awaitDisk((done) => log.truncateTo(baseOffset, done));
    if (failure !== null) throw failure;
  }
  if (request.directory.hadCleanShutdown || logEndOffset === 0) return;
  // Raft takes the loaded log as durable, but a killed process may have left its end in the page cache.
  const error = yield* awaitDisk((done) => log.flush(done));
  // A full disk must not prevent startup. It fails only the small files: a segment's fsync reports EIO.
  if (error !== null && !isOutOfSpace(error)) throw error;
}

/**
 * Restores the clean shutdown marker that startup consumed. The log is unchanged, so the next startup must
 * not treat the corruption as a crash and truncate it.
 */
function restoreCleanShutdownMarker(
  environment: LogEnvironment,
  directory: LogDirectory,
  done: () => void,
): void {
  const path = `${directory.path}/${CLEAN_SHUTDOWN_FILE}`;
  const marker = Buffer.from(formatCleanShutdown(directory.markerBrokerEpoch));
  environment.disk.replaceFile(path, marker, (error) => {
    if (error !== null)
      environment.logger.warn(
        'Failed to restore the clean shutdown marker; the corrupt metadata log may be truncated at the next startup',
        {
          event: 'metadata.shutdown_marker_restore_failed',
          path,
          error,
        },
      );
    done();
  });
}
