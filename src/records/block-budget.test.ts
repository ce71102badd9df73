import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BlockBudget } from './block-budget.ts';

test('requests that do not fit wait and are granted in FIFO order', () => {
  const budget = new BlockBudget(100);
  const granted: string[] = [];
  budget.acquire(60, () => granted.push('a'));
  budget.acquire(60, () => granted.push('b'));
  budget.acquire(10, () => granted.push('c'));
  assert.deepEqual(granted, ['a']);
  assert.equal(budget.usedBytes, 60);
  budget.release(10);
  assert.deepEqual(granted, ['a']);
  budget.release(50);
  assert.deepEqual(granted, ['a', 'b', 'c']);
  assert.equal(budget.usedBytes, 70);
});

test('a grant callback can release and acquire again without recursion', () => {
  const budget = new BlockBudget(10);
  let grants = 0;
  const reacquire = (): void => {
    grants++;
    budget.release(10);
    if (grants < 50_000) budget.acquire(10, reacquire);
  };
  budget.acquire(10, () => undefined);
  budget.acquire(10, reacquire);
  assert.equal(grants, 0);
  budget.release(10);
  assert.equal(grants, 50_000);
  assert.equal(budget.usedBytes, 0);
});

test('a request larger than the budget runs alone', () => {
  const budget = new BlockBudget(10);
  for (const bytes of [1, 11, 2]) budget.acquire(bytes, () => undefined);
  assert.equal(budget.usedBytes, 1);
  budget.release(1);
  assert.equal(budget.usedBytes, 11);
});
