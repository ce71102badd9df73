import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ErrorCode } from '../../base/errors.ts';
import { assignOffsetAndEpoch } from '../../records/batch.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { repairWith } from '../testing/run-repair.ts';
import { SEAL_DELAY_MS } from './gap-sealer.ts';

expectErrors('log.records_missing_in_segment');

type Step = number | `truncate ${number}` | 'restart' | 'wait' | 'process' | 'power' | 'full disk';

/** A number replicates a record at that offset. Each history leaves offset 28 after a gap. */
const HISTORIES: readonly (readonly Step[])[] = [
  [23, 28, 29, 'wait'],
  [23, 28, 29, 'restart'],
  [23, 28, 'restart'],
  [23, 28, 29, 'wait', 'power'],
  [23, 28, 29, 'process', 'wait'],
  [23, 28, 29, 'full disk', 'wait'],
  ['restart', 23, 28, 29, 'wait'],
  [0, 1, 'restart', 23, 28, 29, 'wait'],
  [0, 1, 'restart', 'truncate 0', 23, 28, 29, 'wait'],
  [23, 28, 29, 30, 'restart', 'truncate 30', 'wait'],
  [23, 28, 29, 35, 'restart', 'truncate 30', 'wait'],
  [23, 26, 'truncate 24', 28, 29, 'wait'],
];

function canRead(harness: LogHarness, offset: number): boolean {
  harness.disk.evict();
  const options = {
    maxBytes: 1,
    upperBoundOffset: 99,
    minOneBatch: true,
    checkOffsets: 'untrusted',
  } as const;
  const { range, errorCode } = harness.log().read(offset, options);
  range?.release();
  return errorCode === ErrorCode.NONE;
}

for (const history of HISTORIES)
  test(`a batch that moves within a replicated gap is found and repaired after ${history.join(', ')}`, () => {
    const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
    const { disk, clock } = harness;
    const batches = new Map<number, Buffer>();
    for (const step of history) {
      const log = harness.log();
      if (typeof step === 'number') {
        const batch = harness.batchOf(100, { key: String(step) });
        assignOffsetAndEpoch(batch, 0, step, 0);
        batches.set(step, batch);
        harness.produce(log, batch, { origin: 'replica' });
      } else if (step === 'restart') harness.close();
      else if (step === 'process' || step === 'power') harness.crash(step);
      else if (step === 'wait' || step === 'full disk') {
        if (step === 'full disk')
          disk.faults.add({ operation: 'open', pathPrefix: '/data/t-0', code: 'ENOSPC', times: 1 });
        clock.runFor(SEAL_DELAY_MS + 100);
      } else {
        log.truncateTo(Number(step.split(' ')[1]), assert.ifError);
        clock.runFor(100);
      }
      if (harness.manager === null) harness.open();
    }
    assert.ok(canRead(harness, 28));
    const { file } = harness.log().segments.findLast(({ baseOffset }) => baseOffset <= 28) ?? assert.fail();
    const { path } = file;
    const original = Buffer.from(disk.readFile(path));
    file.write(original.indexOf(batches.get(28) ?? assert.fail()) + 7, Buffer.of(24));
    assert.deepEqual([canRead(harness, 24), canRead(harness, 28)], [false, false]);
    repairWith(harness, original);
    assert.deepEqual(disk.readFile(path), original);
    assert.ok(canRead(harness, 28));
  });

test('a crash during the first roll after a truncation leaves no stale digest', () => {
  const latency = {
    appendMs: [0, 0],
    flushMs: [2, 2],
    flushDirectoryMs: [0, 0],
    inlineAppends: 1,
  } as const;
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] }, disk: { latency } }).open();
  const log = harness.log();
  const replicateAndRoll = (offsets: readonly number[], epoch: number): void => {
    for (const baseOffset of offsets) {
      const batch = harness.batchOf(100, { key: 'k' });
      assignOffsetAndEpoch(batch, 0, baseOffset, epoch);
      harness.produce(log, batch, { origin: 'replica', leaderEpoch: epoch });
    }
    harness.clock.runUntilTrue(() => log.segments.length === 2);
  };
  replicateAndRoll([3, 8, 9], 0);
  let isTruncated = false;
  log.truncateTo(4, () => void (isTruncated = true));
  harness.clock.runUntilTrue(() => isTruncated);
  replicateAndRoll([6, 9], 1);
  harness.crash('process');
  assert.equal(harness.open().log().corruption.takeMissingOffset(), null);
  assert.ok(canRead(harness, 6));
});

test('a last batch that moved down is not taken for an unflushed tail after a power loss', () => {
  expectErrors('log.records_missing_between_segments');
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
  const batch = harness.batchOf(100, { key: 'k' });
  assignOffsetAndEpoch(batch, 0, 8, 0);
  harness.produce(harness.log(), batch, { origin: 'replica' });
  harness.clock.runFor(SEAL_DELAY_MS + 100);
  const { path } = harness.log().segments[0]?.file ?? assert.fail();
  harness.crash('power');
  const file = harness.disk.open(path, 'open-or-create');
  file.write(7, Buffer.of(4));
  file.close();
  assert.equal(harness.open().log().logEndOffset, 9);
  assert.ok(!canRead(harness, 4));
  repairWith(harness, batch);
  assert.deepEqual(harness.disk.readFile(path), batch);
});
