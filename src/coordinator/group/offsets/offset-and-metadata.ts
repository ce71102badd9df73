import { type Uuid, ZERO_UUID } from '../../../base/uuid.ts';

/** An immutable committed offset and its metadata. */
export interface OffsetAndMetadata {
  /** Offset of the commit record in `__consumer_offsets`; -1 until the record is replayed. */
  readonly recordOffset: number;
  readonly committedOffset: number;
  /** -1 if the client did not send one. */
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Wall-clock time. */
  readonly commitTimestampMs: number;
  /**
   * Wall-clock time at which the offset expires, if the request set a retention time; -1 if the broker's
   * retention time applies.
   */
  readonly expireTimestampMs: number;
  /** The zero UUID if the record has no topic id. */
  readonly topicId: Uuid;
  /** Present if a mirror wrote the offset, rather than a client. */
  readonly isMirrored?: true;
}

/**
 * Whether an offset was committed for an earlier topic of the same name. Such an offset remains if its
 * coordinator failed before deleting it. It cannot belong to a later topic: a coordinator has seen its own
 * election, and therefore all the metadata that its predecessors acted on.
 * @param wasNameDeleted decides for an offset without a topic id; see `TopicIdBackfill.deletedNames`
 */
export function isOfDeletedTopic(
  { topicId }: OffsetAndMetadata,
  currentId: Uuid | undefined,
  wasNameDeleted = false,
): boolean {
  if (topicId === ZERO_UUID) return wasNameDeleted;
  return currentId !== undefined && topicId !== currentId;
}
