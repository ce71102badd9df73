import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { RecordIdentity, SimulationEvent } from '../events.ts';
import type { LogBatch, ReplicaFacts } from '../replication/replication-events.ts';
import { type Checker, Violation } from './checker.ts';
import { ElectableReplicasHoldAll } from './electable-replicas-hold-all.ts';
import { FencedBrokersAreNotInSync } from './fenced-brokers-are-not-in-sync.ts';
import { HighWatermarkIsHeld } from './high-watermark-is-held.ts';
import { ReadsEndAtTheHighWatermark } from './reads-end-at-the-high-watermark.ts';
import { ReadsGoOn } from './reads-go-on.ts';
import { ReplicasAgree } from './replicas-agree.ts';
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

function replica(node: number, letters: string, more: Partial<ReplicaFacts> = {}): ReplicaFacts {
  return {
    node,
    batches: logOf(letters),
    kept: 0,
    highWatermark: letters.length,
    leadsIn: null,
    isAsRegistered: true,
    isFenced: false,
    ...more,
  };
}

function replicas(
  isr: readonly number[],
  elr: readonly number[],
  ...facts: readonly ReplicaFacts[]
): SimulationEvent {
  return { kind: 'replicas', partition: 't-0', leaderEpoch: 1, isr, elr, replicas: facts };
}

const LEADS = { leadsIn: 1 } as const;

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

suite('replication checkers', () => {
  test('detect a replica whose committed records differ from those committed earlier', () => {
    const before = replicas([1, 2], [], replica(1, 'abc', LEADS), replica(2, 'abx', { highWatermark: 2 }));
    holds(new ReplicasAgree(), before, replicas([2], [], replica(2, 'abcd', { kept: 2 })));
    breaks(new ReplicasAgree(), before, replicas([2], [], replica(2, 'abxd', { kept: 2 })));
    breaks(new ReplicasAgree(), before, replicas([2], [], replica(2, 'xbcd')));
  });

  test("detect an in-sync replica whose log ends below the leader's high watermark", () => {
    const short = (more: Partial<ReplicaFacts> = {}): SimulationEvent =>
      replicas([1, 2], [], replica(1, 'abc', LEADS), replica(2, 'ab', more));
    breaks(new HighWatermarkIsHeld(), short());
    holds(new HighWatermarkIsHeld(), short({ isAsRegistered: false }));
    holds(new HighWatermarkIsHeld(), replicas([1], [], replica(1, 'abc', LEADS), replica(2, 'ab')));
    const waits = replica(1, 'abc', { ...LEADS, highWatermark: 2 });
    holds(new HighWatermarkIsHeld(), replicas([1, 2], [], waits, replica(2, 'ab')));
  });

  test('detect an electable replica with missing or different committed records', () => {
    const led = replicas([1, 2], [3], replica(1, 'abc', LEADS), replica(2, 'abcd'), replica(3, 'abc'));
    holds(new ElectableReplicasHoldAll(), led, replicas([2], [3], replica(2, 'abc'), replica(3, 'abc')));
    breaks(new ElectableReplicasHoldAll(), led, replicas([2], [3], replica(2, 'abc'), replica(3, 'ab')));
    breaks(new ElectableReplicasHoldAll(), led, replicas([2], [3], replica(2, 'abx'), replica(3, 'abc')));
    const fenced = replica(3, 'ab', { isFenced: true });
    holds(new ElectableReplicasHoldAll(), led, replicas([2], [3], replica(2, 'abc'), fenced));
    holds(new ElectableReplicasHoldAll(), led, replicas([2], [], replica(2, 'abc'), replica(3, '')));
  });

  test('detect a fenced broker in the ISR, except for the last member when ELR is disabled', () => {
    const fenced = replica(2, 'a', { isFenced: true });
    breaks(new FencedBrokersAreNotInSync(false), replicas([1, 2], [], replica(1, 'a'), fenced));
    holds(new FencedBrokersAreNotInSync(false), replicas([2], [], replica(1, 'a'), fenced));
    breaks(new FencedBrokersAreNotInSync(true), replicas([2], [], replica(1, 'a'), fenced));
    holds(new FencedBrokersAreNotInSync(true), replicas([1], [2], replica(1, 'a'), fenced));
  });

  test('detect a consumer that repeats records, skips ahead or misses a record', () => {
    const read = (first: number, end: number, count = end - first): SimulationEvent => ({
      kind: 'read-on',
      reader: 'r',
      partition: 't-0',
      position: 5,
      first,
      end,
      count,
      highWatermark: 8,
    });
    holds(new ReadsGoOn(), read(5, 8));
    breaks(new ReadsGoOn(), read(4, 8));
    breaks(new ReadsGoOn(), read(6, 8));
    breaks(new ReadsGoOn(), read(5, 8, 2));
  });

  test('detect a consumer that reads past the high watermark', () => {
    const read = (end: number): SimulationEvent => {
      const place = { reader: 'r', partition: 't-0', position: 5, first: 5 };
      return { kind: 'read-on', ...place, end, count: end - 5, highWatermark: 8 };
    };
    holds(new ReadsEndAtTheHighWatermark(), read(8));
    breaks(new ReadsEndAtTheHighWatermark(), read(9));
  });

  test('check durability only for partitions that must not lose records', () => {
    const record: RecordIdentity = { producer: 0, number: 0 };
    const facts = { isIdempotent: () => true, areOffsetsPromised: true, hasElr: true };
    const lose = (partition: string): void => {
      const checkers = replicationCheckers({ ...facts, isPromised: (name) => name === 'kept-0' });
      const events: SimulationEvent[] = [
        { kind: 'acknowledged', partition, offset: 0, record, durable: true },
        { kind: 'audit', partition, start: 0, records: [] },
      ];
      for (const event of events) for (const checker of checkers) checker.on(event);
    };
    lose('other-0');
    assert.throws(() => lose('kept-0'), Violation);
  });
});
