/**
 * Corrects a batch's leader epoch in place before the log is copied, since this replica may be the only one.
 * The copy would put a corrupt epoch in its epoch cache, which decides where followers truncate once it
 * leads.
 */
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import { LOOKUP_READ_BYTES } from '../read/offset-lookup.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import type { Segment } from '../segment/segment.ts';
import { isEpochValid } from './valid-batches.ts';

/** A batch that fails `hasExpectedEpoch`. */
export interface EpochMismatch {
  readonly position: number;
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly leaderEpoch: number;
}

/** Like `isEpochValid`, but rejects a higher epoch in an imported log if the header evidence does too. */
export function hasExpectedEpoch(core: LogCore, { lastOffset, leaderEpoch }: BatchScanner): boolean {
  const epoch = core.epochs.epochOf(lastOffset);
  if (leaderEpoch === epoch || epoch < 0) return true;
  if (leaderEpoch > epoch && core.headers.epochOf(lastOffset) === epoch) return false;
  return isEpochValid(core, lastOffset, leaderEpoch);
}

/** Whether the batch's epoch has not begun yet, so that followers reject it. */
export function isFutureEpoch(core: LogCore, lastOffset: number, leaderEpoch: number): boolean {
  return leaderEpoch > core.epochs.latestEpoch && !isEpochValid(core, lastOffset, leaderEpoch);
}

/**
 * Corrects the batches whose neighbors have the expected epochs, and returns whether there were any. A longer
 * run of mismatches means that the cache is wrong, or that the batches were imported.
 * @throws DiskError, ColdRead
 */
export function correctEpochs(
  core: LogCore,
  segment: Segment,
  mismatches: readonly EpochMismatch[],
  nonBlocking: boolean,
): boolean {
  const select = (): EpochMismatch[] => mismatches.filter((batch) => isCorrectable(core, segment, batch));
  const batches = nonBlocking ? core.resources.environment.disk.nonBlocking(select) : select();
  for (const batch of batches) correctEpoch(core, segment, batch);
  return batches.length > 0;
}

/**
 * Corrects a valid batch that followers have rejected, whatever its neighbors are, if the header evidence
 * confirms the cache.
 * @throws DiskError
 */
export function correctFutureEpoch(core: LogCore, segment: Segment, batch: EpochMismatch): void {
  const epoch = core.headers.epochOf(batch.lastOffset);
  if (epoch >= 0 && epoch === core.epochs.epochOf(batch.lastOffset)) correctEpoch(core, segment, batch);
}

function correctEpoch(core: LogCore, segment: Segment, batch: EpochMismatch): void {
  const epoch = core.epochs.epochOf(batch.lastOffset);
  segment.writeEpoch(batch.position, epoch);
  core.logger.warn('Corrected a batch header that contradicted the leader epoch cache; check the disk', {
    event: 'log.batch_epoch_corrected',
    offset: batch.baseOffset,
    storedEpoch: batch.leaderEpoch,
    epoch,
  });
}

function isCorrectable(core: LogCore, segment: Segment, batch: EpochMismatch): boolean {
  const { segments, scanner, epochs, compute } = core;
  const { position, baseOffset, leaderEpoch } = batch;
  const index = segments.floor(segment.baseOffset);
  const previous = position > 0 ? segment : segments.at(index - 1);
  let minOffset = segment.baseOffset;
  if (previous !== undefined && previous.sizeBytes > 0) {
    const end = previous === segment ? position : previous.sizeBytes;
    if (!seekToBatchBefore(scanner, previous, end, baseOffset) || !hasExpectedEpoch(core, scanner))
      return false;
    minOffset = Math.max(minOffset, scanner.lastOffset + 1);
  }
  if (!seek(scanner, segment, position) || !scanner.isValid(compute)) return false;
  const next = segments.at(index + 1);
  const hasNext = scanner.next() || (next !== undefined && seek(scanner, next, 0));
  if (hasNext && !hasExpectedEpoch(core, scanner)) return false;
  // If the epoch fits elsewhere between the neighbors, the base offset may be what is corrupt.
  const maxOffset = (hasNext ? scanner.baseOffset : core.logEndOffset) - 1;
  minOffset = Math.max(minOffset, core.offsets.start);
  return leaderEpoch < epochs.epochOf(minOffset) || leaderEpoch > epochs.epochOf(maxOffset);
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
