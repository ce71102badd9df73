// Producer and marker validation on append: each rejection returns Kafka's error code and appends nothing.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { errorName } from '../../base/errors.ts';
import type { BatchInput } from '../../records/builder.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import type { AppendResult, AppendRequest } from '../append/append-request.ts';
import { LogHarness } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

const PRODUCER = 7;

/** A log with shorthands for building and appending the batches of one producer. */
class Fixture {
  readonly harness: LogHarness;
  readonly log: PartitionLog;

  constructor(options: ConstructorParameters<typeof LogHarness>[0] = {}) {
    this.harness = new LogHarness(options).open();
    this.log = this.harness.log();
    this.harness.flush(this.log);
  }

  data(baseSequence: number, producerEpoch = 0, overrides: Partial<BatchInput> = {}): Buffer {
    return this.harness.batch(2, { producerId: PRODUCER, producerEpoch, baseSequence, ...overrides });
  }

  transactional(baseSequence: number, producerEpoch = 0): Buffer {
    return this.data(baseSequence, producerEpoch, { transactional: true });
  }

  marker(producerEpoch: number, coordinatorEpoch = 0, type: 'COMMIT' | 'ABORT' = 'ABORT'): Buffer {
    return buildControlBatch(
      {
        records: [{ type, coordinatorEpoch }],
        timestampMs: this.harness.clock.wallMs(),
        producerId: PRODUCER,
        producerEpoch,
      },
      this.harness.compute,
    );
  }

  /**
   * Appends and describes the result. Asserts that a rejected or duplicate batch leaves the log unchanged.
   */
  append(bytes: Buffer, overrides: Partial<AppendRequest> = {}): string {
    const before = this.log.logEndOffset;
    const outcome = this.harness.append(this.log, bytes, overrides);
    const name = errorName(outcome.errorCode);
    if (name !== 'NONE' || outcome.duplicate)
      assert.equal(this.log.logEndOffset, before, 'nothing is appended');
    return outcome.duplicate ? `duplicate of ${outcome.baseOffset}` : name;
  }

  appendMarker(bytes: Buffer, transactionVersion = 0): string {
    return this.append(bytes, { origin: 'coordinator', transactionVersion });
  }
}

suite('producer validation', () => {
  test('a retry of one of the last five batches is a duplicate, and an older one is out of order', () => {
    const fixture = new Fixture();
    for (let i = 0; i < 7; i++) assert.equal(fixture.append(fixture.data(2 * i)), 'NONE');
    for (let i = 2; i < 7; i++) assert.equal(fixture.append(fixture.data(2 * i)), `duplicate of ${2 * i}`);
    assert.equal(fixture.append(fixture.data(2)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  });

  test('an older epoch is rejected, and a newer epoch must start at sequence 0', () => {
    const fixture = new Fixture();
    assert.equal(fixture.append(fixture.data(0, 4)), 'NONE');
    assert.equal(fixture.append(fixture.data(2, 3)), 'INVALID_PRODUCER_EPOCH');
    assert.equal(fixture.append(fixture.data(2, 5)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
    assert.equal(fixture.append(fixture.data(0, 5)), 'NONE');
  });

  test('an unknown producer may start at any sequence, a gap is rejected, and sequences wrap to 0', () => {
    const fixture = new Fixture();
    assert.equal(fixture.append(fixture.data(2147483646)), 'NONE');
    assert.equal(fixture.append(fixture.data(2)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
    assert.equal(fixture.append(fixture.data(0)), 'NONE');
  });

  test('a non-transactional batch is rejected while a transaction is open', () => {
    const fixture = new Fixture();
    assert.equal(fixture.append(fixture.transactional(0)), 'NONE');
    assert.equal(fixture.append(fixture.data(2)), 'INVALID_TXN_STATE');
    assert.equal(fixture.append(fixture.transactional(2)), 'NONE');
    assert.equal(fixture.appendMarker(fixture.marker(0)), 'NONE');
    assert.equal(fixture.append(fixture.data(4)), 'NONE');
  });

  test('a marker with an older epoch is rejected', () => {
    const fixture = new Fixture();
    assert.equal(fixture.append(fixture.transactional(0, 3)), 'NONE');
    assert.equal(fixture.appendMarker(fixture.marker(2)), 'INVALID_PRODUCER_EPOCH');
    assert.equal(fixture.appendMarker(fixture.marker(3)), 'NONE');
    assert.equal(fixture.appendMarker(fixture.marker(3)), 'NONE', 'a marker may be repeated');
    assert.equal(fixture.appendMarker(fixture.marker(5)), 'NONE');
    assert.equal(fixture.append(fixture.transactional(0, 4)), 'INVALID_PRODUCER_EPOCH');
  });

  test('with transaction version 2, a marker must bump the epoch of its transaction', () => {
    const fixture = new Fixture();
    assert.equal(fixture.append(fixture.transactional(0, 3)), 'NONE');
    assert.equal(fixture.appendMarker(fixture.marker(2), 2), 'INVALID_PRODUCER_EPOCH');
    assert.equal(fixture.appendMarker(fixture.marker(3), 2), 'INVALID_PRODUCER_EPOCH');
    assert.equal(fixture.appendMarker(fixture.marker(4), 2), 'NONE');
    assert.equal(fixture.appendMarker(fixture.marker(4), 2), 'NONE', 'a marker may be retried');
    assert.equal(fixture.appendMarker(fixture.marker(3), 2), 'INVALID_PRODUCER_EPOCH');
    assert.equal(fixture.append(fixture.transactional(2, 3)), 'INVALID_PRODUCER_EPOCH');
    assert.equal(fixture.append(fixture.transactional(0, 4)), 'NONE');
  });

  test('a marker from a fenced coordinator is rejected', () => {
    const fixture = new Fixture();
    assert.equal(fixture.append(fixture.transactional(0)), 'NONE');
    assert.equal(fixture.appendMarker(fixture.marker(0, 5)), 'NONE');
    assert.equal(fixture.append(fixture.transactional(2)), 'NONE');
    assert.equal(fixture.appendMarker(fixture.marker(0, 4)), 'TRANSACTION_COORDINATOR_FENCED');
    assert.equal(fixture.appendMarker(fixture.marker(0, 5)), 'NONE');
    assert.equal(fixture.appendMarker(fixture.marker(0, 6)), 'NONE');
  });

  test('clients cannot write control batches', () => {
    const fixture = new Fixture();
    assert.equal(fixture.append(fixture.transactional(0)), 'NONE');
    assert.equal(fixture.append(fixture.marker(0)), 'INVALID_RECORD');
    assert.equal(fixture.append(fixture.data(2, 0, { control: true })), 'INVALID_RECORD');
    assert.equal(
      fixture.append(fixture.data(2, 0, { control: true, transactional: true })),
      'INVALID_RECORD',
    );
    assert.equal(fixture.log.producers().next().value?.currentTxnFirstOffset, 0);
  });

  test('follower appends skip producer validation', () => {
    const fixture = new Fixture();
    const replicate = (bytes: Buffer): string => {
      // Assign the base offset and leader epoch, as the leader would have.
      bytes.writeBigInt64BE(BigInt(fixture.log.logEndOffset), 0);
      bytes.writeInt32BE(0, 12);
      return fixture.append(bytes, { origin: 'replica' });
    };
    assert.equal(replicate(fixture.transactional(0, 3)), 'NONE');
    assert.equal(replicate(fixture.transactional(40, 2)), 'NONE');
    assert.equal(replicate(fixture.marker(1, 5)), 'NONE');
    assert.equal(replicate(fixture.marker(0, 4)), 'NONE');
    assert.equal(fixture.log.segments[0]?.txnIndex.count, 1);
  });

  test('an in-flight marker fences the producer until its write fails', () => {
    expectErrors('log.append_failed');
    const fixture = new Fixture({ disk: { latency: { ...SSD_LATENCY, inlineAppends: 0 } } });
    const { harness, log } = fixture;
    assert.equal(fixture.append(fixture.transactional(0)), 'NONE');
    const appendMarkerAndBatch = (): string[] => {
      const outcomes: AppendResult[] = [];
      const marker = { origin: 'coordinator', transactionVersion: 2 } as const;
      log.append(harness.request(fixture.marker(1), marker), (outcome) => outcomes.push(outcome));
      log.append(harness.request(fixture.transactional(2)), (outcome) => outcomes.push(outcome));
      harness.waitUntilIdle(log);
      return outcomes.map(({ errorCode }) => errorName(errorCode)).sort();
    };
    const pathPrefix = '/data/t-0/00000000000000000000.log';
    const clearFault = harness.disk.faults.add({ operation: 'append', pathPrefix, code: 'ENOSPC', times: 1 });
    // A late batch after the marker would start a transaction that never ends.
    assert.deepEqual(appendMarkerAndBatch(), ['INVALID_PRODUCER_EPOCH', 'KAFKA_STORAGE_ERROR']);
    clearFault();
    assert.equal(log.logEndOffset, 2);
    assert.deepEqual(appendMarkerAndBatch(), ['INVALID_PRODUCER_EPOCH', 'NONE']);
    assert.equal(log.logEndOffset, 3);
    log.highWatermark = 3;
    assert.equal(log.lastStableOffset, 3);
  });
});
