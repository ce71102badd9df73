/**
 * The on-disk layout of a development cluster: one directory that contains `node1`, `node2` and so on, plus a
 * file with the cluster id and node count.
 */
import { BrokerError } from '../base/broker-error.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import { randomUuid } from '../base/uuid.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { formatProperties, parseProperties } from '../config/sources/properties.ts';
import { type Disk, DiskError, type DiskLock } from '../io/disk.ts';
import { completeDisk } from '../io/disk-steps.ts';
import {
  lockDirectory,
  createDirectoryDurably,
  unreadableDirectoryError,
} from '../log/directory/directory-ownership.ts';
import { META_PROPERTIES_FILE } from '../log/directory/file-names.ts';
import type { BrokerPorts } from './broker-ports.ts';
import { formatNode } from './format/format-node.ts';
import { clusterStoreToCreate, createStoreDirectory } from './store-directory.ts';

/** Distinguishes a cluster's directory from a single node's. */
const CLUSTER_FILE = 'cluster.properties';

export interface LocalClusterOptions {
  readonly ports: Pick<BrokerPorts, 'clock' | 'disk' | 'compute' | 'random'>;
  /** Absolute path. */
  readonly directory: string;
  readonly nodes: readonly BrokerConfig[];
  /**
   * `id` is used for a new cluster; null generates a random id. If `isRequired` is set, an existing cluster
   * must have this id.
   */
  readonly clusterId: { readonly id: string | null; readonly isRequired: boolean };
}

/**
 * Formats the directories of all nodes that are not formatted yet.
 * @returns the lock on `directory`, which the caller must hold while nodes are running
 * @throws BrokerError if another process is using the directory or it contains other data
 */
export async function prepareLocalCluster(options: LocalClusterOptions): Promise<DiskLock> {
  const { ports, directory, nodes } = options;
  const lock = await runAsync(options, lockSteps(ports.disk, directory));
  try {
    const clusterId = await runAsync(options, resolveClusterId(options));
    const storeRoot = clusterStoreToCreate(ports.disk, nodes);
    if (storeRoot !== null) await runAsync(options, createStoreDirectory(ports.disk, storeRoot));
    for (const config of nodes) await formatNode({ ports, config, clusterId, ignoreFormatted: true });
  } catch (error) {
    lock.release();
    throw error;
  }
  return lock;
}

/** @throws BrokerError if a log directory of this single node belongs to a local cluster */
export function rejectLocalCluster(disk: Disk, { logDirs }: BrokerConfig): void {
  for (const path of logDirs) {
    if (!disk.exists(`${path}/${CLUSTER_FILE}`)) continue;
    throw new BrokerError(
      'DIRECTORY_MISMATCH',
      `${path} contains a multi-node cluster: start it with its number of nodes, or choose another ` +
        'data directory',
    );
  }
}

function runAsync<T>({ ports, directory }: LocalClusterOptions, steps: Steps<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    runSteps(ports.clock, steps, (error, result) => {
      if (error === null) return resolve(result as T);
      return reject(
        error instanceof DiskError ? unreadableDirectoryError(directory, error) : (error as Error),
      );
    });
  });
}

function* lockSteps(disk: Disk, directory: string): Steps<DiskLock> {
  yield* createDirectoryDurably(disk, directory);
  return lockDirectory(disk, directory);
}

/** Returns the id of the cluster in the directory, creating the cluster file if there is none. */
function* resolveClusterId({ ports, directory, nodes, clusterId }: LocalClusterOptions): Steps<string> {
  const { disk, random } = ports;
  if (disk.exists(`${directory}/${META_PROPERTIES_FILE}`))
    throw new BrokerError(
      'DIRECTORY_MISMATCH',
      `${directory} contains the data of a single node: start it as a single node, or choose another ` +
        'data directory',
    );
  const file = `${directory}/${CLUSTER_FILE}`;
  if (disk.exists(file)) {
    const existing = readCluster(disk, file);
    if (existing.nodeCount !== nodes.length)
      throw new BrokerError(
        'DIRECTORY_MISMATCH',
        `${directory} contains a cluster of ${existing.nodeCount} nodes, not ${nodes.length}: start ` +
          `${existing.nodeCount} nodes, or choose another data directory`,
      );
    // A required ID that differs from the stored one is rejected when the node directories are checked.
    return clusterId.isRequired && clusterId.id !== null ? clusterId.id : existing.clusterId;
  }
  const id = clusterId.id ?? randomUuid(random);
  const text = formatProperties([
    ['cluster.id', id],
    ['nodes', String(nodes.length)],
  ]);
  yield* completeDisk((done) => disk.replaceFile(file, Buffer.from(text), done));
  return id;
}

function readCluster(disk: Disk, file: string): { readonly clusterId: string; readonly nodeCount: number } {
  const entries = new Map(
    parseProperties(disk.readFile(file).toString(), file).map(({ key, value }) => [key, value]),
  );
  const clusterId = entries.get('cluster.id') ?? '';
  const nodeCount = Number(entries.get('nodes'));
  if (clusterId === '' || !Number.isInteger(nodeCount) || nodeCount < 1)
    throw new BrokerError(
      'DIRECTORY_UNREADABLE',
      `${file} is corrupt: it must set cluster.id (as in node1/${META_PROPERTIES_FILE}) and nodes (the ` +
        'node count)',
    );
  return { clusterId, nodeCount };
}
