import assert from 'node:assert/strict';
import { BatchView } from '../../records/batch.ts';
import { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import { offsetsOf } from '../repair/valid-batches.ts';
import type { LogHarness } from './log-harness.ts';

const MAX_FETCHES = 10;

/**
 * Repairs the whole log from a leader that has `batches`.
 * @param batches null if the leader has lost them too
 */
export function repairWith(
  harness: LogHarness,
  batches: Buffer | null,
  leaderEpochs = new LeaderEpochCache(),
): void {
  const repair = harness.log().corruption.repairFrom(0, new Map());
  repair.leaderEpochs.replace(leaderEpochs.entries);
  let fetches = 0;
  const fetch = (): void => {
    if (repair.isComplete || fetches++ === MAX_FETCHES) return;
    if (batches === null) repair.skipCorruptBatch(fetch);
    else repair.applyLeaderBatches(batchesFrom(batches, repair.fetchOffset), fetch);
  };
  repair.advance(fetch);
  harness.clock.runFor(1000);
  assert.ok(repair.isComplete);
  repair.discard();
  harness.log().checkInvariants();
}

function batchesFrom(batches: Buffer, offset: number): Buffer {
  const view = new BatchView();
  let position = 0;
  while (position < batches.length && offsetsOf(view.moveTo(batches, position)).endOffset <= offset)
    position += view.sizeBytes;
  return batches.subarray(position);
}
