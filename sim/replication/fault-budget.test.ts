import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type BudgetedPartition, FaultBudget } from './fault-budget.ts';

const whole: BudgetedPartition = { name: 'a-0', replicas: [1, 2, 3], isr: [1, 2, 3], minInsyncReplicas: 2 };

test('one replica fewer than min.insync.replicas may end uncleanly until all are in sync again', () => {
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

test('a node ends uncleanly only where every partition that it holds allows it', () => {
  const strict: BudgetedPartition = { ...whole, name: 'b-0', replicas: [1, 4], minInsyncReplicas: 1 };
  const budget = new FaultBudget();
  assert.equal(budget.spend(1, [whole, strict]), false);
  assert.equal(budget.spend(2, [whole, strict]), true, 'what was refused has not counted');
});
