import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../base/errors.ts';
import { BatchView, addToSequence } from '../../records/batch.ts';
import { type BatchInput, buildBatch } from '../../records/builder.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { PausableCompute } from '../../records/testing/pausable-compute.ts';
import { readTransactionMarker } from '../../records/transaction-marker.ts';
import { decodeProducerSnapshot, encodeInSteps, encodeProducerSnapshot } from './producer-snapshot.ts';
import { ProducerStateManager } from './producer-state-manager.ts';
import { finishSteps } from '../../base/steps.ts';

const compute = new PausableCompute();
const NOW = 1_000_000;

function batch(baseSequence: number, count = 1, overrides: Partial<BatchInput> = {}): BatchView {
  const records = Array.from({ length: count }, () => ({
    key: null,
    value: Buffer.from('v'),
    timestampMs: NOW,
  }));
  const bytes = buildBatch({ records, producerId: 9, producerEpoch: 0, baseSequence, ...overrides }, compute);
  return new BatchView().moveTo(bytes, 0);
}

function marker(
  type: 'COMMIT' | 'ABORT',
  epoch: number,
  baseOffset: number,
  coordinatorEpoch = 3,
): BatchView {
  const bytes = buildControlBatch(
    {
      records: [{ type, coordinatorEpoch }],
      timestampMs: NOW,
      producerId: 9,
      producerEpoch: epoch,
      baseOffset,
    },
    compute,
  );
  return new BatchView().moveTo(bytes, 0);
}

function checkResult(state: ProducerStateManager<string>, view: BatchView, checkSequence = true): string {
  const result = state.check(view, checkSequence);
  if (result.kind === 'rejected') return errorName(result.errorCode);
  if (result.kind === 'pending') return `pending duplicate of ${result.ticket}`;
  return result.kind === 'duplicate'
    ? `duplicate of ${result.batch.lastOffset - result.batch.offsetDelta}`
    : 'accepted';
}

function stateWith(...views: BatchView[]): ProducerStateManager<string> {
  const state = new ProducerStateManager<string>({ afterMs: 86_400_000 });
  for (const view of views) state.apply(view, readTransactionMarker(view));
  return state;
}

test('an unknown producer may start at any sequence', () => {
  assert.equal(checkResult(stateWith(), batch(17)), 'accepted');
});

test('an unknown producer must not skip the earliest of its rejected batches', () => {
  for (const [first, second] of [
    [0, 1],
    [2147483647, 0],
  ] as const) {
    const state = stateWith();
    for (const sequence of [second, first, second]) state.onAppendRejected(batch(sequence));
    assert.equal(checkResult(state, batch(second)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
    assert.equal(checkResult(state, batch(first)), 'accepted');
  }
});

test('a rejected batch is no longer tracked once its producer appears in the log', () => {
  const state = stateWith();
  state.onAppendRejected(batch(0));
  state.apply(batch(0), null);
  // Expire the producer. Only a leftover rejection of sequence 0 could now block sequence 1.
  finishSteps(state.expire(NOW + 86_400_000));
  assert.equal(checkResult(state, batch(1)), 'accepted');
});

test('sequences must be consecutive and wrap around at the maximum', () => {
  const state = stateWith(batch(0, 3));
  assert.equal(checkResult(state, batch(3)), 'accepted');
  assert.equal(checkResult(state, batch(4)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  assert.equal(checkResult(state, batch(2)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  const atEnd = stateWith(batch(2147483645, 3));
  assert.equal(checkResult(atEnd, batch(0)), 'accepted');
  const wrapped = stateWith(batch(2147483646, 4));
  assert.equal(checkResult(wrapped, batch(2)), 'accepted');
  assert.equal(checkResult(wrapped, batch(2147483646, 4)), 'duplicate of 0');
  assert.equal(addToSequence(2147483647, 1), 0);
});

test('the last five batches are detected as duplicates, and older ones are out of order', () => {
  const views = Array.from({ length: 7 }, (_, i) => batch(2 * i, 2, { baseOffset: 10 * i }));
  const state = stateWith(...views);
  for (let i = 2; i < 7; i++) assert.equal(checkResult(state, batch(2 * i, 2)), `duplicate of ${10 * i}`);
  assert.equal(checkResult(state, batch(2, 2)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  // A duplicate must have exactly the same sequence range.
  assert.equal(checkResult(state, batch(12, 1)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
});

test('an older epoch is rejected, and a newer epoch restarts at sequence 0', () => {
  const state = stateWith(batch(0, 1, { producerEpoch: 4 }));
  assert.equal(checkResult(state, batch(1, 1, { producerEpoch: 3 })), 'INVALID_PRODUCER_EPOCH');
  assert.equal(checkResult(state, batch(1, 1, { producerEpoch: 5 })), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  assert.equal(checkResult(state, batch(0, 1, { producerEpoch: 5 })), 'accepted');
  state.apply(batch(0, 1, { producerEpoch: 5, baseOffset: 1 }), null);
  assert.equal(checkResult(state, batch(0, 1, { producerEpoch: 4 })), 'INVALID_PRODUCER_EPOCH');
});

test('a reserved batch is treated like a published one until its write fails', () => {
  const state = stateWith(batch(0));
  const second = batch(1, 2, { baseOffset: 1 });
  state.reserve(second, null, 'second');
  assert.equal(checkResult(state, batch(1, 2)), 'pending duplicate of second');
  assert.equal(checkResult(state, batch(3)), 'accepted');
  assert.equal(checkResult(state, batch(1, 1)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  assert.equal(checkResult(state, batch(0)), 'duplicate of 0');
  state.dropPending();
  assert.equal(checkResult(state, batch(1, 2)), 'accepted');
  assert.equal(checkResult(state, batch(3)), 'KAFKA_STORAGE_ERROR');
  state.reserve(second, null, 'second');
  state.publish(second, null);
  assert.equal(checkResult(state, batch(1, 2)), 'duplicate of 1');
  assert.ok(state.hasNoPendingBatches);
});

test("after a new producer's write fails, its later batches are rejected until the failed one is resent", () => {
  const state = stateWith();
  state.reserve(batch(0, 2), null, 'first');
  state.reserve(batch(2, 2), null, 'second');
  state.dropPending();
  assert.equal(checkResult(state, batch(4)), 'KAFKA_STORAGE_ERROR');
  assert.equal(checkResult(state, batch(2, 2)), 'KAFKA_STORAGE_ERROR');
  assert.equal(checkResult(state, batch(0, 2)), 'accepted');
  assert.equal(checkResult(state, batch(7, 1, { producerEpoch: 1 })), 'accepted');
  state.reserve(batch(0, 2), null, 'first');
  assert.equal(checkResult(state, batch(2, 2)), 'accepted');
});

test('a reserved batch of a newer epoch fences the older one', () => {
  const state = stateWith(batch(0));
  state.reserve(batch(0, 1, { producerEpoch: 1, baseOffset: 1 }), null, 'newer');
  assert.equal(checkResult(state, batch(0)), 'INVALID_PRODUCER_EPOCH');
  assert.equal(checkResult(state, batch(0, 1, { producerEpoch: 1 })), 'pending duplicate of newer');
});

test('a non-transactional batch is rejected while its producer has an open transaction', () => {
  const state = stateWith(batch(0, 1, { transactional: true }));
  assert.equal(checkResult(state, batch(1)), 'INVALID_TXN_STATE');
  assert.equal(checkResult(state, batch(1, 1, { transactional: true })), 'accepted');
  state.apply(marker('COMMIT', 0, 1), readTransactionMarker(marker('COMMIT', 0, 1)));
  assert.equal(checkResult(state, batch(1)), 'accepted');
});

test('a marker ends the transaction, and resets the sequence only if it bumps the epoch', () => {
  const first = batch(0, 1, { transactional: true, baseOffset: 5 });
  const kept = stateWith(first, marker('ABORT', 0, 6));
  assert.equal(checkResult(kept, batch(1)), 'accepted');
  assert.equal(checkResult(kept, batch(0)), 'duplicate of 5');
  const bumped = stateWith(first, marker('ABORT', 1, 6));
  assert.equal(checkResult(bumped, batch(1)), 'INVALID_PRODUCER_EPOCH');
  assert.equal(checkResult(bumped, batch(0, 1, { producerEpoch: 1 })), 'accepted');
  assert.equal(checkResult(bumped, batch(3, 1, { producerEpoch: 1 })), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
});

test('the epoch is validated even if the sequence check is skipped', () => {
  const state = stateWith(batch(0, 1, { producerEpoch: 2 }));
  assert.equal(checkResult(state, batch(40, 1, { producerEpoch: 2 }), false), 'accepted');
  assert.equal(checkResult(state, batch(1, 1, { producerEpoch: 1 }), false), 'INVALID_PRODUCER_EPOCH');
});

test('an idle producer expires unless it has an open transaction', () => {
  const state = new ProducerStateManager<string>({ afterMs: 1000 });
  state.apply(batch(5), null);
  state.apply(batch(5, 1, { producerId: 10, transactional: true }), null);
  finishSteps(state.expire(NOW + 999));
  assert.equal(state.size, 2);
  finishSteps(state.expire(NOW + 1000));
  assert.equal(state.size, 1);
  assert.equal(checkResult(state, batch(9)), 'accepted');
});

test('a snapshot keeps the last batch, the epoch and the open transaction of each producer', () => {
  const state = stateWith(
    batch(0, 2, { transactional: true, baseOffset: 100 }),
    batch(2, 3, { transactional: true, baseOffset: 102 }),
    batch(7, 1, { producerId: 10, baseOffset: 105 }),
  );
  const loaded = new ProducerStateManager<string>({ afterMs: 86_400_000 });
  finishSteps(
    loaded.load(decodeProducerSnapshot(encodeProducerSnapshot(state.entries(), compute), compute), NOW),
  );
  assert.equal(checkResult(loaded, batch(2, 3)), 'duplicate of 102');
  assert.equal(checkResult(loaded, batch(5)), 'INVALID_TXN_STATE');
  assert.equal(checkResult(loaded, batch(5, 1, { transactional: true })), 'accepted');
  assert.equal(checkResult(loaded, batch(0, 2)), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  assert.equal(checkResult(loaded, batch(8, 1, { producerId: 10 })), 'accepted');
  finishSteps(
    loaded.load(
      decodeProducerSnapshot(encodeProducerSnapshot(state.entries(), compute), compute),
      NOW + 10 ** 9,
    ),
  );
  // Loading much later drops the expired producer but keeps the one with an open transaction.
  assert.equal(loaded.size, 1);
});

test('an incrementally encoded snapshot is unaffected by concurrent updates', () => {
  const state = stateWith();
  for (let producerId = 0; producerId < 2000; producerId++) state.apply(batch(0, 2, { producerId }), null);
  const before = encodeProducerSnapshot(state.entries(), compute);
  const steps = encodeInSteps(state.freeze(), compute);
  let producerId = 1999;
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done) {
      assert.deepEqual(step.value, before);
      break;
    }
    // Between steps, update an existing producer, add a new one and end a transaction.
    state.apply(batch(2, 1, { producerId, baseOffset: 5000 }), null);
    state.apply(batch(0, 1, { producerId: producerId + 5000, baseOffset: 5001 }), null);
    state.apply(marker('ABORT', 1, 5002), { type: 'ABORT', coordinatorEpoch: 3 });
    producerId -= 7;
  }
  state.unfreeze();
  assert.ok(!encodeProducerSnapshot(state.entries(), compute).equals(before));
  assert.equal(
    checkResult(state, batch(3, 1, { producerId: 1999 })),
    'accepted',
    'concurrent updates are applied',
  );
  state.checkInvariants(6000);
});

test('incremental expiration keeps producers that write between steps', () => {
  const state = stateWith();
  for (let producerId = 0; producerId < 2000; producerId++) state.apply(batch(0, 1, { producerId }), null);
  const late = NOW + 86_400_000;
  const steps = state.expire(late);
  assert.equal(steps.next().done, false);
  const records = [{ key: null, value: Buffer.from('v'), timestampMs: late }];
  state.apply(batch(1, 1, { producerId: 1999, records, baseOffset: 10 }), null);
  state.apply(batch(0, 1, { producerId: 0, records, baseOffset: 11 }), null);
  finishSteps(steps);
  assert.deepEqual(
    [...state.entries()].map(({ producerId }) => producerId).toSorted((a, b) => a - b),
    [0, 1999],
  );
});

test('a snapshot is not changed by appends to a state that a repair has rebuilt', () => {
  const [state, rebuilt] = [stateWith(), new ProducerStateManager<never>({ afterMs: 1000 })];
  rebuilt.freeze();
  rebuilt.unfreeze();
  rebuilt.apply(batch(0), null);
  state.replaceWith(rebuilt);
  const [entry] = state.freeze();
  state.apply(batch(1, 1, { baseOffset: 1 }), null);
  assert.equal(entry?.lastSequence, 0);
});
