import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../base/random.ts';
import { taskId, type TaskIds, TaskSet } from './task-set.ts';

/** Includes the extremes, because tasks are not validated until the topology is ready. */
function randomList(random: Random): TaskIds[] {
  return Array.from({ length: random.below(5) }, () => {
    const start = random.pick([0, 0, 30, -35, -(2 ** 31), 2 ** 31 - 70]);
    const partitions = Array.from({ length: random.below(60) }, () => start + random.below(70));
    return { subtopologyId: random.pick(['0', '0_0']), partitions };
  });
}

function idsOf(list: readonly TaskIds[]): string[] {
  return list.flatMap(({ subtopologyId, partitions }) => partitions.map((p) => taskId(subtopologyId, p)));
}

test('the set operations agree with those on task ids', () => {
  const random = new Random(1);
  const check = (actual: TaskSet, expected: readonly string[]): void => {
    assert.deepEqual([...actual].sort(), [...new Set(expected)].sort());
    assert.equal(actual.size, new Set(expected).size);
  };
  for (let round = 0; round < 100; round++) {
    const [listA, listB] = [randomList(random), randomList(random)];
    const [a, b, idsA, idsB] = [TaskSet.from(listA), TaskSet.from(listB), idsOf(listA), idsOf(listB)];
    check(a.union(b), [...idsA, ...idsB]);
    check(
      a.intersection(b),
      idsA.filter((id) => idsB.includes(id)),
    );
    check(
      a.difference(b),
      idsA.filter((id) => !idsB.includes(id)),
    );
    for (const id of idsB) assert.equal(a.has(id), idsA.includes(id));
  }
});

test('the wire format is sorted and has no duplicates', () => {
  const tasks = TaskSet.from([
    { subtopologyId: 'b', partitions: [100, 31] },
    { subtopologyId: 'a', partitions: [64] },
    { subtopologyId: 'b', partitions: [32, 31, 0] },
  ]);
  assert.deepEqual(tasks.toList(), [
    { subtopologyId: 'a', partitions: [64] },
    { subtopologyId: 'b', partitions: [0, 31, 32, 100] },
  ]);
});
