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
import { hasValidCrc, MIN_ENTRY_BYTES } from './valid-batches.ts';

const READ_BYTES = 1 << 20;
/** Batches or records per step. */
const STEP_SIZE = 1024;

export interface LeaderBatches {
  readonly errorCode: number;
  /** Empty if the leader cannot supply them. */
  readonly records: Buffer;
  /** Also set with OFFSET_OUT_OF_RANGE. */
  readonly logStartOffset: number;
  readonly highWatermark: number;
}

/** Fetches at least one batch from the leader. Abandons the check by not calling `done`. */
export type FetchBatches = (offset: number, maxBytes: number, done: (batches: LeaderBatches) => void) => void;

export interface Tail {
  /** Earlier records are committed, and are never truncated. */
  readonly startOffset: number;
  /** The next fetch offset, or where the logs diverge according to the leader's epochs if that is lower. */
  readonly endOffset: number;
  readonly fetchBatches: FetchBatches;
}

/**
 * The offset within the tail to truncate to, or null if there is none. It is `inconclusive` if corruption, a
 * read error or a throttle has stopped the comparison.
 */
export type Comparison = number | null | 'inconclusive';

export function findDivergence(core: LogCore, tail: Tail, done: (result: Comparison) => void): void {
  runSteps(core.resources.environment.clock, compare(core, tail), (error, result = null) => {
    if (error instanceof DiskError) return done('inconclusive');
    const isUndecodable = error instanceof UncleanableLogError || error instanceof ComputeError;
    if (error !== null && !isUndecodable) core.tasks.contain('repair', error);
    return done(typeof result === 'number' && result < tail.startOffset ? null : result);
  });
}

/** @throws DiskError, UncleanableLogError, ComputeError */
function* compare(core: LogCore, tail: Tail): Steps<Comparison> {
  const { startOffset, endOffset, fetchBatches } = tail;
  const local = yield* readBatches(core, endOffset - 1, 1);
  if (local === null) return (yield* scan(core, tail)) ?? 'inconclusive';
  const [ours] = local;
  // A truncation within a batch leaves a gap at the log end.
  if (ours === undefined) return yield* scan(core, tail);
  if (ours.baseOffset < startOffset || ours.baseOffset >= endOffset) return null;
  // A truncation within the batch would leave a gap in place of the leader's records.
  if (ours.endOffset > endOffset)
    return verify(core, ours) ? ours.baseOffset : ((yield* scan(core, tail)) ?? 'inconclusive');
  // The last batch proves nothing if a repair copied it. If its epoch is corrupt, fetching it could also add
  // the replica to the ISR.
  if (core.hasRebuiltEpochs) return yield* scan(core, tail);
  const leader = yield* awaitResult<LeaderBatches>((done) => fetchBatches(ours.baseOffset, 1, done));
  const [theirs] = yield* orderedBatches(leader.records);
  // The same batch at the same offset and epoch implies the same prefix.
  const mayMatch =
    theirs?.baseOffset === ours.baseOffset &&
    theirs.endOffset === ours.endOffset &&
    theirs.partitionLeaderEpoch === ours.partitionLeaderEpoch;
  if (mayMatch && !(yield* differ(ours, theirs, core.compute))) return null;
  return (yield* scan(core, tail)) ?? (isWithheld(leader) ? 'inconclusive' : null);
}

/**
 * Compares all batches of the tail in order, so that no fetch acknowledges an unchecked one. Stops at any
 * sign of corruption in either log.
 */
function* scan(core: LogCore, { startOffset, endOffset, fetchBatches }: Tail): Steps<Comparison> {
  const { compute } = core;
  let local: BatchView[] | null = [];
  let index = 0;
  for (let nextOffset = startOffset; nextOffset < endOffset;) {
    const leader = yield* awaitResult<LeaderBatches>((done) => fetchBatches(nextOffset, READ_BYTES, done));
    if (leader.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && leader.logStartOffset > nextOffset) {
      nextOffset = leader.logStartOffset;
      continue;
    }
    if (leader.records.length === 0) return isWithheld(leader) ? 'inconclusive' : null;
    if (startsWithLegacyEntry(leader.records, compute)) return null;
    const fetched = yield* orderedBatches(confirmedBatches(leader.records, core.expectsGaps));
    const [first] = fetched;
    if (first === undefined || first.endOffset <= nextOffset) return 'inconclusive';
    // Above its high watermark, which may be outdated, only the leader of a mirror always checks gaps.
    if (core.config.mirror === null && first.baseOffset > Math.max(nextOffset, leader.highWatermark)) {
      if (!core.expectsGaps) return 'inconclusive';
      if ((yield* readBatches(core, nextOffset, 1))?.[0]?.baseOffset !== first.baseOffset) return null;
    }
    for (const theirs of fetched) {
      const from = Math.max(theirs.baseOffset, nextOffset);
      if (from >= endOffset) return null;
      nextOffset = theirs.endOffset;
      while ((local[index]?.endOffset ?? Infinity) <= from) index++;
      if (index === local.length) [local, index] = [yield* readBatches(core, from, READ_BYTES), 0];
      if (local === null) return 'inconclusive';
      const ours = local[index];
      // Truncating a gap at the log end removes no record.
      if (ours === undefined)
        return theirs.baseOffset >= core.gaps.tailGapStart(core.offsets.end) ? theirs.baseOffset : null;
      if (ours.baseOffset >= theirs.endOffset) continue;
      const hasMoved = (theirs.baseOffset < from && from > leader.logStartOffset) || ours.crc === theirs.crc;
      if (ours.baseOffset !== theirs.baseOffset && hasMoved) return 'inconclusive';
      // A batch that extends beyond the tail could not be appended to it.
      if (theirs.endOffset <= endOffset && !(yield* differ(ours, theirs, compute))) continue;
      const areValid = verify(core, ours) && hasValidCrc(compute, theirs, theirs.sizeBytes);
      return areValid ? Math.min(ours.baseOffset, theirs.baseOffset) : 'inconclusive';
    }
  }
  return null;
}

/** Whether a later fetch may succeed. A throttle withholds records without an error. */
function isWithheld({ errorCode, records }: LeaderBatches): boolean {
  if (errorCode === ErrorCode.NONE) return records.length === 0;
  return errorCode === ErrorCode.KAFKA_STORAGE_ERROR || errorCode === ErrorCode.CORRUPT_MESSAGE;
}

/** Reports a local batch if it is corrupt, so that the comparison is repeated after a repair. */
function verify(core: LogCore, batch: BatchView): boolean {
  const isValid = hasValidCrc(core.compute, batch, batch.sizeBytes);
  if (!isValid) core.reportCorruption(batch.baseOffset, 'a batch has an invalid CRC');
  return isValid;
}

/**
 * Returns null if the batches are unreadable.
 * @throws DiskError
 */
function* readBatches(core: LogCore, offset: number, maxBytes: number): Steps<BatchView[] | null> {
  const { errorCode, range } = yield* warmRead((nonBlocking) =>
    checkedRead(core, offset, {
      maxBytes,
      upperBoundOffset: core.headers.unconfirmedOffset ?? core.offsets.end,
      minOneBatch: true,
      nonBlocking,
    }),
  );
  if (range === null) return errorCode === ErrorCode.NONE ? [] : null;
  const records = yield* consumeLease(range);
  const batches = yield* orderedBatches(records);
  return batches.length > 0 || startsWithLegacyEntry(records, core.compute) ? batches : null;
}

/** No CRC covers the magic of a v2 batch, so the entry must be valid. */
function startsWithLegacyEntry(records: Buffer, compute: Compute): boolean {
  if (records.length < MIN_ENTRY_BYTES) return false;
  const entry = new BatchView().moveTo(records, 0);
  const { magic, sizeBytes } = entry;
  return magic < CURRENT_MAGIC && sizeBytes <= records.length && hasValidCrc(compute, entry, sizeBytes);
}

/** The complete batches before any malformed or legacy one. None if their offsets overlap. */
function* orderedBatches(records: Buffer): Steps<BatchView[]> {
  const batches: BatchView[] = [];
  for (let position = 0; position + BATCH_HEADER_BYTES <= records.length;) {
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
  for (const cursor = new BatchCursor(batch, buffer, start, end); cursor.next();) {
    const crc = compute.crc32c(buffer, cursor.offsetDeltaEnd, cursor.recordEnd);
    digests.set(cursor.effectiveOffset, `${cursor.timestamp} ${crc}`);
    if (digests.size % STEP_SIZE === 0) yield;
  }
  return digests;
}
