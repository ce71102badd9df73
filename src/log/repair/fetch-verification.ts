import type { Steps } from '../../base/steps.ts';
import { DiskError, type FileRange } from '../../io/disk.ts';
import { retryOnColdRead } from '../../io/disk-steps.ts';
import { CURRENT_MAGIC, isCrcValid } from '../../records/batch.ts';
import { isLegacyCrcValid } from '../../records/legacy.ts';
import { ChunkReader } from '../cleaner/chunk-reader.ts';
import { CleaningAbortedError, UncleanableLogError } from '../cleaner/cleaning-error.ts';
import type { LogCore } from '../log-core.ts';
import { readLog } from '../read/range-lookup.ts';
import { correctFutureEpoch, isFutureEpoch } from './epoch-correction.ts';
import type { Segment } from '../segment/segment.ts';

/** Bytes verified between yields. */
const CHUNK_BYTES = 256 * 1024;
const MAX_VERIFIED_BYTES = 8 * 1024 * 1024;

interface Verification {
  readonly core: LogCore;
  /** The next offset to verify. */
  offset: number;
  readonly maxBytes: number;
}

/**
 * Verifies the batches that a fetch of `maxBytes` at `offset` returns, and calls `reportCorruption` for the
 * first corrupt one. Fetches use `sendfile` and skip CRC checks, so this runs when a client keeps refetching
 * the same records. Worker threads read any data that is not in the page cache.
 */
export function* verifyBatches(core: LogCore, offset: number, maxBytes: number): Steps<void> {
  const verification = { core, offset, maxBytes: Math.min(Math.max(maxBytes, 1), MAX_VERIFIED_BYTES) };
  try {
    if (yield* verify(verification)) return;
  } catch (error) {
    // `ChunkReader` is shared with the cleaner. `CleaningAbortedError` means that the log changed;
    // `UncleanableLogError` means that a batch is malformed.
    if (error instanceof CleaningAbortedError) return;
    if (error instanceof DiskError) return core.onReadFailed(verification.offset, error);
    if (!(error instanceof UncleanableLogError)) throw error;
  }
  core.reportCorruption(
    verification.offset,
    'fetched data contains a corrupt batch (invalid CRC, size or offsets)',
  );
}

/**
 * Returns false at the first corrupt batch.
 * @throws DiskError, UncleanableLogError, CleaningAbortedError
 */
function* verify(verification: Verification): Steps<boolean> {
  const { core, maxBytes } = verification;
  const { disk, compute } = core.resources.environment;
  const range = yield* retryOnColdRead(disk, () => locate(core, verification.offset, maxBytes));
  const segment = core.segments.all().find(({ file }) => file.path === range?.path);
  if (range === null || segment === undefined) return true;
  const { truncationCount } = core;
  const reader = new ChunkReader(disk, Math.min(range.lengthBytes, CHUNK_BYTES), () =>
    checkSegmentUnchanged(core, segment, truncationCount),
  );
  reader.startReading(segment.file, range.position, segment.sizeBytes);
  let verifiedBytes = 0;
  while (verifiedBytes < range.lengthBytes && (yield* reader.fill())) {
    while (verifiedBytes < range.lengthBytes && reader.next()) {
      const { buffer, start, sizeBytes, magic, view } = reader;
      if (magic === CURRENT_MAGIC) {
        // The CRC does not cover the base offset, so check it separately.
        const isInOrder = verifiedBytes === 0 || view.baseOffset >= verification.offset;
        if (!isInOrder || !isCrcValid(compute, buffer, start, sizeBytes)) return false;
        if (view.endOffset > core.offsets.end) return false;
        const { baseOffset, lastOffset, partitionLeaderEpoch: leaderEpoch } = view;
        if (!core.gaps.explainsInnerGap(verification.offset, baseOffset)) return false;
        if (isFutureEpoch(core, lastOffset, leaderEpoch)) {
          const position = range.position + verifiedBytes;
          correctFutureEpoch(core, segment, { position, baseOffset, lastOffset, leaderEpoch });
          return false;
        }
        verification.offset = view.endOffset;
      } else if (!isLegacyCrcValid(buffer, start)) return false;
      verifiedBytes += sizeBytes;
    }
    yield;
  }
  return true;
}

/**
 * Returns the file range that a read at `offset` would return, or null.
 * @throws DiskError, ColdRead
 */
function locate(
  core: LogCore,
  offset: number,
  maxBytes: number,
): Pick<FileRange, 'path' | 'position' | 'lengthBytes'> | null {
  if (core.offline) return null;
  const { range } = readLog(core, offset, {
    maxBytes,
    upperBoundOffset: core.offsets.end,
    minOneBatch: true,
  });
  range?.release();
  return range;
}

function checkSegmentUnchanged(core: LogCore, segment: Segment, truncationCount: number): void {
  if (core.offline || core.truncationCount !== truncationCount || !core.segments.all().includes(segment))
    throw new CleaningAbortedError('the log is offline, or the segment was truncated, replaced or deleted');
}
