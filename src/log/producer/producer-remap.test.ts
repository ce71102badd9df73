import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '../../base/steps.ts';
import { BatchView, isCrcValid } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { LogHarness, readBatches } from '../testing/log-harness.ts';
import { remapProducers } from './producer-remap.ts';

const INDEX = '/data/t-0/00000000000000000000.txnindex';

test('remapping twice keeps aborted transactions and CRCs, and frees the original producer ID', () =>
  checkRemapAfter(() => {}));

test('remapping does not hide a lost or corrupt transaction index', () => {
  checkRemapAfter(({ disk }) => disk.remove(INDEX));
  checkRemapAfter(({ disk }) =>
    disk.replaceFile(INDEX, Buffer.from(disk.readFile(INDEX)).fill(6, 9, 10), assert.ifError),
  );
});

test('remapping discards a corrupt snapshot', () =>
  checkRemapAfter(({ disk }) =>
    disk.replaceFile('/data/t-0/00000000000000000003.snapshot', Buffer.alloc(56), assert.ifError),
  ));

function checkRemapAfter(change: (harness: LogHarness) => void): void {
  const harness = new LogHarness().open();
  const { disk, clock, compute } = harness;
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0, timestampMs: clock.wallMs() };
  const marker = buildControlBatch(
    { ...producer, records: [{ type: 'ABORT', coordinatorEpoch: 0 }] },
    compute,
  );
  harness.produce(harness.log(), harness.batchOf(900_000, { ...producer, transactional: true }));
  harness.produce(harness.log(), marker, { origin: 'coordinator' });
  harness.produce(harness.log(), harness.batch(1));
  harness.log().highWatermark = 3;
  harness.close();
  change(harness);
  for (const expected of [2, 0]) {
    let result: unknown;
    runSteps(
      clock,
      remapProducers(disk, compute, '/data/t-0'),
      (error, count) => void (result = error ?? count),
    );
    clock.runFor(1000);
    assert.equal(result, expected);
  }

  const log = harness.open().log();
  const options = { maxBytes: 1 << 20, upperBoundOffset: 3, minOneBatch: true };
  const batches = readBatches(log, 0, options);
  const producerId = 2 ** 52 + 7;
  assert.ok(batches.every((batch) => isCrcValid(compute, batch, 0, batch.length)));
  assert.deepEqual(
    batches.map((batch) => new BatchView().moveTo(batch, 0).producerId),
    [producerId, producerId, -1],
  );
  assert.deepEqual(log.abortedTransactions(0, log.read(0, options).range ?? assert.fail(), 3), [
    { producerId, firstOffset: 0, lastOffset: 1, lastStableOffset: 2 },
  ]);
  assert.equal(harness.produce(log, harness.batch(1, producer)).duplicate, false);
}
