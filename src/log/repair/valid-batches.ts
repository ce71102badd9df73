import { DiskError } from '../../io/disk.ts';
import type { Compute } from '../../io/compute.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  MIN_LEGACY_LENGTH,
  type BatchView,
  CURRENT_MAGIC,
  isCrcValid,
  NONE,
} from '../../records/batch.ts';
import { readInt64 } from '../../records/int64.ts';
import { isLegacyCrcValid, readLegacyEntry } from '../../records/legacy.ts';
import type { LogCore } from '../log-core.ts';
import { CHUNK_BYTES, newScanner } from '../log-resources.ts';
import { LOOKUP_READ_BYTES } from '../read/offset-lookup.ts';
import type { Segment } from '../segment/segment.ts';
import { isResourceExhausted } from '../disk-errors.ts';

/** The size of the smallest batch of any magic. */
export const MIN_ENTRY_BYTES = MIN_LEGACY_LENGTH + BATCH_OVERHEAD_BYTES;

/** The range that a batch's offsets must fall within. */
export interface OffsetBounds {
  /** End offset of the previous batch. */
  readonly nextOffset: number;
  /** End offset of the segment. */
  readonly endOffset: number;
}

/** The first valid batch after a corrupt range. */
export interface ResumePoint {
  /** Its file position, or the segment size if no valid batch follows. */
  readonly position: number;
  /** Its base offset, or the segment's end offset if no valid batch follows. */
  readonly offset: number;
}

/** Validates the batch's CRC, and also its offsets and leader epoch, which the CRC does not cover. */
export function isValidBatch(
  core: LogCore,
  view: BatchView,
  sizeBytes: number,
  bounds: OffsetBounds,
): boolean {
  if (!hasValidCrc(core.compute, view, sizeBytes)) return false;
  const { baseOffset, endOffset } = offsetsOf(view);
  if (!(baseOffset >= bounds.nextOffset && endOffset > baseOffset && endOffset <= bounds.endOffset))
    return false;
  return view.magic !== CURRENT_MAGIC || isEpochValid(core, endOffset - 1, view.partitionLeaderEpoch);
}

/** Accepts any magic. The buffer must contain the entire batch. */
export function hasValidCrc(
  compute: Compute,
  { buffer, start, magic }: BatchView,
  sizeBytes: number,
): boolean {
  if (magic !== CURRENT_MAGIC) return sizeBytes >= MIN_ENTRY_BYTES && isLegacyCrcValid(buffer, start);
  return sizeBytes >= BATCH_HEADER_BYTES && isCrcValid(compute, buffer, start, sizeBytes);
}

/** A legacy entry records only its last offset, which stands in for its base offset. */
export function offsetsOf(view: BatchView): { readonly baseOffset: number; readonly endOffset: number } {
  if (view.magic === CURRENT_MAGIC) return view;
  const { lastOffset } = readLegacyEntry(view.buffer, view.start);
  return { baseOffset: lastOffset, endOffset: lastOffset + 1 };
}

/** Whether the batch's epoch is consistent with the leader epoch cache, which may start inside the batch. */
export function isEpochValid(
  { epochs, irregularities }: LogCore,
  lastOffset: number,
  leaderEpoch: number,
): boolean {
  const epoch = epochs.epochOf(lastOffset);
  // In a log imported from another topic, epochs may decrease. The cache then drops the higher epochs of the
  // imported batches.
  if (leaderEpoch > epoch && irregularities.has('epoch-decrease')) return true;
  return epoch < 0 || leaderEpoch === NONE || epoch === leaderEpoch;
}

/**
 * Whether a batch that follows an offset gap is plausible: the gap needs evidence, and the next batch must be
 * valid and start after it, since a corrupt base offset would make them overlap.
 * @throws DiskError
 */
export function fitsAfterGap(
  core: LogCore,
  segment: Segment,
  batch: { readonly baseOffset: number; readonly endPosition: number; readonly endOffset: number },
): boolean {
  if (!core.gaps.explainsInnerGap(core.offsets.localStart, batch.baseOffset)) return false;
  if (batch.endPosition === segment.sizeBytes) return true;
  const scanner = core.scanner.over(segment.file, batch.endPosition, segment.sizeBytes, LOOKUP_READ_BYTES);
  if (!scanner.next() || scanner.baseOffset < batch.endOffset) return false;
  return scanner.isValid(core.resources.environment.compute);
}

/**
 * Like `fitsAfterGap`, for a fetched v2 batch. Kafka and earlier releases serve one that has moved onto its
 * successor.
 */
export function mayFollowGap(core: LogCore, { buffer, start, sizeBytes, endOffset }: BatchView): boolean {
  const next = start + sizeBytes;
  if (!core.expectsGaps) return false;
  return next + BATCH_OVERHEAD_BYTES > buffer.length || readInt64(buffer, next) >= endOffset;
}

/**
 * Whether only the unexplained gap before it discredits the batch at `position`. In a sparse segment, the
 * previous batch may then have moved down into a legal gap.
 * @throws DiskError
 */
export function mayFollowMovedBatch(
  { gaps, scanner }: LogCore,
  { file, sizeBytes, baseOffset }: Segment,
  position: number,
  { nextOffset, endOffset }: OffsetBounds,
): boolean {
  if (position === 0 || !gaps.mayBeSparse(baseOffset)) return false;
  try {
    if (!scanner.over(file, position, sizeBytes, LOOKUP_READ_BYTES).next()) return false;
    if (scanner.magic !== CURRENT_MAGIC || gaps.explainsInnerGap(nextOffset, scanner.baseOffset))
      return false;
    return scanner.lastOffset < (scanner.peekNext()?.baseOffset ?? endOffset);
  } catch (error) {
    if (!(error instanceof DiskError) || isResourceExhausted(error)) throw error;
    return false;
  }
}

/**
 * Finds the next valid batch after the corrupt one at `position`. Tries the corrupt batch's length field
 * first, then the offset index entries. Unreadable bytes are skipped in growing strides, because each failed
 * read may be slow.
 * @throws DiskError
 */
export function findNextValidBatch(
  core: LogCore,
  segment: Segment,
  position: number,
  bounds: OffsetBounds,
): ResumePoint {
  const scanner = newScanner();
  const validBatchAt = (candidate: number): ResumePoint | null => {
    scanner.over(segment.file, candidate, segment.sizeBytes);
    if (!scanner.next() || scanner.magic !== CURRENT_MAGIC) return null;
    const { baseOffset, lastOffset, leaderEpoch } = scanner;
    const isInBounds = baseOffset > bounds.nextOffset && lastOffset < bounds.endOffset;
    if (!isInBounds || !isEpochValid(core, lastOffset, leaderEpoch)) return null;
    return scanner.isValid(core.resources.environment.compute)
      ? { position: candidate, offset: baseOffset }
      : null;
  };
  let readErrors = 0;
  let readableFrom = position + 1;
  const attempt = (candidate: number, find: () => ResumePoint | null): ResumePoint | null => {
    try {
      return find();
    } catch (error) {
      if (!(error instanceof DiskError) || isResourceExhausted(error)) throw error;
      readableFrom = candidate + CHUNK_BYTES * 2 ** readErrors++;
      return null;
    }
  };
  const next = attempt(position, () => {
    if (!scanner.over(segment.file, position, segment.sizeBytes).next()) return null;
    const { baseOffset, lastOffset, endPosition } = scanner;
    // The CRC may have failed, so only the record count can confirm the last offset.
    const isDense =
      scanner.magic === CURRENT_MAGIC && scanner.view.recordCount === lastOffset - baseOffset + 1;
    const found = validBatchAt(endPosition);
    // A leader that has compacted this batch away cannot reveal that the next batch overlaps it.
    const mayBeInPlace =
      baseOffset === bounds.nextOffset
        ? isDense && core.expectsGaps
        : baseOffset > bounds.nextOffset && core.gaps.explainsInnerGap(bounds.nextOffset, baseOffset);
    if (found === null || found.offset > lastOffset || !mayBeInPlace) return found;
    // Either of the two overlapping batches may have the corrupt base offset, so replace both.
    readableFrom = endPosition + 1;
    return validBatchAt(scanner.endPosition);
  });
  if (next !== null) return next;
  const { offsetIndex } = segment;
  for (let i = 0; i < offsetIndex.count; i++) {
    const candidate = offsetIndex.positionAt(i);
    const found = candidate >= readableFrom ? attempt(candidate, () => validBatchAt(candidate)) : null;
    if (found !== null) return found;
  }
  return { position: segment.sizeBytes, offset: bounds.endOffset };
}

/**
 * Returns the base offset of the batch at `position` if it is readable, valid and ends by `end`, or null.
 * @throws DiskError
 */
export function validBaseOffsetAt(
  core: LogCore,
  { file }: Segment,
  position: number,
  end: ResumePoint,
): number | null {
  try {
    const scanner = newScanner().over(file, position, end.position);
    if (position >= end.position || !scanner.next() || scanner.magic !== CURRENT_MAGIC) return null;
    return scanner.lastOffset < end.offset && scanner.isValid(core.compute) ? scanner.baseOffset : null;
  } catch (error) {
    if (!(error instanceof DiskError) || isResourceExhausted(error)) throw error;
    return null;
  }
}
