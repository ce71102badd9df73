import { LONG_MAX, boolean, int, javaClass, long, string } from '../definition.ts';
import { atLeast, oneOf } from '../validation/value-rules.ts';

/** Configs for replication, leadership and quotas. */
export const replicationConfigs = {
  'alter.log.dirs.replication.quota.window.num': int({
    default: 11,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Number of samples used to measure the rate of replica moves between log directories.',
  }),
  'alter.log.dirs.replication.quota.window.size.seconds': int({
    default: 1,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Duration of each sample of the rate of replica moves between log directories.',
  }),
  'auto.leader.rebalance.enable': boolean({
    default: true,
    importance: 'HIGH',
    doc: 'Whether leadership is periodically moved back to preferred replicas.',
  }),
  'client.quota.callback.class': javaClass({
    default: null,
    importance: 'LOW',
    doc: 'Java class that replaces the built-in quota computation.',
  }),
  'controller.quota.window.num': int({
    default: 11,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Number of samples used to measure the controller mutation rate.',
  }),
  'controller.quota.window.size.seconds': int({
    default: 1,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Duration of each sample of the controller mutation rate.',
  }),
  'controller.socket.timeout.ms': int({
    default: 30_000,
    importance: 'MEDIUM',
    doc: 'Socket timeout for connections between brokers and the controller.',
  }),
  'default.replication.factor': int({
    default: 1,
    importance: 'MEDIUM',
    doc: 'Default replication factor for new topics. If unset, it is 3 in a cluster of three or more machines.',
  }),
  'delete.records.purgatory.purge.interval.requests': int({
    default: 1,
    importance: 'MEDIUM',
    doc: "Number of requests between purges of Kafka's DeleteRecords purgatory.",
  }),
  'fetch.purgatory.purge.interval.requests': int({
    default: 1000,
    importance: 'MEDIUM',
    doc: "Number of requests between purges of Kafka's fetch purgatory.",
  }),
  'follower.fetch.last.tiered.offset.enable': boolean({
    default: false,
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Whether an empty follower of a tiered partition skips the offsets that are in remote storage.',
  }),
  'follower.replication.throttled.rate': long({
    default: LONG_MAX,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'dynamic-only',
    doc: 'Maximum rate, in bytes per second, at which this broker fetches throttled replicas as a follower.',
  }),
  'inter.broker.listener.name': string({
    default: null,
    importance: 'MEDIUM',
    doc:
      'Name of the listener for inter-broker traffic; defaults to the value of ' +
      'security.inter.broker.protocol.',
  }),
  'leader.imbalance.check.interval.seconds': long({
    default: 300,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Interval at which the controller checks for partitions that are not led by their preferred replica.',
  }),
  'leader.replication.throttled.rate': long({
    default: LONG_MAX,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'dynamic-only',
    doc: 'Maximum rate, in bytes per second, at which this broker serves throttled replicas as the leader.',
  }),
  'num.replica.fetchers': int({
    default: 1,
    rule: atLeast(1),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Number of replica fetchers per source broker.',
  }),
  'producer.purgatory.purge.interval.requests': int({
    default: 1000,
    importance: 'MEDIUM',
    doc: "Number of requests between purges of Kafka's produce purgatory.",
  }),
  'quota.window.num': int({
    default: 11,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Number of samples used to measure client rates for quotas.',
  }),
  'quota.window.size.seconds': int({
    default: 1,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Duration of each sample of client rates.',
  }),
  'replica.alter.log.dirs.io.max.bytes.per.second': long({
    default: LONG_MAX,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'dynamic-only',
    doc: "Maximum rate at which replicas are moved between this broker's log directories.",
  }),
  'replica.fetch.backoff.ms': int({
    default: 1000,
    rule: atLeast(0),
    importance: 'MEDIUM',
    doc: 'Time that a follower backs off after a failed fetch.',
  }),
  'replica.fetch.max.bytes': int({
    default: 1_048_576,
    rule: atLeast(0),
    importance: 'MEDIUM',
    doc: 'Maximum number of bytes that a follower requests per partition.',
  }),
  'replica.fetch.min.bytes': int({
    default: 1,
    importance: 'HIGH',
    doc: 'Minimum number of bytes that the leader accumulates before responding to a follower.',
  }),
  'replica.fetch.response.max.bytes': int({
    default: 10_485_760,
    rule: atLeast(0),
    importance: 'MEDIUM',
    doc: 'Maximum number of bytes that a follower requests in one fetch response.',
  }),
  'replica.fetch.wait.max.ms': int({
    default: 500,
    importance: 'HIGH',
    doc: "Maximum time that a follower's fetch waits at the leader.",
  }),
  'replica.high.watermark.checkpoint.interval.ms': long({
    default: 5000,
    importance: 'HIGH',
    doc: 'Interval at which high watermarks are checkpointed.',
  }),
  'replica.lag.time.max.ms': long({
    default: 30_000,
    importance: 'HIGH',
    doc: 'Time after which a follower that has not caught up is removed from the ISR.',
  }),
  'replica.selector.class': string({
    default: null,
    importance: 'MEDIUM',
    doc:
      'Selects the replica that consumers fetch from. ' +
      "org.apache.kafka.common.replica.RackAwareReplicaSelector prefers a replica in the consumer's " +
      'client.rack; if unset, consumers fetch from the leader.',
  }),
  'replica.socket.receive.buffer.bytes': int({
    default: 65_536,
    importance: 'HIGH',
    doc: "Receive buffer size for a follower's connection to the leader.",
  }),
  'replica.socket.timeout.ms': int({
    default: 30_000,
    importance: 'HIGH',
    doc: 'Time that a follower waits for a response; must be at least replica.fetch.wait.max.ms.',
  }),
  'replication.quota.window.num': int({
    default: 11,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Number of samples used to measure the replication rate.',
  }),
  'replication.quota.window.size.seconds': int({
    default: 1,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Duration of each sample of the replication rate.',
  }),
  'security.inter.broker.protocol': string({
    default: 'PLAINTEXT',
    rule: oneOf('PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'),
    importance: 'MEDIUM',
    doc: 'Security protocol for inter-broker traffic, used if inter.broker.listener.name is not set.',
  }),
  'unclean.leader.election.enable': boolean({
    default: false,
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Whether a replica outside the ISR may become leader as a last resort, which can lose records.',
  }),
  'unclean.leader.election.interval.ms': long({
    default: 300_000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    internal: true,
    doc: 'Interval at which the controller checks for partitions that need an unclean leader election.',
  }),
};
