import { assert } from '../../base/assert.ts';
import { BrokerError } from '../../base/broker-error.ts';
import type { Random } from '../../base/random.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { randomUuid, type Uuid } from '../../base/uuid.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import { type Disk, DiskError } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import {
  checkOwnership,
  containsLogs,
  missingMetaPropertiesError,
  lockDirectory,
  createDirectoryDurably,
  readMetaProperties,
  unreadableDirectoryError,
} from '../../log/directory/directory-ownership.ts';
import { LOCK_FILE, METADATA_LOG_DIRECTORY } from '../../log/directory/file-names.ts';
import type { MetaProperties } from '../../log/directory/meta-properties.ts';
import { type FeatureLevels, initialFeatureLevels } from '../../metadata/features/initial-features.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { directoryFiles, type NewFile } from './format-files.ts';
import { type InitialVoter, voterEntries } from './initial-voters.ts';

/** The subset of `BrokerConfig` that formatting needs. */
export interface FormatConfig {
  readonly nodeId: number;
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  /** `controller.quorum.voters`; empty for a dynamic quorum. */
  readonly quorumVoters: readonly unknown[];
  readonly controllerListenerNames: readonly string[];
}

export interface FormatOptions {
  readonly ports: {
    readonly clock: Clock;
    readonly disk: Disk;
    readonly compute: Compute;
    readonly random: Random;
  };
  readonly config: FormatConfig;
  /** Must be non-empty and identical on all nodes of a cluster. */
  readonly clusterId: string;
  /**
   * The initial voters, identical on all nodes that specify them. Omit for a static quorum and for a node
   * that joins an existing quorum.
   */
  readonly voters?: readonly InitialVoter[];
  /**
   * The initial feature levels. Defaults to the latest level of each feature (see `initialFeatureLevels`).
   */
  readonly levels?: FeatureLevels;
  /** Additional bootstrap records, such as SCRAM credentials. */
  readonly records?: readonly MetadataRecord[];
  /** Skips directories that are already formatted for this node and cluster instead of failing. */
  readonly ignoreFormatted?: boolean;
}

export interface FormattedDirectory {
  readonly path: string;
  /** Null for a directory formatted by an old version. It gets an id at the next startup. */
  readonly directoryId: Uuid | null;
  readonly hasMetadataLog: boolean;
  /** False if the directory was already formatted. */
  readonly isNew: boolean;
}

export interface FormatResult {
  /** In configuration order. */
  readonly directories: readonly FormattedDirectory[];
  /**
   * Errors of directories that were skipped because of disk failures. The metadata log directory is never
   * skipped.
   */
  readonly failures: readonly BrokerError[];
}

/**
 * Formats a node's directories like Apache Kafka's StorageTool, so that either broker can start on them. All
 * checks run before the first write. If a write fails, each directory is either formatted or blank, and
 * running again with `ignoreFormatted` completes the job.
 * @throws BrokerError `DIRECTORY_FORMATTED`, `DIRECTORY_NOT_EMPTY`, `DIRECTORY_MISMATCH`, `DIRECTORY_LOCKED`
 * or `DIRECTORY_UNREADABLE`
 */
export function formatNode(options: FormatOptions): Promise<FormatResult> {
  return new Promise((resolve, reject) => {
    runSteps(options.ports.clock, formatSteps(options), (error, result) => {
      if (result !== undefined) return resolve(result);
      return reject(
        error instanceof DiskError ? unreadableDirectoryError(error.path, error) : (error as Error),
      );
    });
  });
}

/** The `meta.properties` of each directory by path; null for a blank directory. */
type MetaByPath = ReadonlyMap<string, MetaProperties | null>;

function* formatSteps(options: FormatOptions): Steps<FormatResult> {
  const { config, clusterId, ports } = options;
  const { metaByPath, failures } = scanDirectories(ports.disk, config);
  checkOwnership(metaByPath, { nodeId: config.nodeId, clusterId });
  const formatted = [...metaByPath].find(([, meta]) => meta !== null);
  if (formatted !== undefined && options.ignoreFormatted !== true) throw alreadyFormattedError(formatted[0]);
  checkNewQuorum(options, metaByPath);
  const directoryIds = newDirectoryIds(options, metaByPath);
  const plan = planFiles(options, directoryIds);
  yield* write(ports.disk, plan);
  const directories = [...metaByPath].map(([path, meta]) => ({
    path,
    directoryId: directoryIds.get(path) ?? meta?.directoryId ?? null,
    hasMetadataLog: path === config.metadataLogDir,
    isNew: meta === null,
  }));
  return { directories, failures };
}

/**
 * Reads the `meta.properties` of all directories.
 * @throws BrokerError if a directory is invalid
 * @throws DiskError if the metadata log directory cannot be read
 */
function scanDirectories(
  disk: Disk,
  { logDirs, metadataLogDir }: FormatConfig,
): { metaByPath: MetaByPath; failures: BrokerError[] } {
  const metaByPath = new Map<string, MetaProperties | null>();
  const failures: BrokerError[] = [];
  for (const path of new Set([...logDirs, metadataLogDir])) {
    try {
      const meta = readMetaProperties(disk, path);
      if (meta === null && disk.exists(path) && containsLogs(disk, path))
        throw missingMetaPropertiesError(path);
      metaByPath.set(path, meta);
    } catch (error) {
      if (!(error instanceof DiskError) || path === metadataLogDir) throw error;
      failures.push(unreadableDirectoryError(path, error));
    }
  }
  return { metaByPath, failures };
}

/**
 * Rejects formatting the metadata log directory of a sole voter if its other directories contain logs,
 * because the new metadata log would know none of their topics.
 */
function checkNewQuorum({ config, ports, voters }: FormatOptions, metaByPath: MetaByPath): void {
  if (metaByPath.get(config.metadataLogDir) !== null || voters?.length !== 1) return;
  for (const [path, meta] of metaByPath) {
    if (meta === null || !containsLogs(ports.disk, path)) continue;
    throw new BrokerError(
      'DIRECTORY_NOT_EMPTY',
      `${path} contains logs, but ${config.metadataLogDir} has no metadata log for them: restore that ` +
        'directory (is its disk mounted?), or remove both to create a new cluster',
    );
  }
}

/** Assigns ids to the blank directories. */
function newDirectoryIds(
  { config, ports, voters }: FormatOptions,
  metaByPath: MetaByPath,
): ReadonlyMap<string, Uuid> {
  const localVoter = voters?.find(({ nodeId }) => nodeId === config.nodeId);
  const ids = new Map<string, Uuid>();
  for (const [path, meta] of metaByPath) {
    if (meta !== null) continue;
    const isVoterDirectory = path === config.metadataLogDir && localVoter !== undefined;
    ids.set(path, isVoterDirectory ? localVoter.directoryId : randomUuid(ports.random));
  }
  return ids;
}

/**
 * Returns the files to write, by directory. The metadata log directory comes last, because the node can start
 * once that directory is formatted.
 */
function planFiles(
  options: FormatOptions,
  directoryIds: ReadonlyMap<string, Uuid>,
): ReadonlyMap<string, readonly NewFile[]> {
  const { config, clusterId, ports, voters } = options;
  const { nodeId, metadataLogDir } = config;
  const hasDynamicQuorum = config.quorumVoters.length === 0;
  assert(
    hasDynamicQuorum || voters === undefined,
    'initial voters cannot be combined with controller.quorum.voters',
  );
  const content = {
    levels: options.levels ?? initialFeatureLevels({ hasDynamicQuorum }),
    records: options.records ?? [],
    voters: voters === undefined ? null : voterEntries(voters, config.controllerListenerNames[0] ?? ''),
  };
  const plan = new Map<string, readonly NewFile[]>();
  const paths = [...directoryIds.keys()];
  for (const path of [
    ...paths.filter((candidate) => candidate !== metadataLogDir),
    ...paths.filter((candidate) => candidate === metadataLogDir),
  ]) {
    const directoryId = directoryIds.get(path) as Uuid;
    const directory = { clusterId, nodeId, directoryId, hasMetadataLog: path === metadataLogDir };
    plan.set(
      path,
      directoryFiles(directory, content, { compute: ports.compute, nowMs: ports.clock.wallMs() }),
    );
  }
  return plan;
}

/**
 * Writes all files while holding the directory locks.
 * @throws BrokerError, DiskError
 */
function* write(disk: Disk, plan: ReadonlyMap<string, readonly NewFile[]>): Steps<void> {
  const releases: (() => void)[] = [];
  try {
    for (const path of plan.keys()) {
      yield* createDirectoryDurably(disk, path);
      releases.push(takeLock(disk, path));
      // Check again under the lock, because another process may have formatted the directory since the scan.
      if (readMetaProperties(disk, path) !== null) throw alreadyFormattedError(path);
    }
    for (const [path, files] of plan) {
      for (const { name, content } of files) {
        if (name.startsWith(METADATA_LOG_DIRECTORY))
          yield* createDirectoryDurably(disk, `${path}/${METADATA_LOG_DIRECTORY}`);
        yield* completeDisk((done) => disk.replaceFile(`${path}/${name}`, content, done));
      }
    }
  } finally {
    for (const release of releases) release();
  }
}

/**
 * Locks a directory and returns a release function. Releasing deletes a newly created lock file, because a
 * file owned by root would lock out the user that the node runs as.
 */
function takeLock(disk: Disk, path: string): () => void {
  const file = `${path}/${LOCK_FILE}`;
  const isNew = !disk.exists(file);
  const lock = lockDirectory(disk, path);
  return () => {
    try {
      if (isNew) disk.remove(file);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
    lock.release();
  };
}

function alreadyFormattedError(path: string): BrokerError {
  return new BrokerError(
    'DIRECTORY_FORMATTED',
    `${path} is already formatted: start the node on it, or point log.dirs elsewhere`,
  );
}
