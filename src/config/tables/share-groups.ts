import { boolean, int, list, short, string } from '../definition.ts';
import { atLeast, between } from '../validation/value-rules.ts';

/** Configs for share groups and the share coordinator. */
export const shareGroupConfigs = {
  'group.share.assignors': list({
    default: 'simple',
    nonEmpty: true,
    importance: 'MEDIUM',
    doc: 'Server-side assignor for share groups.',
  }),
  'group.share.delivery.count.limit': int({
    default: 5,
    rule: between(2, 10),
    importance: 'MEDIUM',
    doc: 'Maximum number of delivery attempts for a record in a share group.',
  }),
  'group.share.enable': boolean({
    default: false,
    importance: 'MEDIUM',
    internal: true,
    doc: 'Whether share groups are enabled regardless of the share feature level.',
  }),
  'group.share.heartbeat.interval.ms': int({
    default: 5000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Heartbeat interval for members of share groups.',
  }),
  'group.share.initialize.retry.interval.ms': int({
    default: 30_000,
    rule: atLeast(1),
    importance: 'LOW',
    internal: true,
    doc: "Backoff before the initialization of a share partition's state is retried.",
  }),
  'group.share.max.heartbeat.interval.ms': int({
    default: 15_000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Maximum heartbeat interval that can be configured for a share group.',
  }),
  'group.share.max.record.lock.duration.ms': int({
    default: 60_000,
    rule: between(30000, 3600000),
    importance: 'MEDIUM',
    doc: 'Maximum record lock duration that can be configured for a share group.',
  }),
  'group.share.max.session.timeout.ms': int({
    default: 60_000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Maximum session timeout that can be configured for a share group.',
  }),
  'group.share.max.share.sessions': int({
    default: 2000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Maximum number of share sessions per broker.',
  }),
  'group.share.max.size': int({
    default: 200,
    rule: between(1, 1000),
    importance: 'MEDIUM',
    doc: 'Maximum number of members in a share group.',
  }),
  'group.share.min.heartbeat.interval.ms': int({
    default: 5000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Minimum heartbeat interval that can be configured for a share group.',
  }),
  'group.share.min.record.lock.duration.ms': int({
    default: 15_000,
    rule: between(1000, 30000),
    importance: 'MEDIUM',
    doc: 'Minimum record lock duration that can be configured for a share group.',
  }),
  'group.share.min.session.timeout.ms': int({
    default: 45_000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Minimum session timeout that can be configured for a share group.',
  }),
  'group.share.partition.max.record.locks': int({
    default: 2000,
    rule: between(100, 10000),
    importance: 'MEDIUM',
    doc: 'Maximum number of acquired records per share partition.',
  }),
  'group.share.persister.class.name': string({
    default: 'org.apache.kafka.server.share.persister.DefaultStatePersister',
    importance: 'MEDIUM',
    internal: true,
    doc: 'Java class that persists share group state.',
  }),
  'group.share.record.lock.duration.ms': int({
    default: 30_000,
    rule: between(1000, 3600000),
    importance: 'MEDIUM',
    doc:
      'Time that a share consumer holds the lock on an acquired record before it can be delivered to ' +
      'another consumer.',
  }),
  'group.share.session.timeout.ms': int({
    default: 45_000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Time without a heartbeat after which a member is removed from a share group.',
  }),
  'share.coordinator.append.linger.ms': int({
    default: -1,
    rule: atLeast(-1),
    importance: 'MEDIUM',
    doc: 'Time that the share coordinator accumulates writes into a batch; -1 adapts to the load.',
  }),
  'share.coordinator.cold.partition.snapshot.interval.ms': int({
    default: 300_000,
    rule: atLeast(1),
    importance: 'LOW',
    internal: true,
    doc: 'Interval at which the state of an idle share partition is snapshotted.',
  }),
  'share.coordinator.load.buffer.size': int({
    default: 5_242_880,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Read buffer size, in bytes, for loading state into a share coordinator.',
  }),
  'share.coordinator.snapshot.update.records.per.snapshot': int({
    default: 500,
    rule: atLeast(0),
    importance: 'MEDIUM',
    doc: 'Number of share state update records between snapshots.',
  }),
  'share.coordinator.state.topic.compression.codec': int({
    default: 0,
    importance: 'HIGH',
    doc: 'Compression codec id for __share_group_state; 0 disables compression.',
  }),
  'share.coordinator.state.topic.min.isr': short({
    default: 2,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Minimum number of in-sync replicas for writes to __share_group_state.',
  }),
  'share.coordinator.state.topic.num.partitions': int({
    default: 50,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Number of partitions of __share_group_state; cannot be changed once the topic exists.',
  }),
  'share.coordinator.state.topic.prune.interval.ms': int({
    default: 300_000,
    rule: atLeast(1),
    importance: 'LOW',
    internal: true,
    doc: 'Interval at which obsolete share state is pruned.',
  }),
  'share.coordinator.state.topic.replication.factor': short({
    default: 3,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Replication factor of __share_group_state.',
  }),
  'share.coordinator.state.topic.segment.bytes': int({
    default: 104_857_600,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Segment size of __share_group_state.',
  }),
  'share.coordinator.threads': int({
    default: 1,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Number of share coordinator threads in Kafka.',
  }),
  'share.coordinator.write.timeout.ms': int({
    default: 5000,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Maximum time that a share state write waits to be replicated.',
  }),
  'share.fetch.purgatory.purge.interval.requests': int({
    default: 1000,
    importance: 'MEDIUM',
    doc: "Number of requests between purges of Kafka's share fetch purgatory.",
  }),
};
