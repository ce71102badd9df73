import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rounds } from '../../../test/harness/rounds.ts';
import { Random } from '../../base/random.ts';
import { AcknowledgeType, areWellFormed, expandBatches } from './acknowledgements.ts';
import type { AcquireRequest, DeliveryLimits } from './acquisition.ts';
import type { Lock } from './in-flight-records.ts';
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
  const batches = (lastOffset: number, acknowledgeTypes: number[]) => [
    { firstOffset: 5, lastOffset, acknowledgeTypes },
  ];
  const expand = (startOffset: number, endOffset: number) =>
    expandBatches(batches(8, [1, 1, 2, 1]), { startOffset, endOffset });
  assert.ok(areWellFormed(batches(8, [1, 1, 2, 1]), false));
  assert.deepEqual(expand(0, 9), [
    { first: 5, end: 7, type: 1 },
    { first: 7, end: 8, type: 2 },
    { first: 8, end: 9, type: 1 },
  ]);
  // Offsets outside of the window cost nothing.
  assert.deepEqual(expand(8, 9), [{ first: 8, end: 9, type: 1 }]);
  assert.deepEqual(expand(0, 8), [{ first: 5, end: 9, type: 1 }]);
  for (const [lastOffset, types] of [
    [4, [1]],
    [8, []],
    [8, [1, 1]],
    [5, [4]],
    [5, [-1]],
  ] as const)
    assert.equal(areWellFormed(batches(lastOffset, [...types]), false), false);
});

function randomLog(random: Random): BatchOffsets[] {
  const log: BatchOffsets[] = [];
  for (let offset = 0; offset < 150; offset = log.at(-1)?.endOffset ?? 0) {
    const baseOffset = offset + (random.chance(0.1) ? random.between(1, 50) : 0);
    log.push({
      baseOffset,
      endOffset: baseOffset + random.between(1, 15),
      isDeliverable: random.chance(0.85),
    });
  }
  return log;
}

/** Runs random operations, writes and reloads, and checks them against the history of each offset. */
class Model {
  readonly #random: Random;
  readonly #limits: typeof LIMITS;
  readonly #log: BatchOffsets[];
  readonly #deliverable: Set<number>;
  readonly #unfinished: Set<number>;
  readonly #confirmed = new Set<number>();
  readonly #owners = new Map<number, string>();
  readonly #finishedByWrite = new Map<number, number[]>();
  #partition: SharePartition;
  #store: DeliveryState = { startOffset: 0, deliveryCompleteCount: 0, stateBatches: [] };
  #write: DeliveryState | null = null;

  constructor(random: Random) {
    this.#random = random;
    this.#limits = {
      ...LIMITS,
      maxDeliveryCount: random.between(2, 6),
      maxInFlight: random.between(1, 40),
      hasDeadLetterTopic: random.chance(0.5),
    };
    this.#log = randomLog(random);
    this.#deliverable = new Set(
      this.#log.flatMap(({ baseOffset, endOffset, isDeliverable }) =>
        isDeliverable ? Array.from({ length: endOffset - baseOffset }, (_, i) => baseOffset + i) : [],
      ),
    );
    this.#unfinished = new Set(this.#deliverable);
    this.#partition = new SharePartition(0, [], this.#limits);
  }

  run(): void {
    for (let step = 0; this.#store.startOffset < (this.#log.at(-1)?.endOffset ?? 0); step++) {
      assert.ok(step < 50_000, 'the partition must finish');
      const lock = { memberId: this.#random.pick(['a', 'b', 'c']), deadlineMs: step };
      const action = this.#random.below(100);
      if (action < 30) this.#fetch(lock);
      else if (action < 55) this.#acknowledge(lock);
      else if (action < 60) this.#release(lock.memberId);
      else if (action < 65)
        for (const { first, end } of this.#partition.deadLetters()) this.#partition.archive(first, end);
      else if (action < 80) this.#startWrite();
      else if (action < 99) this.#completeWrite();
      else this.#reload();
      this.#partition.checkInvariants();
    }
    assert.deepEqual([...this.#unfinished], []);
  }

  #ownedBy(memberId: string): number[] {
    return [...this.#owners]
      .flatMap(([offset, owner]) => (owner === memberId ? [offset] : []))
      .sort((a, b) => a - b);
  }

  #fetch(lock: Lock): void {
    const request = {
      lock,
      maxRecords: this.#random.between(1, 20),
      isRecordLimit: this.#random.chance(0.5),
    };
    for (const [first, last, count] of fetch(this.#partition, this.#log, request, this.#limits)) {
      assert.ok(count <= this.#limits.maxDeliveryCount);
      for (let offset = first; offset <= last; offset++) {
        assert.ok(this.#deliverable.has(offset) && !this.#owners.has(offset) && !this.#confirmed.has(offset));
        this.#owners.set(offset, lock.memberId);
        if (count === this.#limits.maxDeliveryCount) this.#unfinished.delete(offset);
      }
    }
  }

  #acknowledge(lock: Lock): void {
    const acknowledgements = this.#ownedBy(lock.memberId)
      .filter(() => this.#random.chance(0.7))
      .map((first) => ({ first, end: first + 1, type: this.#random.between(0, 4) }));
    const writeId = this.#partition.acknowledge(acknowledgements, lock, this.#limits) as number;
    assert.equal(typeof writeId, 'number');
    for (const { first, type } of acknowledgements.filter(({ type }) => type !== AcknowledgeType.RENEW)) {
      this.#owners.delete(first);
      if (type === AcknowledgeType.RELEASE) continue;
      this.#unfinished.delete(first);
      this.#finishedByWrite.set(writeId, [...(this.#finishedByWrite.get(writeId) ?? []), first]);
    }
  }

  #release(memberId: string): void {
    const owned = this.#ownedBy(memberId);
    assert.equal(
      this.#partition.releaseLocks((lock) => lock.memberId === memberId, this.#limits),
      owned.length,
    );
    for (const offset of owned) this.#owners.delete(offset);
  }

  #startWrite(): void {
    this.#write ??= this.#partition.takeWrite();
    if (this.#write === null) return;
    const { stateBatches, startOffset } = this.#write;
    this.#store = {
      ...this.#write,
      stateBatches: combineBatches([...this.#store.stateBatches, ...stateBatches], startOffset),
    };
  }

  #completeWrite(): void {
    if (this.#write === null) return;
    for (const offset of this.#finishedByWrite.get(this.#partition.onWritten()) ?? [])
      this.#confirmed.add(offset);
    this.#write = null;
  }

  #reload(): void {
    this.#partition = new SharePartition(this.#store.startOffset, this.#store.stateBatches, this.#limits);
    this.#write = null;
    this.#owners.clear();
    this.#finishedByWrite.clear();
  }
}

test('under random operations and reloads, no record is locked twice, redelivered once finished, or skipped', () => {
  for (let seed = 1; seed <= rounds(150); seed++) new Model(new Random(seed)).run();
});
