import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import { DiskError } from '../../io/disk.ts';
import type { Steps } from '../../base/steps.ts';
import { CheckpointFormatError } from './checkpoint-file.ts';
import {
  LOG_SUFFIX,
  PARTITION_METADATA_FILE,
  parsePartitionDirectory,
  strayDirectoryName,
} from './file-names.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from '../log-environment.ts';
import { parsePartitionMetadata } from './partition-metadata.ts';
import { isResourceExhausted } from '../disk-errors.ts';

/** One of several partition directories with the same name. */
interface Duplicate {
  readonly topic: string;
  readonly partition: number;
  readonly directory: LogDirectory;
  readonly path: string;
}

/**
 * Renames duplicate partition directories that belong to deleted topics to `-stray`, before any log is
 * loaded. They appear when a topic is deleted and recreated while a log directory is offline. Duplicates that
 * may both hold records of the current topic are left for the caller to reject.
 * @param topicIdOf returns the current ID of a topic, or undefined if it does not exist
 */
export function* renameStaleDuplicates(
  environment: LogEnvironment,
  directories: readonly LogDirectory[],
  topicIdOf: (topic: string) => Uuid | undefined,
): Steps<void> {
  if (directories.length === 1) return;
  const byName = new Map<string, Duplicate[]>();
  for (const directory of directories) {
    if (directory.listing !== null) yield* directory.listing.ready();
    tryFileOperation(directory, () => {
      for (const { kind, name } of directory.listing?.entries() ?? environment.disk.list(directory.path)) {
        const parsed = kind === 'directory' ? parsePartitionDirectory(name) : null;
        if (parsed?.state !== 'live') continue;
        const duplicate = { ...parsed, directory, path: `${directory.path}/${name}` };
        byName.set(name, [...(byName.get(name) ?? []), duplicate]);
      }
    });
  }
  for (const duplicates of byName.values()) {
    if (duplicates.length === 1) continue;
    resolveDuplicates(environment, duplicates, topicIdOf((duplicates[0] as Duplicate).topic));
    yield;
  }
}

/**
 * Renames the duplicates that belong to a deleted topic to `-stray`. Then renames empty duplicates without a
 * topic ID, as long as more than one log remains.
 */
function resolveDuplicates(
  environment: LogEnvironment,
  duplicates: readonly Duplicate[],
  topicId: Uuid | undefined,
): void {
  const { disk } = environment;
  const remaining = new Set(duplicates);
  const emptyDuplicates: Duplicate[] = [];
  const markStray = (duplicate: Duplicate): void => {
    tryFileOperation(duplicate.directory, () => renameToStray(environment, duplicate));
    remaining.delete(duplicate);
  };
  for (const duplicate of duplicates) {
    tryFileOperation(duplicate.directory, () => {
      const id = readTopicId(environment, duplicate);
      if (topicId === undefined || (id !== ZERO_UUID && id !== topicId)) return markStray(duplicate);
      // partition.metadata is written with the first record, so an empty log may have none.
      const isEmpty = disk
        .list(duplicate.path)
        .every((entry) => !entry.name.endsWith(LOG_SUFFIX) || entry.sizeBytes === 0);
      if (id === ZERO_UUID && isEmpty) emptyDuplicates.push(duplicate);
    });
  }
  for (const duplicate of emptyDuplicates) if (remaining.size > 1) markStray(duplicate);
}

/**
 * Returns `ZERO_UUID` if `partition.metadata` is missing or corrupt.
 * @throws DiskError
 */
function readTopicId({ disk }: LogEnvironment, { path }: Duplicate): Uuid {
  const file = `${path}/${PARTITION_METADATA_FILE}`;
  try {
    return disk.exists(file) ? parsePartitionMetadata(disk.readFile(file).toString()) : ZERO_UUID;
  } catch (error) {
    if (!(error instanceof CheckpointFormatError)) throw error;
    return ZERO_UUID;
  }
}

/** @throws DiskError */
function renameToStray(
  { disk, logger, random }: LogEnvironment,
  { topic, partition, directory, path }: Duplicate,
): void {
  const newPath = `${directory.path}/${strayDirectoryName(topic, partition, random)}`;
  disk.rename(path, newPath);
  directory.listing?.invalidate();
  logger.warn(
    'Renamed a stale copy of a partition that exists in several log directories; delete it if its data is not needed',
    {
      event: 'log.duplicate_renamed',
      path,
      newPath,
    },
  );
}

/** Runs `action` if the directory is online. Any disk error but resource exhaustion takes it offline. */
function tryFileOperation(directory: LogDirectory, action: () => void): void {
  try {
    if (!directory.offline) action();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    if (!isResourceExhausted(error)) directory.fail(error);
  }
}
