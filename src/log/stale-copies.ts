import { type Uuid, ZERO_UUID } from '../base/uuid.ts';
import { DiskError } from '../io/disk.ts';
import type { Steps } from '../base/steps.ts';
import { CheckpointFormatError } from './checkpoint-file.ts';
import {
  LOG_SUFFIX,
  PARTITION_METADATA_FILE,
  parsePartitionDirectory,
  strayDirectoryName,
} from './file-names.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from './log-environment.ts';
import { parsePartitionMetadata } from './partition-metadata.ts';
import { isShortage } from './shortage.ts';

/** One of several partition directories with the same name. */
interface Copy {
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
export function* setAsideStaleCopies(
  environment: LogEnvironment,
  directories: readonly LogDirectory[],
  topicIdOf: (topic: string) => Uuid | undefined,
): Steps<void> {
  if (directories.length === 1) return;
  const byName = new Map<string, Copy[]>();
  for (const directory of directories) {
    if (directory.listing !== null) yield* directory.listing.ready();
    guarded(directory, () => {
      for (const { kind, name } of directory.listing?.entries() ?? environment.disk.list(directory.path)) {
        const parsed = kind === 'directory' ? parsePartitionDirectory(name) : null;
        if (parsed?.state !== 'live') continue;
        const copy = { ...parsed, directory, path: `${directory.path}/${name}` };
        byName.set(name, [...(byName.get(name) ?? []), copy]);
      }
    });
  }
  for (const copies of byName.values()) {
    if (copies.length === 1) continue;
    resolve(environment, copies, topicIdOf((copies[0] as Copy).topic));
    yield;
  }
}

function resolve(environment: LogEnvironment, copies: readonly Copy[], topicId: Uuid | undefined): void {
  const { disk } = environment;
  const remaining = new Set(copies);
  const unused: Copy[] = [];
  const setAside = (copy: Copy): void => {
    guarded(copy.directory, () => rename(environment, copy));
    remaining.delete(copy);
  };
  for (const copy of copies) {
    guarded(copy.directory, () => {
      const id = readTopicId(environment, copy);
      if (topicId === undefined || (id !== ZERO_UUID && id !== topicId)) return setAside(copy);
      // partition.metadata is written with the first record, so an empty log may have none.
      const isEmpty = disk
        .list(copy.path)
        .every((one) => !one.name.endsWith(LOG_SUFFIX) || one.sizeBytes === 0);
      if (id === ZERO_UUID && isEmpty) unused.push(copy);
    });
  }
  for (const copy of unused) if (remaining.size > 1) setAside(copy);
}

/** Returns `ZERO_UUID` if `partition.metadata` is missing or corrupt. @throws DiskError */
function readTopicId({ disk }: LogEnvironment, { path }: Copy): Uuid {
  const file = `${path}/${PARTITION_METADATA_FILE}`;
  try {
    return disk.exists(file) ? parsePartitionMetadata(disk.readFile(file).toString()) : ZERO_UUID;
  } catch (error) {
    if (!(error instanceof CheckpointFormatError)) throw error;
    return ZERO_UUID;
  }
}

/** @throws DiskError */
function rename({ disk, logger, random }: LogEnvironment, { topic, partition, directory, path }: Copy): void {
  const newPath = `${directory.path}/${strayDirectoryName(topic, partition, random)}`;
  disk.rename(path, newPath);
  directory.listing?.changed();
  logger.warn('Renamed the duplicate log of a deleted topic', {
    event: 'log.duplicate_renamed',
    path,
    newPath,
  });
}

/** Runs `action` if the directory is online. Any disk error but resource exhaustion takes it offline. */
function guarded(directory: LogDirectory, act: () => void): void {
  try {
    if (!directory.offline) act();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    if (!isShortage(error)) directory.fail(error);
  }
}
