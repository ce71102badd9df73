import { BrokerError } from '../../base/broker-error.ts';
import type { Steps } from '../../base/steps.ts';
import { type Disk, DiskError, type DiskLock } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { CheckpointFormatError } from './checkpoint-file.ts';
import {
  BOOTSTRAP_FILE,
  LOCK_FILE,
  LOG_SUFFIX,
  META_PROPERTIES_FILE,
  METADATA_LOG_DIRECTORY,
  parsePartitionDirectory,
} from './file-names.ts';
import { type MetaProperties, parseMetaProperties } from './meta-properties.ts';

/** Locking and ownership checks that startup and formatting run before they modify a log directory. */

/**
 * Durably creates a directory and its missing parents. Otherwise a crash could lose the directory along with
 * files flushed inside it.
 * @throws DiskError
 */
export function* createDirectoryDurably(disk: Disk, path: string): Steps<void> {
  const parents: string[] = [];
  for (
    let current = path;
    current.includes('/') && current !== '/' && !disk.exists(current);
    current = parentOf(current)
  )
    parents.push(parentOf(current));
  disk.makeDirectory(path);
  for (const parent of parents.toReversed()) {
    yield* completeDisk((done) => disk.flushDirectory(parent, done));
  }
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf('/')));
}

/**
 * Acquires the directory's lock file.
 * @throws BrokerError `DIRECTORY_LOCKED` if the lock is already held
 * @throws DiskError
 */
export function lockDirectory(disk: Disk, path: string): DiskLock {
  try {
    return disk.lock(`${path}/${LOCK_FILE}`);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'ELOCKED') throw error;
    throw new BrokerError('DIRECTORY_LOCKED', `${path} is in use by another broker (${error.message})`, {
      cause: error,
    });
  }
}

/**
 * Closes the contents of a directory to other users. It must be locked, except for a dry run.
 * @throws BrokerError `DIRECTORY_EXPOSED` if they keep their access to its data, unless `acceptsExposure`
 * @throws DiskError
 */
export function restrictDirectory(
  disk: Disk,
  path: string,
  {
    acceptsExposure = false,
    dryRun = false,
  }: { readonly acceptsExposure?: boolean; readonly dryRun?: boolean } = {},
): void {
  const isData = (name: string): boolean => name === BOOTSTRAP_FILE || parsePartitionDirectory(name) !== null;
  const exposed = disk.restrictAccess(path, { marker: META_PROPERTIES_FILE, isData, dryRun });
  if (exposed === null || acceptsExposure) return;
  throw new BrokerError(
    'DIRECTORY_EXPOSED',
    `${exposed} is open to all users, and the node cannot close it: give ${path} to the node's user with ` +
      '"chown -R", or set odradek.accept.world.readable.data=true',
  );
}

/**
 * Returns the directory's `meta.properties`, or null if there is none.
 * @throws BrokerError `DIRECTORY_UNREADABLE` if the file is corrupt
 * @throws DiskError
 */
export function readMetaProperties(disk: Disk, path: string): MetaProperties | null {
  const file = `${path}/${META_PROPERTIES_FILE}`;
  if (!disk.exists(file)) return null;
  try {
    return parseMetaProperties(disk.readFile(file).toString());
  } catch (error) {
    if (!(error instanceof CheckpointFormatError)) throw error;
    throw unreadableDirectoryError(file, error);
  }
}

/**
 * Checks that all directories belong to this node and to one cluster, and that none is a copy of another.
 * @param metas the properties by path; null for an unformatted directory
 * @param expected a null `clusterId` adopts the ID of the first directory that has one
 * @returns the cluster ID, or null if none was expected or found
 * @throws BrokerError `DIRECTORY_MISMATCH`
 */
export function checkOwnership(
  metas: ReadonlyMap<string, MetaProperties | null>,
  expected: { readonly nodeId: number; readonly clusterId: string | null },
): string | null {
  let { clusterId } = expected;
  for (const [path, meta] of metas) {
    if (meta === null) continue;
    if (meta.nodeId !== expected.nodeId)
      throw mismatchError(
        `${path} belongs to node ${meta.nodeId} according to its ${META_PROPERTIES_FILE}, but this is ` +
          `node ${expected.nodeId}: set node.id to ${meta.nodeId} or point log.dirs elsewhere`,
      );
    clusterId ??= meta.clusterId;
    if (meta.clusterId !== null && meta.clusterId !== clusterId)
      throw mismatchError(
        `${path} belongs to cluster ${meta.clusterId} according to its ${META_PROPERTIES_FILE}, not ` +
          `${clusterId}: point log.dirs elsewhere, or remove the directory if its data is not needed`,
      );
  }
  checkDirectoryIds(metas);
  return clusterId;
}

/**
 * Rejects duplicate directory IDs. A copied directory has the same ID as the original, so the controller
 * could not distinguish them.
 */
function checkDirectoryIds(metas: ReadonlyMap<string, MetaProperties | null>): void {
  const paths = new Map<string, string>();
  for (const [path, meta] of metas) {
    if (meta === null || meta.directoryId === null) continue;
    const other = paths.get(meta.directoryId);
    if (other !== undefined)
      throw mismatchError(
        `${other} and ${path} have the same directory id ${meta.directoryId} in ` +
          `${META_PROPERTIES_FILE}, so one is a copy of the other: remove one of them from log.dirs`,
      );
    paths.set(meta.directoryId, path);
  }
}

/**
 * Whether the directory contains logs. Ignores a metadata log without segments, which an interrupted format
 * leaves behind.
 * @throws DiskError
 */
export function containsLogs(disk: Disk, path: string): boolean {
  return disk.list(path).some(({ kind, name }) => {
    if (kind !== 'directory' || parsePartitionDirectory(name) === null) return false;
    if (name !== METADATA_LOG_DIRECTORY) return true;
    return disk.list(`${path}/${name}`).some((file) => file.name.endsWith(LOG_SUFFIX));
  });
}

export function missingMetaPropertiesError(path: string): BrokerError {
  return new BrokerError(
    'DIRECTORY_NOT_EMPTY',
    `${path} contains logs but no meta.properties: restore that file, or point log.dirs elsewhere`,
  );
}

export function unreadableDirectoryError(path: string, cause: Error): BrokerError {
  return new BrokerError('DIRECTORY_UNREADABLE', `${path} cannot be used: ${cause.message}`, { cause });
}

function mismatchError(message: string): BrokerError {
  return new BrokerError('DIRECTORY_MISMATCH', message);
}
