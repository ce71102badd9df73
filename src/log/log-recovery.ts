import { BrokerError } from '../base/broker-error.ts';
import { CLEAN_SHUTDOWN_FILE, LOG_SUFFIX, offsetFileName } from './file-names.ts';
import { removeSegmentFiles } from './leftovers.ts';
import {
  contextOf,
  filesOf,
  type Found,
  type Loading,
  type LoadRequest,
  openUnindexed,
  replaceIndexes,
} from './log-loading.ts';
import { replayProducers } from './producer-replay.ts';
import { type RecoveredSegment, recoverSegment } from './segment-recovery.ts';
import type { Segment } from './segment.ts';
import { awaitDisk } from '../io/disk-steps.ts';
import { type Steps } from '../base/steps.ts';
import { recoveredTransactionIndex } from './transaction-index-loading.ts';
import { checkSealedEnd, storedIndexedOffset } from './trusted-segments.ts';

/** Recovers segment `i`, which follows `logEndOffset`, and applies its batches to the producer state. */
function* recoverOne(
  loading: Loading,
  i: number,
  logEndOffset: number,
): Steps<RecoveredSegment & { readonly segment: Segment }> {
  const { request, producers, abortedChecksums, logger, bases } = loading;
  const baseOffset = bases[i] as number;
  const durableOffset = request.checkpointed.recoveryPoint;
  const expected = abortedChecksums.get(baseOffset);
  // Unflushed writes survive a process crash, though not a system crash. A sealed index with a matching
  // checksum is then kept, as it may list markers that the segment has lost.
  const isKept = request.keepsBehindGaps === 'all' && i + 1 < bases.length;
  const indexedOffset = isKept ? (bases[i + 1] as number) : durableOffset;
  const txnIndex = recoveredTransactionIndex(filesOf(loading), baseOffset, expected, indexedOffset);
  const segment = openUnindexed(loading, baseOffset, txnIndex);
  const context = { ...contextOf(loading, i, logEndOffset), producers, durableOffset };
  const found = yield* recoverSegment(segment, context);
  const { damagedOffset } = found;
  if (damagedOffset >= 0)
    logger.error('Found a corrupt transactional batch during log recovery', {
      event: 'log.transactional_batch_corrupt',
      segment: segment.file.path,
      damagedOffset,
    });
  return { segment, ...found };
}

/**
 * Recovers the segments from index `first` on, which follow the trusted ones in `loaded`, and truncates the
 * log at the first invalid batch. Brings the producer state and epochs up to the log end.
 */
export function* recoverFrom(
  loading: Loading,
  bases: readonly number[],
  first: number,
  before: Found,
): Steps<Found> {
  const { request, producers, snapshots, scanner, resources, logger, path } = loading;
  const { clock } = resources.environment;
  const { highWatermark } = request.checkpointed;
  const source = { producers, snapshots, scanner, nowMs: clock.wallMs(), highWatermark };
  const segments = [...before.segments];
  let { logEndOffset } = before;
  // A trusted segment is not scanned, so assume that it may have been compacted.
  let mayLackItsEnd = first > 0;
  let indexedOffset = -1;
  yield* replayProducers(source, segments, logEndOffset);
  // The checkpoint may be newer or older than the log after a crash, so rebuild the epochs from the batches.
  if (first < bases.length) loading.epochs.truncateFromEnd(bases[first] as number);
  for (let i = first; i < bases.length; i++) {
    const baseOffset = bases[i] as number;
    if (i > 0 && baseOffset < logEndOffset && isEmpty(loading, baseOffset)) {
      removeSegments(loading, [baseOffset]);
      continue;
    }
    if (i > 0 && !follows(baseOffset, logEndOffset, request, mayLackItsEnd)) {
      refuse(
        loading,
        baseOffset,
        `it is not contiguous with the previous segment, which ends at offset ${logEndOffset}`,
      );
      logger.warn('Deleting segments that are not contiguous with the log end offset', {
        event: 'log.noncontiguous_segments_deleted',
        path,
        baseOffset,
        logEndOffset,
      });
      removeSegments(loading, bases.slice(i));
      break;
    }
    if (i > 0 && baseOffset > logEndOffset)
      keepGap(loading, { segment: segments.at(-1) as Segment, endOffset: logEndOffset, indexedOffset }, i);
    const { segment, endOffset, tornBytes, hasGaps } = yield* recoverOne(loading, i, logEndOffset);
    mayLackItsEnd = hasGaps;
    segments.push(segment);
    logEndOffset = endOffset;
    request.onChecked?.(segment.file.sizeBytes);
    if (tornBytes > 0) {
      truncateInvalidTail(loading, segment, logEndOffset, tornBytes);
      // Unused preallocated space leaves no offset gap, so the later segments are kept in that case.
      if (bases[i + 1] !== logEndOffset) {
        removeSegments(loading, bases.slice(i + 1));
        break;
      }
    }
    const next = bases[i + 1];
    if (next !== undefined && next > logEndOffset) indexedOffset = storedIndexedOffset(loading, baseOffset);
    if (next !== undefined) yield* settleSealed(loading, segment, Math.max(next, logEndOffset));
  }
  if (first < bases.length)
    logger.debug('Recovered log', {
      event: 'log.recovered',
      path,
      logEndOffset,
      segments: bases.length - first,
    });
  return { segments, logEndOffset };
}

function truncateInvalidTail(
  loading: Loading,
  segment: Segment,
  logEndOffset: number,
  tornBytes: number,
): void {
  const { baseOffset } = segment;
  refuse(
    loading,
    baseOffset,
    `its last ${tornBytes} bytes, from offset ${logEndOffset} on, are not valid batches`,
  );
  loading.logger.warn('Truncating log at the first invalid batch', {
    event: 'log.truncated',
    baseOffset,
    logEndOffset,
    tornBytes,
  });
  segment.file.truncate(segment.sizeBytes);
  segment.markChanged();
}

/** Accepts the offset gap between `previous` and segment `i`. */
function keepGap(
  loading: Loading,
  previous: { readonly segment: Segment; readonly endOffset: number; readonly indexedOffset: number },
  i: number,
): void {
  const baseOffset = loading.bases[i] as number;
  loading.logger.info('Found an offset gap between segments during log recovery; assuming compaction', {
    event: 'log.recovery_offset_gap',
    baseOffset,
    logEndOffset: previous.endOffset,
  });
  loading.request.onGap?.();
  checkSealedEnd(loading, { ...previous, torn: false }, previous.indexedOffset, baseOffset);
}

/** @throws BrokerError `METADATA_CORRUPT` if the request does not allow truncating the log */
function refuse({ request, path }: Loading, baseOffset: number, what: string): void {
  if (request.refusesDamage !== true) return;
  throw new BrokerError(
    'METADATA_CORRUPT',
    `${path}/${offsetFileName(baseOffset, LOG_SUFFIX)} is corrupt despite a clean shutdown: ${what}. ` +
      'Restore the file. To truncate the log and accept the data loss, remove ' +
      `${CLEAN_SHUTDOWN_FILE} from ${request.directory.path}`,
  );
}

/**
 * Whether a segment at `baseOffset` may follow `logEndOffset`. An overlapping segment is left over from a
 * truncation that a crash undid.
 *
 * A gap is legal if Apache Kafka's cleaner created it; this broker's cleaner leaves none between segments.
 * After a power loss, a gap may instead be the unflushed tail of the previous segment. It is then accepted
 * only if the checkpoints reach past it, or if `previousMayBeCompacted` is set.
 */
function follows(
  baseOffset: number,
  logEndOffset: number,
  { config, checkpointed, keepsBehindGaps }: LoadRequest,
  mayLackItsEnd: boolean,
): boolean {
  if (baseOffset <= logEndOffset) return baseOffset === logEndOffset;
  if (keepsBehindGaps !== 'compacted') return keepsBehindGaps === 'all';
  const { recoveryPoint, cleaned, highWatermark } = checkpointed;
  // The high watermark may exceed the flushed offset, so it counts as evidence only for a compacted topic.
  const replicated = config.cleanupPolicy.includes('compact') ? highWatermark : 0;
  return mayLackItsEnd || baseOffset <= Math.max(recoveryPoint, cleaned, replicated);
}

function isEmpty(loading: Loading, baseOffset: number): boolean {
  return loading.files.get(offsetFileName(baseOffset, LOG_SUFFIX))?.sizeBytes === 0;
}

function removeSegments(loading: Loading, bases: readonly number[]): void {
  for (const base of bases.toReversed())
    removeSegmentFiles(loading.resources.environment.disk, loading.path, base);
}

/**
 * Finishes a recovered segment as a roll would: writes its indexes and a producer snapshot at `nextOffset`.
 */
function* settleSealed(loading: Loading, segment: Segment, nextOffset: number): Steps<void> {
  yield* replaceIndexes(loading, segment);
  const { producers, snapshots, logger } = loading;
  const { clock } = loading.resources.environment;
  if (producers.size === 0 || snapshots.offsets.includes(nextOffset)) return;
  const error = yield* awaitDisk((done) => snapshots.write(nextOffset, producers, clock, done));
  if (error !== null)
    logger.warn('Failed to write producer state snapshot', {
      event: 'log.producer_snapshot_write_failed',
      error,
    });
}
