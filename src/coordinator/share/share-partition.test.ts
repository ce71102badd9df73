import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rounds } from '../../../test/harness/rounds.ts';
import { Random } from '../../base/random.ts';
import { AcknowledgeType, parseAcknowledgements } from './acknowledgements.ts';
import type { AcquireRequest, DeliveryLimits } from './acquisition.ts';
import { type BatchOffsets, SharePartition } from './share-partition.ts';
import type { DeliveryState } from './share-state.ts';
import { combineBatches, RecordState } from './state-batches.ts';

const LIMITS: DeliveryLimits = {
  maxDeliveryCount: 5,
  maxInFlight: 100,
  hasDeadLetterTopic: false,
  isRenewEnabled: true,
};
const LOCK = { memberId: 'a', deadlineMs: 1 };

function logOf(...ends: number[]): BatchOffsets[] {
  return ends.map((endOffset, i) => ({ baseOffset: ends[i - 1] ?? 0, endOffset, isDeliverable: true }));
}

function fetch(
  partition: SharePartition,
  log: readonly BatchOffsets[],
  options: Partial<AcquireRequest> = {},
  limits = LIMITS,
) {
  const request = { lock: LOCK, maxRecords: 500, batchSize: 500, isRecordLimit: false, ...options };
  const fetchOffset = partition.nextOffset(limits);
  const untilOffset = partition.scanEndOffset(request.maxRecords, limits);
  const batches = log
    .filter(({ endOffset }) => endOffset > fetchOffset)
    .filter((_, i, all) => (all[i - 1]?.endOffset ?? -1) < untilOffset);
  const ranges = partition.acquire(request, { fetchOffset, batches }, limits)?.ranges ?? [];
  partition.checkInvariants();
  return ranges.map(({ firstOffset, lastOffset, deliveryCount }): [number, number, number] => [
    firstOffset,
    lastOffset,
    deliveryCount,
  ]);
}

function stored(firstOffset: number, lastOffset: number, deliveryState: number, deliveryCount: number) {
  return { firstOffset, lastOffset, deliveryState, deliveryCount };
}

test('a start offset inside a batch delivers only the rest of that batch', () => {
  assert.deepEqual(fetch(new SharePartition(7, [], LIMITS), logOf(5, 10, 15), { maxRecords: 1 }), [
    [7, 9, 1],
  ]);
});

test('gaps in the stored state are delivered, and hold the start offset back', () => {
  const state = [
    stored(3, 4, RecordState.ACKNOWLEDGED, 1),
    stored(7, 7, RecordState.AVAILABLE, 1),
    stored(9, 11, RecordState.ARCHIVED, 2),
  ];
  const partition = new SharePartition(1, state, LIMITS);
  assert.equal(partition.startOffset, 1);
  assert.deepEqual(fetch(partition, logOf(10, 14)), [
    [1, 2, 1],
    [5, 6, 1],
    [7, 7, 2],
    [8, 8, 1],
    [12, 13, 1],
  ]);
  partition.acknowledge([{ first: 1, end: 3, type: AcknowledgeType.ACCEPT }], LOCK, LIMITS);
  assert.deepEqual(partition.takeWrite(), { startOffset: 5, deliveryCompleteCount: 3, stateBatches: [] });
  assert.equal(partition.startOffset, 1);
  partition.onWritten();
  assert.equal(partition.startOffset, 5);
});

test('new records are reported in ranges of the batch size', () => {
  const ranges = fetch(new SharePartition(0, [], LIMITS), logOf(4, 8, 12, 13), { batchSize: 5 });
  assert.deepEqual(ranges, [
    [0, 7, 1],
    [8, 12, 1],
  ]);
});

test('the record limit mode stops at the window, and the other mode at the end of the batch', () => {
  assert.deepEqual(fetch(new SharePartition(0, [], LIMITS), logOf(90, 300, 400), { isRecordLimit: true }), [
    [0, 99, 1],
  ]);
  assert.deepEqual(fetch(new SharePartition(0, [], LIMITS), logOf(90, 300, 400)), [[0, 299, 1]]);
});

test('a released record is not redelivered before its write has completed', () => {
  const partition = new SharePartition(0, [], LIMITS);
  fetch(partition, logOf(2));
  partition.releaseLocks(() => true, LIMITS);
  assert.deepEqual(partition.takeWrite()?.stateBatches, [stored(0, 1, RecordState.AVAILABLE, 1)]);
  assert.deepEqual(fetch(partition, logOf(2)), []);
  partition.onWritten();
  assert.deepEqual(fetch(partition, logOf(2)), [[0, 1, 2]]);
  partition.cancel(LOCK);
  assert.deepEqual(fetch(partition, logOf(2)), [[0, 1, 2]]);
});

test('acknowledgement types are given per range or per offset', () => {
  const parse = (lastOffset: number, acknowledgeTypes: number[]) =>
    parseAcknowledgements([{ firstOffset: 5, lastOffset, acknowledgeTypes }], false);
  assert.deepEqual(parse(8, [1, 1, 2, 1]), [
    { first: 5, end: 7, type: 1 },
    { first: 7, end: 8, type: 2 },
    { first: 8, end: 9, type: 1 },
  ]);
  for (const [lastOffset, types] of [
    [4, [1]],
    [8, []],
    [8, [1, 1]],
    [5, [4]],
    [5, [-1]],
  ] as const)
    assert.equal(parse(lastOffset, [...types]), null);
});

/**
 * Runs random operations, writes and reloads, and checks them against a record of what each offset has seen.
 */
function runModel(random: Random): void {
  const limits = {
    ...LIMITS,
    maxDeliveryCount: random.between(2, 6),
    maxInFlight: random.between(1, 40),
    hasDeadLetterTopic: random.chance(0.5),
  };
  const log: BatchOffsets[] = [];
  for (let offset = 0; offset < 150; offset = log.at(-1)?.endOffset ?? 0) {
    const baseOffset = offset + (random.chance(0.1) ? random.between(1, 50) : 0);
    log.push({
      baseOffset,
      endOffset: baseOffset + random.between(1, 15),
      isDeliverable: random.chance(0.85),
    });
  }
  const unfinished = new Set(
    log.flatMap(({ baseOffset, endOffset, isDeliverable }) =>
      isDeliverable ? Array.from({ length: endOffset - baseOffset }, (_, i) => baseOffset + i) : [],
    ),
  );
  const deliverable = new Set(unfinished);
  const owners = new Map<number, string>();
  let store: DeliveryState = { startOffset: 0, deliveryCompleteCount: 0, stateBatches: [] };
  let partition = new SharePartition(0, [], limits);
  let write: DeliveryState | null = null;
  const acceptedByWrite = new Map<number, number[]>();
  const confirmed = new Set<number>();
  for (let step = 0; store.startOffset < (log.at(-1)?.endOffset ?? 0); step++) {
    assert.ok(step < 50_000, 'the partition must finish');
    const lock = { memberId: random.pick(['a', 'b', 'c']), deadlineMs: step };
    const owned = [...owners]
      .flatMap(([offset, owner]) => (owner === lock.memberId ? [offset] : []))
      .sort((a, b) => a - b);
    const action = random.below(100);
    if (action < 30) {
      for (const [first, last, count] of fetch(
        partition,
        log,
        { lock, maxRecords: random.between(1, 20), isRecordLimit: random.chance(0.5) },
        limits,
      )) {
        for (let offset = first; offset <= last; offset++) {
          assert.ok(
            deliverable.has(offset) &&
              !owners.has(offset) &&
              !confirmed.has(offset) &&
              count <= limits.maxDeliveryCount,
          );
          owners.set(offset, lock.memberId);
          if (count === limits.maxDeliveryCount) unfinished.delete(offset);
        }
      }
    } else if (action < 55) {
      const acknowledgements = owned
        .filter(() => random.chance(0.7))
        .map((first) => ({ first, end: first + 1, type: random.between(0, 4) }));
      const writeId = partition.acknowledge(acknowledgements, lock, limits) as number;
      assert.equal(typeof writeId, 'number');
      for (const { first, type } of acknowledgements.filter(({ type }) => type !== AcknowledgeType.RENEW)) {
        owners.delete(first);
        if (type === AcknowledgeType.RELEASE) continue;
        unfinished.delete(first);
        acceptedByWrite.set(writeId, [...(acceptedByWrite.get(writeId) ?? []), first]);
      }
    } else if (action < 60) {
      assert.equal(
        partition.releaseLocks(({ memberId }) => memberId === lock.memberId, limits),
        owned.length,
      );
      for (const offset of owned) owners.delete(offset);
    } else if (action < 65) {
      for (const { first, end } of partition.deadLetters()) partition.archive(first, end);
    } else if (action < 80) {
      write ??= partition.takeWrite();
      if (write !== null)
        store = {
          ...write,
          stateBatches: combineBatches([...store.stateBatches, ...write.stateBatches], write.startOffset),
        };
    } else if (action < 99 && write !== null) {
      for (const offset of acceptedByWrite.get(partition.onWritten()) ?? []) confirmed.add(offset);
      write = null;
    } else if (action === 99) {
      partition = new SharePartition(store.startOffset, store.stateBatches, limits);
      write = null;
      owners.clear();
      acceptedByWrite.clear();
    }
    partition.checkInvariants();
  }
  assert.deepEqual([...unfinished], []);
}

test('under random operations and reloads, no record is locked twice, redelivered once finished, or skipped', () => {
  for (let seed = 1; seed <= rounds(150); seed++) runModel(new Random(seed));
});
