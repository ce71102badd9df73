/** Worker 0 creates and removes the directories of its node's other workers, which lie inside its own. */
import { BrokerError } from '../base/broker-error.ts';
import type { Steps } from '../base/steps.ts';
import { randomUuid } from '../base/uuid.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { MAX_WORKERS } from '../config/tables/odradek.ts';
import { workerDirectory } from '../config/worker-directory.ts';
import { type Disk, DiskError } from '../io/disk.ts';
import { completeDisk } from '../io/disk-steps.ts';
import {
  containsLogs,
  createDirectoryDurably,
  lockDirectory,
  missingMetaPropertiesError,
  readMetaProperties,
} from '../log/directory/directory-ownership.ts';
import {
  META_PROPERTIES_FILE,
  METADATA_TOPIC,
  parsePartitionDirectory,
} from '../log/directory/file-names.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import { formatMetaProperties } from '../log/directory/meta-properties.ts';
import type { LogEnvironment } from '../log/log-environment.ts';

/** Holds the number of workers, to tell a lost directory from a new worker's. Absent for one worker. */
const WORKER_COUNT_FILE = '.odradek-workers';

/** The number of workers that have directories. */
export function existingWorkerCount(disk: Disk, config: BrokerConfig): number {
  return Math.max(1, ...inReadableDirectories(config, (path) => workerCountIn(disk, path)));
}

/**
 * Checks that the configured workers account for all data in the node's directories. Modifies nothing.
 * @throws BrokerError
 */
export function checkWorkerDirectories(disk: Disk, config: BrokerConfig): void {
  if (config.workerIndex > 0) return;
  inReadableDirectories(config, (path) => {
    const existing = workerCountIn(disk, path);
    for (let index = existing - 1; index > 0; index--) {
      checkNotLost(disk, config, path, index);
      if (index >= config.workerCount) checkRemovable(disk, config, path, index);
    }
  });
}

/**
 * Formats the directories of new workers and deletes those of removed ones.
 * @throws BrokerError, DiskError
 */
export function* updateWorkerDirectories(
  environment: LogEnvironment,
  config: BrokerConfig,
  { path, clusterId }: LogDirectory,
): Steps<void> {
  const { disk, random, logger } = environment;
  const { workerCount } = config;
  const existing = workerCountIn(disk, path);
  for (let index = 1; index < Math.max(workerCount, existing); index++) {
    const directory = workerDirectory(path, index);
    // Not read, because an I/O error must only take the directory offline, when its worker opens it.
    if (disk.exists(`${directory}/${META_PROPERTIES_FILE}`)) continue;
    if (index < existing)
      logger.warn("Continuing without the records in a worker's lost directory", {
        event: 'worker.directory_lost',
        path: directory,
      });
    if (index >= workerCount) continue;
    yield* createDirectoryDurably(disk, directory);
    if (containsLogs(disk, directory)) throw missingMetaPropertiesError(directory);
    const meta = formatMetaProperties({
      clusterId,
      nodeId: config.workerId(index),
      directoryId: randomUuid(random),
    });
    yield* completeDisk((done) =>
      disk.replaceFile(`${directory}/${META_PROPERTIES_FILE}`, Buffer.from(meta), done),
    );
  }
  const emptied: string[] = [];
  for (let index = existing - 1; index >= workerCount; index--) {
    const directory = workerDirectory(path, index);
    if (!disk.exists(directory)) continue;
    // The worker may still have been running during the first check.
    lockDirectory(disk, directory).release();
    checkRemovable(disk, config, path, index);
    // It stays formatted until the count is lowered. Otherwise, it would look lost after a crash.
    for (const { name, kind } of disk.list(directory))
      if (kind === 'directory') disk.removeTree(`${directory}/${name}`);
    emptied.push(directory);
  }
  yield* recordCount(disk, path, workerCount);
  for (const directory of emptied) {
    disk.removeTree(directory);
    logger.info('Deleted the directory of a removed worker', {
      event: 'worker.directory_deleted',
      path: directory,
    });
  }
}

function* recordCount(disk: Disk, path: string, count: number): Steps<void> {
  if (recordedCount(disk, path) === count) return;
  const file = `${path}/${WORKER_COUNT_FILE}`;
  yield* completeDisk((done) => disk.replaceFile(file, Buffer.from(`${count}\n`), done));
  if (count === 1) disk.remove(file);
}

/** A failed disk is skipped here, and reported when its directory is opened. */
function inReadableDirectories<T>(config: BrokerConfig, read: (path: string) => T): T[] {
  return [...new Set([...config.logDirs, config.metadataLogDir])].flatMap((path) => {
    try {
      return [read(path)];
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return [];
    }
  });
}

function recordedCount(disk: Disk, path: string): number {
  const file = `${path}/${WORKER_COUNT_FILE}`;
  const count = disk.exists(file) ? Number(disk.readFile(file).toString()) : 1;
  return Number.isInteger(count) && count > 1 && count <= MAX_WORKERS ? count : 1;
}

/** Also counts formatted directories, because a copy of the data may have omitted the hidden file. */
function workerCountIn(disk: Disk, path: string): number {
  let count = recordedCount(disk, path);
  while (disk.exists(`${workerDirectory(path, count)}/${META_PROPERTIES_FILE}`)) count++;
  return count;
}

/** `odradek.auto.format` is not enough to give up a directory, because many configurations always set it. */
function checkNotLost(disk: Disk, config: BrokerConfig, path: string, index: number): void {
  const directory = workerDirectory(path, index);
  if (isFormattedForWorker(disk, config, path, index)) return;
  const hasLogs = disk.exists(directory) && containsLogs(disk, directory);
  if (!hasLogs && config.get('odradek.worker.accept.lost.dirs')) return;
  throw new BrokerError(
    'DIRECTORY_MISSING',
    `${directory}/${META_PROPERTIES_FILE} is missing: restore the directory of worker ${index}, or ` +
      (hasLogs ? 'move it away and ' : '') +
      'start once with odradek.worker.accept.lost.dirs=true to continue without its records',
  );
}

function checkRemovable(disk: Disk, config: BrokerConfig, path: string, index: number): void {
  const directory = workerDirectory(path, index);
  if (!disk.exists(directory)) return;
  const replicas = disk.list(directory).flatMap(({ name }) => {
    const parsed = parsePartitionDirectory(name);
    return parsed === null || parsed.topic === METADATA_TOPIC || parsed.state === 'delete'
      ? []
      : [{ name, ...parsed }];
  });
  const replica = replicas.find(({ state }) => state === 'live') ?? replicas[0];
  if (replica === undefined) return;
  const count = existingWorkerCount(disk, config);
  const ids = Array.from({ length: count }, (_, worker) => config.workerId(worker)).slice(config.workerCount);
  const remedy =
    replica.state === 'live'
      ? `start with --workers ${count}, and run "odradek cluster decommission ${ids.join(' ')}" before lowering the count`
      : 'move or delete that directory before lowering the count';
  throw new BrokerError(
    'CONFIG_INVALID',
    config.formatProblem(
      'odradek.workers',
      `worker ${index} still has ${directory}/${replica.name}: ${remedy}`,
    ),
  );
}

/** @throws BrokerError if the directory is formatted for another broker */
function isFormattedForWorker(disk: Disk, config: BrokerConfig, path: string, index: number): boolean {
  const directory = workerDirectory(path, index);
  const meta = readMetaProperties(disk, directory);
  if (meta === null) return false;
  if (meta.nodeId === config.workerId(index)) return true;
  throw new BrokerError(
    'DIRECTORY_MISMATCH',
    `${directory} belongs to broker ${meta.nodeId}, but worker ${index} has ID ${config.workerId(index)}: ` +
      'restore the previous node.id and odradek.worker.id.step',
  );
}
