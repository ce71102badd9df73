/** Node-level metrics under the names that the JMX exporter and kafka_exporter give them. */
import type { Gauges, QuorumGauges } from './metric.ts';
import { type Scrape, type ScrapeFamily, single } from './scrape.ts';

export const KAFKA_FAMILIES: readonly ScrapeFamily[] = [
  {
    kind: 'gauge',
    name: 'kafka_broker_info',
    help: 'Always 1. Brokers only.',
    labels: ['id', 'address'],
    series: ({ nodeId, address }) => (address === null ? [] : [{ labels: [nodeId, address], value: 1 }]),
  },
  broker(
    'kafka_server_replicamanager_leadercount',
    'Partitions that this broker leads.',
    ({ leaders }) => leaders,
  ),
  broker(
    'kafka_server_replicamanager_partitioncount',
    'Replicas on this broker.',
    ({ partitions }) => partitions,
  ),
  broker(
    'kafka_server_replicamanager_underreplicatedpartitions',
    'Same as odradek_under_replicated_partitions.',
    ({ replicas }) => replicas.underReplicated,
  ),
  broker(
    'kafka_server_replicamanager_underminisrpartitioncount',
    'Same as odradek_under_min_isr_partition_count.',
    ({ replicas }) => replicas.underMinIsr,
  ),
  broker(
    'kafka_log_logmanager_offlinelogdirectorycount',
    'Same as odradek_offline_log_directories.',
    ({ offlineLogDirectories }) => offlineLogDirectories,
  ),
  controller('gauge', 'kafkacontroller_activecontrollercount', '1 on the active controller.', (quorum) =>
    Number(quorum.isActiveController),
  ),
  controller(
    'gauge',
    'kafkacontroller_offlinepartitionscount',
    'Partitions without a leader.',
    (quorum) => quorum.offlinePartitions,
  ),
  controller(
    'counter',
    'controllerstats_uncleanleaderelections_total',
    'Same as odradek_unclean_leader_elections_total.',
    (quorum) => quorum.uncleanLeaderElections,
  ),
  {
    kind: 'gauge',
    name: 'kafka_server_socket_server_metrics_connection_count',
    help: 'Open connections. networkProcessor is always 0.',
    labels: ['listener', 'networkProcessor'],
    series: ({ counters }) =>
      [...counters.listeners].map(([name, { connections }]) => ({ labels: [name, 0], value: connections })),
  },
  single(
    'gauge',
    'kafka_network_socketserver_networkprocessoravgidle_percent',
    'Idle fraction of the event loop, from 0 to 1.',
    idleFraction,
  ),
  single(
    'gauge',
    'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
    'Idle fraction of the event loop, from 0 to 1.',
    idleFraction,
  ),
  single(
    'counter',
    'kafka_server_kafkaserver_linux_disk_read_bytes',
    'Bytes read from storage, excluding page cache hits. Linux only.',
    ({ usage }) => usage?.diskReadBytes,
  ),
  single(
    'counter',
    'kafka_server_kafkaserver_linux_disk_write_bytes',
    'Bytes written to storage. Linux only.',
    ({ usage }) => usage?.diskWriteBytes,
  ),
  {
    kind: 'gauge',
    name: 'kafka_server_raftmetrics_current_state',
    help: 'Always 1. The label is the Raft state of this node.',
    labels: ['current_state'],
    series: ({ gauges: { quorum } }) => (quorum === null ? [] : [{ labels: [quorum.role], value: 1 }]),
  },
  raft('current_leader', 'ID of the quorum leader, or -1 if unknown.', (quorum) => quorum.leaderId),
  raft(
    'current_vote',
    'ID that this node voted for in the current epoch, or -1.',
    (quorum) => quorum.votedId,
  ),
  raft('current_epoch', 'Current quorum epoch.', (quorum) => quorum.epoch),
  raft('high_watermark', 'High watermark of the metadata log.', (quorum) => quorum.highWatermark),
  raft('log_end_offset', 'End offset of the metadata log.', (quorum) => quorum.logEndOffset),
  raft(
    'commit_latency_avg',
    'Same as odradek_raft_commit_latency_avg_ms.',
    (quorum) => quorum.commitLatencyAverageMs,
  ),
  single(
    'gauge',
    'kafka_server_raftmetrics_append_records_rate',
    'Metadata records appended per second as the leader.',
    ({ raftAppendRate }) => raftAppendRate,
  ),
  single(
    'gauge',
    'kafka_server_raftmetrics_fetch_records_rate',
    'Metadata records fetched per second from the leader.',
    ({ raftFetchRate }) => raftFetchRate,
  ),
  raftChannel('request', 'Raft requests sent.', 'requests'),
  raftChannel('response', 'Raft responses received.', 'responses'),
  raftChannel('outgoing_byte', 'Bytes of Raft requests sent.', 'sentBytes'),
  raftChannel('incoming_byte', 'Bytes of Raft responses received.', 'receivedBytes'),
];

function idleFraction({ usage }: Scrape): number | null {
  return usage === null ? null : 1 - usage.eventLoopUtilization;
}

/** Dashboards count these series to get the number of brokers. */
function broker(name: string, help: string, read: (gauges: Gauges) => number): ScrapeFamily {
  return single('gauge', name, `${help} Brokers only.`, ({ isBroker, gauges }) =>
    isBroker ? read(gauges) : null,
  );
}

function controller(
  kind: ScrapeFamily['kind'],
  name: string,
  help: string,
  read: (quorum: QuorumGauges) => number,
): ScrapeFamily {
  return single(kind, `kafka_controller_${name}`, `${help} Controllers only.`, ({ isController, gauges }) =>
    isController && gauges.quorum !== null ? read(gauges.quorum) : null,
  );
}

function raft(name: string, help: string, read: (quorum: QuorumGauges) => number): ScrapeFamily {
  return single('gauge', `kafka_server_raftmetrics_${name}`, help, ({ gauges: { quorum } }) =>
    quorum === null ? null : read(quorum),
  );
}

function raftChannel(name: string, help: string, field: keyof QuorumGauges['traffic']): ScrapeFamily {
  const fullName = `kafka_server_raftchannelmetrics_${name}_total`;
  return single('counter', fullName, help, ({ gauges }) => gauges.quorum?.traffic[field]);
}
