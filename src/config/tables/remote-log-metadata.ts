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
    doc: 'Maximum time to wait for a published metadata record to be consumed locally.',
  }),
  'remote.log.metadata.initialization.retry.interval.ms': long({
    default: 100,
    rule: atLeast(0),
    importance: 'LOW',
    doc: 'Backoff before a failed initialization of the metadata manager is retried.',
  }),
  'remote.log.metadata.initialization.retry.max.timeout.ms': long({
    default: 120_000,
    rule: atLeast(0),
    importance: 'LOW',
    doc: 'Maximum time to retry initialization of the metadata manager.',
  }),
  'remote.log.metadata.topic.min.isr': short({
    default: 2,
    rule: atLeast(1),
    importance: 'LOW',
    doc: 'Minimum number of in-sync replicas of the remote log metadata topic.',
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
    doc: 'Replication factor of __remote_log_metadata.',
  }),
  'remote.log.metadata.topic.retention.ms': long({
    default: -1,
    importance: 'LOW',
    doc: 'Retention time of remote segment metadata; -1 means unlimited.',
  }),
};
