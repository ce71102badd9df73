/** Reads the settings of `__remote_log_metadata`. */
import type { ConfigReader } from '../config-reader.ts';
import { formatAddress } from '../endpoints.ts';
import type { NodeListeners } from '../listener-config.ts';
import { listOf } from '../settings.ts';
import { remoteLogMetadataConfigs } from '../tables/remote-log-metadata.ts';
import { PluginSettings, type SettingsReport, type UnusedSettings } from './plugin-settings.ts';

export interface MetadataTopicConfig {
  readonly partitionCount: number;
  readonly replicationFactor: number;
  readonly minIsr: number;
  readonly retentionMs: number;
}

const REPLICATION_FACTOR = 'remote.log.metadata.topic.replication.factor';
const MIN_ISR = 'remote.log.metadata.topic.min.isr';
const RETENTION = 'remote.log.metadata.topic.retention.ms';

const UNUSED: readonly UnusedSettings[] = [
  {
    names: /^remote\.log\.metadata\.(common\.client|producer|consumer|admin)\./,
    reason: "brokers access __remote_log_metadata with their listener's security settings",
  },
  {
    names: /^remote\.log\.metadata\.(consume\.wait|initialization\.retry)\./,
    reason: 'brokers retry until __remote_log_metadata is available',
  },
];

export function metadataTopicConfig(
  config: ConfigReader,
  listeners: NodeListeners,
  report: SettingsReport,
): MetadataTopicConfig {
  const prefix = config.get('remote.log.metadata.manager.impl.prefix');
  const plugin = new PluginSettings(report, prefix, remoteLogMetadataConfigs);
  plugin.reportUnused(UNUSED);
  for (const name of plugin.names)
    if (name.endsWith('.bootstrap.servers')) rejectOtherCluster(prefix + name, listeners, report);
  // A cluster whose other topics have fewer than three replicas may not have three brokers.
  const usual = Math.max(
    config.get('offsets.topic.replication.factor'),
    config.get('default.replication.factor'),
  );
  const replicationFactor =
    plugin.explicit(REPLICATION_FACTOR) ?? Math.min(plugin.get(REPLICATION_FACTOR), usual);
  const retentionMs = plugin.get(RETENTION);
  if (retentionMs < -1) plugin.reject(RETENTION, 'allowed: -1 or more');
  if (retentionMs >= 0)
    report.warnings.push(
      `${report.label(prefix + RETENTION)} must exceed the retention of every tiered topic, because a ` +
        'remote segment is lost when its metadata expires',
    );
  return {
    partitionCount: plugin.get('remote.log.metadata.topic.num.partitions'),
    replicationFactor,
    minIsr: plugin.explicit(MIN_ISR) ?? (replicationFactor > plugin.get(MIN_ISR) ? plugin.get(MIN_ISR) : 1),
    retentionMs,
  };
}

/** Kafka can keep the topic in another cluster. Reading this cluster's instead would hide all remote data. */
function rejectOtherCluster(name: string, listeners: NodeListeners, report: SettingsReport): void {
  const own = [
    ...listeners.advertised.map(formatAddress),
    ...listeners.broker.flatMap(({ host, port }) =>
      [host, 'localhost', '127.0.0.1'].map((alias) => formatAddress({ host: alias, port })),
    ),
  ];
  if (listOf(report.settings, name).some((server) => own.includes(server.replace(/^\w+:\/\//, '')))) return;
  report.reject(
    name,
    '__remote_log_metadata cannot be kept in another cluster; remove the setting if it names this cluster',
  );
}
