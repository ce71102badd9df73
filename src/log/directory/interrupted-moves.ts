import { DiskError } from '../../io/disk.ts';
import { parsePartitionDirectory, partitionDirectoryName, replacedDirectoryName } from './file-names.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from '../log-environment.ts';

const FUTURE_SUFFIX = '-future';

/** A replica move between log directories that was in progress when the broker stopped. */
export interface UnfinishedMove {
  readonly topic: string;
  readonly partition: number;
  /** The destination directory. */
  readonly directory: LogDirectory;
}

export interface RecoveredMoves {
  /** The moves to restart. */
  readonly unfinished: readonly UnfinishedMove[];
  /** False if a future log may still be waiting to be promoted. */
  readonly isComplete: boolean;
}

interface FutureDirectory extends UnfinishedMove {
  readonly name: string;
}

/**
 * Resolves the future logs left by the previous run, before any log is loaded. If the current log was already
 * renamed to `-delete`, the future log is complete and durable, and is promoted. If the current log still
 * exists, it has all the data, so the future log is deleted and the move starts over. A future log with
 * neither is left in place.
 *
 * Nothing is changed if any directory is offline, because it may hold the current log. A directory that fails
 * here is taken offline, so that a replica stored in it is not recreated empty.
 */
export function recoverInterruptedMoves(
  environment: LogEnvironment,
  directories: readonly LogDirectory[],
): RecoveredMoves {
  const unfinished: UnfinishedMove[] = [];
  if (directories.some(({ offline }) => offline)) return { unfinished, isComplete: false };
  try {
    resolveFutureLogs(environment, directories, unfinished);
    return { unfinished, isComplete: true };
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    environment.logger.warn(
      'Failed to recover interrupted replica moves; leaving the future replicas in place',
      {
        event: 'log_dir.future_replica_recovery_failed',
        error,
      },
    );
    for (const directory of directories)
      if (`${error.path}/`.startsWith(`${directory.path}/`)) directory.fail(error);
    return { unfinished, isComplete: false };
  }
}

/**
 * @param unfinished receives the moves to restart
 * @throws DiskError
 */
function resolveFutureLogs(
  { disk, logger }: LogEnvironment,
  directories: readonly LogDirectory[],
  unfinished: UnfinishedMove[],
): void {
  const entriesOf = ({ listing, path }: LogDirectory) => listing?.entries() ?? disk.list(path);
  if (!directories.some((directory) => entriesOf(directory).some(({ name }) => name.endsWith(FUTURE_SUFFIX))))
    return;
  const futures: FutureDirectory[] = [];
  const live = new Set<string>();
  const deleted = new Set<string>();
  const deletedNames = new Set<string>();
  for (const directory of directories) {
    for (const { kind, name } of entriesOf(directory)) {
      const parsed = kind === 'directory' ? parsePartitionDirectory(name) : null;
      if (parsed === null) continue;
      const key = partitionDirectoryName(parsed.topic, parsed.partition);
      if (parsed.state === 'live') live.add(key);
      else if (parsed.state === 'future') futures.push({ ...parsed, directory, name });
      else if (parsed.state === 'delete') {
        deleted.add(key);
        deletedNames.add(name);
      }
    }
  }
  // A partition may also have future logs left over from earlier moves, so the one that shares its unique ID
  // with a `-delete` directory comes first. A match is not required, because older releases used another ID.
  const rank = ({ name }: FutureDirectory): number => (deletedNames.has(replacedDirectoryName(name)) ? 0 : 1);
  for (const { topic, partition, directory, name } of futures.sort((a, b) => rank(a) - rank(b))) {
    const key = partitionDirectoryName(topic, partition);
    const path = `${directory.path}/${name}`;
    directory.listing?.invalidate();
    if (live.has(key)) {
      disk.removeTree(path);
      unfinished.push({ topic, partition, directory });
    } else if (deleted.has(key)) {
      logger.info('Completing an interrupted replica move by promoting the future replica', {
        event: 'log_dir.future_replica_promoted',
        path,
      });
      disk.rename(path, `${directory.path}/${key}`);
      live.add(key);
    }
  }
}
