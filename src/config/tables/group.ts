import type { BrokerConfigName } from './broker.ts';
import { type ConfigDefinition, int, string } from '../definition.ts';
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
      default: 'read_uncommitted',
      rule: oneOf('read_committed', 'read_uncommitted'),
      importance: 'MEDIUM',
      doc: 'Whether records of open and aborted transactions are delivered.',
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
} satisfies Readonly<Record<string, GroupConfigDefinition>>;

export type GroupConfigName = keyof typeof dynamicGroupConfigs;
