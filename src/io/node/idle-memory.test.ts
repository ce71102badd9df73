import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WorkWatch } from './idle-memory.ts';

test('reports idleness once after startup and once after each busy period', () => {
  const watch = new WorkWatch();
  const periods = [0.9, 0.2, 0.01, 0, 0.02, 0.4, 0.01, 0];
  assert.deepEqual(
    periods.map((share) => watch.ended(share)),
    [false, false, true, false, false, false, true, false],
  );
  assert.equal(new WorkWatch().ended(0), true);
});
