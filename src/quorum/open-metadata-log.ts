import { BrokerError } from '../base/broker-error.ts';
import { METADATA_TOPIC_ID } from '../base/uuid.ts';
import { DiskError } from '../io/disk.ts';
import { formatCleanShutdown } from '../log/clean-shutdown.ts';
import { CLEAN_SHUTDOWN_FILE, METADATA_LOG_DIRECTORY, METADATA_TOPIC } from '../log/file-names.ts';
import type { LogConfig } from '../log/log-config.ts';
import type { LogDirectory } from '../log/log-directory.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { loadLog } from '../log/log-loader.ts';
import { newResources, newScanner } from '../log/log-resources.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { runSteps } from '../base/steps.ts';

/**
 * Opens `__cluster_metadata-0` in a directory, or makes it. It is not known to the log manager, which passes
 * it by. All of it is checked at every start, clean stop or not: it is small, and everything hangs on it.
 * After a crash it is cut where its batches end to be whole, as nothing from there on was acknowledged; after
 * a clean stop such a place means that the disk has lost what was committed, and the node does not go on with
 * less than it knew: it would lead, or vote, as if that had never been. Errors: `DISK_FAILED`,
 * `METADATA_CORRUPT`.
 */
export function openMetadataLog(
  environment: LogEnvironment,
  directory: LogDirectory,
  config: LogConfig,
  done: (error: BrokerError | null, log: PartitionLog | null) => void,
): void {
  const path = `${directory.path}/${METADATA_LOG_DIRECTORY}`;
  // A vote or commit that waits for the fsync of a data segment would cause an election.
  environment.disk.prioritize?.(path);
  try {
    environment.disk.makeDirectory(path);
  } catch (error) {
    return failed(error);
  }
  const request = {
    topic: METADATA_TOPIC,
    partition: 0,
    directory,
    place: { path },
    config,
    trusted: false,
    refusesDamage: directory.wasClean,
    checkpointed: { recoveryPoint: 0, logStartOffset: 0, highWatermark: 0, cleaned: 0 },
    defaultTopicId: METADATA_TOPIC_ID,
  };
  return runSteps(
    environment.clock,
    loadLog(newResources(environment), newScanner(), request),
    (error, log) => {
      if (log !== undefined) return done(null, log);
      if (!(error instanceof BrokerError)) return failed(error);
      return keepMarker(environment, directory, () => done(error, null));
    },
  );

  function failed(error: unknown): void {
    if (!(error instanceof DiskError)) throw error;
    done(
      new BrokerError('DISK_FAILED', `The metadata log cannot be opened: ${error.message}`, { cause: error }),
      null,
    );
  }
}

/**
 * The marker of the clean stop was taken; nothing has changed since, and the next start must know that, too.
 */
function keepMarker(environment: LogEnvironment, directory: LogDirectory, done: () => void): void {
  const path = `${directory.path}/${CLEAN_SHUTDOWN_FILE}`;
  const marker = Buffer.from(formatCleanShutdown(directory.markerBrokerEpoch));
  environment.disk.replaceFile(path, marker, (error) => {
    if (error !== null)
      environment.logger.warn('Failed to restore the clean shutdown marker of the metadata log directory', {
        event: 'metadata.shutdown_marker_restore_failed',
        path,
        error,
      });
    done();
  });
}
