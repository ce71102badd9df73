/** Appends copied batches whose leader epochs may have started in an offset gap. */
import { ErrorCode } from '../../base/errors.ts';
import { awaitResult, runSteps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import type { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import type { LogCore } from '../log-core.ts';
import type { LogLifecycle } from '../log-lifecycle.ts';
import type { AppendCallback, AppendRequest, AppendResult } from './append-request.ts';
import { PendingAppend } from './pending-append.ts';

/** Returns the start of the first gap before a new epoch if `records` are appended to `log`, or null. */
export function findEpochGap(
  records: Buffer,
  log: { readonly logEndOffset: number; readonly latestEpoch: number },
): number | null {
  let { logEndOffset: nextOffset, latestEpoch } = log;
  const view = new BatchView();
  for (let position = 0; position + BATCH_HEADER_BYTES <= records.length; position += view.sizeBytes) {
    const { magic, sizeBytes, baseOffset, endOffset, partitionLeaderEpoch } = view.moveTo(records, position);
    if (!(sizeBytes > 0)) break;
    if (magic !== CURRENT_MAGIC) continue;
    if (baseOffset > nextOffset && partitionLeaderEpoch > latestEpoch) return nextOffset;
    nextOffset = endOffset;
    latestEpoch = partitionLeaderEpoch;
  }
  return null;
}

/** Checkpoints the source's later epochs first, because the batches do not show where they start. */
export function appendAfterEpochGap(
  core: LogCore,
  lifecycle: LogLifecycle,
  request: AppendRequest,
  sourceEpochs: LeaderEpochCache,
  done: AppendCallback,
): void {
  const { epochs, offsets } = core;
  const known = epochs.entries.filter(({ startOffset }) => startOffset < offsets.end);
  const latestEpoch = known.at(-1)?.epoch ?? -1;
  const upcoming = sourceEpochs.entries.filter(
    ({ epoch, startOffset }) => epoch > latestEpoch && startOffset >= offsets.end,
  );
  const append = awaitResult<AppendResult>((onAppended) => lifecycle.pipeline.append(request, onAppended));
  const steps = lifecycle.flusher.withSavedEpochs([...known, ...upcoming], append);
  runSteps(core.resources.environment.clock, steps, (error, result) => {
    if (error === null) return done(result as AppendResult);
    if (!(error instanceof DiskError)) throw error;
    return new PendingAppend(request, done).fail(ErrorCode.KAFKA_STORAGE_ERROR, error.message, offsets.start);
  });
}
