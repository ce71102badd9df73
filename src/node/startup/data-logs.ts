import { applyCordonedLogDirs, logManagerConfigs } from '../../broker/replicas/dynamic-log-configs.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import { LogManager, type LogManagerOptions } from '../../log/log-manager.ts';
import type { NodeContext } from '../node-context.ts';

export interface DataLogsOptions extends Required<Pick<LogManagerOptions, 'lowestPeerCleanedOffset'>> {
  /** The directories in `log.dirs`. */
  readonly directories: readonly LogDirectory[];
  /** Whether the metadata image contains this broker's current registration. */
  readonly isRegistered: () => boolean;
  readonly onDirectoryOffline: (directory: LogDirectory) => void;
}

/** Opens the log manager and recovers the logs of this broker's partitions. */
export function openDataLogs(context: NodeContext, options: DataLogsOptions): Promise<LogManager> {
  const { config, dynamicConfigs, environment, logger, topicSettings, metadataCache } = context;
  const isFullyReplicated = (topic: string, partition: number): boolean => {
    // Until the metadata contains this broker's registration, its ISRs may be outdated.
    if (!options.isRegistered()) return false;
    const registration = metadataCache.image.topics.byName(topic)?.partition(partition);
    return registration !== undefined && registration.isr.length === registration.replicas.length;
  };
  applyCordonedLogDirs(options.directories, dynamicConfigs, metadataCache.image);
  const managerOptions = {
    directories: options.directories,
    configOf: (topic: string) => topicSettings.settingsFor(topic, metadataCache.image).log,
    topicIdOf: (topic: string) => metadataCache.image.topics.byName(topic)?.id,
    lacksRemoteStorage: (topic: string) =>
      topicSettings.settingsFor(topic, metadataCache.image).lacksRemoteStorage,
    isFullyReplicated,
    lowestPeerCleanedOffset: options.lowestPeerCleanedOffset,
    loadLazily: true,
    scrub: {
      intervalMs: config.get('odradek.log.scrub.interval.ms'),
      bytesPerSecond: config.get('odradek.log.scrub.bytes.per.second'),
    },
    ...logManagerConfigs(dynamicConfigs, metadataCache.image.configs),
    producerIdExpirationCheckIntervalMs: config.get('producer.id.expiration.check.interval.ms'),
    retentionCheckIntervalMs: config.get('log.retention.check.interval.ms'),
    initialTaskDelayMs: config.get('log.initial.task.delay.ms'),
    recoveryPointIntervalMs: config.get('log.flush.offset.checkpoint.interval.ms'),
    logStartIntervalMs: config.get('log.flush.start.offset.checkpoint.interval.ms'),
    highWatermarkCheckpointIntervalMs: config.get('replica.high.watermark.checkpoint.interval.ms'),
    onDirectoryOffline: (directory: LogDirectory, cause: Error) => {
      logger.error('Log directory is offline; its replicas are unavailable on this broker', {
        event: 'broker.log_dir_offline',
        path: directory.path,
        error: cause,
      });
      options.onDirectoryOffline(directory);
    },
  };
  return new Promise((resolve, reject) => {
    LogManager.open(environment, managerOptions, (error, logs) =>
      logs === null ? reject(error) : resolve(logs),
    );
  });
}
