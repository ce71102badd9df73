import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { type PlacedPartition, type PlannedBroker, planPlacement } from './placement-plan.ts';

function topic(...replicas: readonly number[][]): PlacedPartition[] {
  return replicas.map((of, partition) => ({ topic: 't', partition, replicas: of }));
}

function brokers(...ids: readonly number[]): PlannedBroker[] {
  return ids.map((id) => ({ id, rack: null }));
}

/** Returns the replicas of every partition after applying the plan. */
function after(before: readonly PlacedPartition[], plan: readonly PlacedPartition[]): (readonly number[])[] {
  return before.map(
    ({ partition, replicas }) => plan.find((one) => one.partition === partition)?.replicas ?? replicas,
  );
}

test('leaves a balanced placement unchanged', () => {
  const before = topic([1, 2], [2, 3], [3, 1]);
  assert.deepEqual(planPlacement(before, { brokers: brokers(1, 2, 3), replicationFactor: null }), []);
});

test('gives a new broker its share and drains an excluded broker', () => {
  const before = topic([1, 2], [2, 1], [1, 2], [2, 1]);
  const grown = planPlacement(before, { brokers: brokers(1, 2, 3, 4), replicationFactor: null });
  const counts = [1, 2, 3, 4].map(
    (id) =>
      after(before, grown)
        .flat()
        .filter((one) => one === id).length,
  );
  assert.deepEqual(counts, [2, 2, 2, 2]);
  const emptied = planPlacement(before, { brokers: brokers(1, 3), replicationFactor: null });
  assert.ok(after(before, emptied).every((replicas) => replicas.toSorted((a, b) => a - b).join() === '1,3'));
});

test('places additional replicas in other racks', () => {
  const racked = [1, 2, 3, 4].map((id) => ({ id, rack: id < 3 ? 'a' : 'b' }));
  const [plan] = planPlacement(topic([1]), { brokers: racked, replicationFactor: 2 });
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
      const placed = after(before, planPlacement(before, goal));
      for (const [i, of] of placed.entries()) {
        assert.equal(of.length, factor ?? replicas[i]?.length);
        assert.equal(new Set(of).size, of.length);
        assert.ok(of.every((id) => ids.includes(id)));
      }
      const loads = ids.map((id) => placed.filter((of) => of.includes(id)).length);
      assert.ok(Math.max(...loads) - Math.min(...loads) <= 1, `loads ${loads.join()}`);
      const again = before.map((one, i) => ({ ...one, replicas: placed[i] ?? [] }));
      assert.deepEqual(
        planPlacement(again, { ...goal, replicationFactor: null }),
        [],
        'planning again changes nothing',
      );
    }),
  );
});
