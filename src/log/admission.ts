import { ErrorCode } from '../base/errors.ts';
import type { Compute } from '../io/compute.ts';
import {
  assignMaxTimestamp,
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  type BatchView,
  CURRENT_MAGIC,
  isCrcValid,
  MIN_LEGACY_LENGTH,
} from '../records/batch.ts';
import { highHalf, lowHalf } from '../records/int64.ts';
import { isLegacyCrcValid, legacyEntryAt } from '../records/legacy.ts';
import type { LaneEntry } from './lane-entry.ts';

/** A message of magic 0 without key and value. */
const MIN_ENTRY_BYTES = MIN_LEGACY_LENGTH + BATCH_OVERHEAD_BYTES;

/** Why replicated bytes cannot be appended. */
export interface ReplicationProblem {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * Checks batches copied from a leader and sets the entry's offsets, end and largest timestamp; null if they
 * may be appended at `logEndOffset`. A batch cut short at the end (fetch answers have such) is left out. Gaps
 * are right: compaction leaves them.
 */
export function checkReplicated(
  entry: LaneEntry,
  view: BatchView,
  logEndOffset: number,
  compute: Compute,
): ReplicationProblem | null {
  const { buffer } = entry;
  let at = entry.start;
  let expected = logEndOffset;
  for (
    let sizeBytes = wholeBatchAt(buffer, at, entry.end);
    sizeBytes > 0;
    sizeBytes = wholeBatchAt(buffer, at, entry.end)
  ) {
    view.at(buffer, at);
    const problem = checkFormat(view, compute);
    if (problem !== null) return problem;
    const legacy = view.magic === CURRENT_MAGIC ? null : legacyEntryAt(buffer, at);
    if (legacy === null && isFromLaterEpoch(view, entry.request.leaderEpoch)) {
      if (at > entry.start) break;
      return {
        code: ErrorCode.INVALID_RECORD,
        message: `The batch at offset ${view.baseOffset} has leader epoch ${view.partitionLeaderEpoch}, but was fetched in epoch ${entry.request.leaderEpoch}`,
      };
    }
    // A legacy entry only records its last offset.
    const baseOffset = legacy?.lastOffset ?? view.baseOffset;
    const lastOffset = legacy?.lastOffset ?? view.lastOffset;
    if (baseOffset < expected || lastOffset < baseOffset) {
      return {
        code: ErrorCode.OFFSET_OUT_OF_RANGE,
        message: `A replicated batch has offsets ${baseOffset}..${lastOffset}, the log goes on at ${expected}`,
      };
    }
    if (at === entry.start) entry.baseOffset = baseOffset;
    entry.maxTimestampMs = Math.max(entry.maxTimestampMs, legacy?.maxTimestampMs ?? view.maxTimestamp);
    expected = lastOffset + 1;
    at += sizeBytes;
  }
  entry.end = at;
  entry.endOffset = expected;
  return null;
}

/** Checks magic, size and CRC. Replicas copy old message formats unchanged. */
function checkFormat(view: BatchView, compute: Compute): ReplicationProblem | null {
  const { buffer, start, magic, sizeBytes } = view;
  const isLegacy = magic === 0 || magic === 1;
  if ((!isLegacy && magic !== CURRENT_MAGIC) || sizeBytes < (isLegacy ? MIN_ENTRY_BYTES : BATCH_HEADER_BYTES))
    return {
      code: ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT,
      message: `A replicated batch has magic ${magic}`,
    };
  if (isLegacy ? isLegacyCrcValid(buffer, start) : isCrcValid(compute, buffer, start, sizeBytes)) return null;
  return {
    code: ErrorCode.CORRUPT_MESSAGE,
    message: `The replicated batch at offset ${view.baseOffset} has a wrong CRC`,
  };
}

/**
 * A deposed leader that is slow to send a response may truncate and refill its log meanwhile. Those batches
 * need not continue this log (KAFKA-18723).
 */
function isFromLaterEpoch(view: BatchView, fetchEpoch: number): boolean {
  return fetchEpoch >= 0 && view.partitionLeaderEpoch > fetchEpoch;
}

/** Size of the batch at `start` if it is there whole, else 0. */
function wholeBatchAt(buffer: Buffer, start: number, end: number): number {
  if (end - start < MIN_ENTRY_BYTES) return 0;
  const sizeBytes = buffer.readInt32BE(start + BatchField.batchLength) + BATCH_OVERHEAD_BYTES;
  return sizeBytes > 0 && sizeBytes <= end - start ? sizeBytes : 0;
}

/** Makes the batch one of LogAppendTime. */
export function stampAppendTime(compute: Compute, view: BatchView, nowMs: number): void {
  assignMaxTimestamp(compute, view, { logAppendTime: true, high: highHalf(nowMs), low: lowHalf(nowMs) });
}
