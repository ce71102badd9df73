import type { ResolvedTopicConfig } from '../config/topic-config.ts';

/**
 * The topic configs that a log uses. Changes are applied by passing a new object to
 * `PartitionLog.updateConfig`. Kafka's 9223372036854775807 ("never") may be represented as 2^63.
 */
export type LogConfig = Omit<ResolvedTopicConfig, 'minInsyncReplicas'>;

const NEVER = 2 ** 63;

/** The defaults of a broker without settings. */
export const DEFAULT_LOG_CONFIG: LogConfig = {
  segmentBytes: 1_073_741_824,
  segmentMs: 604_800_000,
  segmentJitterMs: 0,
  indexIntervalBytes: 4096,
  indexSizeMaxBytes: 10_485_760,
  maxMessageBytes: 1_048_588,
  maxDecompressedMessageBytes: 2_147_483_639,
  messageTimestampType: 'CreateTime',
  messageTimestampBeforeMaxMs: NEVER,
  messageTimestampAfterMaxMs: 3_600_000,
  cleanupPolicy: ['delete'],
  compressionType: 'producer',
  compressionLevel: null,
  flushMessages: NEVER,
  flushMs: NEVER,
  flushesAborts: true,
  retentionMs: 604_800_000,
  retentionBytes: -1,
  minCleanableDirtyRatio: 0.5,
  minCompactionLagMs: 0,
  maxCompactionLagMs: NEVER,
  deleteRetentionMs: 86_400_000,
  fileDeleteDelayMs: 60_000,
  preallocate: false,
  tiering: null,
  mirror: null,
  deletesRemoteOnDisable: false,
};
