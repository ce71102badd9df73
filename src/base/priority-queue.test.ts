import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PriorityQueue } from './priority-queue.ts';
import { Random } from './random.ts';

test('a priority queue behaves like a sorted map under random operations', () => {
  const random = new Random(1);
  const queue = new PriorityQueue<number>();
  const model = new Map<number, number>();
  for (let step = 0; step < 5_000; step++) {
    const item = random.below(200);
    const operation = random.below(20);
    if (operation < 14) {
      // Distinct priorities make the order unambiguous.
      const priority = random.below(1_000) + item / 1_000;
      queue.add(item, priority);
      model.set(item, Math.min(priority, model.get(item) ?? Number.POSITIVE_INFINITY));
    } else if (operation < 19) {
      queue.delete(item);
      model.delete(item);
    } else {
      const limit = random.below(300);
      const due = [...model].filter(([, priority]) => priority <= limit).sort((a, b) => a[1] - b[1]);
      assert.deepEqual(
        queue.takeUpTo(limit),
        due.map(([dueItem]) => dueItem),
      );
      for (const [dueItem] of due) model.delete(dueItem);
    }
    assert.equal(queue.size, model.size);
    assert.equal(queue.minPriority, Math.min(...model.values()));
  }
});
