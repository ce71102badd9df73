import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { finishSteps } from '../../../base/steps.ts';
import { NO_PARTITIONS, partitionCountOf, type Partitions } from '../modern/partitions.ts';
import { WorkBudget } from '../../../base/work-budget.ts';
import { assignSimple } from './simple-assignor.ts';

const TOPICS = ['a', 'b', 'c'];

function assign(
  subscriptions: readonly string[][],
  counts: readonly number[],
  previous?: ReadonlyMap<string, Partitions>,
) {
  const members = subscriptions.map((topics, i) => ({
    memberId: `m${i}`,
    instanceId: null,
    topicIds: new Set(topics),
    assignment: previous?.get(`m${i}`) ?? NO_PARTITIONS,
  }));
  const assignable = new Map(counts.map((count, i) => [TOPICS[i] as string, [...Array(count).keys()]]));
  return finishSteps(assignSimple(members, assignable, new WorkBudget(5)));
}

const counts = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 3, maxLength: 3 });
const subscriptions = fc.oneof(
  fc.array(fc.subarray(TOPICS, { minLength: 1 }), { minLength: 1, maxLength: 40 }),
  fc
    .tuple(fc.subarray(TOPICS, { minLength: 1 }), fc.integer({ min: 1, max: 40 }))
    .map(([topics, size]) => Array<string[]>(size).fill(topics)),
);

test('after any change, every partition has a subscriber and every member a partition', async () => {
  await fc.assert(
    fc.property(
      subscriptions,
      counts,
      subscriptions,
      counts,
      (oldSubscriptions, oldCounts, current, partitionCounts) => {
        const targets = [...assign(current, partitionCounts, assign(oldSubscriptions, oldCounts)).values()];
        for (const [i, target] of targets.entries())
          assert.ok(target.size > 0 && [...target.keys()].every((topic) => current[i]?.includes(topic)));
        for (const topic of new Set(current.flat()))
          assert.equal(
            new Set(targets.flatMap((target) => target.get(topic) ?? [])).size,
            partitionCounts[TOPICS.indexOf(topic)],
          );
        const sizes = targets.map(partitionCountOf);
        if (new Set(current.map(String)).size === 1)
          assert.ok(Math.max(...sizes) - Math.min(...sizes) <= 1, String(sizes));
      },
    ),
    { numRuns: 500 },
  );
});

test('a joining member takes partitions from the others, which keep the rest', () => {
  const before = assign([['a'], ['a']], [6]);
  const after = assign([['a'], ['a'], ['a']], [6], before);
  assert.deepEqual(
    [...after.values()].map((target) => target.get('a')),
    [
      [0, 1],
      [3, 4],
      [2, 5],
    ],
  );
});
