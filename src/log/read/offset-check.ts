/**
 * No CRC covers a batch's base offset and leader epoch. A consumer that receives a corrupt offset skips
 * records, and one that receives a future epoch may stall. A follower would adopt a corrupt epoch.
 */
import type { FileRange } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, CURRENT_MAGIC } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import {
  correctEpochs,
  type EpochMismatch,
  hasExpectedEpoch,
  isFutureEpoch,
} from '../repair/epoch-correction.ts';
import type { Segment } from '../segment/segment.ts';
import { type FetchedRange, headerReadBytes, segmentOf } from './batch-headers.ts';
import { confirmBatch } from './checked-lookup.ts';
import { hasMovedBatch } from './moved-batches.ts';
import { CORRUPT } from './range-lookup.ts';
import type { ReadOptions, ReadResult } from './read-types.ts';

/** Bounds the time that one check takes. A longer range is shortened. */
const MAX_CHECKED_BYTES = 4 * 1024 * 1024;

/**
 * Implements `ReadOptions.checkOffsets` and takes over the lease. Cuts the range before a suspect
 * batch, so that the next read starts there and either confirms it or fails.
 * @throws DiskError, ColdRead
 */
export function checkOffsets(core: LogCore, result: ReadResult, options: ReadOptions): ReadResult {
  const { range } = result;
  if (range === null || options.measureOnly === true) return result;
  const fetched = { fetchOffset: result.lookupOffset, range };
  const segment = segmentOf(core, fetched);
  // Probed for every reader, because sending the range reloads it for the others too.
  const cacheMisses = segment.file.cacheMisses(range);
  if (options.checkOffsets === undefined && options.correctsEpochs !== true) return result;
  segment.trusted.expire(segment.sizeBytes, core.resources.environment.clock.wallMs(), cacheMisses);
  const mayEndEarly = options.endsAtEmptyRun === true && segment.mayHaveEmptyBatch;
  if (!mayEndEarly && isTrusted(segment, range.position, range.lengthBytes, options)) return result;
  try {
    let lengthBytes = lengthBeforeEmptyRun(core, segment, range, options);
    if (!isTrusted(segment, range.position, lengthBytes, options)) {
      // Checks the whole range, so that the short reads that follow are trusted.
      const checked = {
        position: range.position,
        lengthBytes: checkedLength(core, segment, fetched, options),
      };
      lengthBytes = lengthBeforeEmptyRun(core, segment, checked, options);
    }
    if (lengthBytes === 0) return CORRUPT;
    return { ...result, range: segment.file.lease(range.position, lengthBytes), lengthBytes };
  } finally {
    range.release();
  }
}

function isTrusted(segment: Segment, position: number, lengthBytes: number, options: ReadOptions): boolean {
  return options.checkOffsets !== 'first' && segment.trusted.has(position, position + lengthBytes);
}

/** Implements `ReadOptions.endsAtEmptyRun`. Also drops a partial last batch, which may begin a run. */
function lengthBeforeEmptyRun(
  { scanner }: LogCore,
  { file, mayHaveEmptyBatch }: Segment,
  { position, lengthBytes }: Pick<FileRange, 'position' | 'lengthBytes'>,
  { endsAtEmptyRun = false, nonBlocking = false }: ReadOptions,
): number {
  if (!endsAtEmptyRun || !mayHaveEmptyBatch) return lengthBytes;
  let end = position;
  const scan = (): void => {
    let wasEmpty = false;
    scanner.over(file, position, position + lengthBytes, BATCH_HEADER_BYTES);
    while (end - position < MAX_CHECKED_BYTES && scanner.next() && !(wasEmpty && scanner.isEmpty)) {
      wasEmpty = scanner.isEmpty;
      end = scanner.endPosition;
      scanner.setReadSize(headerReadBytes(scanner.sizeBytes));
    }
  };
  if (nonBlocking) file.readWindow(scan, position, lengthBytes);
  else scan();
  // A malformed first batch is left to the other checks.
  return end > position ? end - position : lengthBytes;
}

/** Returns 0, after reporting it, if the first batch is corrupt. */
function checkedLength(
  core: LogCore,
  segment: Segment,
  { fetchOffset, range }: FetchedRange,
  options: ReadOptions,
): number {
  const { position } = range;
  const { disk } = core.resources.environment;
  const run = <T>(read: () => T): T => (options.nonBlocking === true ? disk.nonBlocking(read) : read());
  const lengthBytes = run(() => cappedLength(core, segment, range));
  if (options.checkOffsets === undefined) {
    // The follower checks these offsets itself, so an earlier batch that has moved need not stall it.
    scanRange(core, segment, { position, lengthBytes }, options);
    return lengthBytes;
  }
  if (!run(() => confirmBatch(core, segment, position, fetchOffset))) return 0;
  if (
    hasMovedBatch(core, segment, {
      fetchOffset,
      position,
      lengthBytes,
      nonBlocking: options.nonBlocking === true,
    })
  ) {
    core.onRecordsMissing(segment, Math.max(fetchOffset, segment.baseOffset));
    return 0;
  }
  if (segment.trusted.has(position, position + lengthBytes)) return lengthBytes;
  const { end, futureEpochOffset, epochMismatches } = scanRange(
    core,
    segment,
    { position, lengthBytes },
    options,
  );
  if (end === position) core.onRecordsMissing(segment, Math.max(fetchOffset, segment.baseOffset));
  // A later reader may have to correct an epoch.
  else if (epochMismatches.length === 0) segment.trusted.add(position, end);
  // The records are intact, so they are served unless another replica takes over.
  if (futureEpochOffset >= 0) core.reportCorruption(futureEpochOffset, 'a leader epoch is corrupt');
  return end - position;
}

/** Applies `MAX_CHECKED_BYTES`, but keeps the first batch whole. */
function cappedLength({ scanner }: LogCore, segment: Segment, { position, lengthBytes }: FileRange): number {
  if (lengthBytes <= MAX_CHECKED_BYTES) return lengthBytes;
  const hasBatch = scanner.over(segment.file, position, segment.sizeBytes, BATCH_HEADER_BYTES).next();
  return Math.min(lengthBytes, Math.max(MAX_CHECKED_BYTES, hasBatch ? scanner.sizeBytes : 0));
}

/** Implements `ReadOptions.correctsEpochs`, and returns what it finds after the corrections. */
function scanRange(
  core: LogCore,
  segment: Segment,
  range: Pick<FileRange, 'position' | 'lengthBytes'>,
  { nonBlocking = false, correctsEpochs = false }: Pick<ReadOptions, 'nonBlocking' | 'correctsEpochs'>,
): Findings {
  const found: Findings = { end: range.position, futureEpochOffset: -1, epochMismatches: [] };
  const scan = (): void => scanOrderedBatches(core, segment, range, found);
  if (nonBlocking) segment.file.readWindow(scan, range.position, range.lengthBytes);
  else scan();
  const hasChanged = correctsEpochs && correctEpochs(core, segment, found.epochMismatches, nonBlocking);
  return hasChanged ? scanRange(core, segment, range, { nonBlocking }) : found;
}

interface Findings {
  /** The position up to which the complete batches of the range follow each other. */
  end: number;
  /** The first of those batches whose leader epoch has not begun yet, or -1. */
  futureEpochOffset: number;
  /** The first batch of each run whose epochs are unexpected. */
  readonly epochMismatches: EpochMismatch[];
}

function scanOrderedBatches(
  core: LogCore,
  segment: Segment,
  { position, lengthBytes }: Pick<FileRange, 'position' | 'lengthBytes'>,
  found: Findings,
): void {
  const { scanner, segments, gaps, compute, logEndOffset } = core;
  const { file, sizeBytes, baseOffset: segmentStart } = segment;
  const segmentEnd = segments.at(segments.floor(segmentStart) + 1)?.baseOffset ?? logEndOffset;
  const successorOffset = (): number =>
    scanner.endPosition === sizeBytes ? segmentEnd : (scanner.peekNext()?.baseOffset ?? -1);
  let lastPosition = position;
  let wasEpochExpected = true;
  scanner.over(file, position, position + lengthBytes, BATCH_HEADER_BYTES);
  while (scanner.next()) {
    const { baseOffset, lastOffset, previousEndOffset: expected } = scanner;
    // A legacy entry records only its last offset.
    const isLegacy = scanner.magic !== CURRENT_MAGIC;
    const follows =
      found.end === position ||
      baseOffset === expected ||
      (baseOffset > expected &&
        (isLegacy || (gaps.explainsInnerGap(expected, baseOffset) && successorOffset() > lastOffset)));
    if (!follows) {
      // The previous batch may have a corrupt last offset delta instead, and not every consumer checks CRCs.
      const isPreviousValid = scanner.over(file, lastPosition, found.end).next() && scanner.isValid(compute);
      if (!isPreviousValid) found.end = lastPosition;
      return;
    }
    const { leaderEpoch } = scanner;
    const isEpochExpected = hasExpectedEpoch(core, scanner);
    if (!isEpochExpected && wasEpochExpected)
      found.epochMismatches.push({ position: scanner.position, baseOffset, lastOffset, leaderEpoch });
    if (found.futureEpochOffset < 0 && isFutureEpoch(core, lastOffset, leaderEpoch))
      found.futureEpochOffset = baseOffset;
    wasEpochExpected = isEpochExpected;
    if (scanner.isEmpty) segment.mayHaveEmptyBatch = true;
    lastPosition = found.end;
    found.end = scanner.endPosition;
    scanner.setReadSize(headerReadBytes(scanner.sizeBytes));
  }
}
