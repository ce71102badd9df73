/** Kafka's record of an upload, with tagged checksums of the segment's indexes (ADR 13). */
import { RemoteLogSegmentMetadataRecord } from '../records/remote-log-segment-metadata-record.ts';
import { int32, message, type MessageOf } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka ignores them. */
const TXN_INDEX_CRC_TAG = 16_000;
const END_STATE_CRC_TAG = 16_001;

export const ExtendedSegmentRecord = message(RemoteLogSegmentMetadataRecord, () => ({
  ...RemoteLogSegmentMetadataRecord.fields(),
  txnIndexCrc: int32('0+', { tag: TXN_INDEX_CRC_TAG, default: 0 }),
  endStateCrc: int32('0+', { tag: END_STATE_CRC_TAG, default: 0 }),
}));
export type ExtendedSegmentRecord = MessageOf<typeof ExtendedSegmentRecord>;
