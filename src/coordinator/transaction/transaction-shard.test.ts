import assert from 'node:assert/strict';
import { test } from 'node:test';
import { written } from '../runtime/coordinator-result.ts';
import { TIMEOUT_MS, TransactionBench } from './transaction-harness.test.ts';
import { transactionRecord } from './transaction-records.ts';

const P0 = { producerId: 100, producerEpoch: 0 };
const P1 = { producerId: 100, producerEpoch: 1 };
const P2 = { producerId: 100, producerEpoch: 2 };

test('a transaction is prepared, then its markers are written, then it completes', () => {
  const bench = new TransactionBench();
  assert.equal(bench.init('t'), '100/0');
  assert.equal(bench.add('t', P0, { a: [0, 1] }), 'NONE');
  assert.equal(bench.add('t', P0, { a: [1], b: [7] }), 'NONE');
  bench.commits = false;
  assert.equal(bench.end('t', P0, true), 'pending');
  assert.equal(bench.markers.length, 0, 'markers must not be written before the decision is durable');
  bench.commits = true;
  bench.commit();
  assert.deepEqual(bench.markers, [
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
  assert.equal(bench.stateOf('t'), 'PrepareCommit 100/1');
  assert.equal(bench.add('t', P1, { a: [0] }), 'CONCURRENT_TRANSACTIONS');
  bench.writeMarkers();
  assert.equal(bench.stateOf('t'), 'CompleteCommit 100/1');
  assert.equal(bench.add('t', P1, { a: [0] }), 'NONE');
});

test('with transaction version 0 a producer keeps its epoch across transactions', () => {
  const bench = new TransactionBench();
  bench.version = 0;
  bench.init('t');
  for (const isCommitted of [true, false]) {
    bench.add('t', P0, { a: [0] });
    assert.equal(bench.end('t', P0, isCommitted), '-1/-1');
    assert.equal(bench.end('t', P0, isCommitted), 'CONCURRENT_TRANSACTIONS');
    assert.equal(bench.end('t', P0, !isCommitted), 'CONCURRENT_TRANSACTIONS');
    bench.writeMarkers();
    assert.equal(bench.end('t', P0, isCommitted), '-1/-1', 'a retry');
    assert.equal(bench.end('t', P0, !isCommitted), 'INVALID_TXN_STATE');
  }
  assert.equal(bench.end('t', P1, true), 'PRODUCER_FENCED');
  assert.equal(bench.end('u', P0, true), 'INVALID_PRODUCER_ID_MAPPING');
});

test('with transaction version 2, the result of EndTxn without an open transaction depends on the state and epoch', () => {
  const table: [string, (bench: TransactionBench) => void, Record<string, string>][] = [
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
      (bench) => bench.end('t', P0, false),
      {
        'abort retry': '100/1',
        abort: '100/2',
        'commit retry': 'INVALID_TXN_STATE',
        commit: 'INVALID_TXN_STATE',
      },
    ],
    [
      'CompleteCommit',
      (bench) => {
        bench.add('t', P0, { a: [0] });
        bench.end('t', P0, true);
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
    for (const [request, answer] of Object.entries(expected)) {
      const bench = new TransactionBench();
      bench.init('t');
      // Reach epoch 1 in the state under test.
      if (state === 'Empty') bench.init('t');
      prepare(bench);
      bench.writeMarkers();
      assert.equal(bench.stateOf('t'), `${state} 100/1`);
      const producer = request.endsWith('retry') ? P0 : P1;
      assert.equal(bench.end('t', producer, request.startsWith('commit')), answer, `${state}: ${request}`);
    }
  }
});

test('a new producer fences the old one after aborting its open transaction', () => {
  const bench = new TransactionBench();
  bench.init('t');
  bench.add('t', P0, { a: [0] });
  assert.equal(bench.init('t'), 'CONCURRENT_TRANSACTIONS');
  assert.equal(bench.markers[0]?.isCommitted, false);
  assert.equal(bench.init('t'), 'CONCURRENT_TRANSACTIONS');
  bench.writeMarkers();
  assert.equal(bench.init('t'), '100/2');
  assert.equal(bench.add('t', P0, { a: [0] }), 'PRODUCER_FENCED');
  assert.equal(bench.end('t', P1, true), 'PRODUCER_FENCED');
  assert.equal(bench.add('t', P2, { a: [0] }), 'NONE');
});

test('a fenced producer cannot obtain the epoch of a successor that uses the old protocol', () => {
  const bench = new TransactionBench();
  bench.init('t');
  bench.add('t', P0, { a: [0] });
  bench.init('t');
  bench.writeMarkers();
  assert.equal(bench.init('t'), '100/2');
  for (const isCommitted of [true, false]) {
    bench.add('t', P2, { a: [0] });
    assert.equal(bench.end('t', P2, isCommitted, 0), '-1/-1');
    bench.writeMarkers();
    assert.equal(bench.end('t', P1, isCommitted), 'PRODUCER_FENCED');
  }
});

test('InitProducerId with the current epoch bumps it, a retry gets the same response, and a stale producer is fenced', () => {
  const bench = new TransactionBench();
  bench.init('t');
  assert.equal(bench.init('t', P0), '100/1');
  assert.equal(bench.init('t', P0), '100/1', 'a retry after a lost response');
  assert.equal(bench.init('t'), '100/2');
  assert.equal(bench.init('t', P1), 'PRODUCER_FENCED');
  assert.equal(bench.init('t', { producerId: 7, producerEpoch: 0 }), 'PRODUCER_FENCED');
});

test('a producer that exhausts its epochs gets a new producer id', () => {
  const bench = new TransactionBench();
  for (let epoch = 0; epoch < 0x7ffe; epoch++) bench.init('t');
  assert.equal(bench.init('t'), '100/32766');
  const last = { producerId: 100, producerEpoch: 32_766 };
  bench.add('t', last, { a: [0] });
  assert.equal(bench.end('t', last, true), '101/0');
  assert.equal(bench.markers[0]?.producerEpoch, 32_767);
  bench.writeMarkers();
  assert.equal(bench.stateOf('t'), 'CompleteCommit 101/0');
  assert.equal(bench.end('t', last, true), '101/0', 'a retry');
  assert.equal(bench.add('t', { producerId: 101, producerEpoch: 0 }, { a: [0] }), 'NONE');
});

test('a timed-out transaction is aborted and its producer is fenced', () => {
  const bench = new TransactionBench();
  bench.init('t');
  bench.add('t', P0, { a: [0] });
  bench.advance(TIMEOUT_MS);
  assert.equal(bench.markers.length, 0);
  bench.advance(10_001);
  assert.deepEqual(
    bench.markers.map(({ producerEpoch, isCommitted }) => [producerEpoch, isCommitted]),
    [[1, false]],
  );
  bench.writeMarkers();
  assert.equal(bench.end('t', P0, true), 'INVALID_TXN_STATE');
  assert.equal(bench.add('t', P0, { a: [0] }), 'PRODUCER_FENCED');
});

test('a new coordinator writes the markers of prepared transactions and times out open ones', () => {
  const bench = new TransactionBench();
  for (const id of ['decided', 'open']) bench.init(id);
  bench.add('decided', P0, { a: [0] });
  bench.add('open', { producerId: 101, producerEpoch: 0 }, { a: [0] });
  bench.end('decided', P0, true);
  bench.move();
  assert.deepEqual(
    bench.markers.map(({ transactionalId, isCommitted }) => [transactionalId, isCommitted]),
    [['decided', true]],
  );
  bench.writeMarkers();
  assert.equal(bench.stateOf('decided'), 'CompleteCommit 100/1');
  bench.advance(2 * TIMEOUT_MS);
  assert.equal(bench.markers[0]?.transactionalId, 'open');
});

test('a transactional id expires after a week of inactivity', () => {
  const bench = new TransactionBench();
  bench.init('t');
  bench.advance(6 * 86_400_000);
  assert.equal(bench.stateOf('t'), 'Empty 100/0');
  bench.advance(86_400_000 + 3_600_000);
  assert.equal(bench.stateOf('t'), 'unknown');
  assert.equal(bench.init('t'), '101/0');
});

test('markers are written once the decision is committed, even if the request has timed out', () => {
  const bench = new TransactionBench();
  bench.init('t');
  bench.add('t', P0, { a: [0] });
  bench.commits = false;
  assert.equal(bench.end('t', P0, true), 'pending');
  bench.advance(12_000);
  assert.equal(bench.markers.length, 0);
  bench.commits = true;
  bench.commit();
  assert.deepEqual(
    bench.markers.map(({ producerEpoch, isCommitted }) => [producerEpoch, isCommitted]),
    [[1, true]],
  );
  bench.writeMarkers();
  assert.equal(bench.add('t', P1, { a: [0] }), 'NONE');
});

const LAST = { producerId: 100, producerEpoch: 32_766 };

/** Creates a coordinator that has loaded an open transaction for producer 100 with the given epoch. */
function benchWithOpenTransaction(producerEpoch: number): TransactionBench {
  const bench = new TransactionBench();
  bench.init('t');
  bench.add('t', P0, { a: [0] });
  bench.run((shard) => {
    const open = shard.committedOf('t');
    assert.ok(open !== undefined);
    return written([transactionRecord('t', { ...open, producerEpoch }, 1)], null);
  });
  bench.move();
  return bench;
}

function benchTimedOutInLastEpoch(): TransactionBench {
  const bench = benchWithOpenTransaction(LAST.producerEpoch);
  bench.advance(2 * TIMEOUT_MS);
  bench.writeMarkers();
  assert.equal(bench.stateOf('t'), 'CompleteAbort 100/32767');
  return bench;
}

test('a producer that aborts after a timeout in its last epoch gets a new id', () => {
  const bench = benchTimedOutInLastEpoch();
  assert.equal(bench.add('t', { producerId: 100, producerEpoch: 32_767 }, { a: [0] }), 'PRODUCER_FENCED');
  assert.equal(bench.end('t', LAST, true), 'INVALID_TXN_STATE');
  assert.equal(bench.end('t', LAST, false), '101/0');
  bench.move();
  assert.equal(bench.end('t', LAST, false), '101/0', 'a retry');
  assert.equal(bench.add('t', { producerId: 101, producerEpoch: 0 }, { a: [0] }), 'NONE');
});

test('a producer that reinitializes after a timeout in its last epoch gets a new id', () => {
  const bench = benchTimedOutInLastEpoch();
  assert.equal(bench.init('t', LAST), '101/0');
  assert.equal(bench.init('t', LAST), '101/0', 'a retry');
});

test('a transaction that is open at the maximum epoch can be loaded and ended', () => {
  const timedOut = benchWithOpenTransaction(32_767);
  timedOut.advance(2 * TIMEOUT_MS);
  const [marker] = timedOut.markers;
  assert.deepEqual([marker?.producerEpoch, marker?.version], [32_767, 1], 'a marker without an epoch bump');
  timedOut.writeMarkers();
  assert.equal(timedOut.init('t'), '101/0');

  const committed = benchWithOpenTransaction(32_767);
  assert.equal(committed.end('t', { producerId: 100, producerEpoch: 32_767 }, true), '101/0');
  committed.writeMarkers();
  assert.equal(committed.stateOf('t'), 'CompleteCommit 101/0');
});

test('a duplicate marker completion does not complete the next transaction with the same epoch', () => {
  const bench = new TransactionBench();
  bench.version = 1;
  bench.init('t');
  bench.add('t', P0, { a: [0] });
  bench.end('t', P0, true);
  const first = [...bench.markers];
  bench.writeMarkers();
  bench.add('t', P0, { b: [0] });
  bench.end('t', P0, true);
  bench.markers.splice(0, 1, ...first);
  bench.writeMarkers();
  assert.equal(bench.stateOf('t'), 'PrepareCommit 100/0');
});
