import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DescriptorBudget } from '../descriptor-budget.ts';
import { CachedDescriptor, DescriptorCache } from './descriptor-cache.ts';

class NumberOnlyFile extends CachedDescriptor {
  openDescriptor(): number {
    return 3;
  }

  closeDescriptor(): void {}
}

function openFiles(cache: DescriptorCache, count: number): void {
  for (let i = 0; i < count; i++) cache.acquire(new NumberOnlyFile());
}

test('the size of the cache follows the open file limit', () => {
  const sizes = [20, 1024, 4096, 20_000, 1 << 20].map((limit) => new DescriptorBudget(limit).filesPerCache);
  assert.deepEqual(sizes, [8, 256, 1024, 12_696, 65_536]);
});

test('connections take descriptors from a full cache, and return them', () => {
  const budget = new DescriptorBudget(8000);
  const cache = new DescriptorCache(budget);
  openFiles(cache, 4000);
  assert.equal(cache.openDescriptors, 3696);
  for (let i = 0; i < 6000; i++) budget.addConnection();
  assert.equal(cache.openDescriptors, 1024);
  for (let i = 0; i < 6000; i++) budget.removeConnection();
  assert.equal(cache.maxDescriptors, 3696);
});

test('the caches of a process share the budget while they have open files', () => {
  const budget = new DescriptorBudget(1024);
  const [first, second] = [new DescriptorCache(budget), new DescriptorCache(budget)];
  openFiles(first, 300);
  assert.equal(first.openDescriptors, 256);
  openFiles(second, 300);
  assert.deepEqual([first.openDescriptors, second.openDescriptors], [128, 128]);
  second.closeUnpinned();
  assert.equal(first.maxDescriptors, 256);
});
