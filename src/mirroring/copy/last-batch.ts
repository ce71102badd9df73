/** Detects a diverged source by content, where topic IDs and leader epochs cannot. */
import { ErrorCode } from '../../base/errors.ts';
import { awaitResult, runSteps, type Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import { readLeased } from '../../io/disk-steps.ts';
import { warmRead } from '../../log/read/warm-read.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../records/batch.ts';
import type { MirrorReplica } from './mirror-replica.ts';

/** Reads the header of the batch at the log's last offset, or returns null if that is in a gap. */
export function* readLastBatch(replica: MirrorReplica): Steps<BatchView | null | 'unreadable'> {
  const { errorCode, range } = yield* warmRead((nonBlocking) => {
    const upperBoundOffset = replica.log.logEndOffset;
    return replica.log.read(upperBoundOffset - 1, {
      maxBytes: 1,
      upperBoundOffset,
      minOneBatch: true,
      nonBlocking,
    });
  });
  if (range === null) return errorCode === ErrorCode.NONE ? null : 'unreadable';
  const header = Buffer.alloc(BATCH_HEADER_BYTES);
  // A separate task releases the lease even if the caller is abandoned.
  return yield* awaitResult<BatchView | 'unreadable'>((done) =>
    runSteps(replica.host.clock, readLeased(range, header.subarray(0, range.lengthBytes), 0), (error) => {
      range.release();
      if (error !== null && !(error instanceof DiskError)) throw error;
      done(error === null ? new BatchView().moveTo(header, 0) : 'unreadable');
    }),
  );
}

/** Whether `fetched` can be what the source has at the last offset of `local`. */
export function matchesLastBatch(local: BatchView, fetched: BatchView, isCompacted: boolean): boolean {
  if (isCompacted && (fetched.baseOffset >= local.endOffset || fetched.recordCount === 0)) return true;
  if (fetched.baseOffset !== local.baseOffset || fetched.endOffset !== local.endOffset) return false;
  if (fetched.baseSequence !== local.baseSequence) return false;
  if (fetched.recordCount !== local.recordCount) return isCompacted;
  if (fetched.maxTimestamp !== local.maxTimestamp) return false;
  // The cleaner may have added a delete horizon, and a producer ID was mapped.
  return (
    isCompacted || (local.hasProducerId ? fetched.sizeBytes === local.sizeBytes : fetched.crc === local.crc)
  );
}
