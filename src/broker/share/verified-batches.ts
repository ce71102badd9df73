/** Fetches send batches unchecked, so a batch is verified before a share group gives up on its records. */
import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import type { OffsetRange } from '../../coordinator/share/share-partition.ts';
import type { Compute } from '../../io/compute.ts';
import { ColdRead, DiskError } from '../../io/disk.ts';
import { readLeased } from '../../io/disk-steps.ts';
import type { BatchHeader } from '../../log/read/batch-headers.ts';
import { BatchView, CURRENT_MAGIC, isCrcValid } from '../../records/batch.ts';
import { isLegacyCrcValid } from '../../records/legacy.ts';
import type { Partition } from '../../replication/partition.ts';
import type { RemoteRecords } from '../../replication/remote-reads.ts';

export interface VerifiedBatch {
  /** The result applies up to this offset, which is infinity if the end of the batch is unknown. */
  readonly endOffset: number;
  /** Also set if the batch cannot be read. */
  readonly isCorrupt: boolean;
  /** Set, together with `isCorrupt`, if a remote batch cannot be read at the moment. */
  readonly isUnavailable?: boolean;
  /** Null if the batch is corrupt, has been deleted or is in a legacy format. */
  readonly buffer: Buffer | null;
}

const UNREADABLE: VerifiedBatch = { endOffset: Infinity, isCorrupt: true, buffer: null };
const UNAVAILABLE: VerifiedBatch = { ...UNREADABLE, isUnavailable: true };

/** Returns the parts of `ranges`, which must not overlap, that are in corrupt batches. */
export function* findCorruptRanges(
  replica: Partition,
  ranges: readonly OffsetRange[],
  compute: Compute,
): Steps<OffsetRange[]> {
  const corrupt: OffsetRange[] = [];
  let batch: VerifiedBatch | null = null;
  for (const { first, end } of ranges.toSorted((a, b) => a.first - b.first)) {
    for (let offset = first; offset < end; offset = batch.endOffset) {
      // Remote batches are verified when they are uploaded and downloaded, so acknowledgements need not wait.
      const localStartOffset = replica.log?.localStartOffset ?? 0;
      if (offset < localStartOffset) batch = deletedUntil(localStartOffset);
      if (batch === null || offset >= batch.endOffset)
        batch = yield* readVerifiedBatch(replica, offset, compute);
      if (batch.isCorrupt) corrupt.push({ first: offset, end: Math.min(end, batch.endOffset) });
    }
  }
  return corrupt;
}

/**
 * Reads the first batch that ends after `offset`, and reports it if it is corrupt. Waits for a remote batch
 * until it is downloaded or a download fails.
 */
export function* readVerifiedBatch(
  replica: Partition,
  offset: number,
  compute: Compute,
): Steps<VerifiedBatch> {
  yield;
  for (let nonBlocking = true; ; nonBlocking = false) {
    const remote = yield* readRemoteBatch(replica, offset, compute);
    const read = remote ?? readBatch(replica, offset, compute, nonBlocking);
    if (!(read instanceof ColdRead)) return read;
    yield (resume) => read.warm(resume);
  }
}

/** Returns null unless `fetchOffset` is only in remote storage. */
function* readRemoteBatch(
  replica: Partition,
  fetchOffset: number,
  compute: Compute,
): Steps<VerifiedBatch | null> {
  let onProgress: (() => void) | null = null;
  const waiter = { onRemoteProgress: () => onProgress?.() };
  const query = {
    fetchOffset,
    maxBytes: 1,
    minOneBatch: true,
    upperBoundOffset: Infinity,
    isReadCommitted: false,
  };
  for (;;) {
    const { log, remoteReads } = replica;
    if (log === null || fetchOffset < log.logStartOffset || fetchOffset >= log.localStartOffset) return null;
    const read = remoteReads?.read(log, query, waiter) ?? 'failing';
    if (read === 'local') return deletedUntil(log.localStartOffset);
    if (read === 'failing') return UNAVAILABLE;
    if (read !== 'loading') {
      const batch = yield* copyRemoteBatch(read, compute);
      if (batch === UNAVAILABLE) remoteReads?.invalidate(log, fetchOffset);
      return batch;
    }
    yield (resume) => {
      onProgress = resume;
    };
    onProgress = null;
  }
}

function* copyRemoteBatch(records: RemoteRecords, compute: Compute): Steps<VerifiedBatch> {
  const { endOffset, sizeBytes } = records.headers(0)[0] as BatchHeader;
  const buffer = Buffer.allocUnsafe(sizeBytes);
  try {
    yield* readLeased(records.range, buffer, 0);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return UNAVAILABLE;
  } finally {
    records.range.release();
  }
  if (new BatchView().moveTo(buffer, 0).magic !== CURRENT_MAGIC) return deletedUntil(endOffset);
  return isCrcValid(compute, buffer, 0, sizeBytes) ? { endOffset, isCorrupt: false, buffer } : UNAVAILABLE;
}

/** Bypasses `Partition.read`, which hides withheld records and those above a new leader's high watermark. */
function readBatch(
  replica: Partition,
  fetchOffset: number,
  compute: Compute,
  nonBlocking: boolean,
): VerifiedBatch | ColdRead {
  const { log } = replica;
  if (log === null || replica.checkLeader(-1) !== ErrorCode.NONE) return UNREADABLE;
  if (fetchOffset < log.logStartOffset) return deletedUntil(log.logStartOffset);
  if (fetchOffset >= log.logEndOffset) return deletedUntil(Infinity);
  const options = { upperBoundOffset: log.logEndOffset, nonBlocking };
  const { errorCode, range, cold } = log.read(fetchOffset, { ...options, maxBytes: 1, minOneBatch: true });
  if (range === null) return cold ?? (errorCode === ErrorCode.NONE ? deletedUntil(Infinity) : UNREADABLE);
  try {
    const headers = log.batchHeaders({ ...options, fetchOffset, range, untilOffset: fetchOffset + 1 });
    if (!Array.isArray(headers)) return headers ?? UNREADABLE;
    const { baseOffset, endOffset, sizeBytes } = headers[0] as BatchHeader;
    const buffer = Buffer.allocUnsafe(sizeBytes);
    if (nonBlocking && range.readNonBlocking !== undefined) range.readNonBlocking(buffer, 0, 0, sizeBytes);
    else range.read(buffer, 0, 0, sizeBytes);
    const isLegacy = new BatchView().moveTo(buffer, 0).magic !== CURRENT_MAGIC;
    const isCorrupt = !(isLegacy ? isLegacyCrcValid(buffer, 0) : isCrcValid(compute, buffer, 0, sizeBytes));
    if (isCorrupt)
      log.corruption.report(
        Math.max(baseOffset, log.localStartOffset),
        'a batch that a share group discarded has an invalid CRC',
      );
    return { endOffset, isCorrupt, buffer: isCorrupt || isLegacy ? null : buffer };
  } catch (error) {
    if (error instanceof ColdRead) return error;
    if (!(error instanceof DiskError)) throw error;
    log.corruption.onReadFailed(fetchOffset, error);
    return UNREADABLE;
  } finally {
    range.release();
  }
}

function deletedUntil(endOffset: number): VerifiedBatch {
  return { endOffset, isCorrupt: false, buffer: null };
}
