/** No CRC covers a batch's base offset, and a reader that receives a corrupt one skips records. */
import type { FileRange } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, CURRENT_MAGIC } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import type { Segment } from '../segment/segment.ts';
import { type FetchedRange, headerReadBytes, segmentOf } from './batch-headers.ts';
import { confirmBatch } from './checked-lookup.ts';
import { CORRUPT } from './range-lookup.ts';
import type { ReadOptions, ReadResult } from './read-types.ts';

/** Bounds the time that one check takes. A longer range is shortened. */
const MAX_CHECKED_BYTES = 4 * 1024 * 1024;

/**
 * Implements `ReadOptions.checkOffsets` and takes over the lease. Cuts the range before a suspect
 * batch, so that the next read starts there and either confirms it or fails.
 * @throws DiskError, ColdRead
 */
export function checkOffsets(
  core: LogCore,
  fetchOffset: number,
  result: ReadResult,
  options: ReadOptions,
): ReadResult {
  const { range } = result;
  if (range === null || options.checkOffsets === undefined) return result;
  const fetched = { fetchOffset, range };
  const segment = segmentOf(core, fetched);
  if (options.checkOffsets === 'untrusted') {
    segment.trusted.expire(segment.sizeBytes, core.resources.environment.clock.wallMs());
    if (segment.trusted.has(range.position, range.position + range.lengthBytes)) return result;
  }
  try {
    const lengthBytes = checkedLength(core, segment, fetched, options);
    if (lengthBytes === 0) return CORRUPT;
    return { ...result, range: segment.file.lease(range.position, lengthBytes), lengthBytes };
  } finally {
    range.release();
  }
}

/** Returns 0, after reporting it, if the first batch is corrupt. */
function checkedLength(
  core: LogCore,
  segment: Segment,
  { fetchOffset, range }: FetchedRange,
  options: ReadOptions,
): number {
  const { file } = segment;
  const { position } = range;
  const { disk } = core.resources.environment;
  const confirm = (): boolean => confirmBatch(core, segment, position, fetchOffset);
  if (!(options.nonBlocking === true ? disk.nonBlocking(confirm) : confirm())) return 0;
  if (options.checkOffsets === 'first') return range.lengthBytes;
  const lengthBytes = Math.min(range.lengthBytes, Math.max(MAX_CHECKED_BYTES, core.scanner.sizeBytes));
  let end = position;
  const scan = (): void => void (end = endOfOrderedBatches(core, segment, { position, lengthBytes }));
  if (options.nonBlocking === true) file.readWindow(scan, position, lengthBytes);
  else scan();
  if (end === position) core.onRecordsMissing(segment, Math.max(fetchOffset, segment.baseOffset));
  else segment.trusted.add(position, end);
  return end - position;
}

/** Returns the position up to which the complete batches of a range follow each other. */
function endOfOrderedBatches(
  { scanner, segments, gaps, compute, logEndOffset }: LogCore,
  { file, sizeBytes, baseOffset: segmentStart }: Segment,
  { position, lengthBytes }: Pick<FileRange, 'position' | 'lengthBytes'>,
): number {
  const segmentEnd = segments.at(segments.floor(segmentStart) + 1)?.baseOffset ?? logEndOffset;
  const successorOffset = (): number =>
    scanner.endPosition === sizeBytes ? segmentEnd : (scanner.peekNext()?.baseOffset ?? -1);
  let lastPosition = position;
  let end = position;
  scanner.over(file, position, position + lengthBytes, BATCH_HEADER_BYTES);
  while (scanner.next()) {
    const { baseOffset, lastOffset, previousEndOffset: expected } = scanner;
    // A legacy entry records only its last offset.
    const isLegacy = scanner.magic !== CURRENT_MAGIC;
    const follows =
      end === position ||
      baseOffset === expected ||
      (baseOffset > expected &&
        (isLegacy || (gaps.explainsInnerGap(expected, baseOffset) && successorOffset() > lastOffset)));
    if (!follows) {
      // The previous batch may have a corrupt last offset delta instead, and not every consumer checks CRCs.
      return scanner.over(file, lastPosition, end).next() && scanner.isValid(compute) ? end : lastPosition;
    }
    lastPosition = end;
    end = scanner.endPosition;
    scanner.setReadSize(headerReadBytes(scanner.sizeBytes));
  }
  return end;
}
