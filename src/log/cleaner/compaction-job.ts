import type { Steps } from '../../base/steps.ts';
import { BatchDecision, type CompactionJob, type CompactionResult } from '../../io/compaction.ts';
import type { Compute } from '../../io/compute.ts';
import { BatchView, isCrcValid } from '../../records/batch.ts';
import { BatchCursor } from '../../records/batch-cursor.ts';
import { corruptBatchError, decompressRecords, filterBatch, RECORDS_PER_STEP } from './batch-filter.ts';

/**
 * Runs a job on the main thread. This is the reference for `Compute.compactBatches`, and declines nothing.
 * @throws UncleanableLogError, ComputeError
 */
export function* runCompactionJob(job: CompactionJob, compute: Compute): Steps<CompactionResult> {
  const batch = new BatchView().moveTo(job.batches, 0);
  const retained: Buffer[] = [];
  let batchCount = 0;
  let invalidRecords = 0;
  let recordsInStep = 0;
  for (const decision of job.decisions) {
    checkCrc(batch, compute);
    if (job.phase === 'filter') {
      const filtered = yield* filterBatch(batch, decision, job, compute);
      if (filtered.bytes !== null) retained.push(filtered.bytes);
      invalidRecords += filtered.invalidRecords;
    } else if (!(yield* mapBatch(batch, decision, job, compute))) break;
    recordsInStep += batch.recordCount;
    batchCount++;
    batch.start += batch.sizeBytes;
    if (recordsInStep < RECORDS_PER_STEP) continue;
    recordsInStep = 0;
    yield;
  }
  const status = batchCount === job.decisions.length ? 'ok' : 'map-full';
  return { status, batchCount, inputBytes: batch.start, output: Buffer.concat(retained), invalidRecords };
}

/** @throws UncleanableLogError */
export function checkCrc(batch: BatchView, compute: Compute): void {
  if (!isCrcValid(compute, batch.buffer, batch.start, batch.sizeBytes))
    throw corruptBatchError(batch, 'invalid CRC');
}

/** Adds the keys of a batch to the table. Returns false if the table is full. */
function* mapBatch(batch: BatchView, decision: number, job: CompactionJob, compute: Compute): Steps<boolean> {
  const { table, firstDirtyOffset } = job;
  const { lastOffset } = batch;
  if ((decision & BatchDecision.discardRecords) === 0 && batch.recordCount > 0) {
    const block = yield* decompressRecords(batch, compute);
    const cursor = new BatchCursor(batch, block.buffer, block.start, block.end);
    for (let read = 1; cursor.next(); read++) {
      const offset = cursor.effectiveOffset;
      if (offset > lastOffset) throw corruptBatchError(batch, 'more records than offsets');
      if (offset >= firstDirtyOffset) {
        const { keyStart, keyEnd } = cursor;
        if (keyStart >= 0 && !table.put(block.buffer, keyStart, keyEnd, offset)) return false;
        table.latestOffset = offset;
      }
      if (read % RECORDS_PER_STEP === 0) yield;
    }
    if (cursor.corrupt) throw corruptBatchError(batch, 'malformed records');
  }
  if (lastOffset >= firstDirtyOffset) table.latestOffset = lastOffset;
  return true;
}
