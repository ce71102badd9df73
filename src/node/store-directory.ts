/**
 * Creates the root of a directory store. A missing root may be an unmounted volume, so it is created only
 * for a cluster that formats its own directories and shows no sign of having uploaded a segment.
 */
import type { Steps } from '../base/steps.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { remoteStorageConfig } from '../config/remote-storage.ts';
import { workerDirectory } from '../config/worker-directory.ts';
import { type Disk, DiskError } from '../io/disk.ts';
import { createDirectoryDurably } from '../log/directory/directory-ownership.ts';
import { META_PROPERTIES_FILE } from '../log/directory/file-names.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../metadata/topics/internal-topics.ts';
import { existingWorkerCount } from './worker-directories.ts';

/** Returns the missing root that this node's startup creates, or null. */
export function nodeStoreToCreate(disk: Disk, config: BrokerConfig): string | null {
  const isSoleVoter =
    config.isController && config.quorumVoters.length <= 1 && config.quorumServers.length <= 1;
  if (!isSoleVoter || !config.get('odradek.auto.format') || remoteStorageConfig(config) === null) return null;
  const mayHaveOtherBrokers =
    config.listeners.controller.length > 0 && isFormatted(disk, config.metadataLogDir);
  return mayHaveOtherBrokers ? null : clusterStoreToCreate(disk, [config]);
}

/** Like `nodeStoreToCreate`, given all nodes of a cluster that runs on this machine. */
export function clusterStoreToCreate(disk: Disk, nodes: readonly BrokerConfig[]): string | null {
  const store = nodes[0] && remoteStorageConfig(nodes[0])?.store;
  if (store?.kind !== 'directory') return null;
  try {
    return nodes.some((node) => mayHaveUploaded(disk, node)) || disk.exists(store.root) ? null : store.root;
  } catch (error) {
    if (error instanceof DiskError) return null;
    throw error;
  }
}

/** A failure does not prevent startup. Uploads then report the missing directory. */
export function* createStoreDirectory(disk: Disk, root: string): Steps<void> {
  try {
    yield* createDirectoryDurably(disk, root);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}

function mayHaveUploaded(disk: Disk, config: BrokerConfig): boolean {
  // A log directory that is missing may hold the metadata topic.
  if (isFormatted(disk, config.metadataLogDir) && !config.logDirs.every((path) => isFormatted(disk, path)))
    return true;
  const workers = Array.from({ length: existingWorkerCount(disk, config) }, (_, index) => index);
  return config.logDirs
    .flatMap((path) => workers.map((index) => (index === 0 ? path : workerDirectory(path, index))))
    .some((path) => disk.exists(`${path}/${REMOTE_LOG_METADATA_TOPIC}-0`));
}

function isFormatted(disk: Disk, path: string): boolean {
  return disk.exists(`${path}/${META_PROPERTIES_FILE}`);
}
