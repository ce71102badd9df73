import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../base/errors.ts';
import { LogHarness, readAll, valuesOf } from './testing/log-harness.ts';

test('appended records can be read before and after a clean restart', () => {
  const harness = new LogHarness({ config: { segmentBytes: 2000, indexIntervalBytes: 300 } }).open();
  const log = harness.log();
  const expected: string[] = [];
  for (let i = 0; i < 40; i++) {
    const batch = harness.batch(1 + (i % 4));
    expected.push(...valuesOf(batch));
    const outcome = harness.produce(log, batch);
    assert.equal(outcome.endOffset, expected.length);
  }
  assert.ok(log.segmentCount >= 3);
  assert.deepEqual(
    readAll(log).map((record) => record.value),
    expected,
  );
  harness.close();
  harness.open();
  assert.deepEqual(harness.directories[0]?.hadCleanShutdown, true);
  // The broker epoch that `harness.close` writes by default.
  assert.equal(harness.manager?.previousBrokerEpoch, 7);
  const reopened = harness.log();
  assert.equal(reopened.logEndOffset, expected.length);
  assert.equal(reopened.topicId, log.topicId);
  reopened.checkInvariants();
  assert.deepEqual(
    readAll(reopened).map((record) => record.value),
    expected,
  );
});

for (const kind of ['process', 'power'] as const) {
  test(`flushed records survive a ${kind === 'power' ? 'power loss' : 'process crash'}`, () => {
    for (let seed = 0; seed < 30; seed++) {
      const harness = new LogHarness({
        seed,
        config: { segmentBytes: 1500, indexIntervalBytes: 200 },
      }).open();
      const log = harness.log();
      for (let i = 0; i < 12; i++) harness.produce(log, harness.batch(3));
      harness.flush(log);
      const flushed = readAll(log);
      for (let i = 0; i < 8; i++) harness.produce(log, harness.batch(3));
      const all = readAll(log);
      harness.crash(kind);
      harness.open();
      const reopened = harness.log();
      reopened.checkInvariants();
      const recovered = readAll(reopened);
      assert.ok(recovered.length >= flushed.length, `seed ${seed}`);
      assert.deepEqual(recovered, all.slice(0, recovered.length));
      if (kind === 'process') assert.equal(recovered.length, all.length);
      harness.produce(reopened, harness.batch(2));
      assert.equal(readAll(reopened).length, recovered.length + 2);
    }
  });
}

test('a corrupt batch is rejected and leaves the log unchanged', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  const bytes = harness.batch(2);
  // Overwrite a byte of the first record, which the CRC covers.
  bytes[70] = 99;
  assert.equal(errorName(harness.append(log, bytes).errorCode), 'CORRUPT_MESSAGE');
  assert.equal(log.logEndOffset, 0);
  assert.equal(log.sizeBytes, 0);
  harness.produce(log, harness.batch(1));
});

test('flushing a log that was deleted meanwhile fails', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  harness.produce(log, harness.batch(1));
  log.abandon(() => {});
  harness.waitUntilIdle(log);
  let code: string | undefined;
  log.flush((error) => (code = error?.code));
  assert.equal(code, 'ECANCELED');
});
