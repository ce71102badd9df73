import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { planPlacement } from './placement-plan.ts';
import type { PlacementBroker, PartitionPlacement, PartitionState, PlacementGoal } from './placement.ts';
import { finishSteps } from '../base/steps.ts';

function planMoves(partitions: readonly PartitionState[], goal: PlacementGoal): PartitionPlacement[] {
  const { moves, unplaced } = finishSteps(planPlacement(partitions, goal));
  assert.deepEqual(unplaced, []);
  return [...moves];
}

function topic(...replicas: readonly (readonly number[])[]): PartitionPlacement[] {
  return replicas.map((ids, partition) => ({ topic: 't', partition, replicas: ids }));
}

function brokers(...ids: readonly number[]): PlacementBroker[] {
  return ids.map((id) => ({ id, rack: null }));
}

/** Returns the replicas of every partition after applying the plan. */
function applyPlan(
  before: readonly PartitionPlacement[],
  plan: readonly PartitionPlacement[],
): (readonly number[])[] {
  return before.map(
    ({ topic: name, partition, replicas }) =>
      plan.find((entry) => entry.topic === name && entry.partition === partition)?.replicas ?? replicas,
  );
}

function rebalance(
  before: readonly PartitionState[],
  targets: readonly PlacementBroker[],
): PartitionPlacement[] {
  return planMoves(before, { brokers: targets, replicationFactor: null });
}

/** Returns the difference between the highest and the lowest number of times that a broker occurs. */
function spread(occurrences: readonly (number | undefined)[], ids: readonly number[]): number {
  const counts = ids.map((id) => occurrences.filter((other) => other === id).length);
  return Math.max(...counts) - Math.min(...counts);
}

function countCopies(before: readonly PartitionPlacement[], placed: readonly (readonly number[])[]): number {
  return placed.flatMap((ids, i) => ids.filter((id) => !before[i]?.replicas.includes(id))).length;
}

/** Several topics on brokers 1 to 6, each with one replication factor. */
const topics = fc
  .array(
    fc.integer({ min: 1, max: 3 }).chain((factor) =>
      fc.array(fc.shuffledSubarray([1, 2, 3, 4, 5, 6], { minLength: factor, maxLength: factor }), {
        minLength: 1,
        maxLength: 14,
      }),
    ),
    { minLength: 1, maxLength: 6 },
  )
  .map((layouts) =>
    layouts.flatMap((layout, i) => topic(...layout).map((entry) => ({ ...entry, topic: `t${i}` }))),
  );
const targetIds = fc.uniqueArray(fc.integer({ min: 1, max: 9 }), { minLength: 3, maxLength: 9 });

test('leaves a balanced placement unchanged', () => {
  const before = topic([1, 2], [2, 3], [3, 1]);
  assert.deepEqual(planMoves(before, { brokers: brokers(1, 2, 3), replicationFactor: null }), []);
});

test('gives a new broker its share and drains an excluded broker', () => {
  const before = topic([1, 2], [2, 1], [1, 2], [2, 1]);
  const expanded = planMoves(before, { brokers: brokers(1, 2, 3, 4), replicationFactor: null });
  const counts = [1, 2, 3, 4].map(
    (id) =>
      applyPlan(before, expanded)
        .flat()
        .filter((entry) => entry === id).length,
  );
  assert.deepEqual(counts, [2, 2, 2, 2]);
  const drained = planMoves(before, { brokers: brokers(1, 3), replicationFactor: null });
  assert.ok(
    applyPlan(before, drained).every((replicas) => replicas.toSorted((a, b) => a - b).join() === '1,3'),
  );
});

test('places additional replicas in other racks', () => {
  const brokersWithRacks = [1, 2, 3, 4].map((id) => ({ id, rack: id < 3 ? 'a' : 'b' }));
  const [plan] = planMoves(topic([1]), { brokers: brokersWithRacks, replicationFactor: 2 });
  assert.equal(plan?.replicas[0], 1);
  assert.ok((plan?.replicas[1] ?? 0) > 2);
});

test('every plan has the requested replication factor, uses distinct brokers and is balanced', async () => {
  const layout = fc.array(fc.uniqueArray(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 3 }), {
    minLength: 1,
    maxLength: 40,
  });
  const target = fc.uniqueArray(fc.integer({ min: 1, max: 9 }), { minLength: 3, maxLength: 9 });
  await fc.assert(
    fc.property(layout, target, fc.option(fc.integer({ min: 1, max: 3 })), (replicas, ids, factor) => {
      const before = topic(...replicas);
      const goal = { brokers: brokers(...ids), replicationFactor: factor };
      const placed = applyPlan(before, planMoves(before, goal));
      for (const [i, brokerIds] of placed.entries()) {
        assert.equal(brokerIds.length, factor ?? replicas[i]?.length);
        assert.equal(new Set(brokerIds).size, brokerIds.length);
        assert.ok(brokerIds.every((id) => ids.includes(id)));
      }
      const loads = ids.map((id) => placed.filter((brokerIds) => brokerIds.includes(id)).length);
      assert.ok(Math.max(...loads) - Math.min(...loads) <= 1, `loads ${loads.join()}`);
      const replanned = before.map((entry, i) => ({ ...entry, replicas: placed[i] ?? [] }));
      assert.deepEqual(
        planMoves(replanned, { ...goal, replicationFactor: null }),
        [],
        'planning again changes nothing',
      );
    }),
  );
});

test('a small topic gets leaders on all brokers, even if a large topic could even out the totals', () => {
  const onBroker1 = (name: string, length: number) =>
    Array.from({ length }, (_, partition) => ({ topic: name, partition, replicas: [1] }));
  const before = [...onBroker1('__consumer_offsets', 50), ...onBroker1('orders', 12)];
  const plan = planMoves(before, { brokers: brokers(1, 2, 3, 4), replicationFactor: 3 });
  const leaders = applyPlan(before, plan)
    .slice(50)
    .map(([leader]) => String(leader));
  assert.equal(leaders.toSorted().join(''), '111222333444');
});

test('every topic has balanced replicas and leaders, and the replica totals are balanced too', async () => {
  await fc.assert(
    fc.property(topics, targetIds, (before, ids) => {
      const placed = applyPlan(before, rebalance(before, brokers(...ids)));
      const after = before.map((entry, i) => ({ ...entry, replicas: placed[i] ?? [] }));
      for (const partitions of Map.groupBy(after, (entry) => entry.topic).values()) {
        assert.ok(
          spread(
            partitions.flatMap(({ replicas }) => replicas),
            ids,
          ) <= 1,
        );
        assert.ok(
          spread(
            partitions.map(({ replicas }) => replicas[0]),
            ids,
          ) <= 1,
        );
      }
      assert.ok(spread(placed.flat(), ids) <= 1);
      assert.deepEqual(rebalance(after, brokers(...ids)), []);
    }),
  );
});

test('every partition uses as many racks as possible, and a second plan is empty', async () => {
  await fc.assert(
    fc.property(topics, targetIds, fc.integer({ min: 2, max: 4 }), (before, ids, rackCount) => {
      const rackOf = (id: number): string => String(id % rackCount);
      const targets = ids.map((id) => ({ id, rack: rackOf(id) }));
      const placed = applyPlan(before, rebalance(before, targets));
      for (const replicas of placed) {
        assert.equal(new Set(replicas).size, replicas.length);
        assert.equal(
          new Set(replicas.map(rackOf)).size,
          Math.min(replicas.length, new Set(ids.map(rackOf)).size),
        );
      }
      const after = before.map((entry, i) => ({ ...entry, replicas: placed[i] ?? [] }));
      assert.deepEqual(rebalance(after, targets), []);
    }),
  );
});

test('growing and shrinking a balanced cluster copies only the replicas of the broker concerned', () => {
  for (let count = 3; count <= 8; count++)
    for (const factor of [1, 2, 3]) {
      const ids = Array.from({ length: count }, (_, i) => i);
      const before = topic(
        ...Array.from({ length: count * (count + 1) }, (_, i) =>
          ids.slice(0, factor).map((offset) => (i + offset) % count),
        ),
      );
      const grown = applyPlan(before, rebalance(before, brokers(...ids, count)));
      assert.equal(countCopies(before, grown), count * factor);
      const shrunk = applyPlan(topic(...grown), rebalance(topic(...grown), brokers(...ids)));
      assert.equal(countCopies(topic(...grown), shrunk), count * factor);
    }
});

test('lowering the replication factor copies nothing if the remaining replicas can be balanced', () => {
  const before = topic([1, 2], [1, 2], [1, 3], [1, 3], [2, 3], [1, 2]);
  const placed = applyPlan(before, planMoves(before, { brokers: brokers(1, 2, 3), replicationFactor: 1 }));
  assert.deepEqual([countCopies(before, placed), spread(placed.flat(), [1, 2, 3])], [0, 0]);
});

const sized = (...sizes: readonly number[]): PartitionState[] =>
  sizes.map((sizeBytes, partition) => ({ topic: 't', partition, replicas: [1], sizeBytes }));
const movedPartitions = (plan: readonly PartitionPlacement[]): number[] =>
  plan.map(({ partition }) => partition);
const withFreeBytes = (id: number, freeBytes: number): PlacementBroker => ({
  id,
  rack: null,
  disk: { totalBytes: freeBytes, usedBytes: 0, freeBytes },
});

test('moves the smallest partitions', () => {
  assert.deepEqual(movedPartitions(rebalance(sized(900, 10, 500, 20), brokers(1, 2))), [1, 3]);
});

test('leaves a topic unbalanced instead of filling more than 90 % of the free space', () => {
  const plan = (freeBytes: number) =>
    rebalance(sized(40, 50, 60, 70), [...brokers(1), withFreeBytes(2, freeBytes)]);
  assert.deepEqual(movedPartitions(plan(100)), [0, 1]);
  assert.deepEqual(movedPartitions(plan(99)), [0]);
});

test('drains a broker to those that have space, and keeps the replica if none has', () => {
  const plan = rebalance(sized(100, 100), [withFreeBytes(2, 10), withFreeBytes(3, 1000)]);
  assert.deepEqual(applyPlan(sized(100, 100), plan), [[3], [3]]);
  const goal = { brokers: [withFreeBytes(2, 10)], replicationFactor: null };
  assert.deepEqual(finishSteps(planPlacement(sized(100), goal)), {
    moves: [],
    unplaced: [{ partition: sized(100)[0], cause: 'disk-space' }],
  });
});

test('a reassignment in progress counts toward the balance and the disk space of its target', () => {
  const [first, ...others] = sized(80, 20, 20, 20) as [PartitionState, ...PartitionState[]];
  const before = [{ ...first, replicas: [2], adding: [2] }, ...others];
  assert.deepEqual(movedPartitions(rebalance(before, brokers(1, 2))), [1]);
  assert.deepEqual(rebalance(before, [...brokers(1), withFreeBytes(2, 100)]), []);
});

/** Brokers 1 to 9 are three workers on each of three machines. */
const machines = new Map([1, 2, 3, 4, 5, 6, 7, 8, 9].map((id) => [id, ((id - 1) % 3) + 1]));

function planWorkers(
  before: readonly PartitionState[],
  targets: readonly PlacementBroker[],
  replicationFactor: number | null = null,
): PartitionPlacement[] {
  const placed = applyPlan(before, planMoves(before, { brokers: targets, machines, replicationFactor }));
  return before.map((entry, i) => ({ ...entry, replicas: placed[i] ?? [] }));
}

test('every plan separates the replicas by machine, and planning again changes nothing', async () => {
  const factors = fc.option(fc.integer({ min: 1, max: 3 }), { freq: 2 });
  await fc.assert(
    fc.property(topics, fc.subarray([4, 5, 6, 7, 8, 9]), factors, (before, workers, factor) => {
      const targets = brokers(1, 2, 3, ...workers);
      const after = planWorkers(before, targets, factor);
      for (const [i, { replicas }] of after.entries()) {
        assert.equal(replicas.length, factor ?? before[i]?.replicas.length);
        assert.equal(new Set(replicas.map((id) => machines.get(id))).size, replicas.length);
      }
      assert.deepEqual(planWorkers(after, targets), after);
    }),
    { numRuns: 30 },
  );
});

test('growing and shrinking all machines moves replicas only within them', () => {
  const before = topic(...Array.from({ length: 18 }, (_, i) => [(i % 3) + 1, ((i + 1) % 3) + 1]));
  const machinesOf = (placed: readonly PartitionPlacement[]): unknown[] =>
    placed.map(({ replicas }) => new Set(replicas.map((id) => machines.get(id))));
  const ids = [...machines.keys()];
  const grown = planWorkers(before, brokers(...ids));
  assert.equal(
    spread(
      grown.flatMap(({ replicas }) => replicas),
      ids,
    ),
    0,
  );
  assert.equal(
    spread(
      grown.map(({ replicas }) => replicas[0]),
      ids,
    ),
    0,
  );
  assert.deepEqual(machinesOf(grown), machinesOf(before));
  assert.deepEqual(machinesOf(planWorkers(grown, brokers(1, 2, 3))), machinesOf(before));
});

test('the workers of a machine share its free space', () => {
  const before = topic([1], [1], [1]).map((entry) => ({ ...entry, sizeBytes: 60 }));
  const after = planWorkers(
    before,
    [1, 4, 7].map((id) => withFreeBytes(id, 100)),
  );
  assert.equal(after.filter(({ replicas }) => replicas[0] !== 1).length, 1);
});
