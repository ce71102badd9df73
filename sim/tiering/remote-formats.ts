/** Parses object keys and `__remote_log_metadata` records independently of the broker's code. */
import { type Uuid, UUID_BYTES, uuidFromBytes } from '../../src/base/uuid.ts';

export const REMOTE_METADATA_TOPIC = '__remote_log_metadata';
export const OBJECT_SUFFIXES = ['log', 'indexes', 'rsm-manifest'] as const;

const OBJECT_KEY = /-([\w-]{22})\/(\d+)\/\d{20}-([\w-]{22})\.(log|indexes|rsm-manifest)$/;
const SEGMENT_RECORD = 0;
const UPDATE_RECORD = 1;
/** After the frame version, the record type and the record version. */
const TOPIC_POSITION = 3;

export interface SegmentId {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly id: Uuid;
}

export type SegmentRecord = SegmentId &
  (
    | { readonly kind: 'started'; readonly startOffset: number; readonly endOffset: number }
    | { readonly kind: 'updated'; readonly state: number }
  );

export function parseObjectKey(key: string): (SegmentId & { readonly suffix: string }) | null {
  const [, topicId, partition, id, suffix] = OBJECT_KEY.exec(key) ?? [];
  if (topicId === undefined || id === undefined || suffix === undefined) return null;
  return { topicId, partition: Number(partition), id, suffix };
}

/** Returns null for records about entire partitions. Assumes short topic names and untagged updates. */
export function parseSegmentRecord(value: Buffer): SegmentRecord | null {
  const type = value[1];
  if (type !== SEGMENT_RECORD && type !== UPDATE_RECORD) return null;
  const topicIdPosition = TOPIC_POSITION + value.readUInt8(TOPIC_POSITION);
  const partitionPosition = topicIdPosition + UUID_BYTES;
  // Each struct ends with one byte that counts its tagged fields.
  const idPosition = partitionPosition + 4 + 1;
  const offsetsPosition = idPosition + UUID_BYTES + 1;
  const segment = {
    topicId: uuidFromBytes(value, topicIdPosition),
    partition: value.readInt32BE(partitionPosition),
    id: uuidFromBytes(value, idPosition),
  };
  if (type === UPDATE_RECORD) return { ...segment, kind: 'updated', state: value.readInt8(value.length - 2) };
  const startOffset = Number(value.readBigInt64BE(offsetsPosition));
  const endOffset = Number(value.readBigInt64BE(offsetsPosition + 8)) + 1;
  return { ...segment, kind: 'started', startOffset, endOffset };
}
