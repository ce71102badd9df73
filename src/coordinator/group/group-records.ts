import { UUID_BYTES, uuidFromBytes, writeUuid, ZERO_UUID } from '../../base/uuid.ts';
import { StoredOffsetValue } from '../../protocol/extensions/mirrored-offset.ts';
import { GroupMetadataKey, GroupMetadataValue } from '../../protocol/records/group-metadata.ts';
import {
  LegacyOffsetCommitKey,
  LegacyOffsetCommitValue,
} from '../../protocol/records/legacy-offset-commit.ts';
import { OffsetCommitKey } from '../../protocol/records/offset-commit.ts';
import {
  type CoordinatorRecord,
  coordinatorRecord,
  RecordTypes,
  recordType,
  type ValueTrailer,
} from '../runtime/coordinator-record.ts';
import { CONSUMER_RECORD_TYPES } from './consumer/records/consumer-records.ts';
import type { OffsetAndMetadata } from './offsets/offset-and-metadata.ts';
import { SHARE_GROUP_RECORD_TYPES } from './share/share-records.ts';
import { STREAMS_GROUP_RECORD_TYPES } from './streams/streams-records.ts';

/** The value version that carries an expire timestamp. */
const VERSION_WITH_EXPIRY = 1;

/** That version has no field for the topic id. */
const TOPIC_ID_TRAILER: ValueTrailer = {
  version: VERSION_WITH_EXPIRY,
  encode({ topicId }: StoredOffsetValue): Buffer {
    const bytes = Buffer.alloc(topicId === ZERO_UUID ? 0 : UUID_BYTES);
    if (bytes.length > 0) writeUuid(bytes, 0, topicId);
    return bytes;
  },
  decode: (bytes) => (bytes.length === UUID_BYTES ? { topicId: uuidFromBytes(bytes, 0) } : {}),
};

/** Type 0: a legacy offset commit, which is read but never written. */
export const LEGACY_OFFSET_COMMIT = recordType(LegacyOffsetCommitKey, LegacyOffsetCommitValue, 0);
/** Type 1: a committed offset. */
export const OFFSET_COMMIT = {
  ...recordType(OffsetCommitKey, StoredOffsetValue, 4),
  trailer: TOPIC_ID_TRAILER,
};
/** Type 2: a classic group. */
export const GROUP_METADATA = recordType(GroupMetadataKey, GroupMetadataValue, 3);

/** The supported record types of `__consumer_offsets`. */
export const GROUP_RECORD_TYPES = new RecordTypes([
  LEGACY_OFFSET_COMMIT,
  OFFSET_COMMIT,
  GROUP_METADATA,
  ...CONSUMER_RECORD_TYPES,
  ...SHARE_GROUP_RECORD_TYPES,
  ...STREAMS_GROUP_RECORD_TYPES,
]);

export interface OffsetKey {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
}

/**
 * Builds an offset commit record. A commit with a custom retention time uses the older value version that has
 * an expire timestamp.
 */
export function offsetCommitRecord(key: OffsetKey, offset: OffsetAndMetadata): CoordinatorRecord {
  const expires = offset.expireTimestampMs >= 0;
  return coordinatorRecord(
    OFFSET_COMMIT,
    { group: key.groupId, topic: key.topic, partition: key.partition },
    {
      offset: offset.committedOffset,
      leaderEpoch: offset.leaderEpoch,
      metadata: offset.metadata,
      commitTimestamp: offset.commitTimestampMs,
      expireTimestamp: BigInt(offset.expireTimestampMs),
      topicId: offset.topicId,
      isMirrored: offset.isMirrored === true,
    },
    expires ? VERSION_WITH_EXPIRY : OFFSET_COMMIT.writtenVersion,
  );
}

export function offsetTombstone({ groupId, topic, partition }: OffsetKey): CoordinatorRecord {
  return coordinatorRecord(OFFSET_COMMIT, { group: groupId, topic, partition }, null);
}

/** Builds the record from which a classic group is restored. */
export function groupMetadataRecord(groupId: string, value: GroupMetadataValue): CoordinatorRecord {
  return coordinatorRecord(GROUP_METADATA, { group: groupId }, value);
}

export function groupMetadataTombstone(groupId: string): CoordinatorRecord {
  return coordinatorRecord(GROUP_METADATA, { group: groupId }, null);
}

export function offsetFromRecord(
  value: StoredOffsetValue,
  recordOffset: number,
  topicId = value.topicId,
): OffsetAndMetadata {
  const offset = {
    recordOffset,
    committedOffset: value.offset,
    leaderEpoch: value.leaderEpoch,
    metadata: value.metadata,
    commitTimestampMs: value.commitTimestamp,
    expireTimestampMs: Number(value.expireTimestamp),
    topicId: topicId ?? ZERO_UUID,
  };
  return value.isMirrored ? { ...offset, isMirrored: true } : offset;
}
