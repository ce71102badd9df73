import { partitionKey } from '../../base/partition-key.ts';
import type { CompressionCodec } from '../../io/compute.ts';
import type { ProduceRules } from '../../records/validate.ts';
import type { LogConfig } from '../log-config.ts';

/** The codec ID for each `compression.type`. Null keeps the producer's codec. */
const CODECS: Readonly<Record<LogConfig['compressionType'], CompressionCodec | null>> = {
  producer: null,
  uncompressed: 0,
  gzip: 1,
  snappy: 2,
  lz4: 3,
  zstd: 4,
};

/** Derives the validation rules for produced batches from a topic's config. */
export function produceRules(topic: string, partition: number, config: LogConfig): ProduceRules {
  return {
    name: partitionKey(topic, partition),
    maxMessageBytes: config.maxMessageBytes,
    maxDecompressedRecordBytes: config.maxDecompressedMessageBytes,
    segmentBytes: config.segmentBytes,
    compacted: config.cleanupPolicy.includes('compact'),
    logAppendTime: config.messageTimestampType === 'LogAppendTime',
    timestampBeforeMaxMs: config.messageTimestampBeforeMaxMs,
    timestampAfterMaxMs: config.messageTimestampAfterMaxMs,
    targetCodec: CODECS[config.compressionType],
    targetLevel: config.compressionLevel,
  };
}
