import { boolean, int, list, long, string } from '../definition.ts';
import { atLeast, between, nonNullString, oneOf, orExactly } from '../validation/value-rules.ts';

/** Node-wide configs: threads, requests, compression and metrics. */
export const serverConfigs = {
  'authorizer.class.name': string({
    default: '',
    rule: nonNullString,
    importance: 'LOW',
    doc: 'Class name of the authorizer; an empty value disables authorization.',
  }),
  'background.threads': int({
    default: 10,
    rule: atLeast(1),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Number of threads that Kafka uses for background tasks.',
  }),
  'broker.id': int({
    default: -1,
    importance: 'HIGH',
    doc: 'Legacy synonym of node.id.',
  }),
  'broker.rack': string({
    default: null,
    importance: 'MEDIUM',
    doc:
      'Rack or availability zone of this node, used for rack-aware replica placement and for fetching ' +
      'from the nearest replica.',
  }),
  'compression.gzip.level': int({
    default: -1,
    rule: orExactly(-1, between(1, 9)),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Compression level when the broker compresses with gzip; -1 uses the library default.',
  }),
  'compression.lz4.level': int({
    default: 9,
    rule: between(1, 17),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Compression level when the broker compresses with lz4.',
  }),
  'compression.type': string({
    default: 'producer',
    rule: oneOf('uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Compression codec for stored batches; producer keeps the codec that the producer used.',
  }),
  'compression.zstd.level': int({
    default: 3,
    rule: between(-131072, 22),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Compression level when the broker compresses with zstd.',
  }),
  'config.providers': list({
    default: '',
    importance: 'LOW',
    updateMode: 'cluster-wide',
    doc: 'Names of the config providers that resolve variables from external sources.',
  }),
  'controlled.shutdown.enable': boolean({
    default: true,
    importance: 'MEDIUM',
    doc: 'Whether a broker transfers partition leadership to other brokers before it shuts down.',
  }),
  'delete.topic.enable': boolean({
    default: true,
    importance: 'HIGH',
    doc: 'Whether topics can be deleted.',
  }),
  'early.start.listeners': list({
    default: null,
    importance: 'HIGH',
    doc:
      'Listeners that start before the node has caught up with the metadata log; defaults to the ' +
      'controller listeners.',
  }),
  'fetch.max.bytes': int({
    default: 57_671_680,
    rule: atLeast(1024),
    importance: 'MEDIUM',
    doc: 'Maximum number of record bytes in a fetch response.',
  }),
  'kafka.metrics.polling.interval.secs': int({
    default: 10,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Polling interval of the reporters in kafka.metrics.reporters.',
  }),
  'kafka.metrics.reporters': list({
    default: '',
    importance: 'LOW',
    doc: "Java classes that report Kafka's Yammer metrics.",
  }),
  'max.decompressed.message.bytes': int({
    default: 2_147_483_639,
    rule: between(1, 2147483639),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Maximum decompressed size of one record in a compressed batch that is produced.',
  }),
  'max.incremental.fetch.session.cache.slots': int({
    default: 1000,
    rule: atLeast(0),
    importance: 'MEDIUM',
    doc: 'Maximum number of incremental fetch sessions per broker.',
  }),
  'max.request.partition.size.limit': int({
    default: 2000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Maximum number of partitions in a DescribeTopicPartitions response.',
  }),
  'message.max.bytes': int({
    default: 1_048_588,
    rule: atLeast(0),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Maximum size of a record batch.',
  }),
  'metric.reporters': list({
    default: 'org.apache.kafka.common.metrics.JmxReporter',
    importance: 'LOW',
    updateMode: 'cluster-wide',
    doc: "Java classes that report Kafka's metrics.",
  }),
  'metrics.num.samples': int({
    default: 2,
    rule: atLeast(1),
    importance: 'LOW',
    doc: "Number of samples used to compute Kafka's metrics.",
  }),
  'metrics.recording.level': string({
    default: 'INFO',
    importance: 'LOW',
    doc: "Level of detail of Kafka's metrics.",
  }),
  'metrics.sample.window.ms': long({
    default: 30_000,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Duration of each metrics sample.',
  }),
  'num.io.threads': int({
    default: 0,
    rule: atLeast(0),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc:
      'Maximum number of threads that validate and write large batches; 0 disables them. Defaults to ' +
      'half of the available cores, at most 8, and to 0 in an embedded broker.',
  }),
  'num.replica.alter.log.dirs.threads': int({
    default: null,
    importance: 'HIGH',
    doc:
      'Number of threads that Kafka uses to move replicas between log directories; defaults to the ' +
      'number of directories.',
  }),
  'request.timeout.ms': int({
    default: 30_000,
    importance: 'HIGH',
    doc: 'Timeout for requests sent by this node. It is also how long a client is assumed to wait for a response.',
  }),
  'socket.connection.setup.timeout.max.ms': long({
    default: 30_000,
    importance: 'MEDIUM',
    doc: 'Maximum timeout for connecting to another node, reached after repeated failures.',
  }),
  'socket.connection.setup.timeout.ms': long({
    default: 10_000,
    importance: 'MEDIUM',
    doc: 'Initial timeout for connecting to another node.',
  }),
  'telemetry.max.bytes': int({
    default: 1_048_576,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Maximum size of a metrics push from a client.',
  }),
  'unstable.api.versions.enable': boolean({
    default: false,
    importance: 'HIGH',
    internal: true,
    doc: 'Whether unstable API versions are enabled.',
  }),
  'unstable.feature.versions.enable': boolean({
    default: false,
    importance: 'HIGH',
    internal: true,
    doc: 'Whether unstable feature levels are allowed.',
  }),
};
