/** Encodes the record values of `__remote_log_metadata`. */
import { ExtendedSegmentRecord } from '../../protocol/extensions/remote-segment-record.ts';
import { encodeMetadataRecord } from '../../protocol/metadata-record.ts';
import { RemoteLogSegmentMetadataUpdateRecord } from '../../protocol/records/remote-log-segment-metadata-update-record.ts';
import { RemotePartitionDeleteMetadataRecord } from '../../protocol/records/remote-partition-delete-metadata-record.ts';
import { toInt64 } from '../../records/int64.ts';
import { epochsOf, type RemoteSegment, SegmentState, type TopicIdPartition } from './remote-segment.ts';

/** The only state that is written: Kafka's consumer fails on a segment record after the final one. */
const DELETE_PARTITION_MARKED = 0;

export interface RecordOrigin {
  readonly brokerId: number;
  readonly eventTimestampMs: number;
}

export function segmentRecord(
  { topic, topicId, partition }: TopicIdPartition,
  segment: RemoteSegment,
  state: SegmentState,
  origin: RecordOrigin,
): Buffer {
  const update = {
    ...origin,
    remoteLogSegmentId: { topicIdPartition: { name: topic, id: topicId, partition }, id: segment.id },
    customMetadata: segment.customMetadata === null ? null : Buffer.from(segment.customMetadata, 'latin1'),
    remoteLogSegmentState: state,
  };
  if (state !== SegmentState.COPY_STARTED)
    return encodeMetadataRecord(RemoteLogSegmentMetadataUpdateRecord, 0, update);
  return encodeMetadataRecord(ExtendedSegmentRecord, 0, {
    ...update,
    startOffset: segment.startOffset,
    endOffset: segment.endOffset - 1,
    maxTimestampMs: toInt64(segment.maxTimestampMs),
    segmentLeaderEpochs: epochsOf(segment).map(({ epoch, startOffset }) => ({
      leaderEpoch: epoch,
      offset: startOffset,
    })),
    segmentSizeInBytes: segment.sizeBytes,
    txnIndexEmpty: !segment.mayHaveAbortedTransactions,
    txnIndexCrc: segment.txnIndexCrc,
    endStateCrc: segment.endStateCrc,
  });
}

export function topicDeletedRecord(
  { topic, topicId, partition }: TopicIdPartition,
  origin: RecordOrigin,
): Buffer {
  return encodeMetadataRecord(RemotePartitionDeleteMetadataRecord, 0, {
    ...origin,
    topicIdPartition: { name: topic, id: topicId, partition },
    remotePartitionDeleteState: DELETE_PARTITION_MARKED,
  });
}
