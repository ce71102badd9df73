/**
 * Corrects a batch's leader epoch in place, since this replica may have the only copy. A follower would put a
 * corrupt epoch in its epoch cache, which decides where other replicas truncate once it leads.
 */
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import { LOOKUP_READ_BYTES } from '../read/offset-lookup.ts';
import type { Segment } from '../segment/segment.ts';
import { isEpochValid } from './valid-batches.ts';

/** A batch whose header contradicts the epoch cache. */
export interface EpochMismatch {
  readonly position: number;
  readonly baseOffset: number;
}

/**
 * Corrects the batches whose neighbors agree with the cache, and returns the first one's offset, or Infinity.
 * A longer run of mismatches means that the cache is wrong, or that the batches were imported.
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
  for (const { position, baseOffset } of batches)
    segment.writeEpoch(position, core.epochs.epochOf(baseOffset));
  return batches[0]?.baseOffset ?? Infinity;
}

function isCorrectable(core: LogCore, segment: Segment, batch: EpochMismatch): boolean {
  const { headers, epochs, scanner, compute } = core;
  const recordedEpoch = headers.epochOf(batch.baseOffset);
  if (recordedEpoch >= 0 && recordedEpoch !== epochs.epochOf(batch.baseOffset)) return false;
  if (batch.position > 0 && !followsValidEpoch(core, segment, batch)) return false;
  if (!scanner.over(segment.file, batch.position, segment.sizeBytes, BATCH_HEADER_BYTES).next()) return false;
  const next = scanner.peekNext();
  if (next !== null && !isEpochValid(core, next.baseOffset, next.leaderEpoch)) return false;
  return scanner.isValid(compute);
}

function followsValidEpoch(
  core: LogCore,
  { file, offsetIndex }: Segment,
  { position, baseOffset }: EpochMismatch,
): boolean {
  const entry = offsetIndex.floorOfOffset(baseOffset - 1);
  const start = entry < 0 ? 0 : Math.min(offsetIndex.positionAt(entry), position);
  const scanner = core.scanner.over(file, start, position, LOOKUP_READ_BYTES);
  while (scanner.next())
    if (scanner.endPosition === position) return isEpochValid(core, scanner.baseOffset, scanner.leaderEpoch);
  return false;
}
