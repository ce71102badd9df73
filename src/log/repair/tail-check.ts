/**
 * Compares the end of a follower's log with its leader's, whose epochs may hide a divergence (ADR 57). Only a
 * record that the leader contradicts counts as diverged: one that it lacks may be compacted, or lost there.
 */
import { ErrorCode } from '../../base/errors.ts';
import { awaitResult, runSteps, type Steps } from '../../base/steps.ts';
import { type Compute, ComputeError } from '../../io/compute.ts';
import { DiskError } from '../../io/disk.ts';
import { consumeLease } from '../../io/disk-steps.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import { BatchCursor } from '../../records/batch-cursor.ts';
import { confirmedBatches } from '../append/confirmed-batches.ts';
import { decompressRecords } from '../cleaner/batch-filter.ts';
import { UncleanableLogError } from '../cleaner/cleaning-error.ts';
import type { LogCore } from '../log-core.ts';
import { checkedRead } from '../read/checked-read.ts';
import { warmRead } from '../read/warm-read.ts';
import { hasValidCrc } from './valid-batches.ts';

const READ_BYTES = 1 << 20;
/** Batches or records per step. */
const STEP_SIZE = 1024;

export interface LeaderBatches {
  readonly errorCode: number;
  /** Empty if the leader cannot supply them. */
  readonly records: Buffer;
  readonly logStartOffset: number;
  readonly highWatermark: number;
}

/** Fetches at least one batch from the leader. Abandons the check by not calling `done`. */
export type FetchBatches = (offset: number, maxBytes: number, done: (batches: LeaderBatches) => void) => void;

export interface Tail {
  /** Earlier records are committed, and are never truncated. */
  readonly startOffset: number;
  /** Where the logs diverge according to the leader's epochs, or the log end offset. */
  readonly endOffset: number;
  readonly fetchBatches: FetchBatches;
}

/** Passes `done` the offset within the tail to truncate to, or null. */
export function findDivergence(core: LogCore, tail: Tail, done: (offset: number | null) => void): void {
  runSteps(core.resources.environment.clock, check(core, tail), (error, offset = null) => {
    const isUnreadable = [DiskError, UncleanableLogError, ComputeError].some((type) => error instanceof type);
    if (error !== null && !isUnreadable) core.tasks.contain('repair', error);
    done(offset !== null && offset >= tail.startOffset ? offset : null);
  });
}

/** @throws DiskError, UncleanableLogError, ComputeError */
function* check(core: LogCore, tail: Tail): Steps<number | null> {
  const { startOffset, endOffset, fetchBatches } = tail;
  const [ours] = yield* readBatches(core, endOffset - 1, 1);
  if (ours === undefined || ours.baseOffset < startOffset || ours.baseOffset >= endOffset) return null;
  const { compute } = core.resources.environment;
  // A truncation within the batch would leave a gap in place of the leader's records.
  if (ours.endOffset > endOffset) return isValid(ours, compute) ? ours.baseOffset : null;
  let leader = yield* awaitResult<LeaderBatches>((done) => fetchBatches(ours.baseOffset, 1, done));
  // The leader's log may start within the batch. Otherwise, such a fetch could move its high watermark there.
  if (leader.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)
    leader = yield* awaitResult((done) => fetchBatches(endOffset - 1, 1, done));
  const [theirs] = yield* orderedBatches(leader.records);
  // The same batch at the same offset and epoch implies the same prefix.
  const mayMatch =
    theirs?.baseOffset === ours.baseOffset &&
    theirs.endOffset === ours.endOffset &&
    theirs.partitionLeaderEpoch === ours.partitionLeaderEpoch;
  if (mayMatch && !(yield* differ(ours, theirs, compute))) return null;
  return yield* scan(core, { ...tail, startOffset: Math.max(startOffset, leader.logStartOffset) });
}

/** Compares all batches of the tail. Gives up at any sign of corruption in either log. */
function* scan(core: LogCore, { startOffset, endOffset, fetchBatches }: Tail): Steps<number | null> {
  const { compute } = core.resources.environment;
  let local: BatchView[] = [];
  let index = 0;
  for (let nextOffset = startOffset; nextOffset < endOffset; ) {
    const leader = yield* awaitResult<LeaderBatches>((done) => fetchBatches(nextOffset, READ_BYTES, done));
    const fetched = yield* orderedBatches(confirmedBatches(leader.records, core.expectsGaps));
    const [first] = fetched;
    if (first === undefined || first.endOffset <= nextOffset) return null;
    // Above the high watermark, a gap is not from compaction, and the leader may not have checked it.
    if (first.baseOffset > Math.max(nextOffset, leader.highWatermark)) return null;
    for (const theirs of fetched) {
      const from = Math.max(theirs.baseOffset, nextOffset);
      if (from >= endOffset) return null;
      nextOffset = theirs.endOffset;
      while ((local[index]?.endOffset ?? Infinity) <= from) index++;
      if (index === local.length) [local, index] = [yield* readBatches(core, from, READ_BYTES), 0];
      const ours = local[index];
      if (ours === undefined) return null;
      if (ours.baseOffset >= theirs.endOffset) continue;
      if (ours.baseOffset !== theirs.baseOffset && (theirs.baseOffset < from || ours.crc === theirs.crc))
        return null;
      // A batch that extends beyond the tail could not be appended to it.
      if (theirs.endOffset <= endOffset && !(yield* differ(ours, theirs, compute))) continue;
      const areValid = isValid(ours, compute) && isValid(theirs, compute);
      return areValid ? Math.min(ours.baseOffset, theirs.baseOffset) : null;
    }
  }
  return null;
}

function isValid(batch: BatchView, compute: Compute): boolean {
  return hasValidCrc(compute, batch, batch.sizeBytes);
}

/** @throws DiskError */
function* readBatches(core: LogCore, offset: number, maxBytes: number): Steps<BatchView[]> {
  const { range } = yield* warmRead((nonBlocking) =>
    checkedRead(core, offset, {
      maxBytes,
      upperBoundOffset: core.offsets.end,
      minOneBatch: true,
      nonBlocking,
    }),
  );
  return range === null ? [] : yield* orderedBatches(yield* consumeLease(range));
}

/** The complete batches before any malformed or legacy one. None if their offsets overlap. */
function* orderedBatches(records: Buffer): Steps<BatchView[]> {
  const batches: BatchView[] = [];
  for (let position = 0; position + BATCH_HEADER_BYTES <= records.length; ) {
    const batch = new BatchView().moveTo(records, position);
    if (batch.magic !== CURRENT_MAGIC || batch.sizeBytes < BATCH_HEADER_BYTES) break;
    if (batch.baseOffset < (batches.at(-1)?.endOffset ?? 0)) return [];
    position += batch.sizeBytes;
    if (position <= records.length && batches.push(batch) % STEP_SIZE === 0) yield;
  }
  return batches;
}

/**
 * Compares overlapping batches in what compaction preserves. That excludes their bounds, which change when
 * Kafka's cleaner converts a legacy format.
 * @throws UncleanableLogError, ComputeError
 */
function* differ(a: BatchView, b: BatchView, compute: Compute): Steps<boolean> {
  if (a.crc === b.crc) return false;
  if (a.producerId !== b.producerId || a.producerEpoch !== b.producerEpoch) return true;
  if (a.baseSequence !== b.baseSequence) return true;
  const records = yield* digestRecords(a, compute);
  for (const [offset, digest] of yield* digestRecords(b, compute))
    if ((records.get(offset) ?? digest) !== digest) return true;
  return false;
}

/** Maps each record's offset to a digest of its timestamp, key, value and headers. */
function* digestRecords(batch: BatchView, compute: Compute): Steps<Map<number, string>> {
  const digests = new Map<number, string>();
  yield;
  if (batch.recordCount === 0) return digests;
  const { buffer, start, end } = yield* decompressRecords(batch, compute);
  for (const cursor = new BatchCursor(batch, buffer, start, end); cursor.next(); ) {
    const crc = compute.crc32c(buffer, cursor.offsetDeltaEnd, cursor.recordEnd);
    digests.set(cursor.effectiveOffset, `${cursor.timestamp} ${crc}`);
    if (digests.size % STEP_SIZE === 0) yield;
  }
  return digests;
}
