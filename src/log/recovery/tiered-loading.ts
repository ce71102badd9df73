/** The parts of loading that apply only to a log whose first records are in remote storage. */
import type { Steps } from '../../base/steps.ts';
import { LOG_SUFFIX, offsetFileName } from '../directory/file-names.ts';
import type { LogOffsets } from '../log-offsets.ts';
import { isFirstSnapshotNeeded } from '../tier/log-prefix.ts';
import type { LoadContext } from './load-context.ts';

/**
 * Local retention leaves the log start offset unchanged, so only the gap evidence records its deletions. If
 * all segments are lost, creates the first one again, because the log must not reuse remote offsets.
 * @throws DiskError
 */
export function firstRetainedOffset(
  {
    resources,
    request,
    baseOffsets,
    files,
  }: Pick<LoadContext, 'resources' | 'request' | 'baseOffsets' | 'files'>,
  [first = 0]: readonly number[] = [],
): number {
  const { config, checkpointed, location } = request;
  if (first === 0 || (config.tiering === null && !config.deletesRemoteOnDisable)) return 0;
  // A full truncation lowers both checkpoints before it deletes the segments.
  if (baseOffsets.length === 0 && Math.max(checkpointed.recoveryPoint, checkpointed.highWatermark) >= first) {
    const { disk, clock } = resources.environment;
    const name = offsetFileName(first, LOG_SUFFIX);
    disk.open(`${location.path}/${name}`, 'open-or-create').close();
    files.set(name, { name, kind: 'file', sizeBytes: 0, modifiedMs: clock.wallMs() });
    baseOffsets.push(first);
  }
  return baseOffsets.includes(first) ? first : 0;
}

/**
 * The checkpoint has no entry if the log was not tiered yet when it was written. An offset that is too low is
 * corrected by the leader, whereas one that is too high would delete remote segments.
 */
export function tieredStartOffset({
  request,
  logStartOffset,
  epochs,
  needsEpochRebuild,
}: LoadContext): number {
  if (request.hasLogStartEntry === true || needsEpochRebuild) return logStartOffset;
  return epochs.entries[0]?.startOffset ?? logStartOffset;
}

/** Without that snapshot, a rebuilt transaction index may not cover the aborted remote records. */
export function checkFirstSnapshot(
  { snapshots, producers, gaps, logger }: LoadContext,
  offsets: LogOffsets,
): void {
  const { start, localStart } = offsets;
  if (snapshots.offsets.includes(localStart) || !isFirstSnapshotNeeded({ offsets, producers })) return;
  gaps.addUndecided(start, localStart - 1);
  logger.warn('The first producer snapshot is lost; remote transactions cannot be read from this replica', {
    event: 'tiering.snapshot_lost',
    offset: localStart,
    remedy: 'recreate this replica from another, or delete the records below the offset',
  });
}

/**
 * Continues a recovery from the snapshot at `offset` after batches were lost. Remote storage may still serve
 * those, so the later abort markers must cover them.
 * @throws DiskError
 */
export function* skipLostBatches(context: LoadContext, offset: number): Steps<void> {
  const { request, snapshots, producers, resources } = context;
  if (request.config.tiering === null) return;
  const snapshot = yield* snapshots.at(offset);
  if (snapshot !== null) yield* producers.load(snapshot.entries, resources.environment.clock.wallMs());
}
