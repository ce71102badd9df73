/**
 * Matches remote segments to a replica. An offset and its leader epoch identify a record, so a segment
 * belongs to the replica's log as far as their epochs agree. They can differ after an unclean election.
 */
import type { PartitionLog } from '../../log/partition-log.ts';
import type { RemotePartition } from './remote-partition.ts';
import { epochsOf, type RemoteSegment } from './remote-segment.ts';

const MAX_UNMATCHED_SEGMENTS = 64;

export type Lineage = Pick<PartitionLog, 'epochOfOffset' | 'endOffsetForEpoch' | 'logEndOffset'>;

/** Returns the segments of a partition that have been replayed so far, or null if there are none. */
export type RemotePartitionLookup = (
  log: Pick<PartitionLog, 'topicId' | 'partition'>,
) => RemotePartition | null;

export interface SegmentMatch {
  readonly segment: RemoteSegment;
  /** The segment's batches and abort markers from this offset on are not part of the log. */
  readonly endOffset: number;
}

/** Returns the first offset from `offset` on that the segment and the log do not have in common. */
export function matchingEnd(segment: RemoteSegment, log: Lineage, offset: number): number {
  const epochs = epochsOf(segment);
  let matched = offset;
  for (const [i, { epoch }] of epochs.entries()) {
    const endOffset = epochs[i + 1]?.startOffset ?? segment.endOffset;
    if (endOffset <= matched) continue;
    if (log.epochOfOffset(matched) !== epoch) break;
    const epochEnd = log.endOffsetForEpoch(epoch)?.endOffset ?? log.logEndOffset;
    if (epochEnd < endOffset) return Math.max(epochEnd, matched);
    matched = endOffset;
  }
  return matched;
}

/** Finds the log's record at `offset`, preferably in a segment that matches the log up to its end. */
export function findSegment(remote: RemotePartition, log: Lineage, offset: number): SegmentMatch | null {
  let partial: SegmentMatch | null = null;
  for (const segment of remote.containing(offset)) {
    const endOffset = matchingEnd(segment, log, offset);
    if (endOffset === segment.endOffset) return { segment, endOffset };
    if (endOffset > offset) partial ??= { segment, endOffset };
  }
  return findBySuccessor(remote, log, offset) ?? partial;
}

/**
 * Replicas of a formerly compacted topic can disagree on the epochs of removed records. Uploads are
 * contiguous, so the only segment that precedes a matching one belongs to the log as well.
 */
function findBySuccessor(remote: RemotePartition, log: Lineage, offset: number): SegmentMatch | null {
  const [segment] = remote.containing(offset);
  if (segment === undefined || segment.endOffset <= remote.deletedEndOffset) return null;
  for (let i = 0, current = segment; i < MAX_UNMATCHED_SEGMENTS; i++) {
    const { endOffset } = current;
    const [next] = remote.containing(endOffset);
    if (next?.startOffset !== endOffset || [...remote.containing(endOffset - 1)].length > 1) return null;
    if (matchingEnd(next, log, endOffset) > endOffset) return { segment, endOffset: segment.endOffset };
    current = next;
  }
  return null;
}

/** Yields consecutive segments from `offset` on, as long as each matches the log up to its own end. */
export function* segmentsFrom(
  remote: RemotePartition,
  log: Lineage,
  offset: number,
): Generator<RemoteSegment> {
  let match = findSegment(remote, log, offset);
  for (
    ;
    match && match.endOffset === match.segment.endOffset;
    match = findSegment(remote, log, match.endOffset)
  )
    yield match.segment;
}

/** Returns where the log continues after `offset`, which is neither local nor remote. */
export function gapEnd(
  remote: RemotePartition,
  log: Lineage & { localStartOffset: number },
  offset: number,
): number {
  let endOffset = log.localStartOffset;
  for (const { startOffset } of remote.finished)
    if (startOffset > offset && startOffset < endOffset && findSegment(remote, log, startOffset))
      endOffset = startOffset;
  return endOffset;
}

/** Returns the first local offset that is not in remote storage. */
export function uploadedEndOffset(
  remote: RemotePartition,
  log: Lineage & { localStartOffset: number },
): number {
  let offset = log.localStartOffset;
  for (const { endOffset } of segmentsFrom(remote, log, offset)) offset = endOffset;
  return offset;
}

/** Returns where the leader's next upload starts. It is below `uploadedEndOffset` only for Kafka's sake. */
export function nextUploadOffset(
  remote: RemotePartition,
  log: Lineage & { localStartOffset: number },
): number {
  let offset = uploadedEndOffset(remote, log);
  for (const segment of remote.shadowing) {
    const { endOffset } = segment;
    if (endOffset >= log.localStartOffset && matchingEnd(segment, log, endOffset - 1) === endOffset)
      offset = Math.min(offset, endOffset);
  }
  return offset;
}
