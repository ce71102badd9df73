/**
 * Corrects a batch's leader epoch in place before the log is copied, since this replica may be the only one.
 * The copy would put a corrupt epoch in its epoch cache, which decides where followers truncate once it leads.
 */
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import { hasGapDigest } from '../read/moved-batches.ts';
import { LOOKUP_READ_BYTES } from '../read/offset-lookup.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import type { Segment } from '../segment/segment.ts';
import { isEpochValid } from './valid-batches.ts';

/** A batch that fails `hasExpectedEpoch`. */
export interface EpochMismatch {
  readonly position: number;
  readonly baseOffset: number;
  readonly lastOffset: number;
}

/** Stricter than `isEpochValid`: the header evidence tells imported batches from those with a corrupt epoch. */
export function hasExpectedEpoch(core: LogCore, { lastOffset, leaderEpoch }: BatchScanner): boolean {
  const epoch = core.epochs.epochOf(lastOffset);
  if (leaderEpoch === epoch || epoch < 0) return true;
  if (leaderEpoch > epoch && core.headers.epochOf(lastOffset) === epoch) return false;
  return isEpochValid(core, lastOffset, leaderEpoch);
}

/**
 * Corrects the batches whose neighbors have the expected epochs, and returns the first one's offset, or
 * Infinity. A longer run of mismatches means that the cache is wrong, or that the batches were imported.
 * @throws DiskError, ColdRead
 */
export function correctEpochs(
  core: LogCore,
  segment: Segment,
  mismatches: readonly EpochMismatch[],
  nonBlocking: boolean,
): number {
  // All reads come first, because a cold read would leave an earlier correction unreported.
  const select = (): EpochMismatch[] => mismatches.filter((batch) => isCorrectable(core, segment, batch));
  const batches = nonBlocking ? core.resources.environment.disk.nonBlocking(select) : select();
  for (const { position, lastOffset } of batches)
    segment.writeEpoch(position, core.epochs.epochOf(lastOffset));
  return batches[0]?.baseOffset ?? Infinity;
}

function isCorrectable(core: LogCore, segment: Segment, batch: EpochMismatch): boolean {
  const { segments, scanner, compute } = core;
  const { position, baseOffset, lastOffset } = batch;
  const index = segments.floor(segment.baseOffset);
  const previous = position > 0 ? segment : segments.at(index - 1);
  let previousEndOffset = segment.baseOffset;
  if (previous !== undefined && previous.sizeBytes > 0) {
    const end = previous === segment ? position : previous.sizeBytes;
    if (!seekToBatchBefore(scanner, previous, end, baseOffset) || !hasExpectedEpoch(core, scanner))
      return false;
    previousEndOffset = scanner.lastOffset + 1;
  }
  if (!seek(scanner, segment, position) || !scanner.isValid(compute)) return false;
  const next = segments.at(index + 1);
  const hasNext = scanner.next() || (next !== undefined && seek(scanner, next, 0));
  if (hasNext && !hasExpectedEpoch(core, scanner)) return false;
  // Next to a gap, the base offset may be what is corrupt, and then only the epoch reveals that.
  const nextOffset = hasNext ? scanner.baseOffset : core.logEndOffset;
  const isContiguous = previousEndOffset === baseOffset && nextOffset === lastOffset + 1;
  return isContiguous || hasGapDigest(core, segment, { position, fetchOffset: baseOffset });
}

function seek(scanner: BatchScanner, { file, sizeBytes }: Segment, position: number): boolean {
  return scanner.over(file, position, sizeBytes, BATCH_HEADER_BYTES).next();
}

/** Moves the scanner to the batch that ends at position `end`, which is below `offset`. */
function seekToBatchBefore(
  scanner: BatchScanner,
  { file, offsetIndex }: Segment,
  end: number,
  offset: number,
): boolean {
  const entry = offsetIndex.floorOfOffset(offset - 1);
  scanner.over(file, entry < 0 ? 0 : Math.min(offsetIndex.positionAt(entry), end), end, LOOKUP_READ_BYTES);
  while (scanner.next()) if (scanner.endPosition === end) return true;
  return false;
}
