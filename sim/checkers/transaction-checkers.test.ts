import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { type RecordIdentity, recordKey, type SimulationEvent } from '../events.ts';
import type { Consumed } from '../transactions/transaction-events.ts';
import { type Checker, Violation } from './checker.ts';
import { OnlyCommittedIsRead } from './only-committed-is-read.ts';
import { TransactionsAreWhole } from './transactions-are-whole.ts';

const A: RecordIdentity = { producer: 0, number: 0 };
const B: RecordIdentity = { producer: 0, number: 1 };

/** A commit request for a transaction that writes A and B to different partitions. */
function asked(id: number, consumed: Consumed | null = null): SimulationEvent {
  const records = [
    { partition: 'a-0', key: recordKey(A) },
    { partition: 'b-0', key: recordKey(B) },
  ];
  return { kind: 'commit-asked', transaction: { id, records, consumed } };
}

function told(id: number, isCommitted: boolean): SimulationEvent {
  return { kind: 'commit-told', id, isCommitted };
}

function audit(partition: string, ...records: RecordIdentity[]): SimulationEvent {
  return {
    kind: 'audit',
    partition,
    start: 0,
    records: records.map((record, offset) => ({ offset, record })),
  };
}

function offsets(...groups: [string, number][]): SimulationEvent {
  return { kind: 'offsets-audited', groups: new Map(groups) };
}

function holds(checker: Checker, ...events: readonly SimulationEvent[]): void {
  for (const event of events) checker.on(event);
}

function breaks(checker: Checker, ...events: readonly SimulationEvent[]): void {
  holds(checker, ...events.slice(0, -1));
  assert.throws(
    () => holds(checker, ...events.slice(-1)),
    (error: Error) => error instanceof Violation && error.invariant === checker.invariant,
  );
}

suite('transaction checkers', () => {
  test('detect a read of an uncommitted record', () => {
    const read: SimulationEvent = { kind: 'observed', partition: 'a-0', offset: 0, record: A, durable: true };
    holds(new OnlyCommittedIsRead(), asked(1), read, audit('a-0', A));
    breaks(new OnlyCommittedIsRead(), read);
    breaks(new OnlyCommittedIsRead(), audit('a-0', A));
    breaks(new OnlyCommittedIsRead(), asked(1), told(1, false), read);
  });

  test('detect a partially visible transaction and a committed transaction that is missing', () => {
    const [whole, nothing] = [
      [audit('a-0', A), audit('b-0', B)],
      [audit('a-0'), audit('b-0')],
    ];
    holds(new TransactionsAreWhole(), asked(1), ...whole, offsets());
    holds(new TransactionsAreWhole(), asked(1), ...nothing, offsets());
    breaks(new TransactionsAreWhole(), asked(1), audit('a-0', A), audit('b-0'), offsets());
    breaks(new TransactionsAreWhole(), asked(1), told(1, true), ...nothing, offsets());
  });

  test('detect input consumed twice or skipped, and offsets committed without their transaction', () => {
    const [whole, nothing] = [
      [audit('a-0', A), audit('b-0', B)],
      [audit('a-0'), audit('b-0')],
    ];
    const consumes = (id: number, from: number, to: number): SimulationEvent =>
      asked(id, { group: 'g', from, to });
    const checker = (): Checker => new TransactionsAreWhole();
    holds(checker(), consumes(1, 0, 5), consumes(2, 5, 7), ...whole, offsets(['g', 7]));
    holds(checker(), consumes(1, 0, 5), ...nothing, offsets(['g', 0]));
    breaks(checker(), consumes(1, 0, 5), consumes(2, 4, 7), ...whole, offsets(['g', 7]));
    breaks(checker(), consumes(1, 0, 5), consumes(2, 6, 7), ...whole, offsets(['g', 7]));
    breaks(checker(), consumes(1, 0, 5), ...whole, offsets(['g', 0]));
    breaks(checker(), consumes(1, 0, 5), ...nothing, offsets(['g', 5]));
  });
});
