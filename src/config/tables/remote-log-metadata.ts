import { int, long, short } from '../definition.ts';
import { atLeast } from '../validation/value-rules.ts';

/**
 * Configs for the remote log metadata manager. In a properties file they are prefixed with `rlmm.config.`.
 */
export const remoteLogMetadataConfigs = {
  'remote.log.metadata.consume.wait.ms': long({
    default: 120_000,
    rule: atLeast(0),
    importance: 'LOW',
    doc: 'Has no effect: brokers wait until a published metadata record is consumed.',
  }),
  'remote.log.metadata.initialization.retry.interval.ms': long({
    default: 100,
    rule: atLeast(0),
    importance: 'LOW',
    doc: 'Has no effect: the backoff for loading the metadata is not configurable.',
  }),
  'remote.log.metadata.initialization.retry.max.timeout.ms': long({
    default: 120_000,
    rule: atLeast(0),
    importance: 'LOW',
    doc: 'Has no effect: brokers retry until the metadata is available.',
  }),
  'remote.log.metadata.topic.min.isr': short({
    default: 2,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Minimum number of in-sync replicas of __remote_log_metadata; defaults to 1 below three replicas.',
  }),
  'remote.log.metadata.topic.num.partitions': int({
    default: 50,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Number of partitions of __remote_log_metadata; cannot be changed once the topic exists.',
  }),
  'remote.log.metadata.topic.replication.factor': short({
    default: 3,
    rule: atLeast(1),
    importance: 'LOW',
    doc:
      'Replication factor of __remote_log_metadata. The default is capped at the larger of ' +
      'offsets.topic.replication.factor and default.replication.factor.',
  }),
  'remote.log.metadata.topic.retention.ms': long({
    default: -1,
    importance: 'LOW',
    doc: 'Retention time of remote segment metadata; -1 means unlimited.',
  }),
};
