import type { Steps } from '../../base/steps.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { segmentsFrom, uploadedEndOffset } from '../metadata/lineage.ts';
import { fetchPrefix } from './remote-prefix.ts';
import type { TieringContext } from './tiering-context.ts';
import { TieringError } from './tiering-error.ts';
import { checkObjects } from './upload-checks.ts';

/** Lets a long backlog make progress although some requests fail. */
const MAX_SEGMENTS_PER_ROUND = 16;

/**
 * Deletes the first local segments below `maxOffset` that are uploaded. Returns false if there are none.
 * @param canRepair whether another replica can replace corrupt batches
 */
export function* deleteLocalSegments(
  context: TieringContext,
  log: PartitionLog,
  maxOffset: number,
  canRepair = true,
): Steps<boolean> {
  const { tier, localStartOffset } = log;
  const deletableEnd = (): number => {
    if (log.offline || log.isTruncating || log.config.tiering === null) return 0;
    // If tiering has just been enabled again, a deletion of these uploads may be in flight.
    if (context.mayHaveBeenDisabled(log.topic) && !context.isSettled(log.topic)) return 0;
    const uploadedEnd = uploadedEndOffset(context.catalog.getOrAdd(log), log);
    return Math.min(maxOffset, uploadedEnd, log.highWatermark, log.refetchOffset ?? Infinity);
  };
  // DeleteRecords may have emptied the active segment before it rolled.
  if (!log.isTruncating) log.advanceLocalStart(localStartOffset);
  const limit = deletableEnd();
  let endOffset = localStartOffset;
  for (let i = 0; i < MAX_SEGMENTS_PER_ROUND && tier.segmentEnd(endOffset) <= limit; i++)
    endOffset = tier.segmentEnd(endOffset);
  if (endOffset === localStartOffset) return false;
  // The transaction indexes of the later segments may be wrong, and a repair needs these to rebuild them.
  if (tier.hasUndecidedTransactions(log.logStartOffset, endOffset)) {
    const verifiedEnd = canRepair ? null : yield* firstUnaffectedOffset(context, log, endOffset);
    if (verifiedEnd === null)
      throw new TieringError('local', `a transaction below offset ${endOffset} is corrupt`);
    endOffset = verifiedEnd;
  }
  // Recovery could no longer rebuild the leader epochs or the producer state from these segments.
  if (log.flushedEndOffset < endOffset) yield* completeDisk((done) => log.flush(done));
  yield* context.pools.follower.run(confirmObjects(context, log, endOffset));
  if (context.mayHaveBeenDisabled(log.topic)) yield* context.metadataLog.commit(log, []);
  yield* tier.secureProducerState(endOffset);
  const isUnchanged = log.localStartOffset === localStartOffset && tier.segmentStart(endOffset) === endOffset;
  if (!isUnchanged || deletableEnd() < endOffset) return false;
  log.advanceLocalStart(endOffset);
  return true;
}

/** Returns the first segment boundary of both tiers, if they agree on the open transactions there. */
function* firstUnaffectedOffset(
  context: TieringContext,
  log: PartitionLog,
  maxOffset: number,
): Steps<number | null> {
  for (const segment of segmentsFrom(context.catalog.getOrAdd(log), log, log.localStartOffset)) {
    const { endOffset } = segment;
    if (endOffset > maxOffset) break;
    if (log.tier.segmentStart(endOffset) !== endOffset) continue;
    const prefix = yield* fetchPrefix(context, log, segment, log.logStartOffset);
    return (yield* log.tier.hasSameTransactions(prefix)) ? endOffset : null;
  }
  return null;
}

/** The metadata alone would not reveal that the store has lost an upload, or that the leader uses another. */
function* confirmObjects(context: TieringContext, log: PartitionLog, endOffset: number): Steps<void> {
  const remote = context.catalog.getOrAdd(log);
  for (const segment of segmentsFrom(remote, log, log.localStartOffset)) {
    const failure = yield* checkObjects(context, remote, segment, { detectsCorruption: true });
    if (failure !== null) throw failure;
    if (segment.endOffset >= endOffset) return;
  }
  throw new TieringError('canceled', 'the remote segments have changed');
}
