import { ErrorCode } from '../../base/errors.ts';
import { DiskError } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC, isCrcValid } from '../../records/batch.ts';
import { compareHalves, fromHalves } from '../../records/int64.ts';
import { openBlock, type RecordBlock } from '../../records/reader.ts';
import { BatchCursor } from '../../records/batch-cursor.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import type { LogEnvironment } from '../log-environment.ts';
import type { LogCore } from '../log-core.ts';
import type { TimestampAndOffset } from './read-types.ts';
import type { ReadContext } from './range-lookup.ts';
import { hasInvalidCrc } from './batch-headers.ts';
import { type LookupOutcome, seekBatch, segmentEndOffset } from './checked-lookup.ts';
import { checkedRead } from './checked-read.ts';
import { verifyTimeIndexEntry } from './offset-lookup.ts';
import type { Segment } from '../segment/segment.ts';
import { MAX_COLD_READS, retryOnColdRead } from '../../io/disk-steps.ts';
import { runSteps, type Steps } from '../../base/steps.ts';

/** Bytes scanned per search step. This bounds a step to a few dozen reads, so retrying one is cheap. */
const STEP_BYTES = 256 * 1024;

/** Called once. `found` is null on error or if no record matches. */
export type LookupCallback = (errorCode: ErrorCode, found: TimestampAndOffset | null) => void;

/** A lookup tracks its progress by offset rather than position, because the log may change between steps. */
interface Lookup {
  /** Returns null once the log is offline. */
  readonly log: () => LogCore | null;
  readonly environment: LogEnvironment;
}

interface LookupResult {
  readonly errorCode: ErrorCode;
  readonly found: TimestampAndOffset | null;
}

/** The result of one search step: a final result, a batch to decompress, or the offset to continue at. */
type StepResult =
  | { readonly kind: 'done'; readonly result: LookupResult }
  | { readonly kind: 'batch'; readonly batch: Buffer }
  | { readonly kind: 'continue'; readonly offset: number };

const NOT_FOUND: LookupResult = { errorCode: ErrorCode.NONE, found: null };
const STORAGE_ERROR: LookupResult = { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, found: null };

/** Finds the first record with a timestamp >= `timestampMs`. `log` returns null once the log is offline. */
export function lookUpTimestamp(
  log: Lookup['log'],
  environment: LogEnvironment,
  timestampMs: number,
  done: LookupCallback,
): void {
  run({ log, environment }, search({ log, environment }, timestampMs, 0), done);
}

/** Finds the first record with the largest timestamp. */
export function lookUpMaxTimestamp(
  log: Lookup['log'],
  environment: LogEnvironment,
  done: LookupCallback,
): void {
  run({ log, environment }, searchMax({ log, environment }), done);
}

function run({ log, environment }: Lookup, steps: Steps<LookupResult>, done: LookupCallback): void {
  runSteps(environment.clock, log()?.tasks.guard('timestamp-lookup', steps) ?? steps, (error, result) => {
    if (error !== null && !(error instanceof DiskError)) throw error;
    const { errorCode, found } = result ?? STORAGE_ERROR;
    done(errorCode, found);
  });
}

/** Verifies the max timestamps that were loaded from time indexes, and then searches for the largest. */
function* searchMax(lookup: Lookup): Steps<LookupResult> {
  const { disk } = lookup.environment;
  for (;;) {
    const log = lookup.log();
    if (log === null) return STORAGE_ERROR;
    const unverified = log.segments.all().find((segment) => !segment.isMaxTimestampVerified);
    if (unverified === undefined) {
      const best = segmentWithMaxTimestamp(log);
      if (best === null || best.maxTimestampHigh < 0) return NOT_FOUND;
      const result = yield* search(lookup, best.maxTimestampMs, best.baseOffset);
      return result === NOT_FOUND ? yield* searchRemainingMax(lookup) : result;
    }
    let offset = unverified.baseOffset;
    while (offset >= 0) {
      offset = yield* retryOnColdRead(disk, () => verifyMaxTimestampAt(lookup, offset));
      yield;
    }
  }
}

/**
 * Used if the record with the largest timestamp was deleted or compacted away. A segment's max timestamp is
 * then only an upper bound, so this scans the segments whose bound exceeds the best timestamp so far.
 */
function* searchRemainingMax(lookup: Lookup): Steps<LookupResult> {
  const { disk } = lookup.environment;
  const scans = (lookup.log()?.segments.all() ?? []).map(
    ({ baseOffset, maxTimestampMs }): MaxScan => ({ offset: baseOffset, boundMs: maxTimestampMs, maxMs: -1 }),
  );
  let maxMs = -1;
  for (const scan of scans.sort((a, b) => b.boundMs - a.boundMs)) {
    while (scan.offset >= 0 && scan.boundMs > maxMs) {
      const batch = yield* retryOnColdRead(disk, () => scanHeaders(lookup, scan));
      if (batch === 'corrupt') return STORAGE_ERROR;
      maxMs = Math.max(maxMs, scan.maxMs);
      yield;
      if (batch === null) continue;
      const block = yield* openBatch(lookup, batch);
      if (block === null) return { errorCode: ErrorCode.CORRUPT_MESSAGE, found: null };
      const cursor = new BatchCursor(new BatchView().moveTo(batch, 0), block.buffer, block.start, block.end);
      const startOffset = lookup.log()?.localStartOffset ?? 0;
      while (cursor.next())
        if (cursor.effectiveOffset >= startOffset) maxMs = Math.max(maxMs, Number(cursor.timestamp));
    }
  }
  return yield* search(lookup, Math.max(maxMs, 0), 0);
}

interface MaxScan {
  /** The offset to continue at, or -1 at the end of the segment. */
  offset: number;
  readonly boundMs: number;
  maxMs: number;
}

/**
 * Runs one step of a scan. Returns a batch whose header cannot tell its remaining timestamps, because it
 * contains the log start offset or is corrupt.
 * @throws DiskError, ColdRead
 */
function scanHeaders(lookup: Lookup, scan: MaxScan): Buffer | 'corrupt' | null {
  const log = lookup.log();
  const from = Math.max(scan.offset, log?.localStartOffset ?? 0);
  const segment = log?.segments.at(Math.max(log.segments.floor(from), 0));
  if (log === null || segment === undefined) return 'corrupt';
  let outcome = seekBatch(log, segment, from);
  if (outcome === 'found') {
    const { scanner } = log;
    const endPosition = scanner.position + STEP_BYTES;
    do {
      const mustOpen = scanner.baseOffset < log.localStartOffset || hasInvalidCrc(log);
      const partial = mustOpen ? readMatchingBatch(scanner, 0) : null;
      // The cleaner keeps the max timestamp in the header of a batch that it has emptied.
      const isEmpty = scanner.magic === CURRENT_MAGIC && scanner.sizeBytes === BATCH_HEADER_BYTES;
      if (partial === null && !isEmpty)
        scan.maxMs = Math.max(scan.maxMs, fromHalves(scanner.maxTimestampHigh, scanner.maxTimestampLow));
      scan.offset = Math.max(scan.offset, scanner.lastOffset + 1);
      if (partial?.kind === 'batch') return partial.batch;
      if (scanner.endPosition >= endPosition && scanner.endPosition < segment.sizeBytes) return null;
      outcome = nextBatch(log, segment);
    } while (outcome === 'found');
  }
  scan.offset = -1;
  return outcome === 'corrupt' ? outcome : null;
}

/**
 * Runs one step of verifying the segments' max timestamps. Returns the offset to continue at, or -1 after the
 * last segment or if the log is offline.
 * @throws DiskError, ColdRead
 */
function verifyMaxTimestampAt(lookup: Lookup, offset: number): number {
  const log = lookup.log();
  if (log === null) return -1;
  const i = Math.max(log.segments.floor(offset), 0);
  if (log.segments.at(i)?.verifyMaxTimestamp(log) !== true) return offset;
  return log.segments.at(i + 1)?.baseOffset ?? -1;
}

/** Returns the first segment with the largest timestamp, or null if the log is empty. */
function segmentWithMaxTimestamp(log: ReadContext): Segment | null {
  let best: Segment | null = null;
  for (const segment of log.segments.all()) {
    if (segment.sizeBytes > 0 && (best === null || isLater(segment, best))) best = segment;
  }
  return best;
}

function isLater(segment: Segment, other: Segment): boolean {
  const { maxTimestampHigh, maxTimestampLow } = segment;
  return compareHalves(maxTimestampHigh, maxTimestampLow, other.maxTimestampHigh, other.maxTimestampLow) > 0;
}

/**
 * Searches incrementally from the first batch whose last offset is >= `offset`. Worker threads read any data
 * that is not in the page cache.
 */
function* search(lookup: Lookup, timestampMs: number, offset: number): Steps<LookupResult> {
  const { disk } = lookup.environment;
  let from = offset;
  for (;;) {
    let step: StepResult;
    try {
      step = yield* retryOnColdRead(disk, () => searchStep(lookup, timestampMs, from));
    } catch (error) {
      if (error instanceof DiskError) lookup.log()?.onReadFailed(from, error);
      throw error;
    }
    if (step.kind === 'done') return step.result;
    if (step.kind === 'batch') {
      const block = yield* openBatch(lookup, step.batch);
      if (block === null) return { errorCode: ErrorCode.CORRUPT_MESSAGE, found: null };
      const view = new BatchView().moveTo(step.batch, 0);
      const found = findRecord(view, block, Math.max(from, lookup.log()?.localStartOffset ?? 0), timestampMs);
      if (found !== null) return yield* confirmOffset(lookup, found);
      from = view.endOffset;
    } else from = step.offset;
    yield;
  }
}

/** Applies the checks of a fetch, because the batch may have moved within a compaction gap. */
function* confirmOffset(lookup: Lookup, found: TimestampAndOffset): Steps<LookupResult> {
  for (let misses = 0; ; misses++) {
    const log = lookup.log();
    if (log === null) return STORAGE_ERROR;
    if (!log.gaps.mayBeSparse(log.segments.first.baseOffset)) break;
    const { errorCode, range, cold } = checkedRead(log, found.offset, {
      maxBytes: 1,
      minOneBatch: true,
      upperBoundOffset: log.logEndOffset,
      checkOffsets: 'first',
      nonBlocking: misses < MAX_COLD_READS,
    });
    range?.release();
    // The record may have been deleted meanwhile, as it may be after the response.
    if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) return STORAGE_ERROR;
    if (cold === null) break;
    yield (resume) => cold.warm(resume);
  }
  return { errorCode: ErrorCode.NONE, found };
}

/** @throws DiskError, ColdRead */
function searchStep(lookup: Lookup, timestampMs: number, offset: number): StepResult {
  const log = lookup.log();
  if (log === null) return { kind: 'done', result: STORAGE_ERROR };
  const { segments, scanner } = log;
  const from = Math.max(offset, log.localStartOffset);
  const i = Math.max(segments.floor(from), 0);
  const segment = segments.at(i) as Segment;
  if (!segment.verifyMaxTimestamp(log)) return { kind: 'continue', offset: from };
  if (segment.hasCorruptIndex) log.scheduleIndexRebuild(segment);
  const mayContain = segment.maxTimestampMs >= timestampMs;
  const outcome = mayContain ? findBatch(log, segment, from, timestampMs) : skipSegment(log, i, timestampMs);
  if (outcome === 'corrupt') return { kind: 'done', result: STORAGE_ERROR };
  if (outcome === 'found') {
    const { baseOffset, lastOffset } = scanner;
    const mayHaveMovedUp =
      baseOffset !== scanner.previousEndOffset && log.gaps.mayBeSparse(segment.baseOffset);
    if (!mayHaveMovedUp || lastOffset < (scanner.peekNext()?.baseOffset ?? segmentEndOffset(log, segment)))
      return readMatchingBatch(scanner, timestampMs);
    log.onRecordsMissing(segment, Math.max(from, segment.baseOffset));
    return { kind: 'done', result: STORAGE_ERROR };
  }
  if (outcome !== 'end') return { kind: 'continue', offset: outcome };
  const next = segments.at(i + 1);
  return next === undefined
    ? { kind: 'done', result: NOT_FOUND }
    : { kind: 'continue', offset: next.baseOffset };
}

/**
 * Moves the scanner to the first batch that has a last offset >= `from` and a max timestamp >= `timestampMs`.
 * Also stops at a corrupt batch, whose timestamps are unknown.
 * @returns the outcome, or the offset to continue at if the step's byte limit is reached first
 * @throws DiskError, ColdRead
 */
function findBatch(
  log: ReadContext,
  segment: Segment,
  from: number,
  timestampMs: number,
): LookupOutcome | number {
  const { scanner } = log;
  let entry = segment.timeIndex.lastBelow(timestampMs);
  // If the time index entry is corrupt, scan without it.
  if (entry >= 0 && !verifyTimeIndexEntry(segment, scanner, entry)) entry = -1;
  const first = entry < 0 ? segment.baseOffset : segment.timeIndex.offsetAt(entry) + 1;
  let outcome = seekBatch(log, segment, Math.max(first, from));
  const endPosition = scanner.position + STEP_BYTES;
  for (; outcome === 'found'; outcome = nextBatch(log, segment)) {
    if (scanner.maxTimestampHigh * 0x1_0000_0000 + scanner.maxTimestampLow >= timestampMs) return 'found';
    if (hasInvalidCrc(log)) return 'found';
    if (scanner.endPosition >= endPosition) return scanner.lastOffset + 1;
  }
  return outcome;
}

/** @throws DiskError, ColdRead */
function nextBatch(log: ReadContext, segment: Segment): LookupOutcome {
  const { scanner, gaps } = log;
  const offset = scanner.lastOffset + 1;
  const position = scanner.endPosition;
  const follows =
    scanner.next() &&
    scanner.baseOffset >= offset &&
    scanner.lastOffset >= scanner.baseOffset &&
    scanner.lastOffset < log.logEndOffset &&
    gaps.explainsInnerGap(offset, scanner.baseOffset);
  if (follows) return 'found';
  const outcome = seekBatch(log, segment, offset);
  const reached = outcome === 'found' ? scanner.position : segment.sizeBytes;
  if (outcome === 'corrupt' || reached === position) return outcome;
  // The previous batch has moved past the ones that the search skipped.
  log.onRecordsMissing(segment, offset);
  return 'corrupt';
}

/**
 * A segment's max timestamp omits the records that it has lost, so check the end of the last segment that
 * the search skips.
 * @throws DiskError, ColdRead
 */
function skipSegment(log: ReadContext, i: number, timestampMs: number): 'end' | 'corrupt' {
  const next = log.segments.at(i + 1);
  if (next === undefined || (next.sizeBytes > 0 && next.maxTimestampMs < timestampMs)) return 'end';
  return seekBatch(log, log.segments.at(i) as Segment, next.baseOffset - 1) === 'corrupt' ? 'corrupt' : 'end';
}

/** @throws DiskError, ColdRead */
function readMatchingBatch(scanner: BatchScanner, timestampMs: number): StepResult {
  const loaded = scanner.readBatch();
  if (loaded === null) return { kind: 'done', result: STORAGE_ERROR };
  if (scanner.magic !== CURRENT_MAGIC) {
    // Legacy entries are not decoded, so the result is the entry's offset and the requested timestamp.
    const found = { offset: scanner.baseOffset, timestampMs, leaderEpoch: -1 };
    return { kind: 'done', result: { errorCode: ErrorCode.NONE, found } };
  }
  // Copy the batch, because the shared chunk may be overwritten during asynchronous decompression.
  const batch = Buffer.from(loaded.buffer.subarray(loaded.batchStart, loaded.batchStart + scanner.sizeBytes));
  return { kind: 'batch', batch };
}

/** Returns the uncompressed records of a batch, or null if it is corrupt. */
function* openBatch(lookup: Lookup, batch: Buffer): Steps<RecordBlock | null> {
  const { compute } = lookup.environment;
  if (!isCrcValid(compute, batch, 0, batch.length)) {
    const log = lookup.log();
    const { baseOffset } = new BatchView().moveTo(batch, 0);
    log?.reportCorruption(
      Math.max(baseOffset, log.localStartOffset),
      'a timestamp lookup found an invalid CRC',
    );
    return null;
  }
  let result: RecordBlock | null = null;
  yield (resume) =>
    openBlock(batch, 0, compute, (_error, block) => {
      result = block;
      resume();
    });
  return result;
}

function findRecord(
  view: BatchView,
  block: RecordBlock,
  from: number,
  timestampMs: number,
): TimestampAndOffset | null {
  const { partitionLeaderEpoch } = view;
  const cursor = new BatchCursor(view, block.buffer, block.start, block.end);
  while (cursor.next()) {
    const timestamp = Number(cursor.timestamp);
    const offset = cursor.effectiveOffset;
    if (timestamp >= timestampMs && offset >= from) {
      return { offset, timestampMs: timestamp, leaderEpoch: partitionLeaderEpoch };
    }
  }
  return null;
}
