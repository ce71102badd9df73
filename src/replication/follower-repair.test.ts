import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ErrorCode } from '../base/errors.ts';
import { LogHarness, readBatches } from '../log/testing/log-harness.ts';
import type { FollowerCallback } from './fetched-records.ts';
import { FollowerRepair, type RepairTask } from './follower-repair.ts';

const BATCH_BYTES = 200;
const BATCHES = 5;
/** Number of corrupt responses after which a batch is skipped. */
const ATTEMPTS = 8;

/** Starts the repair of a log of single-record batches that are corrupt at the given offsets. */
function startRepair(corruptOffsets: readonly number[]) {
  const harness = new LogHarness().open();
  const log = harness.log();
  for (let i = 0; i < BATCHES; i++) harness.produce(log, harness.batchOf(BATCH_BYTES));
  const batches = readBatches(log, 0, { maxBytes: 1 << 20, upperBoundOffset: BATCHES, minOneBatch: true });
  const corruptCopy = (offset: number): Buffer =>
    Buffer.from(batches[offset] ?? assert.fail()).fill(0xee, BATCH_BYTES - 20);
  for (const offset of corruptOffsets) log.segments[0]?.file.write(offset * BATCH_BYTES, corruptCopy(offset));
  const task: RepairTask = {
    verifiedOffset: 0,
    isComplete: false,
    mayLackRecords: false,
    replacedBatches: 0,
    unrecoverableRanges: new Map(),
    onComplete: () => undefined,
  };
  const repair = new FollowerRepair(log, task, 0);
  const step = (start: (done: FollowerCallback) => void): void => {
    let outcome: ErrorCode | null = null;
    start((errorCode) => (outcome = errorCode));
    assert.ok(harness.clock.runUntilTrue(() => outcome !== null));
  };
  step((done) => repair.advance(done));
  const respond = (kind: 'valid' | 'corrupt', times = 1): void => {
    for (let i = 0; i < times; i++) {
      const { fetchOffset } = repair.position ?? assert.fail('the repair needs no batch');
      const records = kind === 'valid' ? (batches[fetchOffset] as Buffer) : corruptCopy(fetchOffset);
      const response = { highWatermark: BATCHES, logStartOffset: 0, divergingEpoch: null, records };
      step((done) => repair.processResponse(response, done));
    }
  };
  const reportLeaderEnd = (endOffset: number): void =>
    step((done) => repair.processLeaderEndOffset(endOffset, done));
  return { log, task, respond, reportLeaderEnd };
}

test('corrupt responses for one batch do not count against the next', () => {
  const { task, respond } = startRepair([1, 3]);
  respond('corrupt', ATTEMPTS - 1);
  respond('valid');
  respond('corrupt', ATTEMPTS - 1);
  respond('valid');
  assert.deepEqual([task.isComplete, task.replacedBatches, [...task.unrecoverableRanges]], [true, 2, []]);
});

test('a batch that stays corrupt on the leader is skipped, and the next one gets all of its attempts', () => {
  const { task, respond } = startRepair([1, 3]);
  respond('corrupt', 2 * ATTEMPTS - 1);
  respond('valid');
  assert.deepEqual(
    [task.isComplete, task.replacedBatches, [...task.unrecoverableRanges]],
    [true, 1, [[1, 2]]],
  );
});

test("the log is truncated at a corrupt batch only if the leader's log ends there", () => {
  const { log, task, reportLeaderEnd } = startRepair([2]);
  reportLeaderEnd(3);
  assert.deepEqual([log.logEndOffset, task.isComplete, task.mayLackRecords], [BATCHES, false, false]);
  reportLeaderEnd(2);
  assert.deepEqual([log.logEndOffset, task.isComplete, task.mayLackRecords], [2, true, true]);
});
