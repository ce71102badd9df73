/**
 * Distinguishes offset gaps left by compaction from corruption. The cleanup policy alone cannot: it may have
 * changed, and a new replica copies its leader's gaps without ever running the cleaner.
 */
import type { BatchScanner } from './batch-scanner.ts';
import type { LogConfig } from '../log-config.ts';
import type { OffsetIndex } from '../index/offset-index.ts';
import { findOffset, verifyOffsetIndexEntry, LOOKUP_READ_BYTES } from '../read/offset-lookup.ts';
import type { Segment } from './segment.ts';
import type { TimeIndex } from '../index/time-index.ts';

/** The state that shows whether the cleaner has run, or may run, on this replica. */
export interface CompactionState {
  readonly config: Pick<LogConfig, 'cleanupPolicy'>;
  readonly offsets: { readonly cleaned: number };
}

/** Whether gaps are expected in this log and need no inspection. */
export function isCompacted({ config, offsets }: CompactionState): boolean {
  return config.cleanupPolicy.includes('compact') || offsets.cleaned > 0;
}

/**
 * Whether the batch headers around `offset` are malformed or out of order. The CRC does not cover the base
 * offset. A corrupt one leaves a gap at the batch's real offsets and an overlap at its stored offsets.
 * @param endOffset the end offset of the segment
 * @throws DiskError
 */
export function hasCorruptOffsets(
  segment: Segment,
  scanner: BatchScanner,
  offset: number,
  endOffset: number,
): boolean {
  // Start one index entry early, so that the batch at the floor entry is also compared with its predecessor.
  const entry = segment.offsetIndex.floorOfOffset(offset) - 1;
  const isIndexed = entry >= 0 && verifyOffsetIndexEntry(segment, scanner, entry);
  const position = isIndexed ? segment.offsetIndex.positionAt(entry) : 0;
  scanner.over(segment.file, position, segment.sizeBytes, LOOKUP_READ_BYTES);
  let nextOffset = segment.baseOffset;
  while (scanner.next()) {
    if (scanner.baseOffset < nextOffset || scanner.lastOffset >= endOffset) return true;
    if (nextOffset > offset) return false;
    nextOffset = scanner.lastOffset + 1;
  }
  return scanner.stopReason === 'malformed';
}

/**
 * Whether a sealed segment has lost batches at its end. A gap before the next segment is not proof, since
 * Apache Kafka's cleaner and followers leave such gaps, but an index entry within the gap is.
 * @throws DiskError
 */
export function detectLostTail(segment: Segment, scanner: BatchScanner): boolean {
  if (segment.hasLegalTailGap) return false;
  const indexedOffset = lastIndexedOffset(segment.offsetIndex, segment.timeIndex);
  segment.hasLostTail ||= indexedOffset >= 0 && !findOffset(segment, scanner, indexedOffset);
  return segment.hasLostTail;
}

/**
 * Returns the highest offset in the indexes, or -1 if they are empty or missing.
 * @throws DiskError
 */
export function lastIndexedOffset(...indexes: readonly (OffsetIndex | TimeIndex | null)[]): number {
  return Math.max(
    ...indexes.map((index) => (index === null || index.count === 0 ? -1 : index.offsetAt(index.count - 1))),
  );
}
