import { ErrorCode } from '../../base/errors.ts';
import type { Compute } from '../../io/compute.ts';
import {
  assignMaxTimestamp,
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  BatchView,
  CURRENT_MAGIC,
  isCrcValid,
  MIN_LEGACY_LENGTH,
} from '../../records/batch.ts';
import { highHalf, lowHalf } from '../../records/int64.ts';
import { isLegacyCrcValid, readLegacyEntry } from '../../records/legacy.ts';
import type { PendingAppend } from './pending-append.ts';

/** Size of a magic 0 message with no key or value. */
const MIN_ENTRY_BYTES = MIN_LEGACY_LENGTH + BATCH_OVERHEAD_BYTES;

/** The reason why replicated batches were rejected. */
export interface ValidationFailure {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * Validates batches fetched from the leader and sets the entry's offsets, end position and max timestamp. A
 * partial batch at the end of the fetch response is dropped. Offset gaps are legal, since compaction creates
 * them.
 * @param verifiedEnd the result of `Compute.verifyChecksums`, or the entry's start
 * @returns null if the batches can be appended at `logEndOffset`
 */
export function validateReplicatedBatches(
  entry: PendingAppend,
  verifiedEnd: number,
  logEndOffset: number,
  compute: Compute,
): ValidationFailure | null {
  const { buffer } = entry;
  const view = new BatchView();
  let position = entry.start;
  let nextOffset = logEndOffset;
  for (
    let sizeBytes = completeBatchSize(buffer, position, entry.end);
    sizeBytes > 0;
    sizeBytes = completeBatchSize(buffer, position, entry.end)
  ) {
    view.moveTo(buffer, position);
    const failure = position < verifiedEnd ? null : checkFormat(view, compute);
    if (failure !== null) return failure;
    const legacy = view.magic === CURRENT_MAGIC ? null : readLegacyEntry(buffer, position);
    if (legacy === null && isFromLaterEpoch(view, entry.request.leaderEpoch)) {
      // Append the earlier batches and drop the rest, which the follower will fetch again.
      if (position > entry.start) break;
      return {
        code: ErrorCode.INVALID_RECORD,
        message: `The batch at offset ${view.baseOffset} has leader epoch ${view.partitionLeaderEpoch}, but was fetched in epoch ${entry.request.leaderEpoch}`,
      };
    }
    // A legacy entry only records its last offset.
    const baseOffset = legacy?.lastOffset ?? view.baseOffset;
    const lastOffset = legacy?.lastOffset ?? view.lastOffset;
    if (baseOffset < nextOffset || lastOffset < baseOffset) {
      return {
        code: ErrorCode.OFFSET_OUT_OF_RANGE,
        message:
          `Replicated batch has offsets ${baseOffset}..${lastOffset}, but the next expected offset is ` +
          `${nextOffset}`,
      };
    }
    if (baseOffset > nextOffset && legacy === null) entry.hasGaps = true;
    if (position === entry.start) entry.baseOffset = baseOffset;
    entry.maxTimestampMs = Math.max(entry.maxTimestampMs, legacy?.maxTimestampMs ?? view.maxTimestamp);
    nextOffset = lastOffset + 1;
    position += sizeBytes;
  }
  entry.end = position;
  entry.endOffset = nextOffset;
  return null;
}

/** Checks magic, size and CRC. Replicas copy old message formats unchanged. */
function checkFormat(view: BatchView, compute: Compute): ValidationFailure | null {
  const { buffer, start, magic, sizeBytes } = view;
  const isLegacy = magic === 0 || magic === 1;
  if ((!isLegacy && magic !== CURRENT_MAGIC) || sizeBytes < (isLegacy ? MIN_ENTRY_BYTES : BATCH_HEADER_BYTES))
    return {
      code: ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT,
      message: `Replicated batch has an unsupported magic or an invalid size (magic ${magic})`,
    };
  if (isLegacy ? isLegacyCrcValid(buffer, start) : isCrcValid(compute, buffer, start, sizeBytes)) return null;
  return {
    code: ErrorCode.CORRUPT_MESSAGE,
    message: `Replicated batch at offset ${view.baseOffset} has an invalid CRC`,
  };
}

/**
 * Whether the batch was written in a later leader epoch than the fetch; a `fetchEpoch` of -1 disables the
 * check. A deposed leader may truncate and rewrite its log while a slow response is being sent, and the
 * rewritten batches may diverge from this log (KAFKA-18723).
 */
function isFromLaterEpoch(view: BatchView, fetchEpoch: number): boolean {
  return fetchEpoch >= 0 && view.partitionLeaderEpoch > fetchEpoch;
}

/**
 * Returns the size of the batch at `start`, or 0 if the batch is incomplete or its length field gives no
 * positive size.
 */
function completeBatchSize(buffer: Buffer, start: number, end: number): number {
  if (end - start < MIN_ENTRY_BYTES) return 0;
  const sizeBytes = buffer.readInt32BE(start + BatchField.batchLength) + BATCH_OVERHEAD_BYTES;
  return sizeBytes > 0 && sizeBytes <= end - start ? sizeBytes : 0;
}

/** Sets the batch's timestamp type to LogAppendTime and its timestamp to `nowMs`. */
export function stampAppendTime(compute: Compute, view: BatchView, nowMs: number): void {
  assignMaxTimestamp(compute, view, { logAppendTime: true, high: highHalf(nowMs), low: lowHalf(nowMs) });
}
