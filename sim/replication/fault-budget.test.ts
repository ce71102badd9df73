import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type BudgetedPartition, FaultBudget } from './fault-budget.ts';

const whole: BudgetedPartition = { name: 'a-0', replicas: [1, 2, 3], isr: [1, 2, 3], minInsyncReplicas: 2 };

test('allows min.insync.replicas - 1 unclean shutdowns until all replicas are back in sync', () => {
  const budget = new FaultBudget();
  assert.equal(budget.spend(1, [whole]), true);
  assert.equal(budget.spend(2, [whole]), false);
  // The metadata may not reflect the shutdown yet.
  budget.renew([whole]);
  assert.equal(budget.spend(2, [whole]), false);
  budget.returned(1);
  budget.renew([{ ...whole, isr: [2, 3] }]);
  assert.equal(budget.spend(2, [whole]), false);
  budget.renew([whole]);
  assert.equal(budget.spend(2, [whole]), true);
});

test('allows an unclean shutdown only if every partition on the node has budget left', () => {
  const strict: BudgetedPartition = { ...whole, name: 'b-0', replicas: [1, 4], minInsyncReplicas: 1 };
  const budget = new FaultBudget();
  assert.equal(budget.spend(1, [whole, strict]), false);
  assert.equal(budget.spend(2, [whole, strict]), true, 'a rejected shutdown must not be charged');
});
