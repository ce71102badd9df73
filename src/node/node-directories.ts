import { runSteps } from '../base/steps.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { type Disk, DiskError } from '../io/disk.ts';
import { unreadableDirectoryError } from '../log/directory/directory-ownership.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { openLogDirectories } from '../log/directory/open-directories.ts';
import { rejectLocalCluster } from './local-cluster.ts';
import {
  checkWorkerDirectories,
  existingWorkerCount,
  updateWorkerDirectories,
} from './worker-directories.ts';
import { createStoreDirectory, nodeStoreToCreate } from './store-directory.ts';

/**
 * Opens and locks a node's log directories and its metadata directory.
 * @param wereFormatted see `BrokerOptions`
 * @throws BrokerError
 */
export async function openNodeDirectories(
  environment: LogEnvironment,
  disk: Disk,
  config: BrokerConfig,
  wereFormatted: boolean,
): Promise<LogDirectory[]> {
  const { clusterId, logDirs, metadataLogDir, nodeId } = config;
  const { id, isRequired } = clusterId;
  rejectLocalCluster(disk, config);
  if (!wereFormatted) checkWorkerDirectories(disk, config);
  const storeRoot = wereFormatted ? null : nodeStoreToCreate(disk, config);
  if (storeRoot !== null)
    await new Promise<void>((resolve, reject) =>
      runSteps(environment.clock, createStoreDirectory(disk, storeRoot), (error) =>
        error === null ? resolve() : reject(error as Error),
      ),
    );
  const options = {
    paths: [...new Set([...logDirs, metadataLogDir])],
    nodeId,
    clusterId: isRequired ? id : null,
    newClusterId: id,
    formatIfBlank: config.get('odradek.auto.format'),
    wereFormatted,
    acceptsExposure: config.get('odradek.accept.world.readable.data'),
    essentialPath: metadataLogDir,
  };
  const directories = await new Promise<LogDirectory[]>((resolve, reject) => {
    openLogDirectories(environment, options, (error, opened) =>
      error === null ? resolve(opened) : reject(error),
    );
  });
  const storedId = directories[0]?.clusterId ?? '';
  if (id !== null && id !== storedId)
    environment.logger.warn(
      'Ignoring the configured cluster ID: the log directories are already formatted with a different one',
      { event: 'node.cluster_id_ignored', clusterId: storedId, given: id },
    );
  return directories;
}

/**
 * On worker 0, makes the worker directories inside the open `directories` match the number of workers.
 * @throws BrokerError
 */
export async function prepareWorkerDirectories(
  environment: LogEnvironment,
  config: BrokerConfig,
  directories: readonly LogDirectory[],
): Promise<void> {
  if (config.workerIndex > 0) return;
  if (config.workerCount === 1 && existingWorkerCount(environment.disk, config) === 1) return;
  for (const directory of directories.filter(({ offline }) => !offline)) {
    const error = await new Promise<unknown>((resolve) =>
      runSteps(environment.clock, updateWorkerDirectories(environment, config, directory), resolve),
    );
    if (error !== null)
      throw error instanceof DiskError ? unreadableDirectoryError(error.path, error) : error;
  }
}
