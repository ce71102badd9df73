import type { BrokerConfigName } from './broker.ts';
import { boolean, type ConfigDefinition, int, list, long, string } from '../definition.ts';
import { atLeast, oneOf, shareOffsetReset } from '../validation/value-rules.ts';
import type { ConfigValue } from '../values.ts';

export interface GroupConfigDefinition<V extends ConfigValue | null = ConfigValue | null>
  extends ConfigDefinition<V> {
  /** The broker configs that supply the default and the bounds. Each is null if there is no such config. */
  readonly serverDefault: BrokerConfigName | null;
  readonly serverMin: BrokerConfigName | null;
  readonly serverMax: BrokerConfigName | null;
}

/** Configs that can be set dynamically on an individual group. */
export const dynamicGroupConfigs = {
  'consumer.assignment.interval.ms': {
    serverDefault: 'group.consumer.assignment.interval.ms',
    serverMin: 'group.consumer.min.assignment.interval.ms',
    serverMax: 'group.consumer.max.assignment.interval.ms',
    ...int({
      default: 1000,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Minimum time between two assignments of this consumer group.',
    }),
  },
  'consumer.assignor.offload.enable': {
    serverDefault: 'group.consumer.assignor.offload.enable',
    serverMin: null,
    serverMax: null,
    ...boolean({
      default: true,
      importance: 'MEDIUM',
      internal: true,
      doc: "Whether Kafka computes this group's assignments on background threads.",
    }),
  },
  'consumer.heartbeat.interval.ms': {
    serverDefault: 'group.consumer.heartbeat.interval.ms',
    serverMin: 'group.consumer.min.heartbeat.interval.ms',
    serverMax: 'group.consumer.max.heartbeat.interval.ms',
    ...int({
      default: 5000,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Heartbeat interval for members of this consumer group.',
    }),
  },
  'consumer.session.timeout.ms': {
    serverDefault: 'group.consumer.session.timeout.ms',
    serverMin: 'group.consumer.min.session.timeout.ms',
    serverMax: 'group.consumer.max.session.timeout.ms',
    ...int({
      default: 45_000,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Time without a heartbeat after which a member is removed from this consumer group.',
    }),
  },
  'errors.deadletterqueue.copy.record.enable': {
    serverDefault: null,
    serverMin: null,
    serverMax: null,
    ...boolean({
      default: false,
      importance: 'MEDIUM',
      doc: "Whether a dead-letter record contains the original record's key and value.",
    }),
  },
  'errors.deadletterqueue.topic.name': {
    serverDefault: null,
    serverMin: null,
    serverMax: null,
    ...string({
      default: '',
      importance: 'MEDIUM',
      doc: 'Dead-letter topic of this share group; empty for none.',
    }),
  },
  'share.assignment.interval.ms': {
    serverDefault: 'group.share.assignment.interval.ms',
    serverMin: 'group.share.min.assignment.interval.ms',
    serverMax: 'group.share.max.assignment.interval.ms',
    ...int({
      default: 1000,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Minimum time between two assignments of this share group.',
    }),
  },
  'share.assignor.offload.enable': {
    serverDefault: 'group.share.assignor.offload.enable',
    serverMin: null,
    serverMax: null,
    ...boolean({
      default: true,
      importance: 'MEDIUM',
      internal: true,
      doc: "Whether Kafka computes this group's assignments on background threads.",
    }),
  },
  'share.auto.offset.reset': {
    serverDefault: null,
    serverMin: null,
    serverMax: null,
    ...string({
      default: 'latest',
      rule: shareOffsetReset,
      importance: 'MEDIUM',
      doc:
        'Initial position of a share group in a partition: latest, earliest, or by_duration: followed by ' +
        'an ISO 8601 duration before the current time.',
    }),
  },
  'share.delivery.count.limit': {
    serverDefault: 'group.share.delivery.count.limit',
    serverMin: 'group.share.min.delivery.count.limit',
    serverMax: 'group.share.max.delivery.count.limit',
    ...int({
      default: 5,
      rule: atLeast(2),
      importance: 'MEDIUM',
      doc: 'Maximum number of delivery attempts for a record.',
    }),
  },
  'share.heartbeat.interval.ms': {
    serverDefault: 'group.share.heartbeat.interval.ms',
    serverMin: 'group.share.min.heartbeat.interval.ms',
    serverMax: 'group.share.max.heartbeat.interval.ms',
    ...int({
      default: 5000,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Heartbeat interval for members of this share group.',
    }),
  },
  'share.isolation.level': {
    serverDefault: null,
    serverMin: null,
    serverMax: null,
    ...string({
      default: 'read_committed',
      rule: oneOf('read_committed', 'read_uncommitted'),
      importance: 'MEDIUM',
      doc: 'Whether records of open and aborted transactions are delivered.',
    }),
  },
  'share.partition.max.record.locks': {
    serverDefault: 'group.share.partition.max.record.locks',
    serverMin: 'group.share.min.partition.max.record.locks',
    serverMax: 'group.share.max.partition.max.record.locks',
    ...int({
      default: 2000,
      rule: atLeast(100),
      importance: 'MEDIUM',
      doc: 'Maximum number of records in flight per partition.',
    }),
  },
  'share.record.lock.duration.ms': {
    serverDefault: 'group.share.record.lock.duration.ms',
    serverMin: 'group.share.min.record.lock.duration.ms',
    serverMax: 'group.share.max.record.lock.duration.ms',
    ...int({
      default: 30_000,
      rule: atLeast(1000),
      importance: 'MEDIUM',
      doc:
        'Time that a consumer holds the lock on an acquired record before it can be delivered to another ' +
        'consumer.',
    }),
  },
  'share.renew.acknowledge.enable': {
    serverDefault: null,
    serverMin: null,
    serverMax: null,
    ...boolean({
      default: true,
      importance: 'MEDIUM',
      doc: 'Whether consumers may renew their record locks.',
    }),
  },
  'share.session.timeout.ms': {
    serverDefault: 'group.share.session.timeout.ms',
    serverMin: 'group.share.min.session.timeout.ms',
    serverMax: 'group.share.max.session.timeout.ms',
    ...int({
      default: 45_000,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Time without a heartbeat after which a member is removed from this share group.',
    }),
  },
  'streams.acceptable.recovery.lag': {
    serverDefault: 'group.streams.acceptable.recovery.lag',
    serverMin: null,
    serverMax: null,
    ...long({
      default: 10_000,
      rule: atLeast(0),
      importance: 'MEDIUM',
      internal: true,
      doc: 'Changelog lag, in offsets, up to which a task counts as caught up.',
    }),
  },
  'streams.assignment.interval.ms': {
    serverDefault: 'group.streams.assignment.interval.ms',
    serverMin: 'group.streams.min.assignment.interval.ms',
    serverMax: 'group.streams.max.assignment.interval.ms',
    ...int({
      default: 1000,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Minimum time between two assignments of this streams group.',
    }),
  },
  'streams.assignor.name': {
    serverDefault: null,
    serverMin: null,
    serverMax: null,
    ...string({
      default: null,
      importance: 'MEDIUM',
      doc: 'Task assignor of this streams group; defaults to the first of group.streams.assignors.',
    }),
  },
  'streams.assignor.offload.enable': {
    serverDefault: 'group.streams.assignor.offload.enable',
    serverMin: null,
    serverMax: null,
    ...boolean({
      default: true,
      importance: 'MEDIUM',
      internal: true,
      doc: "Whether Kafka computes this group's assignments on background threads.",
    }),
  },
  'streams.heartbeat.interval.ms': {
    serverDefault: 'group.streams.heartbeat.interval.ms',
    serverMin: 'group.streams.min.heartbeat.interval.ms',
    serverMax: 'group.streams.max.heartbeat.interval.ms',
    ...int({
      default: 5000,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Heartbeat interval for members of this streams group.',
    }),
  },
  'streams.initial.rebalance.delay.ms': {
    serverDefault: 'group.streams.initial.rebalance.delay.ms',
    serverMin: null,
    serverMax: null,
    ...int({
      default: 3000,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Time that the first rebalance of an empty group waits for more members to join.',
    }),
  },
  'streams.num.standby.replicas': {
    serverDefault: 'group.streams.num.standby.replicas',
    serverMin: null,
    serverMax: 'group.streams.max.standby.replicas',
    ...int({
      default: 0,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Number of standby replicas for each stateful task.',
    }),
  },
  'streams.num.warmup.replicas': {
    serverDefault: 'group.streams.num.warmup.replicas',
    serverMin: null,
    serverMax: 'group.streams.max.warmup.replicas',
    ...int({
      default: 2,
      rule: atLeast(0),
      importance: 'MEDIUM',
      internal: true,
      doc: 'Maximum number of warmup tasks.',
    }),
  },
  'streams.rack.aware.assignment.tags': {
    serverDefault: 'group.streams.rack.aware.assignment.tags',
    serverMin: null,
    serverMax: null,
    ...list({
      default: '',
      importance: 'LOW',
      doc: 'Client tags that members should have. The sticky assignor ignores them.',
    }),
  },
  'streams.session.timeout.ms': {
    serverDefault: 'group.streams.session.timeout.ms',
    serverMin: 'group.streams.min.session.timeout.ms',
    serverMax: 'group.streams.max.session.timeout.ms',
    ...int({
      default: 45_000,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Time without a heartbeat after which a member is removed from this streams group.',
    }),
  },
  'streams.task.offset.interval.ms': {
    serverDefault: 'group.streams.task.offset.interval.ms',
    serverMin: 'group.streams.min.task.offset.interval.ms',
    serverMax: null,
    ...int({
      default: 60_000,
      rule: atLeast(1),
      importance: 'MEDIUM',
      internal: true,
      doc: 'Interval at which members report their changelog offsets.',
    }),
  },
} satisfies Readonly<Record<string, GroupConfigDefinition>>;

export type GroupConfigName = keyof typeof dynamicGroupConfigs;
