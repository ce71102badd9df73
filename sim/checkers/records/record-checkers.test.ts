import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { SimulationEvent } from '../../core/events.ts';
import { AcknowledgedRecordsChecker } from './acknowledged-records.ts';
import { type Checker, Violation } from '../checker.ts';
import { LogStartOffsetChecker } from './log-start-offset.ts';
import { IdempotenceChecker } from './idempotence.ts';
import { ConsumedRecordsChecker } from './consumed-records.ts';
import { OffsetConsistencyChecker } from './offset-consistency.ts';
import { ProducerOrderChecker } from './producer-order.ts';
import { ValidReadsChecker } from './valid-reads.ts';
import { PartitionIsolationChecker } from './partition-isolation.ts';

const partition = 'topic-0';
/** Records are identified by their number; all come from producer 0. */
const record = (number: number) => ({ producer: 0, number });
const acknowledged = (offset: number, number: number, durable = false): SimulationEvent => ({
  kind: 'acknowledged',
  partition,
  offset,
  record: record(number),
  durable,
});
const observed = (offset: number, number: number, durable = false): SimulationEvent => ({
  kind: 'observed',
  partition,
  offset,
  record: record(number),
  durable,
});
const truncated = (end: number, cause: 'power' | 'truncation' = 'power'): SimulationEvent => ({
  kind: 'truncated',
  partition,
  end,
  cause,
});
/** An audit that finds the records with these numbers at offsets 0, 1, 2 and so on. */
const audit = (...numbers: number[]): SimulationEvent => ({
  kind: 'audit',
  partition,
  start: 0,
  records: numbers.map((number, offset) => ({ offset, record: record(number) })),
});

function assertHolds(checker: Checker, ...events: SimulationEvent[]): void {
  for (const event of events) checker.onEvent(event);
}

function assertViolated(checker: Checker, ...events: SimulationEvent[]): void {
  assert.throws(
    () => assertHolds(checker, ...events),
    (error: Error) => error instanceof Violation && error.invariant === checker.invariant,
  );
}

suite('record checkers', () => {
  test('detect an acknowledged record that is lost or replaced', () => {
    assertHolds(new AcknowledgedRecordsChecker(), acknowledged(0, 5), audit(5));
    assertViolated(new AcknowledgedRecordsChecker(), acknowledged(0, 5), audit());
    assertViolated(new AcknowledgedRecordsChecker(), acknowledged(0, 5), audit(6));
  });

  test('allow a power loss to drop only a suffix of non-durable records', () => {
    assertHolds(
      new AcknowledgedRecordsChecker(),
      acknowledged(0, 5),
      acknowledged(1, 6),
      truncated(1),
      audit(5),
    );
    assertViolated(
      new AcknowledgedRecordsChecker(),
      acknowledged(0, 5),
      acknowledged(1, 6),
      truncated(2),
      audit(5),
    );
    assertViolated(new AcknowledgedRecordsChecker(), acknowledged(0, 5, true), truncated(0));
    assertHolds(
      new AcknowledgedRecordsChecker(),
      acknowledged(0, 5, true),
      truncated(0, 'truncation'),
      audit(),
    );
  });

  test('detect a changed record at an offset, unless the log was truncated in between', () => {
    assertHolds(new OffsetConsistencyChecker(), observed(0, 5), observed(0, 5), audit(5));
    assertViolated(new OffsetConsistencyChecker(), observed(0, 5), observed(0, 6));
    assertViolated(new OffsetConsistencyChecker(), acknowledged(0, 5), audit(6));
    assertHolds(new OffsetConsistencyChecker(), observed(0, 5), truncated(0), observed(0, 6));
    assertViolated(new OffsetConsistencyChecker(), observed(0, 5, true), truncated(0));
  });

  test('detect out-of-order records from a producer', () => {
    assertHolds(new ProducerOrderChecker(), audit(1, 2, 5, 2, 6));
    assertViolated(new ProducerOrderChecker(), audit(1, 5, 2));
    assertHolds(
      new ProducerOrderChecker(),
      { kind: 'abandoned', partition, record: record(2) },
      audit(1, 5, 2),
    );
  });

  test('detect a duplicate from an idempotent producer', () => {
    assertHolds(new IdempotenceChecker(() => false), audit(1, 1));
    assertViolated(new IdempotenceChecker(() => true), audit(1, 1));
    assertViolated(new IdempotenceChecker(() => true), acknowledged(0, 5), observed(3, 5));
    assertHolds(new IdempotenceChecker(() => true), acknowledged(0, 5), truncated(0), observed(3, 5));
  });

  test('detect the loss of a consumed record, unless it was truncated or deleted', () => {
    assertHolds(new ConsumedRecordsChecker(), observed(0, 5), audit(5));
    assertViolated(new ConsumedRecordsChecker(), observed(0, 5), observed(1, 6), audit(5));
    assertHolds(new ConsumedRecordsChecker(), observed(0, 5), observed(1, 6), truncated(1), audit(5));
    assertHolds(new ConsumedRecordsChecker(), observed(0, 5), { ...audit(), start: 1 } as SimulationEvent);
  });

  test('detect a log start offset that is unrequested, below a deletion or above the high watermark', () => {
    const deleteRequested = (offset: number): SimulationEvent => ({
      kind: 'delete-requested',
      partition,
      offset,
    });
    const deleted = (lowWatermark: number): SimulationEvent => ({
      kind: 'deleted',
      partition,
      lowWatermark,
      atMs: 5,
    });
    const logStart = (
      start: number,
      highWatermark: number | null = null,
      requestedMs = 9,
    ): SimulationEvent => ({
      kind: 'log-start',
      partition,
      start,
      highWatermark,
      requestedMs,
    });
    const withoutRetention = () => new LogStartOffsetChecker(() => false);
    const withRetention = () => new LogStartOffsetChecker(() => true);
    assertHolds(
      withoutRetention(),
      logStart(0),
      deleteRequested(3),
      logStart(3),
      logStart(0),
      deleted(3),
      logStart(3, 3),
    );
    assertHolds(withoutRetention(), deleteRequested(3), deleted(3), logStart(0, null, 4));
    assertViolated(withoutRetention(), logStart(3));
    assertViolated(withoutRetention(), deleteRequested(3), deleted(3), logStart(0));
    assertViolated(withoutRetention(), deleteRequested(3), logStart(2));
    assertViolated(withoutRetention(), deleteRequested(3), { ...audit(), start: 2 } as SimulationEvent);
    assertHolds(withRetention(), logStart(2), logStart(0), logStart(7, 7));
    assertViolated(withRetention(), logStart(7, 6));
    assertViolated(withRetention(), deleteRequested(3), deleted(3), logStart(2));
  });

  test('ignore records below the log start offset', () => {
    assertHolds(new AcknowledgedRecordsChecker(), acknowledged(0, 5, true), {
      ...audit(),
      start: 1,
    } as SimulationEvent);
  });

  test('detect a record that appears in another topic', () => {
    const inOtherTopic: SimulationEvent = {
      kind: 'observed',
      partition: 'topic#1-0',
      offset: 0,
      record: record(5),
      durable: false,
    };
    assertHolds(new PartitionIsolationChecker(), acknowledged(0, 5), observed(0, 5), audit(5));
    assertViolated(new PartitionIsolationChecker(), acknowledged(0, 5), inOtherTopic);
  });

  test('detect an invalid batch', () => {
    assertViolated(new ValidReadsChecker(), { kind: 'invalid-read', partition, detail: 'invalid CRC' });
  });
});
