import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { type PartitionPlacement, type EligibleBroker, planPlacement } from './placement-plan.ts';

function topic(...replicas: readonly number[][]): PartitionPlacement[] {
  return replicas.map((brokerIds, partition) => ({ topic: 't', partition, replicas: brokerIds }));
}

function brokers(...ids: readonly number[]): EligibleBroker[] {
  return ids.map((id) => ({ id, rack: null }));
}

/** Returns the replicas of every partition after applying the plan. */
function applyPlan(
  before: readonly PartitionPlacement[],
  plan: readonly PartitionPlacement[],
): (readonly number[])[] {
  return before.map(
    ({ partition, replicas }) => plan.find((entry) => entry.partition === partition)?.replicas ?? replicas,
  );
}

test('leaves a balanced placement unchanged', () => {
  const before = topic([1, 2], [2, 3], [3, 1]);
  assert.deepEqual(planPlacement(before, { brokers: brokers(1, 2, 3), replicationFactor: null }), []);
});

test('gives a new broker its share and drains an excluded broker', () => {
  const before = topic([1, 2], [2, 1], [1, 2], [2, 1]);
  const expanded = planPlacement(before, { brokers: brokers(1, 2, 3, 4), replicationFactor: null });
  const counts = [1, 2, 3, 4].map(
    (id) =>
      applyPlan(before, expanded)
        .flat()
        .filter((entry) => entry === id).length,
  );
  assert.deepEqual(counts, [2, 2, 2, 2]);
  const drained = planPlacement(before, { brokers: brokers(1, 3), replicationFactor: null });
  assert.ok(
    applyPlan(before, drained).every((replicas) => replicas.toSorted((a, b) => a - b).join() === '1,3'),
  );
});

test('places additional replicas in other racks', () => {
  const brokersWithRacks = [1, 2, 3, 4].map((id) => ({ id, rack: id < 3 ? 'a' : 'b' }));
  const [plan] = planPlacement(topic([1]), { brokers: brokersWithRacks, replicationFactor: 2 });
  assert.equal(plan?.replicas[0], 1);
  assert.ok((plan?.replicas[1] ?? 0) > 2);
});

test('every plan has the requested replication factor, uses distinct brokers and is balanced', () => {
  const layout = fc.array(fc.uniqueArray(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 3 }), {
    minLength: 1,
    maxLength: 40,
  });
  const target = fc.uniqueArray(fc.integer({ min: 1, max: 9 }), { minLength: 3, maxLength: 9 });
  fc.assert(
    fc.property(layout, target, fc.option(fc.integer({ min: 1, max: 3 })), (replicas, ids, factor) => {
      const before = topic(...replicas);
      const goal = { brokers: brokers(...ids), replicationFactor: factor };
      const placed = applyPlan(before, planPlacement(before, goal));
      for (const [i, brokerIds] of placed.entries()) {
        assert.equal(brokerIds.length, factor ?? replicas[i]?.length);
        assert.equal(new Set(brokerIds).size, brokerIds.length);
        assert.ok(brokerIds.every((id) => ids.includes(id)));
      }
      const loads = ids.map((id) => placed.filter((brokerIds) => brokerIds.includes(id)).length);
      assert.ok(Math.max(...loads) - Math.min(...loads) <= 1, `loads ${loads.join()}`);
      const replanned = before.map((entry, i) => ({ ...entry, replicas: placed[i] ?? [] }));
      assert.deepEqual(
        planPlacement(replanned, { ...goal, replicationFactor: null }),
        [],
        'planning again changes nothing',
      );
    }),
  );
});
