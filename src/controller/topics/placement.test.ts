import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ErrorCode } from '../../base/errors.ts';
import { Random } from '../../base/random.ts';
import { finishSteps } from '../../base/steps.ts';
import { placeReplicas } from './placement.ts';
import type { UsableBroker } from './usable-broker.ts';

function brokers(...racks: (string | null)[]): UsableBroker[] {
  return racks.map((rack, id) => ({ id, machineId: id, rack, fenced: false }));
}

function placeOrFail(usable: UsableBroker[], count: number, replicationFactor: number, seed = 1): number[][] {
  const placements = finishSteps(placeReplicas(usable, count, replicationFactor, new Random(seed)));
  assert.ok(!('errorCode' in placements), 'placement failed');
  return placements;
}

test('every partition has distinct replicas and an unfenced leader, and spans as many racks as possible, unless there are too few brokers', async () => {
  const cluster = fc.array(fc.record({ rack: fc.constantFrom('a', 'b', 'c', null), fenced: fc.boolean() }), {
    minLength: 1,
    maxLength: 12,
  });
  await fc.assert(
    fc.property(
      cluster,
      fc.integer({ min: 1, max: 12 }),
      fc.nat(),
      (brokerSpecs, replicationFactor, seed) => {
        const usable = brokerSpecs.map((broker, id) => ({ id, machineId: id, ...broker }));
        const result = finishSteps(placeReplicas(usable, 20, replicationFactor, new Random(seed)));
        const unfenced = usable.filter((broker) => !broker.fenced);
        if (unfenced.length === 0 || replicationFactor > usable.length) {
          assert.ok('errorCode' in result);
          assert.equal(result.errorCode, ErrorCode.INVALID_REPLICATION_FACTOR);
          return;
        }
        assert.ok(!('errorCode' in result));
        const rackOf = (id: number) => usable[id]?.rack;
        for (const replicas of result) {
          assert.equal(new Set(replicas).size, replicationFactor);
          assert.equal(usable[replicas[0] as number]?.fenced, false);
          const racks = new Set(usable.map(({ rack }) => rack)).size;
          assert.equal(new Set(replicas.map(rackOf)).size, Math.min(racks, replicationFactor));
        }
      },
    ),
  );
});

test('leaders and replicas are spread evenly when racks are the same size', () => {
  const placements = placeOrFail(brokers('a', 'a', 'b', 'b', 'c', 'c'), 600, 3);
  const leaders = new Map<number, number>();
  const replicas = new Map<number, number>();
  for (const placement of placements) {
    leaders.set(placement[0] as number, (leaders.get(placement[0] as number) ?? 0) + 1);
    for (const id of placement) replicas.set(id, (replicas.get(id) ?? 0) + 1);
  }
  assert.deepEqual([...leaders.values()], [100, 100, 100, 100, 100, 100]);
  assert.deepEqual([...replicas.values()], [300, 300, 300, 300, 300, 300]);
});

test('placement depends on the seed but not on the order of the brokers', () => {
  const usable = brokers(null, null, null, null, null);
  assert.deepEqual(placeOrFail(usable, 10, 3), placeOrFail([...usable].reverse(), 10, 3));
  assert.notDeepEqual(placeOrFail(usable, 10, 3, 1), placeOrFail(usable, 10, 3, 2));
});

test('a fenced broker is used only if its rack has no other broker left', () => {
  const usable = brokers('a', 'a', 'b').map((broker) => ({ ...broker, fenced: broker.id === 0 }));
  for (const replicas of placeOrFail(usable, 30, 2)) assert.ok(!replicas.includes(0));
  for (const replicas of placeOrFail(usable, 30, 3)) assert.notEqual(replicas[0], 0);
});

test('brokers within a rack are used round-robin even if there are more racks than replicas', () => {
  const usable = brokers('a', 'a', 'a', 'b', 'b', 'b', 'c', 'c', 'c');
  for (let seed = 1; seed <= 10; seed++) {
    assert.deepEqual(
      placeOrFail(usable, 9, 1, seed)
        .flat()
        .sort((a, b) => a - b),
      [0, 1, 2, 3, 4, 5, 6, 7, 8],
    );
  }
});

test('replicas follow broker id order until the first shuffle', () => {
  for (let seed = 1; seed <= 10; seed++) {
    for (const [first = 0, ...others] of placeOrFail(brokers(null, null, null), 3, 3, seed))
      assert.deepEqual(others, [(first + 1) % 3, (first + 2) % 3]);
  }
});

test('with one partition per broker on equal racks, every broker has one leader and equally many replicas', async () => {
  const size = fc.integer({ min: 1, max: 12 });
  await fc.assert(
    fc.property(size, size, fc.integer({ min: 1, max: 6 }), fc.nat(), (racks, rackSize, replicas, seed) => {
      const usable = brokers(...Array.from({ length: racks * rackSize }, (_, id) => `rack${id % racks}`));
      const replicationFactor = Math.min(replicas, racks);
      const placements = placeOrFail(usable, usable.length, replicationFactor, seed);
      assert.equal(new Set(placements.map(([leader]) => leader)).size, usable.length);
      const placed = placements.flat();
      for (const { id } of usable)
        assert.equal(placed.filter((replica) => replica === id).length, replicationFactor);
    }),
  );
});

/** Returns the workers of machines with these sizes. Worker k of machine n has the ID n + 100 k. */
function workers(sizes: readonly number[], rackCount: number): UsableBroker[] {
  return sizes.flatMap((length, machineId) =>
    Array.from({ length }, (_, k) => ({
      id: machineId + 100 * k,
      machineId,
      rack: `rack${machineId % rackCount}`,
      fenced: false,
    })),
  );
}

test('with workers, replicas are on separate machines and racks, and the unfenced workers lead equally', async () => {
  const size = fc.integer({ min: 1, max: 4 });
  await fc.assert(
    fc.property(fc.array(size, { maxLength: 5 }), size, size, fc.nat(), (sizes, racks, replicas, seed) => {
      const random = new Random(seed);
      const usable = workers([2, ...sizes], racks).map((broker) => ({
        ...broker,
        fenced: broker.id > 0 && random.chance(0.2),
      }));
      const unfenced = usable.filter(({ fenced }) => !fenced).map(({ id }) => id);
      const factor = Math.min(replicas, sizes.length + 1);
      const placements = placeOrFail(usable, unfenced.length, factor, seed);
      assert.deepEqual(new Set(placements.map(([leader]) => leader)), new Set(unfenced));
      for (const ids of placements) {
        assert.equal(new Set(ids.map((id) => id % 100)).size, factor);
        assert.equal(new Set(ids.map((id) => (id % 100) % racks)).size, Math.min(racks, factor));
      }
    }),
  );
});

test('every worker gets its share of the replicas, even if the machines differ in size', () => {
  for (const [sizes, racks, factor] of [
    [[4, 4, 4], 1, 3],
    [[2, 2, 2, 2, 2, 2], 3, 3],
    [[4, 4, 2, 1, 1], 1, 2],
  ] as const) {
    const usable = workers(sizes, racks);
    const placed = placeOrFail(usable, 120, factor).flat();
    const counts = usable.map(({ id }) => placed.filter((replica) => replica === id).length);
    assert.ok(
      counts.every((count) => Math.abs(count - 10 * factor) <= 1),
      counts.join(),
    );
  }
});
