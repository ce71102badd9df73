import type { Uuid } from '../../base/uuid.ts';
import type { EpochEntry } from '../../log/directory/checkpoint-file.ts';

/** Kafka's `RemoteLogSegmentState`. */
export const SegmentState = {
  COPY_STARTED: 0,
  COPY_FINISHED: 1,
  DELETE_STARTED: 2,
  DELETE_FINISHED: 3,
} as const;
export type SegmentState = (typeof SegmentState)[keyof typeof SegmentState];

export interface TopicIdPartition {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

/** One upload of a segment. A broker may hold millions of these. */
export interface RemoteSegment {
  readonly id: Uuid;
  /** The base offset of the indexes. The first batch may start later if the topic was once compacted. */
  readonly startOffset: number;
  /** Exclusive, unlike in the metadata record. */
  readonly endOffset: number;
  /** The time of the upload or, from Kafka, of the last write if no record has a timestamp. */
  readonly maxTimestampMs: number;
  readonly sizeBytes: number;
  /** A number if the whole segment has that leader epoch. Use `epochsOf`. */
  readonly epochs: number | readonly EpochEntry[];
  /** Kafka before 4.0 also sets this for segments without a transaction index. */
  readonly mayHaveAbortedTransactions: boolean;
  /** Zero if there is no transaction index, or if Kafka uploaded the segment. */
  readonly txnIndexCrc: number;
  /** Covers the producer snapshot and the leader epochs. Zero if Kafka uploaded the segment. */
  readonly endStateCrc: number;
  /** The storage plugin's bytes, as Latin-1. */
  customMetadata: string | null;
}

/** Ascending, starting at the segment's start offset. Records without a leader epoch have -1. */
export function epochsOf({ epochs, startOffset }: RemoteSegment): readonly EpochEntry[] {
  return typeof epochs === 'number' ? [{ epoch: epochs, startOffset }] : epochs;
}

export function lastEpochOf(segment: RemoteSegment): number {
  return (epochsOf(segment).at(-1) as EpochEntry).epoch;
}
