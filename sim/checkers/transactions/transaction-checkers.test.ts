import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { type RecordIdentity, recordKey, type SimulationEvent } from '../../core/events.ts';
import type { ConsumedRange } from '../../transactions/transaction-events.ts';
import { type Checker, Violation } from '../checker.ts';
import { ReadCommittedChecker } from './read-committed.ts';
import { TransactionAtomicityChecker } from './transaction-atomicity.ts';

const A: RecordIdentity = { producer: 0, number: 0 };
const B: RecordIdentity = { producer: 0, number: 1 };

/** A commit request for a transaction that writes A and B to different partitions. */
function commitRequested(id: number, consumed: ConsumedRange | null = null): SimulationEvent {
  const records = [
    { partition: 'a-0', key: recordKey(A) },
    { partition: 'b-0', key: recordKey(B) },
  ];
  return { kind: 'commit-request', transaction: { id, records, consumed } };
}

function commitCompleted(id: number, isCommitted: boolean): SimulationEvent {
  return { kind: 'commit-response', id, isCommitted };
}

function audit(partition: string, ...records: RecordIdentity[]): SimulationEvent {
  return {
    kind: 'audit',
    partition,
    start: 0,
    records: records.map((record, offset) => ({ offset, record })),
  };
}

function offsetsAudited(...groups: [string, number][]): SimulationEvent {
  return { kind: 'offsets-audited', groups: new Map(groups) };
}

function assertHolds(checker: Checker, ...events: readonly SimulationEvent[]): void {
  for (const event of events) checker.onEvent(event);
}

/** Asserts that the last event, and no earlier one, causes a violation. */
function assertViolated(checker: Checker, ...events: readonly SimulationEvent[]): void {
  assertHolds(checker, ...events.slice(0, -1));
  assert.throws(
    () => assertHolds(checker, ...events.slice(-1)),
    (error: Error) => error instanceof Violation && error.invariant === checker.invariant,
  );
}

suite('transaction checkers', () => {
  test('detect a read of an uncommitted record', () => {
    const read: SimulationEvent = { kind: 'observed', partition: 'a-0', offset: 0, record: A, durable: true };
    assertHolds(new ReadCommittedChecker(), commitRequested(1), read, audit('a-0', A));
    assertViolated(new ReadCommittedChecker(), read);
    assertViolated(new ReadCommittedChecker(), audit('a-0', A));
    assertViolated(new ReadCommittedChecker(), commitRequested(1), commitCompleted(1, false), read);
  });

  test('detect a partially visible transaction and a committed transaction that is missing', () => {
    const [allRecords, noRecords] = [
      [audit('a-0', A), audit('b-0', B)],
      [audit('a-0'), audit('b-0')],
    ];
    assertHolds(new TransactionAtomicityChecker(), commitRequested(1), ...allRecords, offsetsAudited());
    assertHolds(new TransactionAtomicityChecker(), commitRequested(1), ...noRecords, offsetsAudited());
    assertViolated(
      new TransactionAtomicityChecker(),
      commitRequested(1),
      audit('a-0', A),
      audit('b-0'),
      offsetsAudited(),
    );
    assertViolated(
      new TransactionAtomicityChecker(),
      commitRequested(1),
      commitCompleted(1, true),
      ...noRecords,
      offsetsAudited(),
    );
  });

  test('detect input consumed twice or skipped, and offsets committed without their transaction', () => {
    const [allRecords, noRecords] = [
      [audit('a-0', A), audit('b-0', B)],
      [audit('a-0'), audit('b-0')],
    ];
    const consumes = (id: number, from: number, to: number): SimulationEvent =>
      commitRequested(id, { group: 'g', from, to });
    const checker = (): Checker => new TransactionAtomicityChecker();
    assertHolds(checker(), consumes(1, 0, 5), consumes(2, 5, 7), ...allRecords, offsetsAudited(['g', 7]));
    assertHolds(checker(), consumes(1, 0, 5), ...noRecords, offsetsAudited(['g', 0]));
    assertViolated(checker(), consumes(1, 0, 5), consumes(2, 4, 7), ...allRecords, offsetsAudited(['g', 7]));
    assertViolated(checker(), consumes(1, 0, 5), consumes(2, 6, 7), ...allRecords, offsetsAudited(['g', 7]));
    assertViolated(checker(), consumes(1, 0, 5), ...allRecords, offsetsAudited(['g', 0]));
    assertViolated(checker(), consumes(1, 0, 5), ...noRecords, offsetsAudited(['g', 5]));
  });
});
