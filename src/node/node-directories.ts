import type { BrokerConfig } from '../config/broker-config.ts';
import type { Disk } from '../io/disk.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { openLogDirectories } from '../log/directory/open-directories.ts';
import { rejectLocalCluster } from './local-cluster.ts';

/**
 * Opens and locks a node's log directories and its metadata directory.
 * @throws BrokerError
 */
export async function openNodeDirectories(
  environment: LogEnvironment,
  disk: Disk,
  config: BrokerConfig,
): Promise<LogDirectory[]> {
  const { clusterId, logDirs, metadataLogDir, nodeId } = config;
  const { id, isRequired } = clusterId;
  rejectLocalCluster(disk, config);
  const options = {
    paths: [...new Set([...logDirs, metadataLogDir])],
    nodeId,
    clusterId: isRequired ? id : null,
    newClusterId: id,
    formatIfBlank: config.get('odradek.auto.format'),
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
