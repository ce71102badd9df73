import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assignOffsetAndEpoch } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { repairWith } from '../testing/run-repair.ts';

test('an abort marker that had moved hides no committed records after its repair', () => {
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
  const producer = { producerId: 1, producerEpoch: 0 };
  const data = (baseSequence: number) => harness.batch(1, { ...producer, baseSequence, transactional: true });
  const marker = (type: 'ABORT' | 'COMMIT') =>
    buildControlBatch(
      { ...producer, records: [{ type, coordinatorEpoch: 0 }], timestampMs: harness.clock.wallMs() },
      harness.compute,
    );
  const batches = { 0: data(0), 1: marker('ABORT'), 5: data(1), 6: marker('COMMIT') };
  for (const [offset, batch] of Object.entries(batches)) {
    assignOffsetAndEpoch(batch, 0, Number(offset), 0);
    harness.produce(harness.log(), batch, { origin: 'replica' });
  }
  harness.clock.runFor(1050);
  harness.log().segments[0]?.file.write(batches[0].length + 7, Buffer.of(3));
  harness.crash('process');
  const log = harness.open().log();
  repairWith(harness, Buffer.concat(Object.values(batches)));
  const abortedFrom = (offset: number): number[] => {
    const { range } = log.read(offset, { maxBytes: 1024, upperBoundOffset: 7, minOneBatch: true });
    const aborted = log.abortedTransactions(offset, range ?? assert.fail(), 7);
    range?.release();
    assert.ok(Array.isArray(aborted));
    return aborted.map(({ firstOffset }) => firstOffset);
  };
  assert.deepEqual(abortedFrom(2), []);
  assert.deepEqual(abortedFrom(0), [0]);
});
