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
