import { BrokerError } from '../../base/broker-error.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { randomUuid, ZERO_UUID } from '../../base/uuid.ts';
import { DiskError, type DiskLock } from '../../io/disk.ts';
import { awaitDisk, completeDisk } from '../../io/disk-steps.ts';
import { mayHaveLostWrites, writeBootId } from './boot-id-file.ts';
import { parseCleanShutdown } from './clean-shutdown.ts';
import { DirectoryListing } from './directory-listing.ts';
import {
  checkOwnership,
  containsLogs,
  missingMetaPropertiesError,
  lockDirectory,
  createDirectoryDurably,
  readMetaProperties,
  restrictDirectory,
  unreadableDirectoryError,
} from './directory-ownership.ts';
import { CLEAN_SHUTDOWN_FILE, META_PROPERTIES_FILE, METADATA_LOG_DIRECTORY } from './file-names.ts';
import { type DirectoryProperties, LogDirectory } from './log-directory.ts';
import type { LogEnvironment } from '../log-environment.ts';
import { formatMetaProperties, type MetaProperties } from './meta-properties.ts';
import { isOutOfDescriptors, tooManyFilesError } from '../disk-errors.ts';

export interface OpenDirectoriesOptions {
  /** The distinct absolute paths in `log.dirs` and `metadata.log.dir`. */
  readonly paths: readonly string[];
  /** `node.id`. A directory that belongs to another node is rejected. */
  readonly nodeId: number;
  /**
   * The required cluster ID. If null, the ID of the first formatted directory is used, or a new ID if none is
   * formatted.
   */
  readonly clusterId: string | null;
  /** The ID for a new cluster. Random by default. */
  readonly newClusterId?: string | null;
  /** Whether to format unformatted directories (development profile) instead of rejecting them. */
  readonly formatIfBlank: boolean;
  /** Whether all directories have been formatted, so that a missing or blank one means a failed disk. */
  readonly wereFormatted?: boolean;
  /** `odradek.accept.world.readable.data`. */
  readonly acceptsExposure?: boolean;
  /**
   * The only directory in which a disk error is fatal; others are opened offline instead, unless file
   * descriptors ran out. If omitted, every disk error is fatal.
   */
  readonly essentialPath?: string;
}

/** Called once. On failure no lock is held. */
export type OpenDirectoriesCallback = (error: BrokerError | null, directories: LogDirectory[]) => void;

/**
 * Creates, locks, optionally formats, and reads the log directories. Clean shutdown markers are durably
 * removed, so that a later crash is detected.
 *
 * Errors: `DIRECTORY_LOCKED`, `DIRECTORY_NOT_FORMATTED`, `DIRECTORY_NOT_EMPTY`, `DIRECTORY_MISMATCH`,
 * `DIRECTORY_UNREADABLE`, `DIRECTORY_EXPOSED`, `TOO_MANY_FILES`.
 */
export function openLogDirectories(
  environment: LogEnvironment,
  options: OpenDirectoriesOptions,
  done: OpenDirectoriesCallback,
): void {
  const locks = new Map<string, DiskLock>();
  runSteps(environment.clock, openAll(environment, options, locks), (error, directories) => {
    if (directories !== undefined) return done(null, directories);
    for (const lock of locks.values()) lock.release();
    if (error instanceof BrokerError) return done(error, []);
    if (error instanceof DiskError)
      return done(
        isOutOfDescriptors(error) ? tooManyFilesError(error) : unreadableDirectoryError(error.path, error),
        [],
      );
    throw error;
  });
}

function* openAll(
  environment: LogEnvironment,
  options: OpenDirectoriesOptions,
  locks: Map<string, DiskLock>,
): Steps<LogDirectory[]> {
  const { disk, random } = environment;
  const failed = new Map<string, DiskError>();
  const metas = new Map<string, MetaProperties | null>();
  for (const path of options.paths) {
    try {
      const metaFile = `${path}/${META_PROPERTIES_FILE}`;
      if (options.wereFormatted === true && !disk.exists(metaFile))
        throw new DiskError('ENOENT', metaFile, 'find');
      yield* createDirectoryDurably(disk, path);
      locks.set(path, lockDirectory(disk, path));
      metas.set(path, readMetaUnlessBlank(environment, path));
    } catch (error) {
      failed.set(path, toleratedFailure(options, path, error));
    }
  }
  const clusterId = checkOwnership(metas, options) ?? options.newClusterId ?? randomUuid(random);
  const directories: LogDirectory[] = [];
  for (const [path, meta] of metas) {
    if (meta === null && !options.formatIfBlank) throw notFormattedError(path, 'meta.properties is missing');
    const directoryId = meta?.directoryId ?? randomUuid(random);
    if (meta?.directoryId === null)
      environment.logger.warn('meta.properties has no directory.id; generating one', {
        event: 'log_dir.id_assigned',
        path: `${path}/${META_PROPERTIES_FILE}`,
        directoryId,
      });
    try {
      yield* prepareDirectory(disk, options, path, meta, { clusterId, nodeId: options.nodeId, directoryId });
      const marker = yield* consumeCleanShutdownMarker(environment, path);
      const wasRebooted = !marker.hadCleanShutdown && mayHaveLostWrites(disk, path);
      // After a crash, the previous boot ID must be kept until the logs are recovered.
      if (meta === null || marker.hadCleanShutdown) yield* recordBootId(environment, path);
      const properties: DirectoryProperties = {
        path,
        directoryId,
        clusterId,
        ...marker,
        mayHaveLostWrites: wasRebooted,
      };
      const directory = new LogDirectory(properties, locks.get(path) as DiskLock);
      directory.listing = new DirectoryListing(disk, path);
      directories.push(directory);
    } catch (error) {
      failed.set(path, toleratedFailure(options, path, error));
    }
  }
  for (const [path, cause] of failed) {
    environment.logger.error('Failed to open log directory; marking it offline', {
      event: 'log_dir.open_failed',
      path,
      error: cause,
    });
    directories.push(offlineDirectory(path, clusterId, locks.get(path), cause));
  }
  return directories;
}

/** Closes a directory to other users, and writes `meta.properties` if it is missing or outdated. */
function* prepareDirectory(
  disk: LogEnvironment['disk'],
  { acceptsExposure = false }: OpenDirectoriesOptions,
  path: string,
  meta: MetaProperties | null,
  identity: Parameters<typeof formatMetaProperties>[0],
): Steps<void> {
  // This comes first, because a rewritten file would hide that the directory was open.
  if (meta !== null) restrictDirectory(disk, path, { acceptsExposure });
  if (meta?.version === 1 && meta.directoryId !== null) return;
  const content = Buffer.from(formatMetaProperties(identity));
  const error = yield* awaitDisk((done) =>
    disk.replaceFile(`${path}/${META_PROPERTIES_FILE}`, content, done),
  );
  if (error !== null) throw error;
  // The file system may have no permissions.
  if (meta === null) restrictDirectory(disk, path, { acceptsExposure });
}

/** @throws BrokerError if the directory has data but no `meta.properties` */
function readMetaUnlessBlank({ disk }: LogEnvironment, path: string): MetaProperties | null {
  const meta = readMetaProperties(disk, path);
  if (meta !== null) return meta;
  if (containsLogs(disk, path)) throw missingMetaPropertiesError(path);
  if (disk.exists(`${path}/${METADATA_LOG_DIRECTORY}`))
    throw notFormattedError(path, 'formatting was interrupted');
  return null;
}

function offlineDirectory(
  path: string,
  clusterId: DirectoryProperties['clusterId'],
  lock: DiskLock | undefined,
  cause: DiskError,
): LogDirectory {
  const unknown = { hadCleanShutdown: false, markerBrokerEpoch: -1, mayHaveLostWrites: true };
  const properties: DirectoryProperties = { path, directoryId: ZERO_UUID, clusterId, ...unknown };
  const directory = new LogDirectory(properties, lock ?? { release: () => undefined });
  directory.fail(cause);
  return directory;
}

/** Returns `error` if the broker can start with this directory offline, and rethrows it otherwise. */
function toleratedFailure(options: OpenDirectoriesOptions, path: string, error: unknown): DiskError {
  const isTolerated = options.essentialPath !== undefined && options.essentialPath !== path;
  if (isTolerated && error instanceof DiskError && !isOutOfDescriptors(error)) return error;
  throw error;
}

function* recordBootId({ disk }: LogEnvironment, path: string): Steps<void> {
  yield* completeDisk((done) => writeBootId(disk, path, done));
}

/** Reads the clean shutdown marker and durably removes it. */
function* consumeCleanShutdownMarker(
  environment: LogEnvironment,
  path: string,
): Steps<{ hadCleanShutdown: boolean; markerBrokerEpoch: number }> {
  const { disk } = environment;
  const file = `${path}/${CLEAN_SHUTDOWN_FILE}`;
  if (!disk.exists(file)) return { hadCleanShutdown: false, markerBrokerEpoch: -1 };
  const markerBrokerEpoch = parseCleanShutdown(disk.readFile(file).toString());
  disk.remove(file);
  yield* completeDisk((done) => disk.flushDirectory(path, done));
  return { hadCleanShutdown: true, markerBrokerEpoch };
}

function notFormattedError(path: string, reason: string): BrokerError {
  return new BrokerError(
    'DIRECTORY_NOT_FORMATTED',
    `${path} is not formatted (${reason}): check log.dirs and that the disk is mounted`,
  );
}
