import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { RecordIdentity, SimulationEvent } from '../../core/events.ts';
import type { LogBatch, ReplicaObservation } from '../../replication/replication-events.ts';
import { type Checker, Violation } from '../checker.ts';
import { LeaderCompletenessChecker } from './leader-completeness.ts';
import { FencedIsrChecker } from './fenced-isr.ts';
import { HighWatermarkChecker } from './high-watermark.ts';
import { ReadUpperBoundChecker } from './read-upper-bound.ts';
import { ReadContinuityChecker } from './read-continuity.ts';
import { LogMatchingChecker } from './log-matching.ts';
import { replicationCheckers } from './replication-checkers.ts';

/** Builds a log with one single-record batch per letter. The letter determines the CRC. */
function logOf(letters: string): LogBatch[] {
  return letters.split('').map((letter, offset) => ({
    offset,
    endOffset: offset + 1,
    leaderEpoch: 1,
    crc: letter.charCodeAt(0),
  }));
}

function replica(
  node: number,
  letters: string,
  overrides: Partial<ReplicaObservation> = {},
): ReplicaObservation {
  return {
    node,
    batches: logOf(letters),
    retained: 0,
    highWatermark: letters.length,
    leadershipEpoch: null,
    isRegistrationCurrent: true,
    isFenced: false,
    ...overrides,
  };
}

/** A `replicas` event for a partition in leader epoch 1. */
function replicas(
  isr: readonly number[],
  elr: readonly number[],
  ...states: readonly ReplicaObservation[]
): SimulationEvent {
  return { kind: 'replicas', partition: 't-0', leaderEpoch: 1, isr, elr, replicas: states };
}

const AS_LEADER = { leadershipEpoch: 1 } as const;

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

suite('replication checkers', () => {
  test('detect a replica whose committed records differ from those committed earlier', () => {
    const before = replicas(
      [1, 2],
      [],
      replica(1, 'abc', AS_LEADER),
      replica(2, 'abx', { highWatermark: 2 }),
    );
    assertHolds(new LogMatchingChecker(), before, replicas([2], [], replica(2, 'abcd', { retained: 2 })));
    assertViolated(new LogMatchingChecker(), before, replicas([2], [], replica(2, 'abxd', { retained: 2 })));
    assertViolated(new LogMatchingChecker(), before, replicas([2], [], replica(2, 'xbcd')));
  });

  test("detect an in-sync replica whose log ends below the leader's high watermark", () => {
    const withLaggingFollower = (overrides: Partial<ReplicaObservation> = {}): SimulationEvent =>
      replicas([1, 2], [], replica(1, 'abc', AS_LEADER), replica(2, 'ab', overrides));
    assertViolated(new HighWatermarkChecker(), withLaggingFollower());
    assertHolds(new HighWatermarkChecker(), withLaggingFollower({ isRegistrationCurrent: false }));
    assertHolds(
      new HighWatermarkChecker(),
      replicas([1], [], replica(1, 'abc', AS_LEADER), replica(2, 'ab')),
    );
    const waitingLeader = replica(1, 'abc', { ...AS_LEADER, highWatermark: 2 });
    assertHolds(new HighWatermarkChecker(), replicas([1, 2], [], waitingLeader, replica(2, 'ab')));
  });

  test('detect an electable replica with missing or different committed records', () => {
    const initial = replicas(
      [1, 2],
      [3],
      replica(1, 'abc', AS_LEADER),
      replica(2, 'abcd'),
      replica(3, 'abc'),
    );
    assertHolds(
      new LeaderCompletenessChecker(),
      initial,
      replicas([2], [3], replica(2, 'abc'), replica(3, 'abc')),
    );
    assertViolated(
      new LeaderCompletenessChecker(),
      initial,
      replicas([2], [3], replica(2, 'abc'), replica(3, 'ab')),
    );
    assertViolated(
      new LeaderCompletenessChecker(),
      initial,
      replicas([2], [3], replica(2, 'abx'), replica(3, 'abc')),
    );
    const fenced = replica(3, 'ab', { isFenced: true });
    assertHolds(new LeaderCompletenessChecker(), initial, replicas([2], [3], replica(2, 'abc'), fenced));
    assertHolds(
      new LeaderCompletenessChecker(),
      initial,
      replicas([2], [], replica(2, 'abc'), replica(3, '')),
    );
  });

  test('detect a fenced broker in the ISR, except for the last member when ELR is disabled', () => {
    const fenced = replica(2, 'a', { isFenced: true });
    assertViolated(new FencedIsrChecker(false), replicas([1, 2], [], replica(1, 'a'), fenced));
    assertHolds(new FencedIsrChecker(false), replicas([2], [], replica(1, 'a'), fenced));
    assertViolated(new FencedIsrChecker(true), replicas([2], [], replica(1, 'a'), fenced));
    assertHolds(new FencedIsrChecker(true), replicas([1], [2], replica(1, 'a'), fenced));
  });

  test('detect a consumer that repeats records, skips ahead or misses a record', () => {
    const read = (first: number, end: number, count = end - first): SimulationEvent => ({
      kind: 'sequential-read',
      reader: 'r',
      partition: 't-0',
      position: 5,
      first,
      end,
      count,
      highWatermark: 8,
    });
    assertHolds(new ReadContinuityChecker(), read(5, 8));
    assertViolated(new ReadContinuityChecker(), read(4, 8));
    assertViolated(new ReadContinuityChecker(), read(6, 8));
    assertViolated(new ReadContinuityChecker(), read(5, 8, 2));
  });

  test('detect a consumer that reads past the high watermark', () => {
    const read = (end: number): SimulationEvent => {
      const common = { reader: 'r', partition: 't-0', position: 5, first: 5 };
      return { kind: 'sequential-read', ...common, end, count: end - 5, highWatermark: 8 };
    };
    assertHolds(new ReadUpperBoundChecker(), read(8));
    assertViolated(new ReadUpperBoundChecker(), read(9));
  });

  test('check durability only for partitions that must not lose records', () => {
    const record: RecordIdentity = { producer: 0, number: 0 };
    const options = { isIdempotent: () => true, areOffsetsLossless: true, hasElr: true };
    const loseRecord = (partition: string): void => {
      const checkers = replicationCheckers({ ...options, isLossless: (name) => name === 'kept-0' });
      const events: SimulationEvent[] = [
        { kind: 'acknowledged', partition, offset: 0, record, durable: true },
        { kind: 'audit', partition, start: 0, records: [] },
      ];
      for (const event of events) for (const checker of checkers) checker.onEvent(event);
    };
    loseRecord('other-0');
    assert.throws(() => loseRecord('kept-0'), Violation);
  });
});
