import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type BudgetedPartition, FaultBudget } from './fault-budget.ts';

const inSync: BudgetedPartition = { name: 'a-0', replicas: [1, 2, 3], isr: [1, 2, 3], minInsyncReplicas: 2 };

test('allows min.insync.replicas - 1 unclean shutdowns until all replicas are back in sync', () => {
  const budget = new FaultBudget();
  assert.equal(budget.trySpend(1, [inSync]), true);
  assert.equal(budget.trySpend(2, [inSync]), false);
  // The metadata may not reflect the shutdown yet.
  budget.renew([inSync]);
  assert.equal(budget.trySpend(2, [inSync]), false);
  budget.onReregistered(1);
  budget.renew([{ ...inSync, isr: [2, 3] }]);
  assert.equal(budget.trySpend(2, [inSync]), false);
  budget.renew([inSync]);
  assert.equal(budget.trySpend(2, [inSync]), true);
});

test('allows an unclean shutdown only if every partition on the node has budget left', () => {
  const strict: BudgetedPartition = { ...inSync, name: 'b-0', replicas: [1, 4], minInsyncReplicas: 1 };
  const budget = new FaultBudget();
  assert.equal(budget.trySpend(1, [inSync, strict]), false);
  assert.equal(budget.trySpend(2, [inSync, strict]), true, 'a rejected shutdown must not be charged');
});
