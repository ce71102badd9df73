import type { BrokerConfigName } from './broker.ts';
import { type ConfigDefinition, LONG_MAX, boolean, double, int, list, long, string } from '../definition.ts';
import { atLeast, between, oneOf, orExactly, throttledReplicas } from '../validation/value-rules.ts';
import type { ConfigValue } from '../values.ts';

export interface TopicConfigDefinition<V extends ConfigValue | null = ConfigValue | null>
  extends ConfigDefinition<V> {
  /** The broker configs that supply the default, in order of precedence. Empty for topic-only configs. */
  readonly serverDefaults: readonly BrokerConfigName[];
}

/** All topic configs, by name. */
export const topicConfigs = {
  'cleanup.policy': {
    serverDefaults: ['log.cleanup.policy'],
    ...list({
      default: 'delete',
      rule: oneOf('compact', 'delete'),
      importance: 'MEDIUM',
      doc: 'Cleanup policy for old segments: delete, compact, or both.',
    }),
  },
  'compression.gzip.level': {
    serverDefaults: ['compression.gzip.level'],
    ...int({
      default: -1,
      rule: orExactly(-1, between(1, 9)),
      importance: 'MEDIUM',
      doc: 'Compression level when the broker compresses with gzip; -1 uses the library default.',
    }),
  },
  'compression.lz4.level': {
    serverDefaults: ['compression.lz4.level'],
    ...int({
      default: 9,
      rule: between(1, 17),
      importance: 'MEDIUM',
      doc: 'Compression level when the broker compresses with lz4.',
    }),
  },
  'compression.type': {
    serverDefaults: ['compression.type'],
    ...string({
      default: 'producer',
      rule: oneOf('uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'),
      importance: 'MEDIUM',
      doc: 'Compression codec for stored batches; producer keeps the codec that the producer used.',
    }),
  },
  'compression.zstd.level': {
    serverDefaults: ['compression.zstd.level'],
    ...int({
      default: 3,
      rule: between(-131072, 22),
      importance: 'MEDIUM',
      doc: 'Compression level when the broker compresses with zstd.',
    }),
  },
  'delete.retention.ms': {
    serverDefaults: ['log.cleaner.delete.retention.ms'],
    ...long({
      default: 86_400_000,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Time that tombstones are retained in a compacted log so that consumers can still read them.',
    }),
  },
  'errors.deadletterqueue.group.enable': {
    serverDefaults: [],
    ...boolean({
      default: false,
      importance: 'MEDIUM',
      doc: 'Whether share groups may use the topic as their dead-letter topic.',
    }),
  },
  'file.delete.delay.ms': {
    serverDefaults: ['log.segment.delete.delay.ms'],
    ...long({
      default: 60_000,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Time that the renamed files of a deleted segment remain on disk.',
    }),
  },
  'flush.messages': {
    serverDefaults: ['log.flush.interval.messages'],
    ...long({
      default: LONG_MAX,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Number of records appended before the log is flushed to disk.',
    }),
  },
  'flush.ms': {
    serverDefaults: ['log.flush.interval.ms', 'log.flush.scheduler.interval.ms'],
    ...long({
      default: LONG_MAX,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Maximum time that records remain unflushed.',
    }),
  },
  'follower.replication.throttled.replicas': {
    serverDefaults: [],
    ...list({
      default: '',
      rule: throttledReplicas,
      importance: 'MEDIUM',
      doc:
        'Replicas whose replication is throttled on the follower side, as partition:broker pairs, or * ' +
        'for all.',
    }),
  },
  'index.interval.bytes': {
    serverDefaults: ['log.index.interval.bytes'],
    ...int({
      default: 4096,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Number of log bytes between offset index entries.',
    }),
  },
  'internal.segment.bytes': {
    serverDefaults: [],
    ...int({
      default: null,
      importance: 'MEDIUM',
      internal: true,
      doc: 'Segment size without the usual minimum, for tests.',
    }),
  },
  'leader.replication.throttled.replicas': {
    serverDefaults: [],
    ...list({
      default: '',
      rule: throttledReplicas,
      importance: 'MEDIUM',
      doc: 'Replicas whose replication is throttled on the leader side, as partition:broker pairs, or * for all.',
    }),
  },
  'local.retention.bytes': {
    serverDefaults: ['log.local.retention.bytes'],
    ...long({
      default: -2,
      rule: atLeast(-2),
      importance: 'MEDIUM',
      doc: 'Local retention size of a tiered partition; -2 uses retention.bytes.',
    }),
  },
  'local.retention.ms': {
    serverDefaults: ['log.local.retention.ms'],
    ...long({
      default: -2,
      rule: atLeast(-2),
      importance: 'MEDIUM',
      doc: 'Local retention time of a tiered partition; -2 uses retention.ms.',
    }),
  },
  'max.compaction.lag.ms': {
    serverDefaults: ['log.cleaner.max.compaction.lag.ms'],
    ...long({
      default: LONG_MAX,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Maximum time that a record can remain uncompacted.',
    }),
  },
  'max.decompressed.message.bytes': {
    serverDefaults: ['max.decompressed.message.bytes'],
    ...int({
      default: 2_147_483_639,
      rule: between(1, 2147483639),
      importance: 'MEDIUM',
      doc: 'Maximum decompressed size of one record in a compressed batch that is produced.',
    }),
  },
  'max.message.bytes': {
    serverDefaults: ['message.max.bytes'],
    ...int({
      default: 1_048_588,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Maximum size of a record batch.',
    }),
  },
  'message.timestamp.after.max.ms': {
    serverDefaults: ['log.message.timestamp.after.max.ms'],
    ...long({
      default: 3_600_000,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: "Maximum time by which a record's timestamp may be later than the broker's clock.",
    }),
  },
  'message.timestamp.before.max.ms': {
    serverDefaults: ['log.message.timestamp.before.max.ms'],
    ...long({
      default: LONG_MAX,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: "Maximum time by which a record's timestamp may be earlier than the broker's clock.",
    }),
  },
  'message.timestamp.type': {
    serverDefaults: ['log.message.timestamp.type'],
    ...string({
      default: 'CreateTime',
      rule: oneOf('CreateTime', 'LogAppendTime'),
      importance: 'MEDIUM',
      doc: "Whether records keep the producer's timestamp or are stamped with the append time.",
    }),
  },
  'min.cleanable.dirty.ratio': {
    serverDefaults: ['log.cleaner.min.cleanable.ratio'],
    ...double({
      default: 0.5,
      rule: between(0, 1),
      importance: 'MEDIUM',
      doc: 'Minimum fraction of uncompacted bytes that makes the log eligible for compaction.',
    }),
  },
  'min.compaction.lag.ms': {
    serverDefaults: ['log.cleaner.min.compaction.lag.ms'],
    ...long({
      default: 0,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Minimum time that a record remains uncompacted.',
    }),
  },
  'min.insync.replicas': {
    serverDefaults: ['min.insync.replicas'],
    ...int({
      default: 1,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Minimum number of in-sync replicas required to accept and acknowledge a write with acks=all.',
    }),
  },
  'odradek.mirror': {
    serverDefaults: [],
    ...string({
      default: null,
      importance: 'LOW',
      internal: true,
      doc: 'The mirror that writes this read-only topic. Clients can neither set nor remove it.',
    }),
  },
  preallocate: {
    serverDefaults: ['log.preallocate'],
    ...boolean({
      default: false,
      importance: 'MEDIUM',
      doc: 'Whether new segment files are preallocated to their full size.',
    }),
  },
  'remote.copy.lag.bytes': {
    serverDefaults: ['log.remote.copy.lag.bytes'],
    ...long({
      default: -1,
      rule: atLeast(-1),
      importance: 'MEDIUM',
      doc: 'Size of newer local data after which a segment is copied to remote storage.',
    }),
  },
  'remote.copy.lag.ms': {
    serverDefaults: ['log.remote.copy.lag.ms'],
    ...long({
      default: 0,
      rule: atLeast(-1),
      importance: 'MEDIUM',
      doc: 'Age after which a segment is copied to remote storage.',
    }),
  },
  'remote.log.copy.disable': {
    serverDefaults: [],
    ...boolean({
      default: false,
      importance: 'MEDIUM',
      doc:
        'Whether a tiered topic stops copying segments to remote storage while keeping existing remote ' +
        'data readable.',
    }),
  },
  'remote.log.delete.on.disable': {
    serverDefaults: [],
    ...boolean({
      default: false,
      importance: 'MEDIUM',
      doc: "Whether disabling tiered storage deletes the topic's remote data.",
    }),
  },
  'remote.storage.enable': {
    serverDefaults: [],
    ...boolean({
      default: false,
      importance: 'MEDIUM',
      doc: 'Whether tiered storage is enabled for the topic.',
    }),
  },
  'retention.bytes': {
    serverDefaults: ['log.retention.bytes'],
    ...long({
      default: -1,
      importance: 'MEDIUM',
      doc: 'Partition size above which the oldest segments are deleted; -1 means unlimited.',
    }),
  },
  'retention.ms': {
    serverDefaults: ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
    ...long({
      default: 604_800_000,
      rule: atLeast(-1),
      importance: 'MEDIUM',
      doc: 'Retention time in milliseconds; -1 means unlimited.',
    }),
  },
  'segment.bytes': {
    serverDefaults: ['log.segment.bytes'],
    ...int({
      default: 1_073_741_824,
      rule: atLeast(1048576),
      importance: 'MEDIUM',
      doc: 'Size at which a segment is rolled.',
    }),
  },
  'segment.index.bytes': {
    serverDefaults: ['log.index.size.max.bytes'],
    ...int({
      default: 10_485_760,
      rule: atLeast(4),
      importance: 'MEDIUM',
      doc: 'Maximum size of an offset or time index; the segment is rolled when an index is full.',
    }),
  },
  'segment.jitter.ms': {
    serverDefaults: ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
    ...long({
      default: 0,
      rule: atLeast(0),
      importance: 'MEDIUM',
      doc: 'Maximum random jitter subtracted from segment.ms so that segments do not all roll together.',
    }),
  },
  'segment.ms': {
    serverDefaults: ['log.roll.ms', 'log.roll.hours'],
    ...long({
      default: 604_800_000,
      rule: atLeast(1),
      importance: 'MEDIUM',
      doc: 'Age at which a segment is rolled.',
    }),
  },
  'unclean.leader.election.enable': {
    serverDefaults: ['unclean.leader.election.enable'],
    ...boolean({
      default: false,
      importance: 'MEDIUM',
      doc: 'Whether a replica outside the ISR may become leader as a last resort, which can lose records.',
    }),
  },
} satisfies Readonly<Record<string, TopicConfigDefinition>>;

export type TopicConfigName = keyof typeof topicConfigs;
