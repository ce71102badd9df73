/**
 * Tells offset gaps left by compaction from corruption. The cleanup policy cannot: it may have changed, and a
 * new replica copies its leader's gaps without ever running the cleaner.
 */
import { CURRENT_MAGIC } from '../records/batch.ts';
import type { BatchScanner } from './batch-scanner.ts';
import type { LogConfig } from './log-config.ts';
import { isOffsetEntryRight, LOOKUP_READ_BYTES } from './offset-lookup.ts';
import type { Segment } from './segment.ts';

/** Batches at the start of a segment that are inspected for traces of compaction. */
const SAMPLED_BATCHES = 32;

/** What says whether this replica's cleaner has run or may run. */
export interface CompactionFacts {
  readonly config: Pick<LogConfig, 'cleanupPolicy'>;
  readonly offsets: { readonly cleaned: number };
}

/** True if gaps are expected in this log, so that they need no inspection. */
export function isCompacted({ config, offsets }: CompactionFacts): boolean {
  return config.cleanupPolicy.includes('compact') || offsets.cleaned > 0;
}

/**
 * True if the batch headers around `offset` are malformed or out of order. The CRC does not cover the base
 * offset, and a wrong one leaves a gap where the batch belongs and an overlap where it claims to be.
 * @param endOffset where the segment ends
 * @throws DiskError
 */
export function hasCorruptOffsets(
  segment: Segment,
  scanner: BatchScanner,
  offset: number,
  endOffset: number,
): boolean {
  const entry = segment.offsetIndex.floorOfOffset(offset) - 1;
  const isIndexed = entry >= 0 && isOffsetEntryRight(segment, scanner, entry);
  const position = isIndexed ? segment.offsetIndex.positionAt(entry) : 0;
  scanner.over(segment.file, position, segment.sizeBytes, LOOKUP_READ_BYTES);
  let nextOffset = segment.baseOffset;
  while (scanner.next()) {
    if (scanner.baseOffset < nextOffset || scanner.lastOffset >= endOffset) return true;
    if (nextOffset > offset) return false;
    nextOffset = scanner.lastOffset + 1;
  }
  return scanner.stopped === 'malformed';
}

/**
 * True if `segment` may end before `next` begins. This broker's segments are contiguous, so such a gap means
 * a truncated file unless Apache Kafka wrote the segments from compacted records.
 * @throws DiskError
 */
export function mayEndEarly(segment: Segment, next: Segment, scanner: BatchScanner): boolean {
  segment.mayEndEarly ||= showsCompaction(segment, scanner) || showsCompaction(next, scanner);
  return segment.mayEndEarly;
}

/** True if the first batches of the segment have offsets missing between or inside them. @throws DiskError */
export function showsCompaction(segment: Segment, scanner: BatchScanner): boolean {
  scanner.over(segment.file, 0, segment.sizeBytes, LOOKUP_READ_BYTES);
  let nextOffset = segment.baseOffset;
  for (let i = 0; i < SAMPLED_BATCHES && scanner.next(); i++) {
    const { magic, baseOffset, lastOffset, view } = scanner;
    const isSparse =
      magic === CURRENT_MAGIC && (baseOffset > nextOffset || view.recordCount <= lastOffset - baseOffset);
    if (isSparse) return true;
    nextOffset = lastOffset + 1;
  }
  return false;
}
