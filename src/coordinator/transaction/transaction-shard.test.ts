import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeResult } from '../runtime/coordinator-result.ts';
import { TIMEOUT_MS, TransactionHarness } from './testing/transaction-harness.ts';
import { transactionRecord } from './transaction-records.ts';

const P0 = { producerId: 100, producerEpoch: 0 };
const P1 = { producerId: 100, producerEpoch: 1 };
const P2 = { producerId: 100, producerEpoch: 2 };

test('a transaction is prepared, then its markers are written, then it completes', () => {
  const harness = new TransactionHarness();
  assert.equal(harness.init('t'), '100/0');
  assert.equal(harness.add('t', P0, { a: [0, 1] }), 'NONE');
  assert.equal(harness.add('t', P0, { a: [1], b: [7] }), 'NONE');
  harness.autoCommit = false;
  assert.equal(harness.end('t', P0, true), 'pending');
  assert.equal(harness.markers.length, 0, 'markers must not be written before the decision is durable');
  harness.autoCommit = true;
  harness.commit();
  assert.deepEqual(harness.markers, [
    {
      transactionalId: 't',
      producerId: 100,
      producerEpoch: 1,
      isCommitted: true,
      partitions: new Map([
        ['a', new Set([0, 1])],
        ['b', new Set([7])],
      ]),
      version: 2,
    },
  ]);
  assert.equal(harness.stateOf('t'), 'PrepareCommit 100/1');
  assert.equal(harness.add('t', P1, { a: [0] }), 'CONCURRENT_TRANSACTIONS');
  harness.writeMarkers();
  assert.equal(harness.stateOf('t'), 'CompleteCommit 100/1');
  assert.equal(harness.add('t', P1, { a: [0] }), 'NONE');
});

test('with transaction version 0 a producer keeps its epoch across transactions', () => {
  const harness = new TransactionHarness();
  harness.version = 0;
  harness.init('t');
  for (const isCommitted of [true, false]) {
    harness.add('t', P0, { a: [0] });
    assert.equal(harness.end('t', P0, isCommitted), '-1/-1');
    assert.equal(harness.end('t', P0, isCommitted), 'CONCURRENT_TRANSACTIONS');
    assert.equal(harness.end('t', P0, !isCommitted), 'CONCURRENT_TRANSACTIONS');
    harness.writeMarkers();
    assert.equal(harness.end('t', P0, isCommitted), '-1/-1', 'a retry');
    assert.equal(harness.end('t', P0, !isCommitted), 'INVALID_TXN_STATE');
  }
  assert.equal(harness.end('t', P1, true), 'PRODUCER_FENCED');
  assert.equal(harness.end('u', P0, true), 'INVALID_PRODUCER_ID_MAPPING');
});

test('with transaction version 2, the result of EndTxn without an open transaction depends on the state and epoch', () => {
  const table: [string, (harness: TransactionHarness) => void, Record<string, string>][] = [
    [
      'Empty',
      () => {},
      {
        'abort retry': 'PRODUCER_FENCED',
        abort: '100/2',
        'commit retry': 'PRODUCER_FENCED',
        commit: 'INVALID_TXN_STATE',
      },
    ],
    [
      'CompleteAbort',
      (harness) => harness.end('t', P0, false),
      {
        'abort retry': '100/1',
        abort: '100/2',
        'commit retry': 'INVALID_TXN_STATE',
        commit: 'INVALID_TXN_STATE',
      },
    ],
    [
      'CompleteCommit',
      (harness) => {
        harness.add('t', P0, { a: [0] });
        harness.end('t', P0, true);
      },
      {
        'abort retry': 'INVALID_TXN_STATE',
        abort: '100/2',
        'commit retry': '100/1',
        commit: 'INVALID_TXN_STATE',
      },
    ],
  ];
  for (const [state, prepare, expected] of table) {
    for (const [request, expectedResult] of Object.entries(expected)) {
      const harness = new TransactionHarness();
      harness.init('t');
      // Reach epoch 1 in the state under test.
      if (state === 'Empty') harness.init('t');
      prepare(harness);
      harness.writeMarkers();
      assert.equal(harness.stateOf('t'), `${state} 100/1`);
      const producer = request.endsWith('retry') ? P0 : P1;
      assert.equal(
        harness.end('t', producer, request.startsWith('commit')),
        expectedResult,
        `${state}: ${request}`,
      );
    }
  }
});

test('a new producer fences the old one after aborting its open transaction', () => {
  const harness = new TransactionHarness();
  harness.init('t');
  harness.add('t', P0, { a: [0] });
  assert.equal(harness.init('t'), 'CONCURRENT_TRANSACTIONS');
  assert.equal(harness.markers[0]?.isCommitted, false);
  assert.equal(harness.init('t'), 'CONCURRENT_TRANSACTIONS');
  harness.writeMarkers();
  assert.equal(harness.init('t'), '100/2');
  assert.equal(harness.add('t', P0, { a: [0] }), 'PRODUCER_FENCED');
  assert.equal(harness.end('t', P1, true), 'PRODUCER_FENCED');
  assert.equal(harness.add('t', P2, { a: [0] }), 'NONE');
});

test('a fenced producer cannot obtain the epoch of a successor that uses the old protocol', () => {
  const harness = new TransactionHarness();
  harness.init('t');
  harness.add('t', P0, { a: [0] });
  harness.init('t');
  harness.writeMarkers();
  assert.equal(harness.init('t'), '100/2');
  for (const isCommitted of [true, false]) {
    harness.add('t', P2, { a: [0] });
    assert.equal(harness.end('t', P2, isCommitted, 0), '-1/-1');
    harness.writeMarkers();
    assert.equal(harness.end('t', P1, isCommitted), 'PRODUCER_FENCED');
  }
});

test('InitProducerId with the current epoch bumps it, a retry gets the same response, and a stale producer is fenced', () => {
  const harness = new TransactionHarness();
  harness.init('t');
  assert.equal(harness.init('t', P0), '100/1');
  assert.equal(harness.init('t', P0), '100/1', 'a retry after a lost response');
  assert.equal(harness.init('t'), '100/2');
  assert.equal(harness.init('t', P1), 'PRODUCER_FENCED');
  assert.equal(harness.init('t', { producerId: 7, producerEpoch: 0 }), 'PRODUCER_FENCED');
});

test('a producer that exhausts its epochs gets a new producer id', () => {
  const harness = new TransactionHarness();
  for (let epoch = 0; epoch < 0x7ffe; epoch++) harness.init('t');
  assert.equal(harness.init('t'), '100/32766');
  const last = { producerId: 100, producerEpoch: 32_766 };
  harness.add('t', last, { a: [0] });
  assert.equal(harness.end('t', last, true), '101/0');
  assert.equal(harness.markers[0]?.producerEpoch, 32_767);
  harness.writeMarkers();
  assert.equal(harness.stateOf('t'), 'CompleteCommit 101/0');
  assert.equal(harness.end('t', last, true), '101/0', 'a retry');
  assert.equal(harness.add('t', { producerId: 101, producerEpoch: 0 }, { a: [0] }), 'NONE');
});

test('a timed-out transaction is aborted and its producer is fenced', () => {
  const harness = new TransactionHarness();
  harness.init('t');
  harness.add('t', P0, { a: [0] });
  harness.advance(TIMEOUT_MS);
  assert.equal(harness.markers.length, 0);
  harness.advance(10_001);
  assert.deepEqual(
    harness.markers.map(({ producerEpoch, isCommitted }) => [producerEpoch, isCommitted]),
    [[1, false]],
  );
  harness.writeMarkers();
  assert.equal(harness.end('t', P0, true), 'INVALID_TXN_STATE');
  assert.equal(harness.add('t', P0, { a: [0] }), 'PRODUCER_FENCED');
});

test('a new coordinator writes the markers of prepared transactions and times out open ones', () => {
  const harness = new TransactionHarness();
  for (const id of ['decided', 'open']) harness.init(id);
  harness.add('decided', P0, { a: [0] });
  harness.add('open', { producerId: 101, producerEpoch: 0 }, { a: [0] });
  harness.end('decided', P0, true);
  harness.failOver();
  assert.deepEqual(
    harness.markers.map(({ transactionalId, isCommitted }) => [transactionalId, isCommitted]),
    [['decided', true]],
  );
  harness.writeMarkers();
  assert.equal(harness.stateOf('decided'), 'CompleteCommit 100/1');
  harness.advance(2 * TIMEOUT_MS);
  assert.equal(harness.markers[0]?.transactionalId, 'open');
});

test('a transactional id expires after a week of inactivity', () => {
  const harness = new TransactionHarness();
  harness.init('t');
  harness.advance(6 * 86_400_000);
  assert.equal(harness.stateOf('t'), 'Empty 100/0');
  harness.advance(86_400_000 + 3_600_000);
  assert.equal(harness.stateOf('t'), 'unknown');
  assert.equal(harness.init('t'), '101/0');
});

test('markers are written once the decision is committed, even if the request has timed out', () => {
  const harness = new TransactionHarness();
  harness.init('t');
  harness.add('t', P0, { a: [0] });
  harness.autoCommit = false;
  assert.equal(harness.end('t', P0, true), 'pending');
  harness.advance(12_000);
  assert.equal(harness.markers.length, 0);
  harness.autoCommit = true;
  harness.commit();
  assert.deepEqual(
    harness.markers.map(({ producerEpoch, isCommitted }) => [producerEpoch, isCommitted]),
    [[1, true]],
  );
  harness.writeMarkers();
  assert.equal(harness.add('t', P1, { a: [0] }), 'NONE');
});

const LAST = { producerId: 100, producerEpoch: 32_766 };

/** Creates a coordinator that has loaded an open transaction for producer 100 with the given epoch. */
function harnessWithOpenTransaction(producerEpoch: number): TransactionHarness {
  const harness = new TransactionHarness();
  harness.init('t');
  harness.add('t', P0, { a: [0] });
  harness.run((shard) => {
    const open = shard.committedTransaction('t');
    assert.ok(open !== undefined);
    return writeResult([transactionRecord('t', { ...open, producerEpoch }, 1)], null);
  });
  harness.failOver();
  return harness;
}

function harnessTimedOutInLastEpoch(): TransactionHarness {
  const harness = harnessWithOpenTransaction(LAST.producerEpoch);
  harness.advance(2 * TIMEOUT_MS);
  harness.writeMarkers();
  assert.equal(harness.stateOf('t'), 'CompleteAbort 100/32767');
  return harness;
}

test('a producer that aborts after a timeout in its last epoch gets a new id', () => {
  const harness = harnessTimedOutInLastEpoch();
  assert.equal(harness.add('t', { producerId: 100, producerEpoch: 32_767 }, { a: [0] }), 'PRODUCER_FENCED');
  assert.equal(harness.end('t', LAST, true), 'INVALID_TXN_STATE');
  assert.equal(harness.end('t', LAST, false), '101/0');
  harness.failOver();
  assert.equal(harness.end('t', LAST, false), '101/0', 'a retry');
  assert.equal(harness.add('t', { producerId: 101, producerEpoch: 0 }, { a: [0] }), 'NONE');
});

test('a producer that reinitializes after a timeout in its last epoch gets a new id', () => {
  const harness = harnessTimedOutInLastEpoch();
  assert.equal(harness.init('t', LAST), '101/0');
  assert.equal(harness.init('t', LAST), '101/0', 'a retry');
});

test('a transaction that is open at the maximum epoch can be loaded and ended', () => {
  const timedOut = harnessWithOpenTransaction(32_767);
  timedOut.advance(2 * TIMEOUT_MS);
  const [marker] = timedOut.markers;
  assert.deepEqual([marker?.producerEpoch, marker?.version], [32_767, 1], 'a marker without an epoch bump');
  timedOut.writeMarkers();
  assert.equal(timedOut.init('t'), '101/0');

  const committed = harnessWithOpenTransaction(32_767);
  assert.equal(committed.end('t', { producerId: 100, producerEpoch: 32_767 }, true), '101/0');
  committed.writeMarkers();
  assert.equal(committed.stateOf('t'), 'CompleteCommit 101/0');
});

test('a duplicate marker completion does not complete the next transaction with the same epoch', () => {
  const harness = new TransactionHarness();
  harness.version = 1;
  harness.init('t');
  harness.add('t', P0, { a: [0] });
  harness.end('t', P0, true);
  const first = [...harness.markers];
  harness.writeMarkers();
  harness.add('t', P0, { b: [0] });
  harness.end('t', P0, true);
  harness.markers.splice(0, 1, ...first);
  harness.writeMarkers();
  assert.equal(harness.stateOf('t'), 'PrepareCommit 100/0');
});
