import { LONG_MAX, boolean, double, int, javaClass, list, long, string } from '../definition.ts';
import { atLeast, between, oneOf } from '../validation/value-rules.ts';

/** Configs for partition logs and the log cleaner. Topics can override many of them. */
export const logConfigs = {
  'alter.config.policy.class.name': javaClass({
    default: null,
    importance: 'LOW',
    doc: 'Java policy class that validates config changes.',
  }),
  'auto.create.topics.enable': boolean({
    default: true,
    importance: 'HIGH',
    doc: 'Whether a missing topic is created automatically when a client requests its metadata.',
  }),
  'cordoned.log.dirs': list({
    default: '',
    importance: 'MEDIUM',
    updateMode: 'per-broker',
    doc: 'Log directories that receive no new replicas, or * for all of them.',
  }),
  'create.topic.policy.class.name': javaClass({
    default: null,
    importance: 'LOW',
    doc: 'Java policy class that validates topic creation.',
  }),
  'log.cleaner.backoff.ms': long({
    default: 15_000,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Time that the cleaner sleeps when there are no logs to clean.',
  }),
  'log.cleaner.dedupe.buffer.size': long({
    default: 134_217_728,
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: "Total size of the cleaners' offset maps, in bytes.",
  }),
  'log.cleaner.delete.retention.ms': long({
    default: 86_400_000,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Time that tombstones are retained in a compacted log so that consumers can still read them.',
  }),
  'log.cleaner.enable': boolean({
    default: true,
    importance: 'MEDIUM',
    doc: 'Whether the log cleaner is enabled, which compacted topics require.',
  }),
  'log.cleaner.io.buffer.load.factor': double({
    default: 0.9,
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: "Maximum load factor of a cleaner's offset map.",
  }),
  'log.cleaner.io.buffer.size': int({
    default: 524_288,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: "Total size of the cleaners' I/O buffers, in bytes.",
  }),
  'log.cleaner.io.max.bytes.per.second': double({
    default: Number.MAX_VALUE,
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Maximum combined read and write rate of all cleaners.',
  }),
  'log.cleaner.max.compaction.lag.ms': long({
    default: LONG_MAX,
    rule: atLeast(1),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Maximum time that a record can remain uncompacted.',
  }),
  'log.cleaner.min.cleanable.ratio': double({
    default: 0.5,
    rule: between(0, 1),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Minimum fraction of uncompacted bytes that makes a log eligible for compaction.',
  }),
  'log.cleaner.min.compaction.lag.ms': long({
    default: 0,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Minimum time that a record remains uncompacted.',
  }),
  'log.cleaner.threads': int({
    default: 1,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Number of cleaners that run concurrently.',
  }),
  'log.cleanup.policy': list({
    default: 'delete',
    rule: oneOf('compact', 'delete'),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Cleanup policy for old segments: delete, compact, or both.',
  }),
  'log.dir': list({
    default: '/tmp/kafka-logs',
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'Data directory, used if log.dirs is not set.',
  }),
  'log.dir.failure.timeout.ms': long({
    default: 30_000,
    rule: atLeast(1),
    importance: 'LOW',
    doc:
      'Time that a broker tries to report a failed log directory to the controller before it exits with ' +
      'an error.',
  }),
  'log.dirs': list({
    default: null,
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'Comma-separated list of data directories.',
  }),
  'log.flush.interval.messages': long({
    default: LONG_MAX,
    rule: atLeast(1),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Number of records appended to a partition before its log is flushed to disk.',
  }),
  'log.flush.interval.ms': long({
    default: null,
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Maximum time that records remain unflushed; defaults to log.flush.scheduler.interval.ms.',
  }),
  'log.flush.offset.checkpoint.interval.ms': int({
    default: 60_000,
    rule: atLeast(0),
    importance: 'HIGH',
    doc: 'Interval at which recovery points are checkpointed.',
  }),
  'log.flush.scheduler.interval.ms': long({
    default: LONG_MAX,
    importance: 'HIGH',
    doc: 'Interval between checks for logs that need to be flushed.',
  }),
  'log.flush.start.offset.checkpoint.interval.ms': int({
    default: 60_000,
    rule: atLeast(0),
    importance: 'HIGH',
    doc: 'Interval at which log start offsets are checkpointed.',
  }),
  'log.index.interval.bytes': int({
    default: 4096,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Number of log bytes between offset index entries.',
  }),
  'log.index.size.max.bytes': int({
    default: 10_485_760,
    rule: atLeast(4),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Maximum size of an offset or time index; the segment is rolled when an index is full.',
  }),
  'log.initial.task.delay.ms': long({
    default: 30_000,
    rule: atLeast(0),
    importance: 'LOW',
    internal: true,
    doc: 'Delay after startup before periodic log tasks begin.',
  }),
  'log.message.timestamp.after.max.ms': long({
    default: 3_600_000,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: "Maximum time by which a record's timestamp may be later than the broker's clock.",
  }),
  'log.message.timestamp.before.max.ms': long({
    default: LONG_MAX,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: "Maximum time by which a record's timestamp may be earlier than the broker's clock.",
  }),
  'log.message.timestamp.type': string({
    default: 'CreateTime',
    rule: oneOf('CreateTime', 'LogAppendTime'),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: "Whether records keep the producer's timestamp or are stamped with the append time.",
  }),
  'log.preallocate': boolean({
    default: false,
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Whether new segment files are preallocated to their full size.',
  }),
  'log.retention.bytes': long({
    default: -1,
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Partition size above which the oldest segments are deleted; -1 means unlimited.',
  }),
  'log.retention.check.interval.ms': long({
    default: 300_000,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Interval between checks for segments to delete.',
  }),
  'log.retention.hours': int({
    default: 168,
    importance: 'HIGH',
    doc: 'Retention time in hours; log.retention.minutes and log.retention.ms take precedence.',
  }),
  'log.retention.minutes': int({
    default: null,
    importance: 'HIGH',
    doc: 'Retention time in minutes; log.retention.ms takes precedence.',
  }),
  'log.retention.ms': long({
    default: null,
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Retention time in milliseconds; -1 means unlimited.',
  }),
  'log.roll.hours': int({
    default: 168,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Age in hours at which a segment is rolled; log.roll.ms takes precedence.',
  }),
  'log.roll.jitter.hours': int({
    default: 0,
    rule: atLeast(0),
    importance: 'HIGH',
    doc:
      'Maximum random jitter, in hours, subtracted from the roll time so that segments do not all roll ' +
      'together.',
  }),
  'log.roll.jitter.ms': long({
    default: null,
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc:
      'Maximum random jitter, in milliseconds, subtracted from the roll time; takes precedence over ' +
      'log.roll.jitter.hours.',
  }),
  'log.roll.ms': long({
    default: null,
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Age in milliseconds at which a segment is rolled.',
  }),
  'log.segment.bytes': int({
    default: 1_073_741_824,
    rule: atLeast(1048576),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Size at which a segment is rolled.',
  }),
  'log.segment.delete.delay.ms': long({
    default: 60_000,
    rule: atLeast(0),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Time that the renamed files of a deleted segment remain on disk.',
  }),
  'min.insync.replicas': int({
    default: 1,
    rule: atLeast(1),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc:
      'Minimum number of in-sync replicas required to accept and acknowledge a write with acks=all. If unset ' +
      'on the controllers, it is 2 for new topics in a cluster of three or more machines.',
  }),
  'num.partitions': int({
    default: 1,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Default number of partitions for new topics.',
  }),
  'num.recovery.threads.per.data.dir': int({
    default: 2,
    rule: atLeast(1),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc: 'Number of logs per data directory that are loaded or recovered concurrently.',
  }),
};
