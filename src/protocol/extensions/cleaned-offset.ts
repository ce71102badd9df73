/** OffsetForLeaderEpoch with tagged fields through which any replica reports how far it is compacted. */
import {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from '../messages/offset-for-leader-epoch.ts';
import { int32, int64, message, uuid } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore them. */
const CLEANED_OFFSET_TAG = 16_000;
const PARTITION_TAG = 16_001;

/** Returned by brokers that ignore the tags. */
export const NO_CLEANED_OFFSET = -1;

export const CleanedOffsetRequest = message(OffsetForLeaderEpochRequest, () => ({
  ...OffsetForLeaderEpochRequest.fields(),
  cleanedTopicId: uuid('4+', { tag: CLEANED_OFFSET_TAG, ignorable: true }),
  cleanedPartition: int32('4+', { tag: PARTITION_TAG, default: -1, ignorable: true }),
}));

export const CleanedOffsetResponse = message(OffsetForLeaderEpochResponse, () => ({
  ...OffsetForLeaderEpochResponse.fields(),
  /** 0 if the replica is missing or offline, or the requester is not a broker. */
  cleanedOffset: int64('4+', { tag: CLEANED_OFFSET_TAG, default: NO_CLEANED_OFFSET, ignorable: true }),
}));
